"""A hidden test passes on the reference solution cut off after the test's
part, so a course that drops the later parts can keep it."""

import pathlib
import shutil
import subprocess
import tempfile
import unittest

from conclave.course import discover, official, tasks
from paths import ROOT
from task_cuts import Tasks

SLOW = 10
HIDDEN = ROOT / "solution" / "hidden"


def last_task_of(course, part):
    """The label of the last task that a part's public tests, or those of an
    earlier part, need. It is None for the last part."""
    directory = ROOT / "labs" / course.lab.folder
    every = [one for one in tasks.of_lab(directory) if not one.optional]
    last = max((tasks.checked_by(directory, one.name, one.part)
                for one in course.tests
                if not one.hidden and one.part <= part),
               key=every.index)
    return None if last is every[-1] else last.label


class HiddenParts(unittest.TestCase):
    def grade(self, lab, task, tests):
        with tempfile.TemporaryDirectory() as directory:
            work = pathlib.Path(directory)
            for one in ROOT.glob("solution/[1-5]-*"):
                shutil.copytree(one, work / one.name)
            cut = Tasks(ROOT / "solution" / lab.folder).after(task)
            for name, text in cut.items():
                (work / lab.folder / name).write_text(text, encoding="utf-8")
            return subprocess.run(
                ["grader/grade", *(f"{lab.name}/{one}" for one in tests),
                 "--submission", work, "--hidden", HIDDEN, "--world", "sim",
                 "--seeds", "5"], cwd=ROOT, text=True, stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT)

    def test_no_hidden_test_needs_a_later_part(self):
        checked = 0
        for course in official.with_hidden(HIDDEN,
                                           discover.load_all(ROOT / "labs")):
            lab, hidden = course.lab, [one for one in course.tests
                                       if one.hidden]
            self.assertTrue(all(one.tested_part for one in hidden), lab.name)
            for part in sorted({one.tested_part for one in hidden}):
                task = last_task_of(course, part)
                if lab.elective or task is None:
                    continue
                checked += 1
                with self.subTest(lab.name, part=part, task=task):
                    done = self.grade(lab, task, [
                        one.name for one in hidden if one.tested_part == part])
                    self.assertEqual(done.returncode, 0, done.stdout[-3000:])
        self.assertGreaterEqual(checked, 4)
