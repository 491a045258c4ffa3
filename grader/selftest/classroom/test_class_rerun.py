"""--rerun with the real grader: unchanged code keeps its score."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from classroom.results import store
from conclave.bugs import planted
from paths import ROOT

SLOW = 12
TESTS = "one_vote_a_term", "own_vote_survives_crash", "vote_survives_crash"


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Rerun(unittest.TestCase):
    def test_a_test_that_kept_its_points_despite_a_violation_keeps_them(self):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, top)
        top.chmod(0o711)
        alice = top / "class" / "alice"
        planted.plant(
            planted.load(planted.path_of(ROOT / "solution", "votes-twice")),
            ROOT, alice)
        shutil.copytree(ROOT / "solution" / "1-rpc", alice / "1-rpc")
        (top / "secret").write_text("a secret for this test only")
        (top / "course.ini"
         ).write_text("[lab election]\npoints = one_vote_a_term: 20")

        def grade(*args):
            done = subprocess.run([
                ROOT / "grader" / "grade-class", *args, "--secret",
                top / "secret", "--world", "sim", "--allow-weak-sandbox"
            ],
                                  text=True, cwd=top,
                                  env={
                                      **os.environ, "CONCLAVE_COURSE":
                                      str(top / "course.ini")
                                  },
                                  stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT)
            self.assertIn(done.returncode, (0, 1), done.stdout)
            found = store.read_json(top / "out" / store.STUDENTS / "alice" /
                                    store.RESULT)
            return done.stdout, found["score"], {
                one["name"]: (one["status"], one["score"])
                for one in found["labs"][0]["tests"]}

        _, score, tests = grade(
            top / "class", "--out", top / "out", "--lab", "election",
            "--twice", "0", "--no-pages",
            *(arg for name in TESTS for arg in ("--only", name)))
        kept = [name for name, (status, points) in tests.items()
                if status == "failed" and points]
        self.assertTrue(kept, tests)
        output, *after = grade("--report", "out", "--rerun", "alice",
                               kept[0])
        self.assertIn(f"{kept[0]} was rerun", output)
        self.assertEqual(after, [score, tests])
