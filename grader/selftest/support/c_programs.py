"""The C unit tests, as tests of unittest: each is a program that fails with
the lines that say why."""

import os
import pathlib
import shutil
import subprocess
import unittest

from paths import ROOT

BUILD = os.environ.get("BUILD") or "build"


class Program(unittest.TestCase):
    """One program, perhaps with a command before it."""

    def __init__(self, path, *before):
        super().__init__()
        self.path = path
        self.command = [*before, ROOT / path]

    def id(self):
        return " ".join(map(str, [*self.command[:-1], self.path]))

    __str__ = id

    def runTest(self):
        ran = subprocess.run(self.command, cwd=ROOT, text=True,
                             errors="replace", stdin=subprocess.DEVNULL,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, 0, ran.stdout[-8000:])


def paths(folder):
    """The programs in a folder of what was built."""
    return [pathlib.Path(folder) / path.relative_to(ROOT).with_suffix("")
            for path in sorted(ROOT.glob("grader/selftest/c/**/*_test.c"))]


def built(compiler, flavour, *targets, words=(), name=""):
    """Builds targets in a folder of their own, and takes no warning."""
    if not shutil.which(compiler):
        raise unittest.SkipTest(f"{compiler} is not installed")
    folder = f"{BUILD}/strict/{name or compiler}"
    ran = subprocess.run(
        ["make", "-s", "-k", *targets, f"CC={compiler}", f"BUILD={folder}",
         f"FLAVOUR={flavour}", "WERROR=1", *words], cwd=ROOT, text=True,
        env={**os.environ, "MAKEFLAGS": ""}, errors="replace",
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if ran.returncode:
        raise AssertionError(ran.stdout[-8000:])
    return f"{folder}/{flavour}"
