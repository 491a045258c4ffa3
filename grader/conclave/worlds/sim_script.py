"""The commands that one test gave the simulator, saved for the memory checks
and for coverage.

A file holds the trace hash and the amount of work on its first line, and then
one command per line.
"""

from __future__ import annotations

import pathlib
from dataclasses import dataclass
from typing import Sequence

from .sim_process import HASH, TELLING
from .sim_words import Schedule

_BYTES_PER_STEP = 256  # of commands: they cost about as much as one upcall
_STEPS_PER_START = 150  # a sanitized node is loaded again at each start


@dataclass(frozen=True)
class Script:
    """One simulated run of a test."""

    test: str
    path: pathlib.Path
    seed: str        # of the simulated cluster
    trace_hash: str  # "" if a node crashed the simulator
    steps: int       # an estimate of the work, the same on every machine

    def commands(self) -> str:
        """For `sim drive`. Most of the commands are not answered."""
        _, cluster, rest = self.path.read_text().split("\n", 2)
        return f"{cluster}\nquiet 1\n{rest}quiet 0\n{HASH}\nrest\n"


def path_of(folder: pathlib.Path, test: str, stack: str, seed: int
            ) -> pathlib.Path:
    return folder / f"{test.replace('/', '.')}.{stack}.{seed}"


def save(path: pathlib.Path, commands: Sequence[str], trace_hash: str,
         work: int) -> None:
    """Keeps the commands up to the test's verdict."""
    last = max((at for at, one in enumerate(commands) if one == HASH),
               default=len(commands))
    text = "".join(f"{one}\n" for one in commands[:last]
                   if one not in TELLING and not one.startswith("describe "))
    steps = (work + len(text) // _BYTES_PER_STEP
             + _STEPS_PER_START * text.count("\nstart "))
    try:
        path.write_text(f"{trace_hash} {steps}\n{text}")
    except OSError:  # a full disk must not change the test's verdict
        path.unlink(missing_ok=True)


def save_schedule(path: pathlib.Path, schedule: Schedule) -> None:
    """Keeps the shrunk schedule of a randomized test's failing seed."""
    try:
        path.write_text(schedule.text)
    except OSError:
        path.unlink(missing_ok=True)


def load(path: pathlib.Path, test: str) -> Script | None:
    """None if the test did not run in the simulator."""
    try:
        with path.open() as file:
            trace_hash, steps = file.readline().split(" ")
            seed = file.readline().split(" ")[1]
    except (OSError, IndexError, ValueError):
        return None
    return Script(test, path, seed, trace_hash, int(steps))


def find(folder: pathlib.Path, test: str, stack: str, seeds: Sequence[int]
         ) -> Script | None:
    """The script of the first of these seeds that has one. A test with several
    seeds saves its first one and those that fail."""
    scripts = (load(path_of(folder, test, stack, seed), test)
               for seed in seeds)
    return next(filter(None, scripts), None)
