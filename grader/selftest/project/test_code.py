"""What tools can read of our rules holds in all files that are new since a
release: flake8 for Python, mypy for what is no test, clang-format for C. Older
files are left as they are."""

import os
import shutil
import subprocess
import unittest

from paths import ROOT

SINCE = "f68a14c"
TESTS = "grader/selftest/", "labs/", "solution/"


def new_files(*endings):
    told = subprocess.run(
        ["git", "diff", "--name-only", "--diff-filter=A", SINCE], cwd=ROOT,
        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    if told.returncode:
        raise unittest.SkipTest(f"git does not know {SINCE} here")
    return [name for name in told.stdout.splitlines()
            if name.endswith(endings) and (ROOT / name).exists()]


class Code(unittest.TestCase):
    def read_by(self, tool, *words, files):
        if not shutil.which(tool):
            self.skipTest(f"{tool} is not installed")
        if files:
            ran = subprocess.run(
                [tool, *words, *files], cwd=ROOT, text=True,
                env={**os.environ, "MYPYPATH": "grader"},
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            self.assertEqual(ran.returncode, 0, ran.stdout)

    def test_flake8_has_nothing_to_say_of_new_python(self):
        self.read_by("flake8", "--extend-ignore=W503,W504",
                     files=new_files(".py"))

    def test_mypy_has_nothing_to_say_of_new_source(self):
        self.read_by("mypy", "--follow-imports=silent", "--no-error-summary",
                     "--disallow-untyped-defs", "--explicit-package-bases",
                     "--cache-dir=build/mypy",
                     files=[name for name in new_files(".py")
                            if not name.startswith(TESTS)])

    def test_new_c_is_laid_out_as_clang_format_says(self):
        self.read_by("clang-format", "--dry-run", "-Werror",
                     files=new_files(".c", ".h"))
