"""The output of `grader/grade --list`."""

from __future__ import annotations

from typing import Sequence

from ..course import safety
from ..course.discover import Course, test_id
from ..course.itinerary import Itinerary
from ..course.spec import Test
from .terminal import BOLD, Terminal


def show(out: Terminal, courses: Sequence[Course], itinerary: Itinerary,
         is_verbose: bool) -> None:
    """Each test's name, points, kind and modes; with -v, what it proves."""
    for course in courses:
        total = sum(test.points for test in course.tests)
        hours = itinerary.lab_hours(course.lab.name)
        out.line(out.paint(f"{course.lab.title}: {len(course.tests)} tests, "
                           f"{total} points, {hours} hours", BOLD))
        out.line("  " + ", ".join(f"{part} {points}" for part, points
                                  in course.points().items()))
        marked = safety.tests_of(course)
        width = max(len(test_id(course.lab, test)) for test in course.tests)
        for test in course.tests:
            out.line(f"  {test_id(course.lab, test):<{width}}  "
                     f"{test.part or '-':<7} {test.points:>2}  "
                     f"{test.kind:<11}  {'+'.join(test.worlds):<8}  "
                     f"{test.title}{' [safety]' if test in marked else ''}")
            if test.seeds > 1:
                out.line(f"  {'':<{width}}  {test.seeds} seeds, unless "
                         "--seeds says otherwise")
            if is_verbose:
                _describe(out, test)
        if course.lab.safety_percent:
            text = f"Safety: {safety.condition(course)}"
            if rules := ", ".join(safety.rules_of(course.lab)):
                text += f" The safety rules (docs/rules.md) are {rules}."
            out.paragraph(text, "  ")
        out.line()


def _describe(out: Terminal, test: Test) -> None:
    out.lines(f"      {text}".rstrip() for text in test.doc.splitlines())
    if rules := test.about + test.explains:
        out.line("      It is about these rules (docs/rules.md): "
                 + ", ".join(rules))
