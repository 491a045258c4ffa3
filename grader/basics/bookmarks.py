"""Stores the student's place and skips, in a directory that git ignores, and
that `make clean` and `make update` keep. No points depend on them."""

from __future__ import annotations

import contextlib
import json
import pathlib
from typing import Mapping, NamedTuple

from .atomic import replace_file

DIRECTORY = ".history"
SKIPPED = ".skipped"
_FILE = "bookmark.json"


class Bookmark(NamedTuple):
    step: str = ""        # that was last chosen or edited
    named_lab: str = ""   # stays on the route, even if it is not assigned
    chosen_lab: str = ""  # is finished first, whatever the round
    work: Mapping[str, str] = {}  # a digest of each lab's code at that time


def read(directory: pathlib.Path) -> Bookmark:
    """A missing or damaged file gives an empty bookmark."""
    with contextlib.suppress(OSError, ValueError, TypeError):
        found = Bookmark(**json.loads((directory / _FILE).read_bytes()))
        if list(map(type, found)) == list(map(type, Bookmark())):
            return found
    return Bookmark()


def write(directory: pathlib.Path, bookmark: Bookmark) -> None:
    with contextlib.suppress(OSError):  # The files' dates will decide.
        replace_file(create(directory) / _FILE, json.dumps(bookmark._asdict()))


def create(directory: pathlib.Path) -> pathlib.Path:
    directory.mkdir(0o700, exist_ok=True)
    if not (directory / ".gitignore").exists():
        replace_file(directory / ".gitignore", "*\n")
    return directory


def read_skips(labs: pathlib.Path, directory: pathlib.Path) -> dict[str, bool]:
    """Whether each step that was ever skipped still is. Archives and kits up
    to 1.18 list skips next to the labs. A later line "-STEP" ends a skip."""
    words = []
    for path in labs / SKIPPED, directory / SKIPPED:
        with contextlib.suppress(OSError, ValueError):
            words += path.read_text().split()
    return {word.lstrip("-"): word[0] != "-" for word in words if "/" in word}
