"""The tests and points that each released kit had."""

from __future__ import annotations

import dataclasses
import pathlib
from typing import (Dict, Iterable, List, Mapping, Optional, Sequence, Set,
                    Tuple)

from . import kit, releases, step_points
from ._kit_changes import Change
from .spec import Lab, Test, kit_order

# What kits said of themselves before each had a number of its own.
_ALSO_CALLED = {"1.0+1fed61e21f": "1.1"}


class BadKit(Exception):
    """One sentence: there is no such kit."""


class OlderTests:
    """Selects the tests of the kit `insisted`, or of today's kit."""

    def __init__(self, root: pathlib.Path, insisted: Optional[str] = None):
        self._folder = root / "handout" / "older"
        self._today = kit.number(root)
        self._all = [number for number in releases.kits(self._folder, "tests")
                     if number != self._today]
        self._lists: Dict[Tuple[str, str], Dict[str, Dict[str, str]]] = {}
        self._successors = _by_lab(
            line for path in self._folder.glob("successors")
            for line in path.read_text().splitlines())
        self._tested = self._today if insisted is None else \
            self._known(insisted)

    def earlier(self) -> List[str]:
        """The kits before the selected one, newest first."""
        return [number for number in reversed(self._all)
                if kit_order(number) < kit_order(self._tested)]

    def _known(self, name: str) -> str:
        """The number of a kit that somebody names. BadKit."""
        number = _ALSO_CALLED.get(name, name.partition("+")[0])
        if number not in (*self._all, self._today):
            self._lines(number, "tests")  # Raises if the list is unreadable.
            raise BadKit(f"there is no kit {name}; the known kits are "
                         f"{', '.join((*self._all, self._today))}")
        return number

    def _first_with(self, lab: Lab, told: str) -> str:
        later = [one for one in self._all
                 if kit_order(one) >= kit_order(told)]
        return next((one for one in later if self._points(one, lab)),
                    self._today)

    def asked(self, lab: Lab, tests: Sequence[Test]) -> List[Test]:
        """The tests that the chosen kit had in a lab, with their points."""
        number = self._first_with(lab, self._tested)
        points = self._points(number, lab)
        if not points:
            return list(tests)
        if step_points.is_in_kit(number):
            checks = self._lines(number, "checks").get(lab.name, {})
            points = {**dict.fromkeys(checks, 1), **points}
        # A test that replaced several older ones was no prerequisite then.
        merged = set(self._successors.get(lab.name, {}).values())
        older = []
        for test in tests:
            is_kept = test.hidden or test.from_course or test.paid_earlier \
                or not test.graded
            if is_kept or test._listed_name in points:
                older.append(
                    dataclasses.replace(
                        test.for_kit(number),
                        points=test.points if is_kept
                        else points[test._listed_name],
                        own_labs=test.own_labs and (
                            is_kept
                            or Change.OWN_LABS_ARE_CHARGED.is_in(number)),
                        needs=tuple(name for name in test.needs
                                    if name not in merged)))
        return older

    def released_names(self, lab: str) -> Set[str]:
        """The names of the tests that any released kit had in a lab."""
        return {name for number in self._all
                for name in self._lines(number, "tests").get(lab, {})}

    def layout(self, number: str, lab: Lab, tests: Sequence[Test]
               ) -> List[Test]:
        """Stand-ins with the names, parts and points of a released kit's
        tests, followed by the course's own tests among `tests`."""
        points = self._lines(number, "tests").get(lab.name, {})
        found = []
        for part, names in self._lines(number, "order").get(lab.name,
                                                            {}).items():
            found += [dataclasses.replace(tests[0], name=name, part=part,
                                          points=int(points[name]))
                      for name in names.split()]
        return found + [test for test in tests if test.from_course]

    def newer_checks(self, lab: Lab) -> List[Test]:
        """The lab's checks that the chosen kit did not have."""
        number = self._first_with(lab, self._tested)
        if number == self._today:
            return []
        known = self._lines(number, "checks").get(lab.name, {})
        return [check for check in lab.checks
                if not (check._listed_name in known or check.from_course)]

    def ordered(self, lab: Lab, tests: Sequence[Test]) -> List[Test]:
        """asked(), in the order that the kit had within each part. That order
        breaks ties when a course divides a part's points."""
        parts = self._lines(self._tested, "order").get(lab.name, {})
        ranks = {name: rank for names in parts.values()
                 for rank, name in enumerate(names.split())}
        return sorted(
            self.asked(lab, tests),
            key=lambda test: ranks.get(test._listed_name, len(ranks)))

    def _points(self, number: str, lab: Lab) -> Mapping[str, int]:
        """By name. A test that is gone left its points to its successor."""
        successors = self._successors.get(lab.name, {})
        points: Dict[str, int] = {}
        for name, worth in self._lines(number, "tests").get(lab.name,
                                                            {}).items():
            name = successors.get(name, name)
            points[name] = points.get(name, 0) + int(worth)
        return points

    def _lines(self, number: str, file: str) -> Dict[str, Dict[str, str]]:
        """One of a released kit's lists, by lab."""
        if (number, file) not in self._lists:
            self._lists[number, file] = _by_lab(
                releases.read(self._folder, number, file))
        return self._lists[number, file]


def _by_lab(lines: Iterable[str]) -> Dict[str, Dict[str, str]]:
    """Splits lines such as "rpc/echo 2" at the slash and at the space."""
    found: Dict[str, Dict[str, str]] = {}
    for line in lines:
        name, _, value = line.partition(" ")
        first, _, second = name.partition("/")
        found.setdefault(first, {})[second] = value
    return found
