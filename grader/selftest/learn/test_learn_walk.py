"""Walks through every step with the partial solutions. Each check must fail
before its step and pass after it. Of the earlier checks and of the planted
faults, it takes a sample; grader/selftest/steps runs them all. CI takes the
first four of every twelve steps, because neighbors share a grade.

    ONLY_LAB=election make test ARGS=learn_walk     walks through one lab
"""

import os
import pathlib
import random
import tempfile
import unittest

import step_mutants
from full_run import IS_FULL
from paths import ROOT
from step_checks import Checker
from task_cuts import Tasks

SLOW = 110
MUTANTS = 2  # of each lab
EVERY_STEP = IS_FULL or "ONLY_LAB" in os.environ


class Walk(unittest.TestCase):
    def check_lab(self, cuts, work):
        # Other self-tests run the complete reference solution with all seeds.
        full = Checker(cuts, work)
        quick = full.with_options("--seeds", "2")
        steps = [one for one in cuts.tasks if not one.optional]
        rng, earlier = random.Random(1), []
        faults = [one for one in step_mutants.of_lab(cuts)
                  if quick.tests[one.step]
                  and not (one.bug and one.bug.revealed_by)]
        faults = rng.sample(faults, min(MUTANTS, len(faults)))

        def simplest(step):
            listed = [name for name, _ in step.tests]
            return min(quick.tests[step.label], key=lambda one: (
                [*listed, one.name].index(one.name), one.seeds))

        for at, step in enumerate(steps):
            if at % 12 >= 4 and not EVERY_STEP:
                continue
            tests, files = quick.tests[step.label], cuts.before(step.label)
            with self.subTest(before=step.id):
                self.assertTrue(not step.code or quick.failure(files, tests)
                                or full.failure(files, tests),
                                "it passes too early")
            if not any(one.code for one in steps[at:]):
                tests = [simplest(step)]  # test_reference.py grades this code.
            files = cuts.after(step.label)
            with self.subTest(after=step.id):
                self.assertIsNone(quick.failure(
                    files, tests + rng.sample(earlier, min(1, len(earlier))),
                    [simplest(one) for one in steps[at + 1:at + 2]
                     if one.code]))
            earlier += [one for one in tests if one.seeds == 1]
            for fault in (one for one in faults if one.step == step.label):
                with self.subTest(fault.name, step=step.id):
                    self.assertTrue(fault.caught_by(full, step.label))

    def test_every_step(self):
        chosen = [path.parent.name for path in ROOT.glob("labs/*/tasks.ini")
                  if os.environ.get("ONLY_LAB", "") in path.parent.name]
        self.assertTrue(chosen, "ONLY_LAB matches no lab")
        with tempfile.TemporaryDirectory(prefix="cv-walk-") as work:
            for folder in sorted(chosen):
                self.check_lab(Tasks(ROOT / "solution" / folder),
                               pathlib.Path(work))
