"""Grades many submissions side by side.

Work without a result gets a process, and equal work waits for its result. The
process reads its job from standard input, and we keep that pipe open: if we
die, however suddenly, it ends too, and so do its nodes.
"""

from __future__ import annotations

import asyncio
import fcntl
import json
import os
import pathlib
import pickle
import signal
import sys
from contextlib import contextmanager
from dataclasses import replace
from typing import Dict, Iterator, List, Sequence

from basics import privacy
from conclave.common import surroundings

from ..common.progress import Progress
from ..common.trouble import Trouble
from ..intake.entries import Entry
from ..results import store
from . import grading
from .one import KEPT, TROUBLE, Bench, NeedsGrader, Outcome, grade_one, up_to_date

COMMAND = grading.ROOT / "grader" / "grade-class"
_TICK_S = 1.0


@contextmanager
def claim(results: pathlib.Path, part: str = "") -> Iterator[None]:
    """One class run at a time in a folder of results, or one of each part."""
    privacy.mkdir(results)
    with privacy.open_file(results / f".lock{part}", "a+") as file:
        try:
            surroundings.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            file.seek(0)
            raise Trouble(f"process {file.read().strip() or 'unknown'} is "
                          f"already grading into {results}; wait for that "
                          "process to finish, or choose another "
                          "--out") from None
        file.truncate(0)
        file.write(str(os.getpid()))
        file.flush()
        yield


def do_job() -> int:
    """What the process of one job does. Its last line is the outcome."""
    bench, entry = pickle.load(sys.stdin.buffer)
    grading.hold_leash()
    print(json.dumps(grade_one(bench, entry)))
    return 0


class Crew:
    """Runs jobs, so many at a time."""

    def __init__(self, bench: Bench, jobs: int, progress: Progress):
        self._bench = bench
        self._jobs = jobs
        self._progress = progress
        self._ended: List[Outcome] = []
        self._turns: Dict[str, asyncio.Lock] = {}  # by work

    def run(self, entries: Sequence[Entry]) -> List[Outcome]:
        """All of them. KeyboardInterrupt after having stopped what ran."""
        asyncio.run(self._run(entries))
        return self._ended

    async def _run(self, entries: Sequence[Entry]) -> None:
        waiting = list(entries)
        tasks = [asyncio.ensure_future(self._work(waiting))
                 for _ in range(min(self._jobs, len(waiting)))]
        everybody = asyncio.gather(*tasks)
        loop = asyncio.get_running_loop()
        for one in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
            loop.add_signal_handler(one, everybody.cancel)
        ticking = asyncio.ensure_future(self._tick())
        try:
            await everybody
        except asyncio.CancelledError:
            await asyncio.gather(*tasks, return_exceptions=True)
            raise KeyboardInterrupt from None
        finally:
            ticking.cancel()
            self._progress.close()

    async def _tick(self) -> None:
        while True:
            await asyncio.sleep(_TICK_S)
            self._progress.tick()

    async def _work(self, waiting: List[Entry]) -> None:
        while waiting:
            entry, is_again = waiting.pop(0), self._bench.again
            name = entry.student + " again" * is_again
            self._progress.started(name)
            outcome = await self._grade(entry)
            self._ended.append(outcome)
            self._progress.ended(name, outcome.line + " (second run)" * is_again,
                                 outcome.how == KEPT)

    async def _grade(self, entry: Entry) -> Outcome:
        await asyncio.sleep(0)  # Signals are handled only between tasks.
        try:
            return self._reuse(entry)
        except NeedsGrader as need:
            work = need.work or entry.student
        is_first = work not in self._turns
        async with self._turns.setdefault(work, asyncio.Lock()):
            if is_first:
                return await self._start(entry)
        try:
            return self._reuse(entry)
        except NeedsGrader:  # The first grade had trouble.
            return await self._start(entry)

    def _reuse(self, entry: Entry) -> Outcome:
        """Raises NeedsGrader."""
        outcome = up_to_date(self._bench, entry)
        if outcome is None and (self._bench.again or self._bench.fresh):
            raise NeedsGrader("")
        try:
            return outcome or grade_one(replace(self._bench, runs_grader=False), entry)
        except NeedsGrader:
            raise
        except Exception:  # The process reports it, for this student only.
            raise NeedsGrader("") from None

    async def _start(self, entry: Entry) -> Outcome:
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-B", str(COMMAND), "--on-leash", "--out", str(self._bench.results),
            stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT, start_new_session=True)
        try:
            assert process.stdin is not None and process.stdout is not None
            process.stdin.write(pickle.dumps((self._bench, entry)))
            said = await process.stdout.read()
            await process.wait()
        except asyncio.CancelledError:
            process.terminate()
            await process.wait()
            raise
        last = said.decode(errors="replace").strip().rpartition("\n")[2]
        if process.returncode == 0:
            return Outcome(*json.loads(last))
        return Outcome(TROUBLE, f"{entry.student}: grading exited with status "
                                f"{process.returncode}: {last or 'no error message'}")


def sample(entries: Sequence[Entry], results: pathlib.Path, count: int
           ) -> List[Entry]:
    """Whom to grade twice: those who have points, for there most can differ;
    by content hash, so that it is always the same."""
    order = {one.student: (one.score == 0, one.grading.sha256)
             for one in store.each(results)
             if one.labs and not one.grading.trouble}
    found = [one for one in entries if one.student in order]
    return sorted(found, key=lambda one: order[one.student])[:count]
