"""The reference's stages, where they are at hand.

An instructor has all of them, in solution/. A student may have been handed that
of a past lab (`make reference`), as source or as objects, in reference/.
Objects for a second architecture are in a subdirectory of the lab.
"""

from __future__ import annotations

import pathlib
from typing import Optional

from basics import sources

from ..course.spec import Lab
from . import architecture
from .submission import BadSubmission

HANDED_OUT = "reference"  # at the top of a student's copy
OBJECT = ".c.o"           # how an object's name ends
MACHINE = "machine"       # beside objects: what they run on


class WrongMachine(BadSubmission):
    """One sentence."""


def is_supplied(root: pathlib.Path, lab_folder: str) -> bool:
    """Whether a student has been given a lab's solution, and need not write it."""
    return any(sources.glob(root / HANDED_OUT / lab_folder, "*.c*"))


def folder(root: pathlib.Path, lab: Lab) -> Optional[pathlib.Path]:
    """Where the reference of a lab is; None if it is not here. WrongMachine
    says that it is, and of no use."""
    return directory_of(root, lab.folder)


def directory_of(root: pathlib.Path, lab_folder: str) -> Optional[pathlib.Path]:
    """Like folder(), for a name such as "2-election"."""
    if (root / "solution").is_dir():
        return root / "solution" / lab_folder
    path = root / HANDED_OUT / lab_folder
    if sources.glob(path, "*.c"):
        return path
    if not any(path.glob("*" + OBJECT)):
        return None
    built = {architecture.of_triple(one.read_text()): one.parent
             for one in (path / MACHINE, *path.glob(f"*/{MACHINE}"))}
    mine = architecture.native().name
    if mine not in built:
        raise WrongMachine(
            f"{HANDED_OUT}/{lab_folder} was compiled for "
            f"{' and '.join(sorted(built))}, but this machine is {mine}: ask "
            "your instructor for source files or for matching objects, or "
            f"remove {HANDED_OUT}/{lab_folder} to grade without it")
    return built[mine]
