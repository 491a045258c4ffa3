"""Does load change a grade on this machine? `grade-class --loads SUBMISSION`.

The same submission is graded alone; several times at once; and on half a core,
which it has to share with a loop that never waits. Points, verdicts and the
simulated world's trace hashes must be the same.

The flake check: what a second grade of a sample said otherwise.
"""

from __future__ import annotations

import dataclasses
import os
import pathlib
import subprocess
import sys
from contextlib import contextmanager
from typing import Iterator, List, Optional

from basics import on_disk
from conclave.common.cpus import usable_cpus

from ..common.progress import Progress
from ..common.trouble import Trouble
from ..intake.entries import Entry
from ..results import compare, store
from . import crew, one
from .cache import Options

ALONE, HALF = "alone", "half-a-core"
EXIT_SAME, EXIT_DIFFERENT = 0, 1


@contextmanager
def half_a_core() -> Iterator[str]:
    """Whatever is started meanwhile shares one core with a loop."""
    spin = [sys.executable, "-c", "while True: pass"]
    if not hasattr(os, "sched_setaffinity"):  # then on every core
        loops = [subprocess.Popen(spin) for _ in range(usable_cpus())]
        told = "with a busy loop on each core"
        before = None
    else:
        before = os.sched_getaffinity(0)
        os.sched_setaffinity(0, {min(before)})
        loops = [subprocess.Popen(spin)]
        told = "on one core shared with a busy loop"
    try:
        yield told
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()
        if before is not None:
            os.sched_setaffinity(0, before)


def compare_loads(results: pathlib.Path, options: Options, entry: Entry,
                  copies: int, grader: Optional[pathlib.Path]) -> int:
    """Grades under each load and says what differs. Trouble."""
    if not on_disk.exists(entry.paths[0]):
        raise Trouble(f"{entry.paths[0]} does not exist")
    entry = dataclasses.replace(
        entry, paths=tuple(path.absolute() for path in entry.paths))
    with crew.claim(results):
        one.sweep(results)
        bench = dataclasses.replace(one.prepare(results, options, grader), fresh=True)
        progress = Progress(copies + 2, copies)

        def grade(names: List[str]) -> None:
            team = crew.Crew(bench, len(names), progress)
            for ended in team.run([entry.as_of(name) for name in names]):
                if ended.how == one.TROUBLE:
                    raise Trouble(f"a run did not finish: {ended.line}")

        print(f"Grading {entry.shown} alone, in {copies} parallel copies, "
              "and on half a core")
        grade([ALONE])
        names = [f"copy-{number}" for number in range(1, copies + 1)]
        grade(names)
        with half_a_core() as told:
            print(f"Now grading {told}", flush=True)
            grade([HALF])
    return _judge(results, [*names, HALF])


def _judge(results: pathlib.Path, names: List[str]) -> int:
    """Compares all with the one that was alone."""
    alone = store.read(results / store.STUDENTS / ALONE)
    assert alone is not None
    tests = compare.verdicts(alone.result)
    hashed = sum(bool(test.get("trace_hash")) for test in tests.values())
    different = 0
    for name in names:
        other = store.read(results / store.STUDENTS / name)
        assert other is not None
        found = compare.differences(alone.result, other.result)
        different += bool(found)
        print(f"{name}: {other.score:g} of {other.max_score:g} points, "
              + ("same as "
                 "alone" if not found else f"{len(found)} tests differ"))
        for sentence in compare.shown(found):
            print(f"    {sentence}")
    print(f"{different} of {len(names)} runs differ from the run alone "
          f"({alone.score:g} points, {len(tests)} verdicts, {hashed} trace "
          "hashes)")
    return EXIT_DIFFERENT if different else EXIT_SAME


def pairs(results: pathlib.Path) -> List[compare.Pair]:
    """All that were graded twice with the same key."""
    found = []
    for second in store.each(results, store.AGAIN):
        first = store.read(results / store.STUDENTS / second.student)
        if first is not None and first.grading.key == second.grading.key:
            found.append(compare.pair(first, second))
    return found
