"""Each task of a core lab ends with a check that passes on the reference
solution cut off after that task, and fails on it before that task.

    ONLY_LAB=election make test ARGS=task_checks     checks one lab
"""

import json
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT
from task_cuts import Tasks, checks

SLOW = "labs/", "solution/", "handout/"
# Other self-tests run the complete reference solution with all seeds.
QUICK = ["--world", "sim", "--seeds", "2"]


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class TaskChecks(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.work = pathlib.Path(directory.name)

    def failures(self, lab, files, command):
        """Runs a check on these files; returns the tests that did not pass."""
        for name, text in files.items():
            path = self.work / lab / name
            if path.read_text(encoding="utf-8") != text:
                path.write_text(text, encoding="utf-8")
        results = self.work / "results.json"
        results.unlink(missing_ok=True)
        ran = subprocess.run(
            [*command, *QUICK, "--submission", self.work, "--json", results],
            cwd=ROOT, text=True, errors="replace", stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertIn(ran.returncode, (0, 1), ran.stdout[-4000:])
        tests = [test for one in json.loads(results.read_text())["labs"]
                 for test in one["tests"]]
        self.assertTrue(tests, "the check selects no test")
        failed = [f"{test['name']}: expected {test.get('expected')}; actual "
                  f"{test.get('observed')}"
                  for test in tests if test["status"] != "passed"]
        self.assertEqual(bool(failed), ran.returncode == 1, failed)
        return failed

    def check_lab(self, lab):
        for directory in (ROOT / "solution").glob("[1-5]-*"):
            shutil.copytree(directory, self.work / directory.name,
                            dirs_exist_ok=True)
        tasks = Tasks(ROOT / "solution" / lab)
        commands = checks(
            (ROOT / "labs" / lab / "README.md").read_text(encoding="utf-8"))
        self.assertLessEqual(set(tasks.numbers()), set(commands))
        for task, command in commands.items():
            with self.subTest(lab, task=task, check=" ".join(command)):
                if task in tasks.numbers():
                    self.assertTrue(
                        self.failures(lab, tasks.after(task - 1), command),
                        "the check passes before the task is done")
                self.assertEqual(
                    self.failures(lab, tasks.after(task), command), [])

    def test_core_labs(self):
        labs = sorted(path.name for path in ROOT.glob("solution/[1-5]-*")
                      if os.environ.get("ONLY_LAB", "") in path.name)
        self.assertTrue(labs, "ONLY_LAB matches no core lab")
        for lab in labs:
            self.check_lab(lab)
