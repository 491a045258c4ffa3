"""Does every unsafe seeded bug lose the share for safety, also in less code?

The seeded bugs are tuned on the reference solution with its optional steps,
but students submit less. This module plants them in a smaller solution, the
base, and grades each one as the course file says. With each secret, it runs
the bug's named tests first, and stops as soon as the share is withheld.
"""

from __future__ import annotations

import argparse
import dataclasses
import functools
import pathlib
import random
import shutil
import sys
from typing import Dict, Iterator, List, Optional, Sequence

from authoring import c_edits
from authoring.c_edits import BadEdit, Files
from conclave.bugs import hunt, kill_table, planted
from conclave.bugs.journal import Journal
from conclave.bugs.planted import Bug, Catch, Planted
from conclave.command import local_tests
from conclave.common.failure import PASSED
from conclave.course.discover import Course
from conclave.course.results import OWN, TestResult
from conclave.course.spec import SIM, Test
from conclave.engine import workers
from conclave.engine.grading import Grading
from conclave.engine.trial import Trial, blank
from conclave.reports.report import Report
from paths import ROOT
from step_mutants import with_diff
from task_cuts import Tasks

Labs = Dict[str, Files]  # by the lab's directory
CONTROL = "without-a-bug"
_SEED_BITS = 48  # as official.SecretSeeds derives them


@functools.lru_cache(maxsize=None)
def _cuts_of(folder: str) -> Tasks:
    return Tasks(ROOT / "solution" / folder)


def base_of(folder: str, last: str, submission: Optional[pathlib.Path]) -> Files:
    """A lab of the submission. If it has none, the solution after the step
    `last`, or after the last required step."""
    if submission and (submission / folder).is_dir():
        return {path.name: path.read_text() for path in (submission / folder).glob("*.[ch]")}
    cuts = _cuts_of(folder)
    return cuts.after(last or [task.label for task in cuts.tasks if not task.optional][-1])


def with_bug(bug: Bug, base: Labs) -> Labs:
    """Raises BadEdit if the base lacks the code that the bug changes."""
    folder = pathlib.PurePath(bug.changes[0].path).parts[1]
    try:
        files = with_diff(bug, _cuts_of(folder), base[folder])
    except BadEdit:
        if not bug.at_step:
            raise
        files = functools.reduce(c_edits.apply, bug.at_step, base[folder])
    return {**base, folder: files}


def withholding(trials: Sequence[Trial], first: Sequence[str], percent: int
                ) -> Optional[TestResult]:
    """Runs tests until the share is withheld, and returns the deciding result.
    The tests in `first` run first, and then the safety tests."""
    results = {trial.name: blank(trial) for trial in trials}
    for result in results.values():
        result.amend(status=PASSED, was_run=False)
    by_name = {trial.spec.name: trial for trial in trials}

    def run(trial: Trial, with_needs: bool) -> bool:
        for name in trial.spec.needs if with_needs else ():
            if name in by_name:
                run(by_name[name], True)
        if not results[trial.name].was_run:
            results[trial.name] = workers.run(dataclasses.replace(trial, brief=True))
        score = kill_table.score_of(trials, list(results.values()), percent)
        return bool(score.deduction.violated or score.deduction.not_passed)

    def rank(trial: Trial) -> int:
        return first.index(trial.name) if trial.name in first else \
            len(first) + (not trial.spec.safety)

    for trial in sorted(trials, key=rank):
        # A grade sees another test's violation only if its prerequisites pass.
        if run(trial, False) and (trial.spec.safety or run(trial, True)):
            return results[trial.name]
    return None


class UnsafeHunt(hunt.Hunt):
    """A catch has the deciding result of each secret. It ends with an empty
    list if a secret kept the share, and has no results if it does not compile."""

    def __init__(self, courses: Sequence[Course], code: Dict[str, Labs], secrets: int):
        super().__init__(ROOT, courses, argparse.Namespace(
            seed=1, first_seeds=1, world=SIM, seeds=None, processes=False,
            jobs=1), Report(sys.stdout))
        self._code = code
        self._secrets = secrets
        self.folder = self.folder.with_name("unsafe")

    def _shows_report(self, bugs: Sequence[Planted]) -> bool:
        return False

    def _takes(self, bug: Planted, course: Course, test: Test) -> bool:
        return test.points > 0 and (
            bug.name != CONTROL or f"{course.lab.name}/{test.name}" in bug.caught_by)

    def _plant(self, bug: Planted, bench: pathlib.Path) -> str:
        for into in self.folder / bug.name, bench:
            shutil.rmtree(into, ignore_errors=True)
            for folder, files in self._code[bug.name].items():
                (into / folder).mkdir(parents=True)
                for name, text in files.items():
                    (into / folder / name).write_text(text, encoding="utf-8")
        return OWN

    def _read(self, catch: Catch, results: Sequence[TestResult], seed: int) -> None:
        """Only code that does not build gets here."""

    def _grade(self, catch: Catch, grading: Grading) -> None:
        if grading.grade.labs[0].counted.compile_errors:
            return
        percent = grading.order.courses[0].lab.safety_percent
        first = list(catch.bug.caught_by)
        rng = random.Random(catch.bug.name)
        for _ in range(self._secrets):
            result = withholding(grading.trials_from(rng.getrandbits(_SEED_BITS)), first, percent)
            if result is None:
                catch.results.append([])
                return
            catch.results.append([{"name": result.name}])
            first.insert(0, result.name)

    def _line(self, catch: Catch) -> str:
        if catch.troubles:
            verdict = f"no verdict: {catch.troubles[0]}"
        elif not catch.results:
            verdict = "does not compile"
        elif _has_escaped(catch):
            verdict = f"keeps the share with secret {len(catch.results)}"
        else:
            verdict = "loses the share in " + ", ".join(_deciding([catch]))
        return f"{catch.bug.name}: {verdict}"


def _has_escaped(catch: Catch) -> bool:
    return [] in catch.results


def _deciding(catches: Sequence[Catch]) -> List[str]:
    names = set()
    for catch in catches:
        names.update(results[0]["name"] for results in catch.results if results)
    return sorted(names)


def check(cuts: Tasks, last: str, options: argparse.Namespace) -> Iterator[str]:
    """Prints the verdict on each unsafe bug of a lab, and yields what is wrong."""
    if options.submission and not (options.submission / cuts.lab.name).is_dir():
        raise BadEdit(f"{options.submission} has no directory {cuts.lab.name}")
    courses = local_tests.load(ROOT)
    labs = {course.lab.name: course.lab for course in courses}
    lab = labs[cuts.tasks[0].lab]
    if not lab.safety_percent:
        raise BadEdit(f"lab {lab.name} has no share for safety")
    base = {}
    for folder in (labs[name].folder for name in lab.stages):
        base[folder] = base_of(folder, last if folder == lab.folder else "", options.submission)
    paths = sorted(ROOT.glob(f"solution/bugs/{lab.folder}/*.patch"))
    unsafe = {bug.name: bug for bug in map(planted.load, paths)
              if bug.harm == planted.UNSAFE and bug.changes}
    code = {CONTROL: base}
    bugs = []
    chosen = options.only.split(",") if options.only else list(unsafe)
    for name in chosen:
        if name not in unsafe:
            raise BadEdit(f"lab {lab.name} has no unsafe seeded bug {name}")
        try:
            code[name] = with_bug(unsafe[name], base)
            bugs.append(unsafe[name])
        except BadEdit as error:
            print(f"{name} does not apply: {error}", flush=True)
    journal = Journal(ROOT, {"seed": 1, "code": code, "secrets": options.secrets,
                             "tests": [(test.name, test.points) for course in courses
                                       for test in course.tests]})
    grader = UnsafeHunt(courses, code, options.secrets)
    catches = grader.run(bugs, journal)
    graded = [catch for catch in catches if catch.results]
    escaped = [catch for catch in graded if _has_escaped(catch)]
    if _deciding(graded):
        control = dataclasses.replace(bugs[0], name=CONTROL, caught_by=tuple(_deciding(graded)))
        if not _has_escaped(UnsafeHunt(courses, code, 1).run([control])[0]):
            yield "the base loses the share, or does not compile, even without a bug"
    print(f"{len(graded) - len(escaped)} of {len(graded)} unsafe bugs lose the share for safety "
          f"with {options.secrets} of {options.secrets} secrets; "
          f"{len(chosen) - len(graded)} more do not apply.")
    for catch in catches:
        if catch.troubles or _has_escaped(catch):
            yield f"{grader._line(catch)}; its code is in {grader.folder / catch.bug.name}"
