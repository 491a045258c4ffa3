"""Finds a term's other results directories, and guards shared files."""

from __future__ import annotations

import glob
import os
import pathlib
from typing import List, Sequence

from conclave.course.course_file import CourseFile

from ..common.trouble import Trouble
from ..results import owner, store
from ..results.sources import INDEX, MANUAL, Source, Sources


def related(results: pathlib.Path, plan: CourseFile) -> List[pathlib.Path]:
    """The course's other labs, and the labs that count this one's days."""
    home = results.resolve()
    return [one for one in dict.fromkeys(path.resolve() for path in (
        *(lab.results for lab in plan.labs.values()),
        *(results / name
          for name in store.read_json(results / store.LATER) or ())))
        if one != home]


def find(sources: Sources, plan: CourseFile) -> List[Sources]:
    """The inputs of the labs that may use a file which this command names."""
    named = _named(sources)
    if not named:
        return []
    home = sources.results.resolve()
    shared = pathlib.Path(os.path.commonpath(
        [home.parent, *(one.path for one in named)]))
    places = set(related(home, plan))
    # Such as lab1-results, lab1/results and lab1/grading/results.
    for top, patterns in zip(home.parents, (
            ("*", "*/*"), ("*", "*/*"),
            ("*/" + glob.escape(f"{home.parent.name}/{home.name}"),))):
        if top.is_relative_to(shared) and top != top.parent:
            places.update(
                pathlib.Path(path).parent.resolve() for pattern in patterns
                for path in glob.glob(
                    f"{glob.escape(str(top))}/{pattern}/{INDEX}"))
    found = []
    for place in sorted(places - {home}):
        if os.access(place / INDEX, os.W_OK) and \
                (place / store.STUDENTS).is_dir():
            try:
                found.append(Sources(place))
            except Trouble:  # That lab's own report gives the error.
                continue
    return found


def _named(sources: Sources) -> List[Source]:
    return [one for one in sources.files
            if one.is_named and one.path and not one.options.get("course")]


def release(sources: Sources, others: Sequence[Sources]) -> List[str]:
    """Lets other labs keep their version of a file that was overwritten for
    this lab. Call it before they are read. Returns a warning for each."""
    named = {one.path: one.digest for one in _named(sources)}
    warnings = []
    for other in others:
        for one in other.files:
            if named.get(one.path, one.digest) != one.digest and \
                    not one.options.get("shared"):
                one.path = ""
                other.write_index()
                warnings.append(
                    f"{other.results} keeps its earlier version of "
                    f"{one.name}; if the new version is for that lab too, "
                    f"give it there again with --{one.kind}")
    return warnings


def used_twice(sources: Sources, others: Sequence[Sources]) -> List[str]:
    """A warning for a table of points, or a Canvas column, that this command
    names and that a different lab uses too."""
    warnings = []
    for one in _named(sources):
        column = one.options.get("column")
        for other in others:
            if any(column and column == theirs.options.get("column")
                   or one.kind == MANUAL and one.path == theirs.path
                   for theirs in other.files) and \
                    owner.labs_of(other.results) != \
                    owner.labs_of(sources.results):
                what = f"the Canvas column '{column}'" if column else one.name
                warnings.append(f"{what} is also used by {other.results}, "
                                "which is another lab; check which lab it is "
                                "for")
    return warnings
