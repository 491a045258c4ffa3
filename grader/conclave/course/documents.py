"""The written work that a lab's key `documents` names, such as DESIGN.md.

`make submission` and class grading select the files by the same rules.
"""

from __future__ import annotations

import pathlib
from typing import Sequence

from basics import sources

from .course_file import CourseFile

MAX_BYTES = 8 << 20  # of one; class grading keeps no larger file
MAX_COUNT = 20       # of one lab
_OFFICE = (".pdf", ".docx", ".doc", ".odt", ".rtf")
_OF_THE_KIT = ("readme.md", "hints.md", "unassigned.md", "tasks.ini", "lab.mk",
               "answers.md", "provided.md", "formats.md")


def patterns(plan: CourseFile, lab: str) -> tuple[str, ...]:
    """Those of a lab's selected deadline, or last one, and of the earlier."""
    section = plan.labs.get(lab)
    if section is None:
        return ()
    found: list[str] = []
    for deadline in (*plan.earlier_deadlines(section), section):
        found += deadline.documents
    return tuple(dict.fromkeys(found))


def is_of_the_kit(name: str) -> bool:
    return name.lower() in _OF_THE_KIT


def may_have_answers(path: pathlib.PurePath, has_answers: bool = True) -> bool:
    """Whether a PDF or Word file may replace answers.md. If that file has
    answers, only a name such as answers.pdf suggests it."""
    return path.suffix.lower() in _OFFICE and path.name[0] not in ".~" and (
        "answer" in path.stem.lower() or not has_answers)


def name_of(path: pathlib.PurePath, wanted: Sequence[str]) -> str:
    """The end of `path` that a pattern matches in any case, or "". Code and
    answers.md are no documents, and wildcards skip the kit's own pages."""
    lowered = pathlib.PurePosixPath(path.as_posix().lower())
    if sources.is_source(path.name) or lowered.name == "answers.md" or \
            path.name.startswith("."):
        return ""
    for pattern in map(str.lower, wanted):
        if lowered.match(pattern) and (not is_of_the_kit(path.name)
                                       or lowered.name == pattern):
            length = len(pathlib.PurePosixPath(pattern).parts)
            return "/".join(path.parts[-length:])
    return ""
