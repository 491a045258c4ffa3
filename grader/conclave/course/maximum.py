"""Each lab's official maximum. A package records it, because the package has
no hidden tests from which to compute it."""

from __future__ import annotations

import pathlib
import re
from typing import Iterable, NamedTuple, Sequence

from .discover import Course

RECORD = "labs/.points"  # lines of "LAB TOTAL HIDDEN"


class Maximum(NamedTuple):
    total: int
    hidden: int

    @classmethod
    def of(cls, course: Course) -> Maximum:
        return cls(sum(test.points for test in course.tests),
                   sum(test.points for test in course.tests if test.hidden))

    def text(self, unit: str = "") -> str:
        """For example, "110 points (10 hidden)"."""
        return f"{self.total} {unit}".strip() + \
            (f" ({self.hidden} hidden)" if self.hidden else "")


def record(courses: Iterable[Course]) -> str:
    """The text of RECORD. `courses` includes the hidden tests."""
    return "".join("{} {} {}\n".format(one.lab.name, *Maximum.of(one))
                   for one in courses)


def note(root: pathlib.Path, labs: Sequence[str]) -> str:
    """What a student's score of these labs leaves out, or ""."""
    path = root / RECORD
    text = path.read_text(errors="replace") if path.is_file() else ""
    found = [(lab, Maximum(int(total), int(hidden))) for lab, total, hidden
             in re.findall(r"(?m)^(\w+) (\d{1,9}) (\d{1,9})$", text)
             if lab in labs]
    if not any(most.hidden for _, most in found):
        return ""
    return "The tests' official maximum is " + ", ".join(
        f"{most.text('points')} for {lab}" for lab, most in found) + \
        ". Only official grading runs the hidden tests, and it uses other " \
        f"seeds. To try more, run: grader/grade {found[-1][0]} --repeat 5"
