"""Finds misplaced sources, and words the remedies that several modules give."""

from __future__ import annotations

import os
import pathlib
import shlex
from typing import List

from basics.sources import is_source, is_stray


def in_subdirectories(directory: pathlib.Path) -> List[str]:
    """The relative paths of the sources in a lab's subdirectories. No link is followed."""
    found = []
    for parent, subdirectories, names in os.walk(directory):
        subdirectories[:] = [name for name in subdirectories
                             if not is_stray(name) and name not in ("build", "__pycache__")]
        if parent != str(directory):
            found += [os.path.relpath(f"{parent}/{name}", directory)
                      for name in names if is_source(name)]
    return sorted(found)


def command(*words: str) -> str:
    return f"`{shlex.join(words)}`"


def keep_one(unused: str, used: str) -> str:
    """The remedy for two versions of one file."""
    return (f"If it is the version that you want, run {command('mv', unused, used)}. "
            "Otherwise delete it.")
