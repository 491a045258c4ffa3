"""Finds misplaced sources, and words remedies that several modules give."""

from __future__ import annotations

import os
import pathlib
import shlex
from typing import NamedTuple

from basics.sources import is_source, is_stray

_GENERATED = "build", "__pycache__"


class Cause(NamedTuple):
    """Why a file was left out; see Entry."""

    reason: str
    remedy: str
    is_singular: bool = False
    is_forbidden: bool = False


def in_subdirectories(directory: pathlib.Path) -> list[str]:
    """The relative paths of the sources in a lab's subdirectories. No link is
    followed."""
    found = []
    for parent, subdirectories, names in os.walk(directory):
        subdirectories[:] = [name for name in subdirectories
                             if not is_stray(name) and name not in _GENERATED]
        if parent != str(directory):
            found += [os.path.relpath(f"{parent}/{name}", directory)
                      for name in names if is_source(name)]
    return sorted(found)


def command(*words: str) -> str:
    return f"`{shlex.join(words)}`"


def keep_one(unused: str, used: str) -> str:
    """The remedy for two versions of one file."""
    return ("If it is the version that you want, run "
            f"{command('mv', unused, used)}. Otherwise move it to a "
            "place outside of labs/, or delete it.")
