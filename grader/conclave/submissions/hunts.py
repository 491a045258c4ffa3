"""The tests that a student has written, for lab 12: Python files, one for each
part, in a submission of C files otherwise.

    take(folder, ["election", "store"])     name -> content: "election.py"
    copy(folder, course, run)               where those that count are copied
"""

from __future__ import annotations

import pathlib
import re
from typing import Sequence

from ..course.discover import Course
from .stage_files import BadFile, newest_first, read_regular

FOLDER = "12-hunt"
# Browsers and file managers put something behind the name of a second copy.
_NAME = re.compile(r"(?P<part>\w+?)( ?\(\d+\)| - Copy| copy)*\.py\Z")


def take(folder: pathlib.Path, parts: Sequence[str]) -> dict[str, bytes]:
    """What counts of a submission's folder, or of the one within it that is
    this lab's. Of several copies the first by newest_first."""
    inner = folder / FOLDER
    found: dict[str, bytes] = {}
    for path in sorted((inner if inner.is_dir() else folder).glob("*.py"),
                       key=lambda path: newest_first(path.name[:-2] + "c")):
        name = _NAME.fullmatch(path.name)
        if name is None or name["part"] not in parts:
            continue
        try:
            content = read_regular(path)
        except BadFile:
            continue  # nobody writes a megabyte of hunts
        if content is not None:
            found.setdefault(f"{name['part']}.py", content)
    return found


def copy(folder: pathlib.Path, course: Course, run: pathlib.Path
         ) -> pathlib.Path:
    """What counts, in a folder below the grade's own."""
    into = run / course.lab.folder
    into.mkdir(exist_ok=True)
    for name, content in take(folder, [test.name for test in course.tests]
                              ).items():
        (into / name).write_bytes(content)
    return into
