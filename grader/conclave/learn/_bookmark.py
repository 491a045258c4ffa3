"""Stores where the student works, in a directory that `make clean` and
`make update` keep. No grade reads it."""

from __future__ import annotations

import contextlib
import json
import pathlib
from typing import Mapping, NamedTuple

from basics.atomic import replace_file

DIRECTORY = ".history"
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
        directory.mkdir(exist_ok=True)
        if not (directory / ".gitignore").exists():
            replace_file(directory / ".gitignore", "*\n")
        replace_file(directory / _FILE, json.dumps(bookmark._asdict()))
