"""In a beginner's layout of files, each file is compiled as written or named
with a remedy, and following the remedies makes the step pass.

LAYOUTS=20 and LAYOUT_SEED=2 in the environment choose another run.
"""

import contextlib
import os
import pathlib
import random
import re
import shutil
import subprocess
import tarfile
import tempfile
import unittest
from unittest import mock

import layouts
from conclave.course import discover, results
from conclave.course.file_account import Use
from conclave.course.spec import SIM
from conclave.playground.runner import Runner
from conclave.scenarios.scenario import Scenario
from conclave.submissions.build import Builder
from conclave.submissions.submission import Submission
from full_run import IS_FULL
from packing import workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 29
COUNT = int(os.environ.get("LAYOUTS") or (20 if IS_FULL else 0))
SEED = int(os.environ.get("LAYOUT_SEED") or 1)
MAX_REMEDIES = 30
SAMPLE = ([layouts.header_out_of_reach, layouts.included_c_file,
           layouts.one_name_in_two_files, layouts.header_without_a_guard],
          [layouts.variable_in_a_header, layouts.source_out_of_reach,
           layouts.code_in_a_header_of_the_kit])


class Layouts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        top = tempfile.TemporaryDirectory(prefix="cv-test-")
        cls.addClassCleanup(top.cleanup)
        cls.top = pathlib.Path(top.name).resolve()
        cls.home = cls.top / "my labs"
        workspace.create(ROOT, cls.home)
        share_objects(cls.home)
        cls.skeletons = {f"{layouts.LAB}/{path.name}": path.read_text()
                         for path in (cls.home / layouts.LAB).glob("*.[ch]")}
        cls.lab = discover.load_all(ROOT / "labs", ["rpc"])[0].lab
        cls.addClassCleanup(os.chdir, os.getcwd())
        os.chdir(cls.home)

    @contextlib.contextmanager
    def new_build(self):
        shutil.rmtree(self.home / "build/release/submissions",
                      ignore_errors=True)
        with mock.patch.dict(os.environ, BUILD="build", MAKEFLAGS=""):
            yield

    def student(self, seed, *mistakes):
        student = layouts.Student(self.home, self.skeletons,
                                  random.Random(seed))
        for mistake in mistakes:
            mistake(student)
        return student

    def build(self):
        with tempfile.TemporaryDirectory() as run:
            builder = Builder(self.home, pathlib.Path(run))
            code = Submission(self.home / "labs", self.home, [self.lab], [])
            node = builder.node(self.lab, {"rpc": self.lab}, code,
                                results.OWN, [SIM])
            return builder.account(), node[SIM].read_bytes()

    def command(self, *words):
        done = subprocess.run(words, stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def grade(self):
        return self.command("grader/grade", "rpc/0a", "--world", "sim",
                            "--no-memory-checks")

    def assert_true_of_the_files(self, student, account, node):
        text = "\n".join(account.lines())
        for path, mark in student.sources().items():
            uses = {one.use for one in account.entries if one.path == path}
            self.assertTrue(uses, f"{path}\n{text}")
            if uses == {Use.USED}:
                self.assertTrue(f"{mark}\0".encode() in node, (path, text))
            else:
                self.assertIn(path, text)
        # No generated layout lacks a file or a definition.
        self.assertNotRegex(text, " missing|No such file|not found")
        self.assertNotRegex(text, r"(?<!/)(?<!-C labs )\b1-rpc/")
        for path, _ in re.findall(layouts.PLACE, "\n".join(account.notes())):
            self.assertTrue(os.path.isfile(path), f"{path}\n{text}")

    def repair(self, student):
        """Follows the first remedy, until there is none."""
        for _ in range(MAX_REMEDIES):
            account, node = self.build()
            self.assert_true_of_the_files(student, account, node)
            problems = [entry for entry in account.needed or account.entries
                        if entry.remedy]
            if not problems:
                break
            student.follow(problems[0])
        self.assertEqual(account.notes(), [])
        status, output = self.grade()
        self.assertEqual(status, 0, output)

    def check_generated(self, half):
        """In a full run, the two halves share all mistakes of each seed."""
        with self.new_build():
            for seed in range(SEED, SEED + max(COUNT, 1)):
                mistakes = list(layouts.MISTAKES)
                random.Random(seed).shuffle(mistakes)
                cases = [mistakes[half::2], [layouts.work_elsewhere]] \
                    if COUNT else [SAMPLE[half]]
                for chosen in cases:
                    names = [mistake.__name__ for mistake in chosen]
                    with self.subTest(seed=seed, mistakes=names):
                        self.repair(self.student(2 * seed + half, *chosen))

    def test_remedies(self):
        self.check_generated(0)
        self.check_generated(1)

    def test_two_wrong_includes_of_one_file_are_both_explained(self):
        with self.new_build():
            student = self.student(1)
            student.create("util.c", "int util(void) { return 1; }\n")
            student.create("MyLimits.h", "")
            student.include("util.c", 1)
            student.include("mylimits.h")
            self.assert_true_of_the_files(student, *self.build())

    def test_every_command_gives_the_same_explanation(self):
        with self.new_build():
            student = self.student(1, layouts.field_in_a_header_of_the_kit)
            _, screen = self.command("make", "-s", "learn", "TASK=rpc/0a")
            status, report = self.grade()
            student.write(f"{layouts.LAB}/names.inc", "")
            student.create("util.c", '#include "names.inc"\n#include "Co.h"\n')
            tests = f"{layouts.LAB}/tests/warmup"
            shutil.copy(f"{tests}.py", f"{tests} 2.py")
            self.addCleanup(os.unlink, f"{tests} 2.py")
            _, packed = self.command("make", "-s", "submission")
        self.assertEqual(status, 1, report)
        self.assertNotRegex(screen + report, "FAILED rpc|No longer passing")
        shown = screen.partition("does not build:\n")[2].partition("\n\n")[0]
        self.assertRegex(shown, r"(?s)\Aerror: labs/1-rpc/warmup\.h was "
                                r"replaced.*`static int result\d+;`.*member")
        self.assertIn(" ".join(shown.split()), " ".join(report.split()))
        self.assertEqual(report.count("warmup.h was replaced"), 1)
        for text in ("warmup.h was replaced", "util.c:1 includes names.inc",
                     "util.c:2 includes Co.h", "tests/warmup 2.py was left"):
            self.assertIn(f"labs/1-rpc/{text}", " ".join(packed.split()))
        self.assertNotRegex(packed, "cv-run-|No such file")
        with tarfile.open("build/submission.tar.gz") as archive:
            self.assertIn("1-rpc/util.c", archive.getnames())

    def test_only_a_file_that_the_code_needs_is_an_error(self):
        copies = "warmup-old.c", "src/warmup.c", "warmup (1).c"
        with self.new_build():
            student = self.student(1)
            for name in copies:
                student.copy_main(name)
            student.create("test.c", "int main(void) { return 0; }\n")
            student.replace(layouts.HEADER, "\n#endif",
                            "\n#define UNUSED 1\n#endif")
            account, _ = self.build()
            self.assertEqual(account.needed, [])
            self.assertEqual(len(account.notes()), 5, account.notes())
            student.write(layouts.MAIN, student.skeleton)
            self.assertCountEqual(
                [entry.path for entry in self.build()[0].needed],
                [f"{layouts.LAB}/{name}" for name in copies])

    def test_a_copy_with_later_work_is_an_error_only_at_that_step(self):
        solved = (ROOT / "solution/1-rpc/frame.c").read_text()
        copies = "frame-old.c", "frame (1).c", "old/frame.c"
        self.addCleanup(shutil.rmtree, self.home / layouts.LAB / "old")
        with self.new_build():
            student = self.student(1)
            for name in copies:
                student.create(name, solved)
            status, report = self.grade()
            _, later = self.command("grader/grade", "rpc/1a")
        self.assertEqual(status, 0, report)
        self.assertNotIn("error:", report)
        for name in copies:
            self.assertIn(f"{name} was left out", " ".join(report.split()))
            self.assertIn(f"error: {layouts.LAB}/{name} was left out", later)

    def test_a_copy_with_later_work_stops_no_lab_and_no_scenario(self):
        solved = (ROOT / "solution/1-rpc/link.c").read_text()
        with self.new_build(), tempfile.TemporaryDirectory() as run:
            self.student(1).create("link (1).c", solved)
            _, report = self.command("grader/grade", "rpc", "--world", "sim",
                                     "--fail-fast", "--no-memory-checks")
            runner = Runner(self.home, self.home / "labs", pathlib.Path(run))
            self.assertEqual(runner.build(Scenario("rpc", [])).skeletons, [])
        self.assertIn("link (1).c was left out", report)
        # Tests run in parallel, so any of them may be the first to fail.
        self.assertIn("Stopped at the first failure", report)
        self.assertNotIn("does not build", report)
