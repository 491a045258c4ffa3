"""C files in which a maintainer resolves a patch's conflict with an edit.

    build/patches/NAME/           drafts: the solution's files with patch NAME
    build/patches/.previous/...   the edited solution as of the previous run

The previous version lets a second edit be merged into the drafts, and into
patches that were already adapted to the first edit.
"""

from __future__ import annotations

import pathlib
import re
import shutil
import subprocess
import tempfile
from typing import Iterable

from conclave.submissions.build import build_word

_MARKER = re.compile(r"^(?:<{7}|\|{7}|={7}|>{7})(?: |$)", re.MULTILINE)


def has_markers(text: str) -> bool:
    return bool(_MARKER.search(text))


def with_markers(old: str, new: str, patched: str) -> str:
    """Merges two changes of `old` line by line, as git does."""
    versions = {"your-edit": new, "before": old, "the-patch": patched}
    with tempfile.TemporaryDirectory() as work:
        for name, text in versions.items():
            pathlib.Path(work, name).write_text(text, encoding="utf-8")
        return subprocess.run(
            ["git", "merge-file", "-p", "--diff3", *versions], cwd=work,
            stdout=subprocess.PIPE, encoding="utf-8").stdout


def _read(path: pathlib.Path) -> str | None:
    return path.read_text(encoding="utf-8") if path.exists() else None


def _write(path: pathlib.Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


class Drafts:
    """`patch` is a patch's name, and `file` a path from the kit's root."""

    def __init__(self, root: pathlib.Path):
        self._root = root
        self._top = pathlib.Path(build_word(), "patches")
        self._previous = root / self._top / ".previous"

    def path(self, patch: str, file: str) -> pathlib.Path:
        return self._top / patch / pathlib.Path(file).name

    def read(self, patch: str, file: str) -> str | None:
        """The draft, with the solution's edits since the previous run."""
        draft = _read(self._root / self.path(patch, file))
        previous, current = self.previous(file), _read(self._root / file)
        if draft and previous and current and previous != current:
            return with_markers(previous, current, draft)
        return draft

    def write(self, patch: str, file: str, text: str) -> None:
        _write(self._root / self.path(patch, file), text)

    def remove(self, patch: str) -> None:
        shutil.rmtree(self._root / self._top / patch, ignore_errors=True)

    def previous(self, file: str) -> str | None:
        return _read(self._previous / file)

    def remember(self, files: Iterable[str]) -> None:
        shutil.rmtree(self._previous, ignore_errors=True)
        for file in files:
            _write(self._previous / file,
                   (self._root / file).read_text(encoding="utf-8"))
