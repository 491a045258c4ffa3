"""Lists the tests and points that differ between two kits."""

from __future__ import annotations

import pathlib
from typing import Dict, List, Sequence

from conclave.course import discover, kit, releases, safety, scoring
from conclave.course.discover import Course
from conclave.course.spec import SAFETY_SINCE

from .tracked import Trouble


def differences(root: pathlib.Path, courses: Sequence[Course], old: str,
                new: str) -> List[str]:
    """One line per changed test, under its lab's totals. Raises Trouble."""
    before, after = (_points(root, courses, one) for one in (old, new))
    successors = _table(
        (root / "handout" / "older" / "successors").read_text().splitlines())
    lines = []
    for course in courses:
        prefix = f"{course.lab.name}/"
        changes = []
        for name in sorted({*before, *after}):
            was, now = before.get(name), after.get(name)
            if not name.startswith(prefix) or was == now:
                continue
            if now is None:
                change = f"removed (was {was})" + (
                    f", replaced by {successors[name]}"
                    if prefix + successors.get(name, "") in after else "")
            else:
                change = f"added ({now})" if was is None else f"{was} -> {now}"
            changes.append(f"  {name:<40} {change}")
        totals = [sum(points for name, points in one.items()
                      if name.startswith(prefix)) for one in (before, after)]
        if changes:
            lines += [f"{course.lab.title}: {totals[0]} -> {totals[1]} points",
                      *changes]
    lines = lines or [f"Kits {old} and {new} have the same tests and points."]
    if safety.is_in_kit(old) != safety.is_in_kit(new):
        lines += safety_lines(courses)
    return lines


def safety_lines(courses: Sequence[Course]) -> List[str]:
    labs: Dict[int, List[str]] = {}  # by percentage
    for lab in (course.lab for course in courses if course.lab.safety_percent):
        labs.setdefault(lab.safety_percent, []).append(str(lab.number))
    return [f"Since kit {SAFETY_SINCE}, in lab {', '.join(numbers)}: "
            f"{scoring.SAFETY_RULE.format(percent)}. The course file's "
            "safety_percent changes this."
            for percent, numbers in labs.items()]


def _points(root: pathlib.Path, courses: Sequence[Course], version: str
            ) -> Dict[str, int]:
    number = version.partition("+")[0]
    if number == kit.number(root):
        return {discover.test_id(course.lab, test): test.points
                for course in courses for test in course.tests}
    older = root / "handout" / "older"
    released = releases.kits(older, "tests")
    if number not in released:
        raise Trouble(f"unknown kit '{version}'; use one of: "
                      + ", ".join([*released, kit.number(root)]))
    return {name: int(points) for name, points in
            _table(releases.read(older, number, "tests")).items()}


def _table(lines: Sequence[str]) -> Dict[str, str]:
    return dict(line.split() for line in lines)


def update_warning(root: pathlib.Path, courses: Sequence[Course]) -> List[str]:
    """Warns that a package of these labs gives started labs new tests."""
    older = root / "handout" / "older"
    kits = {number: {line.split()[0]
                     for line in releases.read(older, number, "tests")}
            for number in releases.kits(older, "tests")
            if number != kit.number(root)}
    changed: Dict[str, List[str]] = {}  # by the last kit that lacks a test
    for course in courses:
        names = {discover.test_id(course.lab, test) for test in course.tests
                 if not (test.hidden or test.from_course)}
        lacking = [number for number, known in kits.items()
                   if names & known and names - known]
        if lacking:
            changed.setdefault(lacking[-1], []).append(str(course.lab.number))
    if not changed:
        return []
    return ["warning: if this package updates an earlier kit, labs that "
            "students have started get new tests:",
            *(f"  from kit {number} or older: lab {', '.join(changed[number])}"
              for number in reversed(kits) if number in changed),
            "  `make compare-kits KIT=N` lists them. To keep the tests of "
            "kit N, set kit = N in the course file.",
            *(f"  {line}" for line in safety_lines(courses))]
