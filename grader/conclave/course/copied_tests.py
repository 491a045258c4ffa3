"""Remembers the copies of test files that the loader could not use.

A file such as tests-old.py is loaded like any other. Only if that fails, or if
nothing imports it, does its name matter: it then gets a note, not an error.
"""

from __future__ import annotations

import pathlib

from basics import strays

# The error that each file would have caused with another name.
_ignored: dict[pathlib.Path, str] = {}


def original_of(path: pathlib.Path, top: pathlib.Path) -> str:
    """What `path`, or one of its directories below `top`, is named after."""
    path, top = path.absolute(), top.absolute()
    originals = []
    for part in (path, *path.parents):
        if top in part.parents:
            originals += strays.named_after(str(part))
    return max(originals, key=len, default="")


def ignore(path: pathlib.Path, top: pathlib.Path, problem: str) -> bool:
    """Whether an unusable file is named like a copy. If so, it gets a note."""
    original = original_of(path, top)
    if original:
        note(path, problem)
    return bool(original)


def note(path: pathlib.Path, problem: str) -> None:
    _ignored[path.absolute()] = problem


def below(top: pathlib.Path) -> dict[pathlib.Path, str]:
    return {path: problem for path, problem in _ignored.items()
            if top.absolute() in path.parents}


def forget(top: pathlib.Path) -> None:
    """Call this before the tests below a directory are loaded again."""
    for path in below(top):
        del _ignored[path]
