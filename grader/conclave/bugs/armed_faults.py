"""Does each fault that a test arms take effect on the reference solution?

A fault is armed from the command that sets it until the next command for the
same setting. It has fired if the simulator's record shows its effect in
between. Watching only reads the record, so it does not change a run.

A site is a test, a setting, and every line of test code on the stack. The
innermost line would not be enough, because scenarios share helpers. A site is
silent if it never fires; a sweep that goes past the last operation is not.
"""

from __future__ import annotations

import argparse
import asyncio
import dataclasses
import functools
import io
import os
import pathlib
import re
import traceback
from typing import Any, Iterator, NamedTuple, Sequence, cast

from ..common.failure import GraderError
from ..course.discover import Course, test_id, with_more_tests
from ..course.spec import EXPLORATION, SIM, Test
from ..engine import workers
from ..engine.build import Build
from ..engine.trial import Trial
from ..language.cluster import Cluster
from ..language.disk_settings import is_fault
from ..observed.frames import Frame
from ..reports.report import Report
from ..worlds.sim_world import SimWorld
from . import hunt, soak
from .planted import Catch, Planted
from .reasons import REASONS, Reason, read_reasons

_EVENT_LOOP = os.path.dirname(asyncio.__file__)
_GRADER = os.path.dirname(os.path.dirname(__file__))
_FAILED_SYNC = r"synced \d+ failed"
# The effect of each disk setting, as a line of grader/sim/world/disk_record.h.
_DISK_EFFECTS = {
    "fail": _FAILED_SYNC, "fail_at": _FAILED_SYNC, "fail_shared": _FAILED_SYNC,
    "error_at": rf"error .* injected|{_FAILED_SYNC}",
    "full": r"(error|synced) .* full", "stay": "crash process",
    "torn": "lost ", "torn_at": "lost ", "names": "lost ",
    "slow": "sync ", "sync_us": "sync ", "op_us": "change |sync |error "}
# A smaller value only restores an ordinary disk.
_LEAST_FAULT = {"torn_at": 0, "sync_us": 1000, "op_us": 100}


class _Site(NamedTuple):
    test: str
    setting: str  # "loss", "fail_at", "crash at sync"
    stack: Sequence[tuple[str, str]]  # "FILE:LINE", function; innermost first


class _Slot(NamedTuple):
    """A setting of one node or link."""

    kind: str  # "link", "disk" or "crash"
    name: str
    nodes: tuple[int, ...]


class _Position(NamedTuple):
    """The lengths of the record's lists."""

    frames: int
    disk_lines: int
    ends: int


@dataclasses.dataclass
class _Arming:
    site: _Site
    slot: _Slot
    start: _Position
    end: _Position | None = None


def _is_armed(name: str, value: str) -> bool:
    if name in ("full", "error_at"):
        return is_fault(f"{name}={value}")
    number = float(value.split(",")[0])
    return number >= _LEAST_FAULT[name] if name in _LEAST_FAULT else number > 0


def _affects(setting: str, frame: Frame) -> bool:
    if setting in ("cut", "loss", "withheld"):
        return frame.lost == setting
    if setting == "dup":
        return len(frame.delivered_us) > 1
    return not frame.lost  # The other settings delay frames, or split them.


def _test_stack(root: pathlib.Path) -> tuple[tuple[str, str], ...]:
    stack = []
    for frame, line in traceback.walk_stack(None):
        path, function = frame.f_code.co_filename, frame.f_code.co_name
        if path.startswith(_EVENT_LOOP):
            break
        if not path.startswith(_GRADER):
            stack.append((f"{os.path.relpath(path, root)}:{line}", function))
    return tuple(stack)


class _Watch:
    """The faults of one simulated run."""

    def __init__(self, root: pathlib.Path, test: str, world: SimWorld):
        self._root, self._test, self._world = root, test, world
        self._armings: list[_Arming] = []
        self._open: dict[_Slot, _Arming] = {}

    def note(self, words: Sequence[object]) -> None:
        kind, *args = map(str, words)
        now, stack = self._now(), _test_stack(self._root)
        for slot, is_armed in list(self._changes(kind, args)):
            if slot in self._open:
                self._open.pop(slot).end = now
            if is_armed:
                prefix = "crash at " if kind == "crash" else ""
                site = _Site(self._test, prefix + slot.name, stack)
                self._open[slot] = _Arming(site, slot, now)
                self._armings.append(self._open[slot])

    def add_to(self, fired: dict[_Site, bool]) -> None:
        for arming in self._armings:
            if not fired.get(arming.site):
                fired[arming.site] = self._has_fired(arming)

    def _now(self) -> _Position:
        record = self._world.record
        return _Position(len(record.frames), len(record.disk_lines),
                         len(self._world.ends))

    def _nodes(self, word: str) -> list[int]:
        return [node for node in self._world.ids if word in ("*", str(node))]

    def _links(self, frm: str, to: str) -> list[tuple[int, ...]]:
        return [(sender, receiver) for sender in self._nodes(frm)
                for receiver in self._nodes(to) if sender != receiver]

    def _changes(self, kind: str, args: list[str]
                 ) -> Iterator[tuple[_Slot, bool]]:
        """Each setting that a command changes, and whether it is armed."""
        if kind == "crash":
            yield _Slot(kind, args[1], (int(args[0]),)), args[2] != "0"
        elif kind == "heal":
            for slot in self._open:
                if slot.kind == "link":
                    yield slot, False
        elif kind == "partition":
            sides = [set(side.split(",")) for side in args]
            for link in self._links("*", "*"):
                ends = set(map(str, link))
                is_cut = not any(ends <= side for side in sides)
                yield _Slot("link", "cut", link), is_cut
        elif kind == "link":
            for word in args[2:]:
                name, value = word.split("=")
                for link in self._links(*args[:2]):
                    yield _Slot(kind, name, link), _is_armed(name, value)
        elif kind == "disk":
            for word in args[1:]:
                name, value = word.replace("room=", "full=").split("=")
                if name not in _DISK_EFFECTS:
                    continue
                for node in self._nodes(args[0]):
                    yield _Slot(kind, name, (node,)), _is_armed(name, value)

    def _has_fired(self, arming: _Arming) -> bool:
        kind, name, nodes = arming.slot
        start, end = arming.start, arming.end or self._now()
        record = self._world.record
        if kind == "crash":
            for node, point in self._world.crash_points[start.ends:end.ends]:
                if node in nodes:  # Any end of the node disarms it.
                    return point == name
            return False
        if kind == "link":
            return any((frame.frm, frame.to) == nodes and _affects(name, frame)
                       for frame in record.frames[start.frames:end.frames])
        effect = rf"\d+ {nodes[0]} ({_DISK_EFFECTS[name]}|overflow)"
        return any(re.match(effect, line) for line
                   in record.disk_lines[start.disk_lines:end.disk_lines])


def _watched(root: pathlib.Path, trial: Trial, fired: dict[_Site, bool]
             ) -> Trial:
    """Returns a trial that adds its sites to `fired`."""
    @functools.wraps(trial.spec.function)
    async def function(c: Cluster) -> Any:
        world = cast(SimWorld, c.proxy)
        watch = _Watch(root, trial.name, world)
        world.on_command = watch.note
        try:
            return await trial.spec.function(c)
        finally:
            watch.add_to(fired)

    spec = dataclasses.replace(trial.spec, function=function)
    return dataclasses.replace(trial, brief=True, spec=spec)


def _is_scripted(test: Test) -> bool:
    return test.kind != EXPLORATION and SIM in test.worlds \
        and SIM not in test.skips


class _Survey(hunt.Hunt):
    """Runs the scripted tests, and adds the sites of each to its result."""

    def _shows_report(self, bugs: Sequence[Planted]) -> bool:
        return False

    def _takes(self, bug: Planted, course: Course, test: Test) -> bool:
        return _is_scripted(test)

    def _grade(self, catch: Catch, build: Build) -> None:
        for trial in build.trials:
            fired: dict[_Site, bool] = {}
            result = workers.run(_watched(self.root, trial, fired))
            self._read(catch, [result], trial.seed)
            if catch.troubles:
                return
            catch.results[-1][0]["sites"] = list(fired.items())


def _sites(root: pathlib.Path, courses: Sequence[Course],
           chosen: Sequence[Course], seed: int, jobs: int
           ) -> Iterator[tuple[_Site, bool]]:
    by_name = {course.lab.name: course for course in chosen
               if any(map(_is_scripted, course.tests))}
    options = argparse.Namespace(seed=seed, first_seeds=1, world=SIM,
                                 seeds=None, processes=False, jobs=jobs)
    courses = [by_name.get(course.lab.name, course) for course in courses]
    solutions = [soak.reference(root, course) for course in by_name.values()]
    survey = _Survey(root, courses, options, Report(io.StringIO()))
    for catch in survey.run(solutions):
        if not catch.as_wanted:
            raise GraderError("the reference solution must pass its tests: "
                              + (catch.troubles or list(catch.accused()))[0])
        for result, in catch.results:
            for site, has_fired in result["sites"]:
                yield _Site(*site), has_fired


def _entry(site: _Site) -> Reason:
    """A command that runs as its own task has no test code on its stack."""
    names = [name for _, name in site.stack if name.isidentifier()]
    return Reason(site.test, names[0] if names else "task", site.setting)


def whole(root: pathlib.Path, course: Course) -> Course:
    """A lab with its hidden tests, and its checks without points."""
    course, = with_more_tests(root / soak.HIDDEN, [course], hidden=True)
    return Course(course.lab, course.lab.with_checks(course.tests))


def check(root: pathlib.Path, courses: Sequence[Course],
          chosen: Sequence[Course], seed: int, jobs: int
          ) -> tuple[str, list[str]]:
    """Runs the tests in `chosen`. Returns a summary, and the lines that report
    what must be corrected. Raises GraderError."""
    tests: set[str] = set()
    for course in chosen:
        tests.update(test_id(course.lab, test) for test in course.tests)
    unused = [reason for reason in read_reasons(root) if reason.file in tests]
    sites = sorted(_sites(root, courses, chosen, seed, jobs))
    silent = [site for site, has_fired in sites if not has_fired]
    problems = []
    for site in silent:
        if _entry(site) in unused:
            unused.remove(_entry(site))
        else:
            problems.append(f"  `{_entry(site)}`")
            problems += [f"      {at} in {name}" for at, name in site.stack]
    if problems:
        problems.insert(0, "These faults never take effect. Repair the tests, "
                           f"or add the faults to {REASONS}:")
    if unused:
        problems.append(f"Remove these from {REASONS}; they take effect, or "
                        "no longer exist:")
        problems += [f"  {reason}" for reason in unused]
    count = len(sites) - len(silent)
    return f"{count} of {len(sites)} armed faults take effect", problems
