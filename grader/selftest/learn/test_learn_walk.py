"""Walks through every step with the partial solutions. Each check must fail
before its step and pass after it. Of the earlier checks and of the planted
faults, it takes a sample; grader/selftest/steps runs them all. CI takes the
first two of every twenty steps, because neighbors share a grade.

The code at the end of each part must also earn all points of that part. CI
grades two parts; test_tasks.py compares every lab's parts with its headings.

    ONLY_LAB=election make test ARGS=learn_walk     walks through one lab
"""

import itertools
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import step_mutants
from full_run import IS_FULL
from paths import ROOT
from shared_objects import unoptimized
from step_checks import Checker
from task_cuts import reference_tasks

SLOW = 76
MUTANTS = 2  # of each lab
PART_ENDS = "rpc/7c", "replication/4b"  # CI's sample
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
            if at % 20 >= 2 and not EVERY_STEP:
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
                with mock.patch.dict(os.environ, unoptimized(folder)):
                    self.check_lab(reference_tasks(folder), pathlib.Path(work))


class Parts(unittest.TestCase):
    def check_part(self, cuts, last, work):
        """Grades the code after a part's last step, as a deadline would."""
        labs = work / "labs"
        for folder in ROOT.glob("solution/[0-9]*-*"):
            shutil.copytree(folder, labs / folder.name, dirs_exist_ok=True)
        for name, text in cuts.after(last.label).items():
            (labs / cuts.lab.name / name).write_text(text)
        (work / "course.ini").write_text(
            f"[lab {last.lab}]\nparts = {' '.join(last.parts) or 'warmup'}\n")
        graded = subprocess.run(
            [ROOT / "grader/grade", last.lab, f"--submission={labs}",
             f"--hidden={ROOT}/solution/hidden", f"--json={work}/result.json",
             "--world=sim", "--no-memory-checks", "--sandbox=none",
             *([] if IS_FULL else ["--seeds=1"])],
            env={**os.environ, "CONCLAVE_COURSE": f"{work}/course.ini"},
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(graded.returncode, 0, graded.stdout)
        result = json.loads((work / "result.json").read_text())
        self.assertGreater(result["score"], 0)
        self.assertEqual(result["score"], result["max_score"])

    def test_the_steps_of_a_part_earn_all_of_its_points(self):
        """test_reference.py grades each lab's last part."""
        with tempfile.TemporaryDirectory(prefix="cv-parts-") as work:
            for path in sorted(ROOT.glob("labs/*/tasks.ini")):
                if os.environ.get("ONLY_LAB", "") not in path.parent.name:
                    continue
                cuts = reference_tasks(path.parent.name)
                parts = [list(steps) for _, steps in itertools.groupby(
                    (task for task in cuts.tasks if not task.optional),
                    lambda task: task.parts)]
                for steps in parts[:-1]:
                    if not EVERY_STEP and steps[-1].id not in PART_ENDS:
                        continue
                    with self.subTest(steps[-1].id):
                        self.check_part(cuts, steps[-1], pathlib.Path(work))
