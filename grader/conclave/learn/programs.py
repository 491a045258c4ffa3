"""Opens the student's editor and browser. Each function returns a message."""

from __future__ import annotations

import os
import pathlib
import shlex
import shutil
import subprocess
import sys

from ..reports.explanation import short_path

_TAKE_PLUS_LINE = ("vi", "vim", "nvim", "nano", "emacs", "emacsclient",
                   "micro", "gedit", "hx", "kak")


def edit(path: str, line: int) -> str:
    """Waits until the editor exits."""
    editor = os.environ.get("VISUAL") or os.environ.get("EDITOR") or \
        shutil.which("nano")
    if not editor:
        return f"Open {path} in your editor, or set the variable EDITOR."
    try:
        program, *options = shlex.split(editor)
        name = os.path.basename(program)
        place = [f"+{line}", path] if name in _TAKE_PLUS_LINE else \
            ["--goto", f"{path}:{line}"] if name == "code" else [path]
        subprocess.run([program, *options, *place])
    except (OSError, ValueError) as error:
        return f"Cannot start the editor {editor}: {error}"
    return ""


def browse(page: pathlib.Path) -> str:
    """A text browser cannot show the pages, so none is started."""
    if not any(map(os.environ.get, ("BROWSER", "DISPLAY", "WAYLAND_DISPLAY"))):
        return f"Open this page in a browser: {short_path(page)}"
    subprocess.Popen(
        [sys.executable, "-m", "webbrowser", page.absolute().as_uri()],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL, start_new_session=True)
    return f"Opening {short_path(page)}"
