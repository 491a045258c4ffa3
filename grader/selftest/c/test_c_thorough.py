"""The C unit tests under sanitizers and valgrind, and with the stack switch
of processors that have no own one."""

import subprocess
import unittest

import c_programs  # by name its test of one program would count as one of ours
from c_programs import BUILD, built, paths
from compiler import CC
from full_run import IS_FULL
from paths import ROOT

SLOW = 64
SAMPLE = "co_test", "event_test", "wire_test"  # for Valgrind in CI


def sampled(programs):
    return [path for path in programs if IS_FULL or path.name in SAMPLE]


class Thorough(unittest.TestCase):
    def run_all(self, programs, *before):
        for path in programs:
            with self.subTest(path):
                c_programs.Program(path, *before).runTest()

    def test_sanitized(self):
        self.run_all(paths(built("asan", "tools", "selftest")))

    def test_memory_that_was_never_written(self):
        """Sanitizers have seen the others, which fork and kill."""
        folder = built("release", "selftest")
        self.run_all([path for path in sampled(paths(folder)) if not
                      path.name.startswith(("host_", "wal_"))],
                     "valgrind", "-q", "--error-exitcode=9")

    def test_stack_switch_of_other_processors(self):
        """The files that know the switch replace those of the usual build."""
        objects = [BUILD / "ucontext/release" / f"{path.relative_to(ROOT)}.o"
                   for path in ROOT.glob("handout/*/*.[cS]")
                   if "co_switch" in path.read_text()]
        folder = built("release", *objects, name="ucontext",
                       words=["CFLAGS=-DCO_UCONTEXT"])
        for name in "co_test", "event_test":
            usual = [BUILD / f"release/grader/selftest/c/{name}.c.o",
                     BUILD / "release/node.a"]
            built("release", *usual)
            subprocess.run([*CC, *objects, *usual, "-lm", "-o",
                            folder / name], cwd=ROOT, check=True)
            self.assertIn(b"swapcontext", (ROOT / folder / name).read_bytes())
            self.run_all([folder / name])
