"""The documents that `make submission` packs, and those that it leaves out."""

from __future__ import annotations

import datetime
import os
import pathlib
from typing import Container, Iterator, NamedTuple, Sequence

from basics import manifest, sources
from basics.lab_names import name_of

from ..course import documents, course_file
from ..course.course_file import BadCourse, CourseFile

# Class grading refuses a submission of more than twice as much.
_MAX_TOTAL_BYTES = 32 << 20
_MAX_LISTED = 5
_ENDINGS = (".md", ".txt", ".pdf", ".doc", ".docx", ".odt", ".rtf", ".tex",
            ".html", ".png", ".jpg", ".jpeg", ".svg", ".pptx", ".xlsx")


class Packed(NamedTuple):
    files: dict[str, bytes]  # by their paths below labs/
    warnings: list[str]
    notes: list[str]


def collect(root: pathlib.Path, labs: Sequence[str], started: Container[str]
            ) -> Packed:
    """`labs` are directories in labs/. Only a started one lacks a document."""
    packed = Packed({}, [], [])
    try:
        plan = course_file.find(root)
    except BadCourse as error:
        packed.warnings.append(f"{error}. No documents were packed.")
        return packed
    try:
        given: Container[str] = manifest.read_manifest(root)
        others = [path for directory in (root, root / "labs")
                  for path in sorted(directory.iterdir())]
    except manifest.Trouble:  # The staff's tree has many files of its own.
        given, others = (), []
    for lab in labs:
        directory = root / "labs" / lab
        wanted = documents.patterns(plan, name_of(lab))
        found = []
        for path in _files(directory):
            inner = path.relative_to(directory)
            if documents.name_of(inner, wanted):
                found.append(inner)
            elif not documents.is_of_the_kit(path.name):
                others.append(path)
        _add(packed, directory, found)
        for pattern in _due(plan, name_of(lab)) if lab in started else ():
            if not any(documents.name_of(path, [pattern]) for path in found):
                packed.warnings.append(f"labs/{lab}/{pattern} is missing; "
                                       "your course asks for it.")
    if packed.files:
        names = [f"labs/{name}" for name in packed.files]
        packed.notes.append(f"Documents packed: {_listed(names)}.")
    names = [path.relative_to(root).as_posix() for path in others
             if path.name.lower().endswith(_ENDINGS) and path.is_file()
             and not sources.is_stray(path.name)]
    left_out = [name for name in names if name not in given]
    packed.warnings.extend(
        f"{name} was not packed. Write your answers in the lab's answers.md."
        for name in left_out if documents.may_have_answers(root / name))
    if left_out:
        packed.notes.append("Left out, because your course does not ask for "
                            f"them there: {_listed(left_out)}.")
    return packed


def _listed(names: Sequence[str]) -> str:
    more = len(names) - _MAX_LISTED
    return ", ".join(names[:_MAX_LISTED]) + (
        f" and {more} more" if more > 0 else "")


def _files(directory: pathlib.Path) -> Iterator[pathlib.Path]:
    for where, inner, names in os.walk(directory):
        inner[:] = sorted(name for name in inner if not name.startswith(".")
                          and name not in ("tests", "build", "__pycache__"))
        for name in sorted(names):
            if not sources.is_stray(name):
                yield pathlib.Path(where, name)


def _due(plan: CourseFile, lab: str) -> list[str]:
    """The patterns of a lab's deadlines, up to the next one."""
    found: list[str] = []
    for section in plan.sections_of(lab):
        found += section.documents
        try:
            due = plan.deadline(section)
        except BadCourse:
            continue
        if due and due > datetime.datetime.now(datetime.timezone.utc):
            break
    return list(dict.fromkeys(found))


def _add(packed: Packed, directory: pathlib.Path, found: Sequence[pathlib.Path]
         ) -> None:
    for number, inner in enumerate(found, 1):
        path, name = directory / inner, f"{directory.name}/{inner.as_posix()}"
        room = _MAX_TOTAL_BYTES - sum(map(len, packed.files.values()))
        try:
            if not path.is_file():
                problem = "is not a regular file"
            elif path.stat().st_size > documents.MAX_BYTES:
                problem = f"is larger than {documents.MAX_BYTES >> 20} MiB"
            elif path.stat().st_size > room:
                problem = (f"takes the documents past {_MAX_TOTAL_BYTES >> 20}"
                           " MiB in all")
            elif number > documents.MAX_COUNT:
                problem = (f"is past the limit of {documents.MAX_COUNT} "
                           "documents per lab")
            else:
                packed.files[name] = path.read_bytes()
                continue
        except OSError as error:
            problem = f"cannot be read ({error.strerror})"
        packed.warnings.append(f"labs/{name} {problem}, so it was not packed.")
