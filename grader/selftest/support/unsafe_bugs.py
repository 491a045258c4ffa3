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
from typing import Iterator, Sequence

from authoring import c_edits
from authoring.c_edits import BadEdit, Files
from conclave.bugs import hunt, kill_table, planted
from conclave.bugs.journal import Journal
from conclave.bugs.planted import Bug, Catch, Planted
from conclave.command import local_tests
from conclave.common.failure import PASSED
from conclave.course.discover import Course, test_id
from conclave.course.results import OWN, TestResult
from conclave.course.spec import SIM, Test
from conclave.engine import workers
from conclave.engine.build import Build
from conclave.engine.trial import Trial, blank
from conclave.reports.report import Report
from made_results import changed
from paths import ROOT
from step_mutants import with_diff
from task_cuts import Tasks, reference_tasks

Labs = dict[str, Files]  # by the lab's directory
CONTROL = "without-a-bug"
_SEED_BITS = 48  # as official.SecretSeeds derives them


def _last_required(cuts: Tasks) -> str:
    return [task.label for task in cuts.tasks if not task.optional][-1]


def base_of(folder: str, last: str, submission: pathlib.Path | None
            ) -> Files:
    """A lab of the submission. If it has none, the solution after the step
    `last`, or after the last required step."""
    if submission and (submission / folder).is_dir():
        return {path.name: path.read_text()
                for path in (submission / folder).glob("*.[ch]")}
    cuts = reference_tasks(folder)
    return cuts.after(last or _last_required(cuts))


def with_bug(bug: Bug, base: Labs, unwritten: Sequence[str]) -> Labs:
    """Raises BadEdit if the base lacks the code that the bug changes, or if
    the bug is harmless without one of the unwritten steps."""
    if bug.harmless_without in unwritten:
        raise BadEdit(f"it is harmless without step {bug.harmless_without}")
    folder = pathlib.PurePath(bug.changes[0].path).parts[1]
    try:
        files = with_diff(bug, reference_tasks(folder), base[folder])
    except BadEdit:
        if not bug.at_step:
            raise
        files = functools.reduce(c_edits.apply, bug.at_step, base[folder])
    return {**base, folder: files}


def withholding(trials: Sequence[Trial], first: Sequence[str], percent: int
                ) -> TestResult | None:
    """Runs tests until the share is withheld, and returns the deciding result.
    The tests in `first` run first, and then the safety tests."""
    results = {trial.name: changed(blank(trial), status=PASSED, was_run=False)
               for trial in trials}
    by_name = {trial.spec.name: trial for trial in trials}

    def run(trial: Trial, with_needs: bool) -> bool:
        for name in trial.spec.needs if with_needs else ():
            if name in by_name:
                run(by_name[name], True)
        if not results[trial.name].was_run:
            brief = dataclasses.replace(trial, brief=True)
            results[trial.name] = workers.run(brief)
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
    list if a secret kept the share, and has none if it does not compile."""

    def __init__(self, courses: Sequence[Course], code: dict[str, Labs],
                 secrets: int):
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
            bug.name != CONTROL or test_id(course.lab, test) in bug.caught_by)

    def _plant(self, bug: Planted, bench: pathlib.Path, tests: Sequence[Test]
               ) -> str:
        for into in self.folder / bug.name, bench:
            shutil.rmtree(into, ignore_errors=True)
            for folder, files in self._code[bug.name].items():
                (into / folder).mkdir(parents=True)
                for name, text in files.items():
                    (into / folder / name).write_text(text, encoding="utf-8")
        return OWN

    def _read(self, catch: Catch, results: Sequence[TestResult], seed: int
              ) -> None:
        """Only code that does not build gets here."""

    def _grade(self, catch: Catch, build: Build) -> None:
        if build.grade.labs[0].counted.compile_errors:
            return
        percent = build.order.courses[0].lab.safety_percent
        first = list(catch.bug.caught_by)
        rng = random.Random(catch.bug.name)
        for _ in range(self._secrets):
            trials = build.trials_from(rng.getrandbits(_SEED_BITS))
            result = withholding(trials, first, percent)
            if result is None:
                catch.results.append([])
                return
            catch.results.append([{"name": result.name}])
            first.insert(0, result.name)

    def _line(self, catch: Catch) -> str:
        return _verdict(catch)


def _verdict(catch: Catch) -> str:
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


def _deciding(catches: Sequence[Catch]) -> list[str]:
    names = set()
    for catch in catches:
        names.update(found[0]["name"] for found in catch.results if found)
    return sorted(names)


def _chosen(folder: str, only: str | None) -> list[Bug]:
    paths = sorted(ROOT.glob(f"solution/bugs/{folder}/*.patch"))
    unsafe = {bug.name: bug for bug in map(planted.load, paths)
              if bug.harm == planted.UNSAFE and bug.changes}
    names = only.split(",") if only else list(unsafe)
    for name in names:
        if name not in unsafe:
            raise BadEdit(f"lab {folder} has no unsafe seeded bug {name}")
    return [unsafe[name] for name in names]


def check(cuts: Tasks, last: str, options: argparse.Namespace
          ) -> Iterator[str]:
    """Prints the verdict on each unsafe bug, and yields what is wrong."""
    courses = local_tests.load(ROOT)
    labs = {course.lab.name: course.lab for course in courses}
    lab, submission = labs[cuts.tasks[0].lab], options.submission
    if submission and not (submission / lab.folder).is_dir():
        raise BadEdit(f"{submission} has no directory {lab.folder}")
    if not lab.safety_percent:
        raise BadEdit(f"lab {lab.name} has no share for safety")
    chosen = _chosen(lab.folder, options.only)
    last = last or _last_required(cuts)
    base = {}
    for name in lab.stages[:-1]:
        # An elective may need an optional step, as leases need kv/14.
        folder = labs[name].folder
        end = reference_tasks(folder).labels[-1] if lab.elective else ""
        base[folder] = base_of(folder, end, submission)
    base[lab.folder] = base_of(lab.folder, last, submission)
    unwritten = cuts.labels[cuts.labels.index(last) + 1:]
    code = {CONTROL: base}
    for bug in chosen:
        try:
            code[bug.name] = with_bug(bug, base, unwritten)
        except BadEdit as error:
            print(f"{bug.name} does not apply: {error}", flush=True)
    tests = [(test.name, test.points) for course in courses
             for test in course.tests]
    journal = Journal(ROOT, {"seed": 1, "code": code, "tests": tests,
                             "secrets": options.secrets})
    grader = UnsafeHunt(courses, code, options.secrets)
    catches = grader.run([bug for bug in chosen if bug.name in code], journal)
    graded = [catch for catch in catches if catch.results or catch.troubles]
    wrong = [catch for catch in graded
             if catch.troubles or _has_escaped(catch)]
    if _deciding(graded):
        control = dataclasses.replace(chosen[0], name=CONTROL,
                                      caught_by=tuple(_deciding(graded)))
        if not _has_escaped(UnsafeHunt(courses, code, 1).run([control])[0]):
            yield "the base fails even without a bug"
    elif catches and not graded:
        yield "no bug compiles; check that the base does"
    print(f"{len(graded) - len(wrong)} of {len(graded)} unsafe bugs lose the "
          f"share for safety with {options.secrets} of {options.secrets} "
          f"secrets; {len(chosen) - len(graded)} more do not apply.")
    for catch in wrong:
        yield (f"{_verdict(catch)}; its code is in "
               f"{grader.folder / catch.bug.name}")
