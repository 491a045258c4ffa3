"""Grades many submissions side by side.

Work without a result gets a process, and equal work waits for its result. The
process reads its job from standard input, and we keep that pipe open: if we
die, however suddenly, it ends too, and so do its nodes.
"""

from __future__ import annotations

import asyncio
import fcntl
import os
import pathlib
import pickle
import signal
import sys
from contextlib import contextmanager
from dataclasses import dataclass, replace
from typing import Dict, Iterator, List, Optional, Sequence

from basics import privacy
from conclave.common import surroundings

from ..common.progress import Progress
from ..common.trouble import Trouble
from ..intake.entries import Entry
from ..results import store
from . import grading
from .one import (GRADED, KEPT, REFUSED, TROUBLE, Bench, NeedsGrader, Outcome, _up_to_date,
                  grade_one)

COMMAND = grading.ROOT / "grader" / "grade-class"
_TICK_S = 1.0


@dataclass(frozen=True)
class Job:
    """One submission to grade."""

    entry: Entry
    again: bool = False

    @property
    def name(self) -> str:
        return self.entry.student + " again" * self.again


@dataclass(frozen=True)
class Ended:
    """How it went: one of GRADED, KEPT, REFUSED, TROUBLE; and in words."""

    job: Job
    how: str
    line: str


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


def do_job() -> Outcome:
    """What the process of one job does."""
    bench, entry = pickle.load(sys.stdin.buffer)
    grading.hold_leash()
    return grade_one(bench, entry)


class Crew:
    """Runs jobs, so many at a time."""

    def __init__(self, bench: Bench, jobs: int, progress: Progress):
        self._bench = bench
        self._jobs = jobs
        self._progress = progress
        self._ended: List[Ended] = []
        self._turns: Dict[str, asyncio.Lock] = {}  # by work

    def run(self, jobs: Sequence[Job]) -> List[Ended]:
        """All of them. KeyboardInterrupt after having stopped what ran."""
        asyncio.run(self._run(jobs))
        return self._ended

    async def _run(self, jobs: Sequence[Job]) -> None:
        waiting = list(jobs)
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

    async def _work(self, waiting: List[Job]) -> None:
        while waiting:
            job = waiting.pop(0)
            self._progress.started(job.name)
            ended = await self._grade(job)
            self._ended.append(ended)
            self._progress.ended(job.name, ended.line, ended.how == KEPT)

    async def _grade(self, job: Job) -> Ended:
        await asyncio.sleep(0)  # Signals are handled only between tasks.
        try:
            return self._reuse(job)
        except NeedsGrader as need:
            work = need.work or job.name
        is_first = work not in self._turns
        async with self._turns.setdefault(work, asyncio.Lock()):
            if is_first:
                return await self._start(job)
        try:
            return self._reuse(job)
        except NeedsGrader:  # The first grade had trouble.
            return await self._start(job)

    def _reuse(self, job: Job) -> Ended:
        """Raises NeedsGrader."""
        if self._bench.fresh:
            raise NeedsGrader("")
        bench = replace(self._bench, again=job.again, runs_grader=False)
        outcome = _up_to_date(bench, job.entry)
        if outcome is None and job.again:
            raise NeedsGrader("")
        try:
            outcome = outcome or grade_one(bench, job.entry)
        except NeedsGrader:
            raise
        except Exception:  # The process reports it, for this student only.
            raise NeedsGrader("") from None
        return self._told(job, 0, f"{outcome.how} {outcome.line()}")

    async def _start(self, job: Job) -> Ended:
        process = await asyncio.create_subprocess_exec(
            sys.executable, "-B", str(COMMAND), "--on-leash", "--out", str(self._bench.results),
            stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT, start_new_session=True)
        try:
            assert process.stdin is not None and process.stdout is not None
            process.stdin.write(pickle.dumps((replace(self._bench, again=job.again), job.entry)))
            said = await process.stdout.read()
            await process.wait()
        except asyncio.CancelledError:
            process.terminate()
            await process.wait()
            raise
        return self._told(job, process.returncode,
                          said.decode(errors="replace").strip())

    def _told(self, job: Job, status: Optional[int], said: str) -> Ended:
        """What a job said: how it went, and a line."""
        last = said.split("\n")[-1] if said else ""
        how, _, line = last.partition(" ")
        if how not in (GRADED, KEPT, REFUSED, TROUBLE):
            how, line = TROUBLE, (f"{job.entry.student}: grading exited with "
                                  f"status {status}: "
                                  f"{last or 'no error message'}")
        if job.again:
            line += " (second run)"
        return Ended(job, how, line)


def sample(entries: Sequence[Entry], results: pathlib.Path, count: int
           ) -> List[Entry]:
    """Whom to grade twice: those who have points, for there most can differ;
    by content hash, so that it is always the same."""
    order = {one.student: (one.score == 0, one.grading.sha256)
             for one in store.each(results)
             if one.labs and not one.grading.trouble}
    found = [one for one in entries if one.student in order]
    return sorted(found, key=lambda one: order[one.student])[:count]
