"""Keeps compile_commands.json current, so that clangd finds the headers."""

from __future__ import annotations

import os
import pathlib
import subprocess

from basics import lab_names

_NAME = "compile_commands.json"


def refresh(root: pathlib.Path) -> None:
    """Writes the file if it is missing or stale. Failures are ignored, because
    grading does not need it."""
    if _is_current(root) or not os.access(root, os.W_OK):
        return
    env = {name: value for name, value in os.environ.items()
           if not name.startswith(("MAKE", "MFLAGS"))}
    try:
        subprocess.run(["make", "-s", _NAME], cwd=root, env=env,
                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                       stderr=subprocess.DEVNULL)
    except OSError:
        pass


def _is_current(root: pathlib.Path) -> bool:
    """It is stale if the kit has moved, or if a source file was added."""
    try:
        text = (root / _NAME).read_text(errors="replace")
    except OSError:
        return False
    return f'"{root}"' in text and all(
        f'"{path.relative_to(root)}"' in text
        for lab in lab_names.folders_in(root / "labs")
        for path in (root / "labs" / lab).glob("*.c")
        if path.stem.isidentifier())
