"""Warns if a deadline omits a key that another deadline of its lab sets.

Sections inherit nothing from each other, which is easy to forget. Each warning
here is about an omission that can cost a student the points. To show that the
difference is intended, an instructor sets the key in both sections.
"""

from __future__ import annotations

import fnmatch
import pathlib
from dataclasses import replace
from typing import Iterator, Sequence

from conclave.course.course_file import Assignment, CourseFile
from conclave.course.discover import Course

from ..common.notice import Notice, notice
from ..common.trouble import Trouble
from ..results.store import Graded
from ..roster.identity import named
from . import lateness

_ADVICE = "sections inherit nothing from each other, so set it in both"


def _others(plan: CourseFile, section: Assignment) -> list[Assignment]:
    return [other for other in plan.sections_of(section.name)
            if other.title != section.title]


def _teams(section: Assignment) -> set[str]:
    """Each team as text, or the name of their table."""
    if isinstance(section.partners, pathlib.Path):
        return {section.partners.name}
    return {" + ".join(sorted(map(str.casefold, team)))
            for team in section.partners}


def warnings(plan: CourseFile, section: Assignment) -> Iterator[Notice]:
    """The omissions that the course file alone shows."""
    for other in _others(plan, section):
        lost = sorted(_teams(other) - _teams(section))
        if lost and "partners" in other.stated - section.stated:
            yield notice(
                "omitted-partners", "`partners` lacks teams of [lab {}], so a "
                "member who submits nothing gets 0: {}. Repeat them, or write "
                "`partners =` if students work alone", other.title,
                "; ".join(lost))
        is_harsher = {
            "missing": section.missing not in (None, "EX", other.missing),
            "safety_percent": section.safety_percent > other.safety_percent}
        for key in sorted(other.stated - section.stated):
            if is_harsher.get(key):
                yield notice(
                    "omitted-key", "`{}` of [lab {}] does not apply here; "
                    + _ADVICE, key, other.title)


def shut_out(plan: CourseFile, section: Assignment, rows: Sequence[Graded],
             late: lateness.Late) -> Iterator[Notice]:
    """Names the students whose work is too late to earn points only because
    another deadline's late keys or extensions do not apply to this one."""
    for other in _others(plan, section):
        merged = replace(section, late={**other.late, **section.late},
                         extensions={**other.extensions, **section.extensions})
        try:
            lenient, _ = lateness.resolved(
                lateness.parse_late(plan.policy_of(merged), ""), rows, False,
                {})
        except Trouble:  # The other deadline's own report gives its errors.
            continue
        lenient = replace(lenient, used=late.used)
        for row in rows:
            time = lateness.last_submitted(row, late)
            if time and lateness.is_closed(row, time, late) \
                    and not lateness.is_closed(row, time, lenient):
                yield notice(
                    "omitted-late-key", "{} submitted too late to earn "
                    "points, because the late policy or extension in [lab {}] "
                    "does not apply to [lab {}]; " + _ADVICE, named(row),
                    other.title, section.title)


def dropped_later(plan: CourseFile, course: Course) -> Iterator[str]:
    """Names the tests that the selected deadline grades although the last one
    drops them. A part that is dropped as a whole is only due earlier."""
    section = plan.labs.get(course.lab.name)
    if section is None:
        return
    last = plan.sections_of(section.name)[-1]
    for key in sorted({"drop", "drop_hidden"} & last.stated - section.stated):
        patterns = [pattern.removeprefix(f"{section.name}/")
                    for pattern in getattr(last, key)]
        names = [test.name for test in course.tests
                 if test.hidden == (key == "drop_hidden") and any(
                     fnmatch.fnmatchcase(test.name, pattern)
                     for pattern in patterns)]
        if names:
            yield (f"[lab {section.title}] grades {', '.join(names)}, which "
                   f"`{key}` removes from [lab {last.title}]; {_ADVICE}")
