"""`make coverage`: which student-written statements does no public test run?

Each lab of the reference solution takes its own public tests in the simulator,
with the seeds of a default grade. A statement that none of them runs is a
place where a student's bug costs nothing. Reach it, delete it, or explain in
solution/unreached.md why no assignment requires it.

The command also lists each fault that a scripted test arms, but that never
takes effect. Repair the test, or explain the fault in the same file.

The exit status is 0 only if the file explains exactly these statements and
faults.
"""

from __future__ import annotations

import argparse
import dataclasses
import pathlib
import sys
from typing import Iterator, NamedTuple, Sequence

from ..command import names
from ..command.options import UsageError
from ..common import surroundings
from ..common.cpus import usable_cpus
from ..common.failure import GraderError
from ..course import discover
from ..course.deadline_names import lab_argument
from ..course.deadline_steps import optional_files
from ..course.discover import Course
from ..course.spec import HUNTING, SIM
from ..engine import workers
from ..engine.build import Build
from ..engine.explore import CRASHES
from ..engine.trial import Trial
from ..reports.report import Report
from . import armed_faults, hunt, statements
from .patch import NewText
from .planted import Catch, Design, Planted
from .reasons import REASONS, Reason, read_reasons

ROOT = pathlib.Path(__file__).resolve().parents[3]
_FIRST_SEEDS = 4  # of each test, before any test runs its other seeds


class Place(NamedTuple):
    """A statement of the reference solution."""

    file: str  # "2-election/election.c"
    statement: statements.Statement

    def is_explained_by(self, reason: Reason) -> bool:
        return self.file == reason.file \
            and self.statement.function == reason.function \
            and self.statement.text.startswith(reason.text)


class Finding(NamedTuple):
    """The result of comparing unreached statements with the reasons."""

    explained: list[Place]
    unexplained: list[Place]
    unused: list[Reason]


def compare(unreached: Sequence[Place], reasons: Sequence[Reason]) -> Finding:
    """Pairs each statement with the most specific reason that is left."""
    finding = Finding([], [], sorted(reasons, key=lambda one: -len(one.text)))
    for place in unreached:
        reason = next(filter(place.is_explained_by, finding.unused), None)
        if reason is None:
            finding.unexplained.append(place)
        else:
            finding.explained.append(place)
            finding.unused.remove(reason)
    return finding


class ProbedLab:
    """A lab of the reference solution, with a probe before each statement."""

    def __init__(self, root: pathlib.Path, course: Course):
        self.folder = course.lab.folder
        self.places: list[Place] = []
        self.reasons = [one for one in read_reasons(root)
                        if one.file.startswith(f"{self.folder}/")]
        texts = []
        for path in sorted((root / "solution" / self.folder).glob("*.c")):
            if path.name in optional_files(root / "labs" / self.folder):
                continue  # Only the steps' checks run it.
            file = f"{self.folder}/{path.name}"
            source = path.read_text(encoding="utf-8")
            found = statements.find(source)
            texts.append(NewText(f"solution/{file}", statements.with_probes(
                source, found, len(self.places))))
            self.places += [Place(file, one) for one in found]
        self.design = Design(f"probed-{course.lab.name}", course.lab.name,
                             "", "", tuple(texts))

    def finding(self, reached: set[int]) -> Finding:
        return compare([one for number, one in enumerate(self.places)
                        if number not in reached], self.reasons)


class Coverage(hunt.Hunt):
    """Runs the labs' tests, and notes in each result what has run so far."""

    labs: dict[str, ProbedLab]

    def _shows_report(self, bugs: Sequence[Planted]) -> bool:
        return False

    def _grade(self, catch: Catch, build: Build) -> None:
        lab = self.labs[catch.bug.stage]
        marks = pathlib.Path(f"{build.trials[0].proxy}.statements")
        marks.write_bytes(bytes(len(lab.places)))
        for trial in _short_runs_first(build.trials):
            self._read(catch, [workers.run(trial)], trial.seed)
            reached = {at for at, ran in enumerate(marks.read_bytes()) if ran}
            if self.options.quick and not lab.finding(reached).unexplained:
                break
        if catch.results:
            catch.results[-1][0]["reached"] = sorted(reached)


def _short_runs_first(trials: Sequence[Trial]) -> Iterator[Trial]:
    """The same runs as `trials`, in an order that reaches most code early."""
    later = []
    for trial in trials:
        trial = dataclasses.replace(trial, brief=True)
        if trial.spec.plan in CRASHES:
            later.append(trial)
        elif trial.seeds <= _FIRST_SEEDS:
            yield trial
        else:
            yield dataclasses.replace(trial, seeds=_FIRST_SEEDS)
            later.append(dataclasses.replace(
                trial, seed=trial.seed + _FIRST_SEEDS,
                seeds=trial.seeds - _FIRST_SEEDS))
    yield from later


def _place_line(place: Place) -> str:
    one = place.statement
    text = one.text if len(one.text) <= 40 else one.text[:37] + "..."
    return f"  {place.file}:{one.line} {one.function}: {text}"


def describe(findings: Sequence[Finding], total: int, quick: bool
             ) -> list[str]:
    """The report. A quick run leaves out the explained statements."""
    explained = [place for one in findings for place in one.explained]
    unexplained = [place for one in findings for place in one.unexplained]
    lines = []
    for heading, rows in (
            (f"Not run, and explained in {REASONS}:",
             [] if quick else [_place_line(one) for one in explained]),
            (f"Not run. Reach these, delete them, or add them to {REASONS}:",
             [_place_line(one) for one in unexplained]),
            (f"Remove these from {REASONS}; they are run, or no longer exist:",
             [f"  {reason}" for one in findings for reason in one.unused])):
        lines += ["", heading, *rows] if rows else []
    count = len(explained) + len(unexplained)
    return [*lines, "",
            f"{'At most ' if quick else ''}{count} of {total} statements "
            f"are not run, {len(unexplained)} of them without a reason."]


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="make coverage ARGS=", description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", type=lab_argument,
                        help="labs, parts or tests (default: all labs)")
    parser.add_argument("--quick", action="store_true",
                        help="stop a lab as soon as every statement has run "
                             "or has a reason")
    parser.add_argument("--seed", type=int, default=1, metavar="N",
                        help="the starting seed (default: 1)")
    parser.add_argument("--jobs", type=int, default=usable_cpus(), metavar="N")
    parser.set_defaults(first_seeds=1, world=SIM, seeds=None, processes=False)
    options = parser.parse_args(arguments)
    if options.jobs < 1:
        parser.error("at least one job is needed")
    return options


def run(root: pathlib.Path, options: argparse.Namespace, report: Report
        ) -> int:
    """Measures, prints the report, and returns the exit status."""
    courses = discover.load_all(root / "labs")
    chosen = {one.lab.name: one for one in (
        names.choose(courses, options.names)[0] if options.names else courses)
        if one.tests[0].kind != HUNTING}
    if not chosen:
        raise UsageError("students write no C code in this lab")
    every_test = [armed_faults.whole(root, one) if one in courses else one
                  for one in chosen.values()]
    courses = [chosen.get(one.lab.name, one) for one in courses]
    coverage = Coverage(root, courses, options, report)
    labs = coverage.labs = {name: ProbedLab(root, course)
                            for name, course in chosen.items()}
    catches = {one.bug.stage: one
               for one in coverage.run([lab.design for lab in labs.values()])}
    if not all(one.as_wanted for one in catches.values()):
        raise GraderError("the reference solution must pass its tests first")
    findings = [lab.finding(set(catches[name].results[-1][0]["reached"]))
                for name, lab in labs.items()]
    total = sum(len(lab.places) for lab in labs.values())
    for line in describe(findings, total, options.quick):
        report.line(line)
    summary, problems = armed_faults.check(
        root, courses, every_test, options.seed,
        surroundings.limit_jobs(options.jobs))
    for line in ["", *problems, ""] if problems else []:
        report.line(line)
    report.line(f"{summary}.")
    return int(bool(problems)
               or any(one.unexplained or one.unused for one in findings))


def main() -> int:
    options = _parse(sys.argv[1:])
    try:
        return run(ROOT, options, Report(sys.stdout))
    except (UsageError, GraderError) as error:
        print(f"coverage: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
