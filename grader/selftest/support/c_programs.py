"""The C unit tests, as tests of unittest: each is a program that fails with
the lines that say why."""

import pathlib
import subprocess
import unittest

from paths import ROOT
from sim_world import BUILD, make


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


def built(flavour, *targets, words=(), name=""):
    """Builds targets without a warning. Other tests use the same objects."""
    return make(*targets, *words, "WERROR=1", flavour=flavour,
                build=BUILD / name).relative_to(ROOT)
