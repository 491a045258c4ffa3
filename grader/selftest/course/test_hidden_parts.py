"""A hidden test passes on the reference solution cut off after the test's step
or part, so a course that ends there can keep it."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

import preloaded
from conclave.course import deadline_steps, discover, official, tasks
from paths import ROOT
from task_cuts import reference_tasks

SLOW = 9
HIDDEN = ROOT / "solution" / "hidden"


class HiddenParts(unittest.TestCase):
    def grade(self, lab, task, tests):
        with tempfile.TemporaryDirectory() as directory:
            work = pathlib.Path(directory)
            for one in ROOT.glob("solution/[1-5]-*"):
                shutil.copytree(one, work / one.name)
            cut = reference_tasks(lab.folder).after(task)
            for name, text in cut.items():
                (work / lab.folder / name).write_text(text, encoding="utf-8")
            return preloaded.run(
                ["grader/grade", *(f"{lab.name}/{one}" for one in tests),
                 "--submission", work, "--hidden", HIDDEN, "--world", "sim",
                 "--seeds", "5"], cwd=ROOT, text=True, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT)

    def test_no_hidden_test_needs_a_later_step(self):
        checked = 0
        for course in official.with_hidden(HIDDEN,
                                           discover.load_all(ROOT / "labs")):
            lab, hidden = course.lab, [one for one in course.tests
                                       if one.hidden]
            self.assertTrue(all(one.tested_part for one in hidden), lab.name)
            directory = ROOT / "labs" / lab.folder
            for task in deadline_steps.required(directory)[:-1]:
                names = [test.name
                         for test in tasks.tests_of(directory, task, hidden)]
                if lab.elective or not names:
                    continue
                checked += 1
                with self.subTest(task.id):
                    done = self.grade(lab, task.label, names)
                    self.assertEqual(done.returncode, 0, done.stdout[-3000:])
        self.assertGreaterEqual(checked, 4)
