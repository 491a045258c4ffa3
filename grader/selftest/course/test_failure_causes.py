"""A failure report names the actual bug, not the symptom that a test hit."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import preloaded
from conclave.bugs import planted
from paths import ROOT

SLOW = 17


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Causes(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        """All tests use one path, so that only changed files are compiled."""
        directory = tempfile.TemporaryDirectory()
        cls.addClassCleanup(directory.cleanup)
        cls.work = pathlib.Path(directory.name)

    def failures(self, name, lab, *patterns):
        """Grades a seeded bug; maps each failed test to its report's text."""
        bug = planted.load(planted.path_of(ROOT / "solution", name))
        planted.plant(bug, ROOT, self.work)
        return self.grade(lab, *patterns)

    def grade(self, lab, *patterns):
        work = self.work
        ran = preloaded.run(
            ["grader/grade", lab, "--world", "sim", "--submission", work,
             "--json", work / "results.json",
             *(f"--only={lab}/{pattern}" for pattern in patterns)],
            cwd=ROOT, text=True, errors="replace",
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.assertEqual(ran.returncode, 1, ran.stdout[-4000:])
        results = json.loads((work / "results.json").read_text())
        return {test["name"]: "{expected} | {observed} | {hint}".format(**test)
                for test in results["labs"][0]["tests"]
                if test["status"] != "passed"}

    def assert_all_say(self, failures, cause, at_least):
        self.assertGreaterEqual(len(failures), at_least, failures)
        for name, text in failures.items():
            self.assertIn(cause, text, name)

    def test_a_missing_no_op_fails_only_its_own_tests_and_is_named(self):
        failures = self.failures("no-no-op", "replication", "B")
        # It fails in a cluster of one, which sends nothing.
        self.assertIn("appends a no-op",
                      failures.pop("replication/append_terms"))
        self.assert_all_say(failures, "did not send a no-op", at_least=1)
        self.assertEqual(set(failures), {"replication/begins_with_no_op",
                                         "replication/wide_numbers"})

    def test_stopped_heartbeats_are_named(self):
        failures = self.failures(
            "heartbeats-stop", "replication", "sends_heartbeats",
            "majority_commits", "old_goes_with_new", "not_by_old_answers")
        self.assert_all_say(failures, "stopped sending heartbeats", at_least=4)

    def test_a_truncated_term_is_named(self):
        self.assert_all_say(
            self.failures("adopted-term-of-32-bits", "election", "A"),
            "truncated to 32 bits", at_least=1)

    def test_a_term_that_is_not_adopted_is_not_reported_as_the_leader(self):
        failures = self.failures("request-term-ignored", "election",
                                 "knows_its_leader")
        self.assert_all_say(failures, "adopts term 6", at_least=1)

    def test_other_bugs_keep_their_own_hints(self):
        for name, test in (("backtracks-one", "backtracks_fast"),
                           ("match-as-sent", "partial_success"),
                           ("proposers-forgotten", "deposed_by_answer")):
            (text,) = self.failures(name, "replication", test).values()
            self.assertNotRegex(text, "no-op|stopped sending", name)

    def test_a_wrong_truncation_is_not_told_to_sync(self):
        for name, hint in (("entry-term-unchecked", "Remove that entry"),
                           ("repeat-not-durable", "sync")):
            (text,) = self.failures(name, "replication",
                                    "stored_survives_crash").values()
            self.assertIn(hint, text, name)
            self.assertEqual("sync" in text.lower(), hint == "sync", text)

    def test_only_a_committed_entry_is_blamed_on_the_applier(self):
        for name, test, is_blamed in (
                ("applier-not-woken", "applies_committed", True),
                ("commit-scan-stops", "begins_with_no_op", False)):
            (text,) = self.failures(name, "replication", test).values()
            self.assertEqual("applier" in text, is_blamed, text)

    def test_a_leader_that_commits_too_early_is_not_called_a_follower(self):
        (text,) = self.failures("old-term-counted", "replication",
                                "figure_8").values()
        self.assertIn("the leader of term", text)
        self.assertNotIn("follower", text)

    def test_a_crash_during_recovery_is_not_called_a_silent_exit(self):
        for folder in (ROOT / "solution").glob("[1-4]-*"):
            shutil.copytree(folder, self.work / folder.name,
                            dirs_exist_ok=True)
        path = self.work / "4-persistence" / "recover.c"
        self.addCleanup(shutil.rmtree, path.parent)
        path.write_text(path.read_text().replace(
            "node_fatal(", "*(volatile int *)0 = 1, node_fatal("))
        (text,) = self.grade("persistence", "flip_in_the_middle").values()
        self.assertIn("crashed", text)
        self.assertNotIn("error message", text)
