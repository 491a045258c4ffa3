"""`make check-course` and the platform packages grade the reference."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT

SLOW = 5
TEST = '''from conclave import test


@test("The instructor's own claim", points=7)
async def unseen(c):
    """No fault."""
    c.check({passes}, expected="the impossible", observed="the possible")
'''


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class CheckCourse(unittest.TestCase):
    def make(self, passes, *args):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, top)
        (top / "more" / "1-rpc").mkdir(parents=True)
        (top / "more/1-rpc/tests.py").write_text(TEST.format(passes=passes))
        (top / "secret").write_text("a secret for this test only")
        (top / "course.ini").write_text(
            "[course]\nsecret = secret\nhidden = more\n"
            "[lab rpc]\nparts = warmup\npoints = warmup: 20\n")
        done = subprocess.run(["make", "-s", *args, f"ARGS=--out {top}/out"],
                              cwd=ROOT,
                              text=True,
                              env={
                                  **os.environ, "CONCLAVE_COURSE":
                                  str(top / "course.ini")
                              },
                              stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT)
        return done.returncode, done.stdout, (top / "out").exists()

    def test_a_sound_course_passes_with_its_own_points(self):
        status, output, _ = self.make(True, "check-course")
        self.assertEqual(status, 0, output)
        self.assertIn("gets 27 of 27 points", output)

    def test_a_test_that_fails_the_reference_stops_the_package(self):
        status, output, is_written = self.make(False, "gradescope")
        self.assertNotEqual(status, 0)
        self.assertFalse(is_written)
        self.assertIn("rpc/unseen (failed): the possible", output)
        self.assertIn("--replay rpc/unseen:", output)
