"""The stages of a grade pass records in one direction, and none of them
depends on the wording of a message. See support/watched_grade.py."""

import json
import os
import re
import shutil
import subprocess
import sys
import unittest

from conclave.course import causes, hints
from paths import ROOT
from task_cuts import reference_tasks
from watched_grade import restored

SLOW = 18
# A fixed directory lets later runs reuse the objects.
WORK = ROOT / os.environ.get("BUILD", "build") / "watched-grade"
DECISIONS = ("name", "status", "score", "held", "broken", "violated", "needs",
             "symptom_of", "unwritten", "seed", "hint", "frames", "logs")


class Stages(unittest.TestCase):
    def grade(self, *args):
        """The screen, and all that the grade has decided."""
        path = WORK / "result.json"
        path.unlink(missing_ok=True)
        done = subprocess.run(
            [sys.executable, ROOT / "grader/selftest/support/watched_grade.py",
             *args, "election", f"--submission={WORK}", f"--json={path}",
             "--world=sim", "--seeds=2", "--no-reuse"], cwd=ROOT, text=True,
            capture_output=True, env={
                **os.environ, "CONCLAVE_SUSPECTS": "1", "CONCLAVE_STEPS": "0",
                "CONCLAVE_MEMORY_CHECKS": "0"})
        self.assertEqual((done.returncode, done.stderr), (1, ""), done.stdout)
        self.assertEqual(done.stdout.count("\nwatched "), 5)
        written = path.read_text()
        lab, = json.loads(restored(written))["labs"]
        groups = causes.of(json.loads(written), with_checks=True)
        return done.stdout, {
            "score": lab["score"], "safety": lab["safety"],
            "next": [lab["next_step"][key] for key in ("name", "test")],
            "groups": [cause.tests for cause in groups],
            "suspects": re.findall(r"(?m)\.c:\d+  (\w+)$", done.stdout),
            "tests": {test["name"]: {key: test.get(key) for key in DECISIONS}
                      for test in lab["tests"]}}

    def test_rewording_changes_no_grade_step_hint_or_suspect(self):
        """In an unfinished lab that votes twice, and stores no vote."""
        code = reference_tasks("2-election").after("5b")["election.c"]
        correct = "is_free = raft.voted_for == NO_NODE"
        self.assertIn(correct, code)
        code = code.replace("store_set_vote(term, voted_for);",
                            "store_set_vote(term, NO_NODE);")
        shutil.copytree(ROOT / "solution/1-rpc", WORK / "1-rpc",
                        dirs_exist_ok=True)
        (WORK / "2-election").mkdir(exist_ok=True)
        (WORK / "2-election/election.c").write_text(
            code.replace(correct, correct.replace("==", ">=")))
        screen, decided = self.grade()
        reworded, again = self.grade("--reworded")
        self.assertEqual(decided["next"][0], "election/grant-votes")
        self.assertIn("is the first", " ".join(screen.split()))
        self.assertNotIn("is the first", " ".join(reworded.split()))
        self.assertTrue(decided["suspects"])
        forgotten = decided["tests"]["election/vote_survives_crash"]
        self.assertIn(hints.NOTHING_LOST, forgotten["hint"])
        self.assertIn(">", [line[0] for line in forgotten["frames"]])
        self.maxDiff = None
        self.assertEqual(again, decided)
