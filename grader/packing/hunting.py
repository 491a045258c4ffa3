"""Lab 12 in the students' package, for a course that wants it.

Each part is handed out with the labs before the one that it is about: once
students have that lab's tests, they need not write any.
"""

from __future__ import annotations

import pathlib
import re
from dataclasses import replace
from typing import Collection

from conclave.course import kit
from conclave.course.discover import Course

from .archive import Entry
from .tracked import local_files, tracked

# A page marks such a passage. The list of targets is generated, and cannot.
_OPTIONAL = re.compile(
    r"<!-- lab 12 -->(?s:.*?)<!-- /lab 12 -->|^  hunt  .*\n", re.MULTILINE)


def add(files: dict[str, Entry], root: pathlib.Path, course: Course,
        numbers: Collection[int] | None = None, has_hidden: bool = False,
        is_local: bool = False) -> Course:
    """Adds the parts that follow the labs with these numbers; returns them.
    has_hidden: also the nodes that students do not get. Trouble,
    GraderError."""
    from conclave.hunting import pack  # These load the whole test engine.
    from conclave.hunting.part import Part, only_parts
    parts = [one for one in course.tests if isinstance(one, Part)]
    given = [one for one in parts
             if numbers is None or one.before - 1 in numbers]
    later = [f"{pack.FOLDER}/{one.name}.py" for one in parts
             if one not in given]
    known = local_files(root) if is_local else tracked(root)
    files.update({name: Entry((root / name).read_bytes(),
                              kit.is_program(root / name))
                  for name in known
                  if name.startswith(kit.HUNT) and name not in later})
    letters = [one.part for one in given]
    for name in f"{pack.FOLDER}/README.md", f"{pack.FOLDER}/words.md":
        files[name] = Entry(
            only_parts(files[name].content.decode(), letters).encode())
    for one in given:
        files[pack.file_of(one.name)] = Entry(
            pack.to_hand_out(root, one.name, one.node, has_hidden, is_local))
    return Course(replace(course.lab, parts={
        one: course.lab.parts[one] for one in letters}), tuple(given))


def forget(files: dict[str, Entry]) -> None:
    """Removes the passages about lab 12 from the pages of a package without
    it."""
    for name in files:
        if name.startswith("docs/") and name.endswith(".md"):
            files[name] = Entry(
                _OPTIONAL.sub("", files[name].content.decode()).encode())
