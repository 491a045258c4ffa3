"""Makes one-line changes to a lab's solution, and runs the lab's simulated
tests on each. A mutant that passes every public test needs a line in
solution/bugs/N-name/survivors.md:

  - NAME `FILE FUNCTION: CHANGE` CLASS: REASON

With --course or --chapter, the solution ends at each deadline's last step, and
a mutant must lose points there, or fail a check that gives advice. Further
explanations go into a file that names the step, such as survivors-2c.md.

The exit status is 1 for an unexplained survivor, an outdated explanation, or a
mutant without a verdict. An interrupted run resumes until the kit changes.
"""

from __future__ import annotations

import argparse
import functools
import pathlib
import random
import sys
import tempfile
from typing import Mapping, Sequence

from conclave.command import names
from conclave.command.options import UsageError
from conclave.common import surroundings
from conclave.common.cpus import usable_cpus
from conclave.common.failure import GraderError
from conclave.course import chapters, discover, tasks
from conclave.course.course_file import BadCourse
from conclave.course.discover import Course
from conclave.course.spec import Lab
from conclave.engine.workers import Task, Workers
from conclave.reports.report import Report
from conclave.submissions.build import build_word
from skeleton import SkeletonError

from ..c_edits import BadEdit
from . import deadlines, summary, survivors
from .bench import ERROR, Bench, Outcome, ReferenceFails
from .population import Mutant, Population, names_at


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive number")
    return int(text)


def _parse(arguments: Sequence[str]) -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="make mutants ARGS=", description=__doc__,
        epilog="classes:\n" + "\n".join(
            f"  {kind:<12}{text}" for kind, text in survivors.CLASSES.items()),
        formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME",
                        help="labs, or only some of their steps or tests "
                             "(default: the core labs)")
    place = parser.add_mutually_exclusive_group()
    place.add_argument("--course", type=pathlib.Path, metavar="FILE",
                       help="at each deadline of this course file")
    last = chapters.stops()[-1].chapter.number
    place.add_argument("--chapter", type=int, choices=range(1, last + 1),
                       metavar="N", help=f"at the end of chapter 1 to {last}")
    parser.add_argument("--only", metavar="A,B",
                        help="only these mutants, functions or files")
    parser.add_argument("--since", metavar="COMMIT",
                        help="only mutants that this git commit did not have")
    parser.add_argument("--sample", type=_count, metavar="N",
                        help="only N random mutants")
    parser.add_argument("--seed", type=int, default=1, metavar="N",
                        help="of that sample (default: 1)")
    parser.add_argument("--unexplained", action="store_true",
                        help="skip the mutants that have an explanation")
    parser.add_argument("--quick", action="store_true",
                        help="skip hidden tests and most seeds, so that more "
                             "mutants may survive")
    parser.add_argument("--list", action="store_true",
                        help="run nothing; list the mutants, and explanations "
                             "whose code has changed")
    parser.add_argument("--diff", action="store_true",
                        help="like --list, with each mutant's diff")
    parser.add_argument("--jobs", type=_count, default=usable_cpus(),
                        metavar="N")
    return parser.parse_intermixed_args(arguments)


def _labels(mutant: Mutant) -> set[str]:
    return {mutant.name, mutant.file, mutant.change.function}


def _select(root: pathlib.Path, populations: Sequence[Population],
            options: argparse.Namespace) -> list[Mutant]:
    mutants: list[Mutant] = []
    for population in populations:
        mutants += population.mutants.values()
    if options.only is not None:
        wanted = set(options.only.strip(",").split(","))
        unknown = wanted.difference(*map(_labels, mutants))
        if unknown:
            raise UsageError(
                f"no mutant matches '{','.join(sorted(unknown))}'; "
                "--list shows their names, files and functions")
        mutants = [mutant for mutant in mutants if wanted & _labels(mutant)]
    if options.since:
        for population in populations:
            old = names_at(root, population, options.since)
            mutants = [mutant for mutant in mutants if mutant.name not in old]
    if options.sample:  # An edit of the solution keeps the rest of the sample.
        sample = sorted(mutants, key=lambda mutant: random.Random(
            f"{options.seed} {mutant.name}").random())[:options.sample]
        mutants = [mutant for mutant in mutants if mutant in sample]
    return mutants


def _required_tests(root: pathlib.Path, course: Course, population: Population
                    ) -> Course:
    """Leaves out the checks of the optional steps that the code lacks."""
    directory = root / "labs" / population.folder
    omitted = set()
    for task in tasks.of_lab(directory)[len(population.tasks):]:
        for test in tasks.tests_of(directory, task, course.tests):
            omitted.add(test.name)
    return Course(course.lab, tuple(
        test for test in course.tests
        if test.graded or test.name not in omitted))


def _grade_all(bench: Bench, mutants: Sequence[Mutant], jobs: int,
               report: Report) -> dict[str, Outcome]:
    """Prints a line for each mutant."""
    outcomes: dict[str, Outcome] = {}

    def grade(mutant: Mutant) -> Outcome | ReferenceFails:
        try:
            return bench.grade(mutant)
        except ReferenceFails as error:
            return error

    def record(mutant: Mutant,
               outcome: Outcome | ReferenceFails) -> None:
        if isinstance(outcome, ReferenceFails):
            raise outcome
        outcomes[mutant.name] = outcome
        total = str(len(mutants))
        detail = outcome.detail.partition(":")[0]
        report.line(f"[{len(outcomes):{len(total)}}/{total}] {mutant.name} "
                    f"{mutant.change.function:<24} {outcome.verdict:<9} "
                    f"{detail}".rstrip())

    waiting, workers = list(mutants), Workers([])
    try:
        while waiting or workers:
            while waiting and len(workers) < jobs:
                mutant = waiting.pop(0)
                bench.refresh()
                workers.start_task(Task(
                    mutant.name, functools.partial(grade, mutant),
                    functools.partial(record, mutant)))
            report.live(f"testing {', '.join(workers.names())}")
            workers.wait(1.0)
    finally:
        workers.stop_all()
    for mutant in mutants:
        if mutant.name not in outcomes:
            record(mutant, Outcome(ERROR, "its process died or hung"))
    return outcomes


def _run_lab(root: pathlib.Path, labs: Sequence[Lab], course: Course,
             population: Population, mutants: Sequence[Mutant],
             options: argparse.Namespace, report: Report
             ) -> Mapping[str, Outcome]:
    if options.list or options.diff or not mutants:
        for mutant in mutants:
            report.line(survivors.entry_for(mutant))
            if options.diff:
                for line in population.diff(mutant).splitlines():
                    report.line(line)
        return {}
    report.live(f"building {course.lab.binary}")
    build = root / build_word()
    build.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="mutants-", dir=build) as scratch:
        bench = Bench(root, labs, _required_tests(root, course, population),
                      population, pathlib.Path(scratch), options.quick)
        jobs = surroundings.limit_jobs(options.jobs)
        return _grade_all(bench, mutants, jobs, report)


def _test_ids(courses: Sequence[Course]) -> set[str]:
    ids: set[str] = set()
    for course in courses:
        ids.update(discover.test_id(course.lab, test) for test in course.tests)
    return ids


def _targets(root: pathlib.Path, courses: Sequence[Course],
             options: argparse.Namespace) -> list[tuple[Course, Population]]:
    """The tests and the mutants of each chosen lab, or of its deadlines."""
    with_checks = [Course(course.lab, course.lab.with_checks(course.tests))
                   for course in courses]
    chosen = names.choose(with_checks, options.names)[0]
    for course in chosen:
        if not any((root / "solution" / course.lab.folder).glob("*.c")):
            raise UsageError(f"solution/{course.lab.folder} has no C code")
    if options.course:
        due = list(deadlines.of_course(root, options.course, courses).values())
    elif options.chapter:
        due = [deadline for title, deadline
               in deadlines.of_chapters(root, courses).items()
               if title.endswith(f".{options.chapter}")]
    else:
        return [(course, Population(root, course.lab.folder))
                for course in chosen]
    omitted = _test_ids(with_checks) - _test_ids(chosen)
    targets = []
    for deadline in due:
        lab = deadline.course.lab
        tests = tuple(test for test in deadline.course.tests
                      if discover.test_id(lab, test) not in omitted)
        if tests and any(course.lab.name == lab.name for course in chosen):
            targets.append((Course(lab, tests),
                            Population(root, lab.folder, deadline)))
    if not targets:
        place = options.course or f"chapter {options.chapter}"
        raise UsageError(f"{place} does not grade "
                         f"{', '.join(options.names) or 'a core lab'}")
    return targets


def _run(root: pathlib.Path, options: argparse.Namespace, report: Report
         ) -> int:
    courses = discover.with_more_tests(
        root / "solution" / "hidden", discover.load_all(root / "labs"),
        hidden=True)
    targets = _targets(root, courses, options)
    populations = [population for _, population in targets]
    explanations = [survivors.of(root, population)
                    for population in populations]
    selected = _select(root, populations, options)
    labs = [course.lab for course in courses]
    problems, totals = [], []
    for (course, population), explained in zip(targets, explanations):
        mutants = [mutant for mutant in population.mutants.values()
                   if mutant in selected
                   and not (options.unexplained and mutant.name in explained)]
        end = f" through {population.through}" if population.through else ""
        heading = (f"{population.folder}{end}: {len(mutants)} of "
                   f"{len(population.mutants)} mutants")
        if mutants:
            report.line(heading)
        outcomes = _run_lab(root, labs, course, population, mutants,
                            options, report)
        problems += summary.problems(population, explained, outcomes)
        known = explained.keys() & {mutant.name for mutant in mutants}
        if known and not outcomes:
            heading += f"; explained: {summary.classes(known, explained)}"
        totals += [heading, *summary.counts(explained, outcomes)]
    for line in (*problems, "", *totals):
        report.line(line)
    return 1 if problems else 0


def main(root: pathlib.Path, arguments: Sequence[str]) -> int:
    try:
        return _run(root, _parse(arguments), Report(sys.stdout))
    except (UsageError, GraderError, BadCourse, BadEdit, SkeletonError,
            OSError) as error:
        print(f"mutants: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        print("\nInterrupted. The same command resumes.", file=sys.stderr)
        return 130
