"""Times `make learn` on a terminal, from the write of a file to the verdict.

A kit gets a new workspace and its own reference solution up to each step. Each
timed save repairs a compile error. That error keeps `make learn` from checking
the earlier steps in between, which would take most of the benchmark's time.
"""

from __future__ import annotations

import contextlib
import fcntl
import json
import os
import pathlib
import random
import re
import select
import struct
import subprocess
import sys
import termios
import time
from typing import Iterator, NamedTuple

from conclave.processes import reaper

from .grade_clock import ENVIRONMENT, Times, timed

PASSING, FAILING, PAUSED = "passing", "failing", "paused"
_VERDICT = re.compile(rb"(?P<passing>Done|This step): \d+ of"
                      rb"|(?P<failing>Not yet): "
                      rb"|Fix the first error|The check could not run")
_ERROR = re.compile(rb"Fix the first error|error: (#error )?unfinished")
_LIMIT_S = 600.0
_LOOK_S = 0.05
_IDLE_LOOKS = 8  # in a row, at which no process wants a CPU
# A save comes at a random moment of a period that covers any kit's polling.
_SHORT_PAUSE_S = 0.0, 0.2
_LONG_PAUSE_S = 60.0, 62.0
_PAUSED_EVERY = 10  # steps

# It runs in a checkout, with that kit's modules.
_LIST_STEPS = """
import functools, json, pathlib, sys
from authoring.partial import Partial
from conclave.course.course_file import CourseFile
from conclave.course.itinerary import Itinerary
from conclave.course.steps import FIRST_ROUND
root = pathlib.Path.cwd()
lab = functools.cache(lambda folder: Partial(root / "solution" / folder))
json.dump([(step.id, step.folder, [file for file, _ in step.task.code],
            lab(step.folder).before(step.task.label),
            lab(step.folder).after(step.task.label))
           for step in Itinerary(root, CourseFile(), has_rounds=True).steps
           if step.round == FIRST_ROUND], sys.stdout)
"""


class Step(NamedTuple):
    id: str
    folder: str
    edited: list[str]       # the files of its functions
    before: dict[str, str]  # the lab's files
    after: dict[str, str]


def first_round(kit: pathlib.Path) -> list[Step]:
    """A kit from before the rounds has no such steps."""
    if not (kit / "grader/conclave/course/steps.py").is_file():
        return []
    listed = subprocess.check_output(
        [sys.executable, "-c", _LIST_STEPS], cwd=kit,
        env={**ENVIRONMENT, "PYTHONPATH": "grader"})
    return [Step(*fields) for fields in json.loads(listed)]


class _Screen:
    """`make learn` on a pseudo-terminal of 100 by 40 characters."""

    def __init__(self, workspace: pathlib.Path, step: str):
        self._terminal, inside = os.openpty()
        size = struct.pack("4H", 40, 100, 0, 0)
        fcntl.ioctl(inside, termios.TIOCSWINSZ, size)
        self._process = subprocess.Popen(
            [sys.executable, "grader/learn", step], cwd=workspace,
            stdin=inside, stdout=inside, stderr=inside,
            env={**ENVIRONMENT, "TERM": "xterm"})
        os.close(inside)
        self._output = b""

    def close(self) -> None:
        self._process.terminate()
        with contextlib.suppress(OSError):
            while os.read(self._terminal, 1 << 16):
                pass
        self._process.wait()
        os.close(self._terminal)

    def cpu_s(self) -> float:
        return reaper.effort_of(self._process.pid)[0]

    def _read(self, timeout_s: float) -> bool:
        if not select.select([self._terminal], [], [], timeout_s)[0]:
            return False
        try:
            self._output += os.read(self._terminal, 1 << 16)
        except OSError:
            sys.exit(f"make learn has exited: {self._output[-2000:]!r}")
        return True

    def wait_until_idle(self) -> None:
        """Then forgets the output so far."""
        quiet_looks = 0
        while quiet_looks < _IDLE_LOOKS:
            is_busy = self._read(_LOOK_S) or any(
                reaper.effort_of(pid)[1]
                for pid in reaper.children_of(self._process.pid))
            quiet_looks = 0 if is_busy else quiet_looks + 1
        self._output = b""

    def verdict(self, pattern: re.Pattern[bytes] = _VERDICT) -> str | None:
        """Waits for the next one: PASSING, FAILING, or None if no test ran."""
        while not (found := pattern.search(self._output)):
            if not self._read(_LIMIT_S):
                sys.exit(f"no verdict appears: {self._output[-2000:]!r}")
        self._output = b""
        return found.lastgroup


class Workspace:
    def __init__(self, kit: pathlib.Path, directory: pathlib.Path):
        self.steps = first_round(kit)
        self._directory = directory
        self._edits = 0
        self._random = random.Random(1)
        if self.steps:
            timed(["make", "-s", "workspace", f"DIR={directory}"], kit)

    def _write(self, folder: str, files: dict[str, str]) -> None:
        for name, text in files.items():
            path = self._directory / "labs" / folder / name
            if not path.exists() or path.read_text() != text:
                path.write_text(text)

    def _save(self, step: Step, files: dict[str, str],
              is_broken: bool = False) -> None:
        """Also changes the linked node, so that no result can be reused."""
        self._edits += 1
        name = (step.edited or sorted(files))[0]
        line = "#error unfinished" if is_broken else \
            f"__attribute__((used)) static const int edit_{self._edits} = 1;"
        self._write(step.folder, {**files, name: f"{files[name]}{line}\n"})

    def measure(self, step_id: str, pauses: bool = False) -> dict[str, Times]:
        """Saves the step's solution, and then the code from before the step.
        With `pauses`, it then saves the solution again after a minute. Leaves
        out a save that does not get the intended verdict."""
        at = [step.id for step in self.steps].index(step_id)
        step = self.steps[at]
        labs = {earlier.folder: earlier.after for earlier in self.steps[:at]}
        for folder, files in labs.items():
            self._write(folder, files)
        self._save(step, step.before, is_broken=True)
        with contextlib.closing(_Screen(self._directory, step.id)) as screen:
            saves = {PASSING: self._repair(screen, step, step.after)}
            self._save(step, step.after, is_broken=True)
            saves[FAILING] = self._repair(screen, step, step.before)
            if pauses:
                self._save(step, step.before, is_broken=True)
                saves[PAUSED] = self._repair(screen, step, step.after,
                                             _LONG_PAUSE_S)
        return {row: times for row, (verdict, times) in saves.items()
                if verdict == (FAILING if row == FAILING else PASSING)}

    def _repair(self, screen: _Screen, step: Step, files: dict[str, str],
                pause_s: tuple[float, float] = _SHORT_PAUSE_S
                ) -> tuple[str | None, Times]:
        """Waits for the compile error, and then times a save of the files."""
        screen.verdict(_ERROR)
        screen.wait_until_idle()
        time.sleep(self._random.uniform(*pause_s))
        began_cpu_s, began_s = screen.cpu_s(), time.monotonic()
        self._save(step, files)
        verdict = screen.verdict()
        return verdict, Times(time.monotonic() - began_s,
                              screen.cpu_s() - began_cpu_s)


def pairs(base: Workspace, this: Workspace, sample: int | None,
          pauses: bool = False
          ) -> Iterator[tuple[str, str, Times | None, Times | None]]:
    """(step, row, base's times, this kit's times) for the steps of both kits,
    or for an evenly spaced sample. The kits take turns to go first. With
    `pauses`, some steps also have the row PAUSED."""
    in_base = {step.id for step in base.steps}
    steps = [step.id for step in this.steps if step.id in in_base]
    if sample and sample < len(steps):
        steps = [steps[(2 * at + 1) * len(steps) // (2 * sample)]
                 for at in range(sample)]
    for at, step in enumerate(steps):
        order = (this, base) if at % 2 else (base, this)
        rows = [PASSING, FAILING]
        if pauses and at % _PAUSED_EVERY == 0:
            rows.append(PAUSED)
        found = {workspace: workspace.measure(step, PAUSED in rows)
                 for workspace in order}
        for row in rows:
            yield step, row, found[base].get(row), found[this].get(row)
