"""In a beginner's layout of files, each file is compiled as written or named
with a remedy, and following the remedies makes the step pass.

LAYOUTS=100 and LAYOUT_SEED=2 in the environment choose another run.
"""

import contextlib
import os
import pathlib
import random
import re
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

import layouts
from conclave.course import discover, results
from conclave.course._file_account import Use
from conclave.course.spec import SIM
from conclave.submissions.build import Builder
from conclave.submissions.submission import Submission
from full_run import IS_FULL
from packing import workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 15
COUNT = int(os.environ.get("LAYOUTS") or (40 if IS_FULL else 1))
SEED = int(os.environ.get("LAYOUT_SEED") or 1)
MAX_REMEDIES = 20
# Only lab code changes its compiler, so that the kit's objects are shared.
COMPILER = """#!/bin/sh
case " $* " in *" -c "*/obj/*)
    for word; do shift; [ "$word" = -fmax-errors=20 ] || set -- "$@" "$word"; done
    exec {chosen} "$@"
esac
exec {usual} "$@"
"""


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
    def compiler(self, name):
        if not shutil.which(name):
            self.skipTest(f"{name} is not installed")
        script = self.top / name / "cc"
        script.parent.mkdir(exist_ok=True)
        script.write_text(COMPILER.format(chosen=shutil.which(name), usual=shutil.which("cc")))
        script.chmod(0o755)
        shutil.rmtree(self.home / "build/release/submissions", ignore_errors=True)
        with mock.patch.dict(os.environ, BUILD="build", MAKEFLAGS="",
                             PATH=f"{script.parent}:{os.environ['PATH']}"):
            yield

    def student(self, seed, *mistakes):
        student = layouts.Student(self.home, self.skeletons, random.Random(seed))
        for mistake in mistakes:
            mistake(student)
        return student

    def build(self):
        with tempfile.TemporaryDirectory() as run:
            builder = Builder(self.home, pathlib.Path(run))
            submission = Submission(self.home / "labs", self.home, [self.lab], [])
            node = builder.node(self.lab, {"rpc": self.lab}, submission, results.OWN, [SIM])
            return builder.account(), node[SIM].read_bytes()

    def command(self, *words):
        done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout

    def grade(self):
        return self.command("grader/grade", "rpc/0a", "--world", "sim", "--no-memory-checks")

    def assert_true_of_the_files(self, student, account, node):
        text = "\n".join(account.lines())
        for path, mark in student.sources().items():
            entries = [entry for entry in account.entries if entry.path == path]
            self.assertTrue(entries, f"{path}\n{text}")
            if all(entry.use is Use.USED for entry in entries):
                self.assertIn(f"{mark}\0".encode(), node, f"{path}\n{text}")
            else:
                self.assertIn(path, text)
        # No generated layout lacks a file or a definition.
        self.assertNotRegex(text, " missing|No such file|not found")
        self.assertNotRegex(text, r"(?<!labs/)(?<!labs )(?<!headers/)(?<!obj/)\b1-rpc/")
        for path in re.findall(layouts.PLACE, "\n".join(account.notes())):
            path = "labs/" + path[0].rpartition("labs/")[2]
            self.assertTrue(os.path.isfile(path), f"{path}\n{text}")

    def repair(self, student):
        """Follows the first remedy, until there is none."""
        for _ in range(MAX_REMEDIES):
            account, node = self.build()
            self.assert_true_of_the_files(student, account, node)
            problems = [entry for entry in account.needed or account.entries if entry.remedy]
            if not problems:
                break
            student.follow(problems[0].path, problems[0].reason, problems[0].remedy)
        self.assertEqual(account.notes(), [])
        status, output = self.grade()
        self.assertEqual(status, 0, output)

    def check_generated(self, compiler, first_seed):
        with self.compiler(compiler):
            for seed in range(first_seed, first_seed + COUNT):
                mistakes = random.Random(seed).sample(layouts.MISTAKES, 3) if seed % 8 else \
                    [layouts.work_in_another_file]
                with self.subTest(seed=seed, mistakes=[one.__name__ for one in mistakes]):
                    self.repair(self.student(seed, *mistakes))

    def test_remedies_with_gcc(self):
        self.check_generated("gcc", SEED)

    def test_remedies_with_clang(self):
        self.check_generated("clang", SEED + COUNT)

    def test_every_command_gives_the_same_explanation(self):
        with self.compiler("gcc"):
            self.student(1, layouts.variable_in_a_header, layouts.field_in_a_header_of_the_kit)
            _, screen = self.command("make", "-s", "learn", "TASK=rpc/0a")
            status, report = self.grade()
            _, packed = self.command("make", "-s", "submission")
        self.assertEqual(status, 1, report)
        self.assertNotRegex(screen + report, "FAILED rpc|No longer passing")
        explanation = screen.partition("Your code does not build:")[2].partition("\n\n")[0]
        self.assertRegex(explanation, r"(?s)\A\nerror: labs/1-rpc/warmup\.h was replaced.*"
                                      r"`static int result\d+;`.* has no member named")
        self.assertIn(" ".join(explanation.split()), " ".join(report.split()))
        self.assertIn("labs/1-rpc/warmup.h was replaced", " ".join(packed.split()))

    def test_only_a_file_that_the_code_needs_is_an_error(self):
        with self.compiler("gcc"):
            student = self.student(1)
            for name in "warmup-old.c", "src/warmup.c", "warmup (1).c":
                student.copy_main(name)
            student.create("test.c", '#include "warmup.c"\nint main(void) { return 0; }\n')
            student.replace(f"{layouts.LAB}/warmup.h", "\n#endif", "\n#define UNUSED 1\n#endif")
            account, _ = self.build()
            self.assertEqual(account.needed, [])
            self.assertEqual(len(account.notes()), 5, account.notes())
            student.write(layouts.MAIN, student.skeleton)
            self.assertCountEqual([entry.path for entry in self.build()[0].needed], [
                f"{layouts.LAB}/{name}" for name in ("warmup-old.c", "src/warmup.c",
                                                     "warmup (1).c")])
