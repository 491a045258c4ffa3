"""`make soak`: how often does correct code fail each test?

A course's secret does nothing but choose each test's starting seed, so a
secret is a random starting seed here. In the simulator:

- The reference solution takes every test, public and hidden, with --secrets
  secrets. A scripted test that draws from its seed (`c.rng`) is then repeated
  until it has run --seeds seeds.
- Each correct variant takes the hidden tests of its lab, or with --public all
  tests, with --variant-secrets secrets.

A failure is a bug in the test, the kit or the solution. The exit status is 0
only if nothing failed. After an interruption, the same command resumes.
"""

from __future__ import annotations

import argparse
import dataclasses
import functools
import os
import pathlib
import random
import sys
from typing import Any, Iterator, Sequence

from ..command import names
from ..command.options import UsageError
from ..common import surroundings
from ..common.cpus import usable_cpus
from ..common.failure import PASSED, GraderError
from ..course import discover
from ..course.deadline_names import lab_argument
from ..course.discover import Course
from ..course.official import with_hidden
from ..course.results import ON_REFERENCE, TestResult, replace_file
from ..course.spec import EXPLORATION, HUNTING, SIM, Test
from ..engine import workers
from ..engine.build import Build
from ..engine.trial import Trial
from ..language.cluster import Cluster
from ..reports.report import Report
from ..submissions.build import build_word
from . import hunt
from .journal import Journal
from .patch import NewText
from .planted import Catch, Design, Planted, load_all

ROOT = pathlib.Path(__file__).resolve().parents[3]
REFERENCE = "reference-"  # followed by the lab's name
HIDDEN = "solution/hidden"
_SEED_BITS = 48  # as official.SecretSeeds derives them


@dataclasses.dataclass
class Rate:
    """The results of one test, on all correct code."""

    grades: int = 0
    seeds: int = 0
    # The solution's name, the seed for --replay, and what was observed.
    failures: list[tuple[str, str, str]] = dataclasses.field(
        default_factory=list)


def reference(root: pathlib.Path, course: Course) -> Design:
    """The reference solution of a lab, as a variant that changes nothing."""
    file = min((root / "solution" / course.lab.folder).glob("*.c"))
    return Design(REFERENCE + course.lab.name, course.lab.name, "", "", (
        NewText(file.relative_to(root).as_posix(),
                file.read_text(encoding="utf-8")),))


class Soak(hunt.Hunt):
    """Grades correct code with many secrets."""

    def _shows_report(self, bugs: Sequence[Planted]) -> bool:
        return False

    def _takes(self, bug: Planted, course: Course, test: Test) -> bool:
        return bool(bug.name.startswith(REFERENCE) or test.hidden
                    or self.options.public)

    def _grade(self, catch: Catch, build: Build) -> None:
        is_reference = catch.bug.name.startswith(REFERENCE)
        secrets = self.options.secrets if is_reference \
            else self.options.variant_secrets
        wanted = self.options.min_seeds if is_reference else 0
        seeds_run: dict[str, int] = {}
        drawing: set[str] = set()
        for count, seed in enumerate(self._secrets(catch.bug)):
            results = [
                workers.run(_watched(trial, drawing))
                for trial in build.trials_from(seed)
                if count < secrets
                or trial.name in drawing and seeds_run[trial.name] < wanted]
            if not results:
                return
            for one in results:
                seeds_run[one.name] = seeds_run.get(one.name, 0) + _seeds(one)
            self._read(catch, results, seed)

    def _secrets(self, bug: Planted) -> Iterator[int]:
        rng = random.Random(f"{self.options.seed} {bug.name}")
        while True:
            yield rng.getrandbits(_SEED_BITS)


def _seeds(result: TestResult) -> int:
    return max(1, result.seeds)


def _watched(trial: Trial, drawing: set[str]) -> Trial:
    """Returns a trial that adds its name to `drawing` if it uses `c.rng`."""
    trial = dataclasses.replace(trial, brief=True)
    if trial.spec.kind == EXPLORATION:
        return trial

    @functools.wraps(trial.spec.function)
    async def function(c: Cluster) -> Any:
        before = c.rng.getstate()
        try:
            return await trial.spec.function(c)
        finally:
            if c.rng.getstate() != before:
                drawing.add(trial.name)

    return dataclasses.replace(
        trial, spec=dataclasses.replace(trial.spec, function=function))


def rates(catches: Sequence[Catch]) -> dict[str, Rate]:
    """Counts the results by test."""
    found: dict[str, Rate] = {}
    for catch in catches:
        for one in (one for results in catch.results for one in results):
            rate = found.setdefault(one["name"], Rate())
            rate.grades += 1
            rate.seeds += max(1, one["seeds"])
            if one["status"] != PASSED:
                stack = (f":{ON_REFERENCE}" if one["stack"] == ON_REFERENCE
                         else "")
                rate.failures.append(
                    (catch.bug.name, f"{one['seed']}{stack}", one["observed"]))
    return found


def table(found: dict[str, Rate]) -> list[str]:
    """One line per test. The tests that fail most often come last."""
    width = max(map(len, found), default=0)
    order = sorted(found, key=lambda name: (
        len(found[name].failures) / found[name].grades, name))
    rows = []
    for name in order:
        rate = found[name]
        rows.append(f"{name:<{width}}  {rate.grades:6}  {rate.seeds:7}  "
                    f"{len(rate.failures):6}  "
                    f"{len(rate.failures) / rate.grades:6.1%}")
    return [f"{'test':<{width}}  grades    seeds  failed    rate", *rows]


def _replays(found: dict[str, Rate], folder: str) -> list[str]:
    """The first failure of each test with each solution."""
    lines = []
    for name, rate in sorted(found.items()):
        for solution, seed, observed in {
                one[0]: one for one in reversed(rate.failures)}.values():
            lines += [f"{name} failed with {solution}: {observed}",
                      f"  grader/grade --submission {folder}/{solution} "
                      f"--hidden {HIDDEN} --world sim --replay {name}:{seed}"]
    return lines


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="make soak ARGS=", description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", type=lab_argument,
                        help="labs, parts or tests (default: all labs)")
    parser.add_argument("--secrets", type=int, default=3, metavar="N",
                        help="for the reference solution (default: 3)")
    parser.add_argument("--seeds", type=int, default=200, metavar="N",
                        dest="min_seeds", help="(default: 200)")
    parser.add_argument("--variant-secrets", type=int, default=1, metavar="N",
                        help="for each correct variant (default: 1)")
    parser.add_argument("--public", action="store_true",
                        help="the variants take the public tests too")
    parser.add_argument("--seed", type=int, metavar="N",
                        help="selects the secrets (default: different in "
                             "every new run)")
    parser.add_argument("--jobs", type=int, default=usable_cpus(), metavar="N")
    parser.set_defaults(first_seeds=1, world=SIM, seeds=None, processes=False)
    options = parser.parse_args(arguments)
    if options.jobs < 1 or min(options.secrets, options.variant_secrets) < 0 \
            or options.secrets + options.variant_secrets == 0:
        parser.error("at least one job and one secret are needed")
    options.jobs = surroundings.limit_jobs(options.jobs)
    return options


def run(root: pathlib.Path, options: argparse.Namespace,
        report: Report) -> int:
    """Runs the soak and returns the exit status."""
    courses = with_hidden(root / HIDDEN, discover.load_all(root / "labs"))
    chosen = names.choose(courses, options.names)[0] if options.names \
        else courses
    by_name = {one.lab.name: one for one in chosen
               if one.tests[0].kind != HUNTING}
    journal = Journal(root, vars(options))
    options.seed = journal.seed
    soak = Soak(root, [by_name.get(one.lab.name, one) for one in courses],
                options, report)
    solutions: list[Planted] = [
        reference(root, one) for one in by_name.values() if options.secrets]
    solutions += [
        one for one in load_all(root / "solution", courses)
        if options.variant_secrets and isinstance(one, Design)
        and one.stage in by_name
        and any(options.public or test.hidden
                for test in by_name[one.stage].tests)]
    report.line(f"Grading {len(solutions)} correct solutions, with --seed "
                f"{options.seed}")
    catches = soak.run(solutions, journal)
    found = rates(catches)
    troubles = [f"{catch.bug.name} has no verdict: {text}"
                for catch in catches for text in catch.troubles]
    failed = sum(len(rate.failures) for rate in found.values())
    lines = [*table(found), "",
             *_replays(found, os.path.relpath(soak.folder, root)), *troubles,
             f"{failed} of {sum(rate.grades for rate in found.values())} "
             f"results failed ({len(found)} tests, "
             f"{sum(rate.seeds for rate in found.values())} seeds)."]
    replace_file(root / build_word() / "soak.txt", "\n".join(lines) + "\n")
    print("", *lines, sep="\n")
    return hunt.EXIT_GRADER if troubles or not found else \
        hunt.EXIT_MISSED if failed else hunt.EXIT_CAUGHT


def main() -> int:
    options = _parse(sys.argv[1:])
    try:
        return run(ROOT, options, Report(sys.stdout))
    except (UsageError, GraderError) as error:
        print(f"soak: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("soak: interrupted; the same command resumes.", file=sys.stderr)
        return 130


if __name__ == "__main__":
    sys.exit(main())
