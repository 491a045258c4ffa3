"""The memory checks that follow a local grade. They never affect points.

1. The failure to explain, and a sample of the other tests, run again under
   AddressSanitizer, which also finds leaks.
2. Valgrind looks for uninitialized memory. It is slow, so it runs only if step
   1 gives a reason, or on a smaller sample when many tests were graded.

Samples are limited by counted work, not by time, so the same code gets the
same warnings on every machine.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Callable, Sequence

from ..common.failure import CRASHED, GraderError
from ..course.results import TestResult
from ..submissions.memcheck import ASAN, VALGRIND, MemcheckBuild, Unavailable
from ..worlds.replay import End, Replay
from . import sanitizer, valgrind
from .bug import LEAK, Bug
from .rerun import Rerun
from .sources import Sources

SANITIZER_STEPS = 80_000   # see Replay.steps
VALGRIND_STEPS = 8_000
MANY_TESTS = 5             # from so many on, Valgrind runs without a reason

NO_VALGRIND = ("Uninitialized memory was not checked. Install Valgrind "
               "(apt-get install valgrind), and the grader will name the "
               "line.")
DEPENDS_ON_MEMORY = ("{} behaves differently when fresh memory has other "
                     "contents, so your code probably reads uninitialized "
                     "memory. Install Valgrind (apt-get install valgrind), "
                     "and the grader will name the line.")


@dataclass
class Job:
    """What to check of one lab."""

    build: MemcheckBuild
    scripts: Sequence[Replay]         # of all its scripted tests
    randomized: Sequence[Rerun]       # a few seeds of its randomized tests
    failure: TestResult | None     # that the report will explain
    failed_run: Rerun | None       # repeats that failure


@dataclass
class MemoryChecks:
    """Collects the results for all labs of a grade."""

    sources: Sources
    on_step: Callable[[str], None]
    bugs: list[Bug] = field(default_factory=list)
    notices: list[str] = field(default_factory=list)  # what was not checked
    unavailable: list[str] = field(default_factory=list)  # ASAN, VALGRIND

    def check(self, job: Job) -> Bug | None:
        """Adds to bugs. Returns the bug in the failure's own run, if any."""
        known = len(self.bugs)
        suspect = self._attempt(ASAN, lambda: self._sanitize(job))
        if all(bug.kind == LEAK for bug in self.bugs[known:]):
            self._attempt(VALGRIND, lambda: self._valgrind(job, suspect))
        return next((bug for bug in self.bugs[known:] if job.failure
                     and bug.test == job.failure.name and bug.kind != LEAK),
                    None)

    def _attempt(self, tool: str, run: Callable[[], Rerun | None]
                 ) -> Rerun | None:
        """A tool that does not work is reported once and then left out."""
        if tool in self.unavailable:
            return None
        try:
            return run()
        except (Unavailable, valgrind.DidNotRun, GraderError, OSError) as why:
            self.unavailable.append(tool)
            what = "Memory errors and leaks were" if tool == ASAN else \
                "Uninitialized memory was"
            self._notice(f"{what} not checked: {why}")
            return None

    def _notice(self, text: str) -> None:
        if text not in self.notices:
            self.notices.append(text)

    def _sanitize(self, job: Job) -> Rerun | None:
        """Returns a run that may have used uninitialized memory."""
        self.on_step("checking memory with AddressSanitizer")
        tool = sanitizer.Sanitizer(*job.build.make(ASAN))
        others = [one for one in job.scripts
                  if not job.failure or one.test != job.failure.name]
        suspect: Rerun | None = None
        for rerun in (job.failed_run, Rerun(sample(others, SANITIZER_STEPS)),
                      *job.randomized):
            if rerun is None or not rerun.replays:
                continue
            output = tool.run(rerun)
            found = sanitizer.bugs_in(output, rerun, self.sources)
            self.bugs += found
            if not rerun.completed(output) and \
                    "\nfinding " not in output.text:
                raise Unavailable("the sanitizer does not start: " + (
                    output.text.strip().partition("\n")[0]
                    or "it printed nothing"))
            if rerun is job.failed_run and self._depends_on_fill(
                    job, tool, rerun, found):
                self.bugs = [bug for bug in self.bugs if bug not in found]
                return rerun
            if any(bug.kind != LEAK for bug in found):
                return None
            # An uninitialized reference count often shows only as a leak.
            leaked = [one for one in rerun.scripted
                      if any(bug.test == one.test for bug in found)]
            odd = rerun.changed(output) or leaked
            if odd and suspect is None:
                suspect = Rerun([min(odd, key=lambda one: one.steps)])
        return suspect

    def _depends_on_fill(self, job: Job, tool: sanitizer.Sanitizer,
                         rerun: Rerun, found: Sequence[Bug]) -> bool:
        """Whether the failure goes away or changes if malloc returns zeros.
        Locals differ too, because the instrumented node is not optimized."""
        assert job.failure is not None
        errors = [bug for bug in found if bug.kind != LEAK]
        if any(bug.history or "stack" in bug.kind for bug in errors):
            return False  # the sanitizer has explained it
        output = tool.run(rerun, zero_fill=True)
        again = [bug for bug in sanitizer.bugs_in(output, rerun, self.sources)
                 if bug.kind != LEAK]
        if not rerun.scripted:
            differs = output.end is not End.SEED_FAILED
        elif rerun.scripted[0].trace_hash:
            differs = bool(rerun.changed(output))
        else:  # the plain run crashed
            differs = job.failure.status == CRASHED and not again
        differs |= [bug.kind for bug in errors] != [bug.kind for bug in again]
        if differs and not valgrind.is_installed():
            self._notice(DEPENDS_ON_MEMORY.format(job.failure.name))
        return differs

    def _valgrind(self, job: Job, suspect: Rerun | None) -> None:
        is_routine = len(job.scripts) >= MANY_TESTS
        if suspect is None and not is_routine:
            return
        if not valgrind.is_installed():
            if not any("Valgrind" in one for one in self.notices):
                self._notice(NO_VALGRIND)
            return
        self.on_step("checking memory with Valgrind")
        tool = valgrind.Valgrind(*job.build.make(VALGRIND))
        first = job.failed_run.scripted if job.failed_run else ()
        rerun = suspect or Rerun(list(dict.fromkeys([
            *(one for one in first if one.steps < VALGRIND_STEPS),
            *sample(job.scripts, VALGRIND_STEPS)])))
        if not rerun.replays or not tool.notices(rerun):
            return
        bug = tool.find(rerun, self.sources)
        if bug is not None:
            bug.test = rerun.test
            self.bugs.append(bug)


def sample(scripts: Sequence[Replay], steps: int) -> list[Replay]:
    """As many scripts as fit into so many steps, in their original order."""
    chosen: set[Replay] = set()
    for one in sorted(scripts, key=lambda one: one.steps):
        steps -= one.steps
        if steps < 0 and chosen:
            break
        chosen.add(one)
    return [one for one in scripts if one in chosen]
