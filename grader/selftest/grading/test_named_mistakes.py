"""If the kit notices a mistake, the report says what the lab's code did."""

import os
import re
import shutil
import unittest

import preloaded
from lab_snippets import FRAME_LEAVES_BYTES, SNAPSHOT_HAS_NODE_ID
from paths import ROOT

SLOW = 5
WORK = ROOT / (os.environ.get("BUILD") or "build") / "named-mistakes"


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class Mistakes(unittest.TestCase):
    def report(self, test, file, function, code):
        """Grades the solution with `code` at the start of a function."""
        shutil.rmtree(WORK, ignore_errors=True)
        path = WORK / file
        shutil.copytree(ROOT / "solution" / path.parent.name, path.parent)
        text, count = re.subn(rf"(?m)^\w.*\b{function}\([^;{{]*\{{\n",
                              lambda head: f"{head[0]}{{{code}}}",
                              path.read_text())
        self.assertEqual(count, 1)
        path.write_text('#include "node.h"\n' + text)
        done = preloaded.run(
            ["grader/grade", test, "--submission", WORK, "--world", "sim",
             "--no-memory-checks"], cwd=ROOT, text=True, capture_output=True)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        return " ".join(done.stdout.split())

    def test_a_frame_that_is_not_removed_whole(self):
        self.assertIn("it left 4 bytes of one", self.report(
            "rpc/frames_decoded", "1-rpc/frame.c", "frame_next",
            FRAME_LEAVES_BYTES))

    def test_a_missing_file_is_no_broken_disk(self):
        self.assertIn("await_snapshot_open returned DISK_NOT_", self.report(
            "persistence/any_damage", "4-persistence/snapshot.c",
            "await_snapshot_open", "return DISK_NOT_FOUND;"))

    def test_a_batch_that_is_split(self):
        report = self.report("sharding/only_here", "10-sharding/shard.c",
                             "await_shard_kv", "count = 1;")
        self.assertIn("a batch was split", report)
        self.assertNotIn(" location ", report)

    def test_snapshots_that_differ(self):
        report = self.report(
            "kv/replicas_equal", "5-kv/state_image.c", "state_snapshot",
            SNAPSHOT_HAS_NODE_ID)
        self.assertRegex(
            report, r"actual node (\d) took one after a restore, and node "
            r"(\d) took one without a restore: both have \d+ bytes; at "
            r'offset 15, after \S+ they have "\\x0\1\S*" and "\\x0\2')
        restored = re.search(r"n(\d) t\d+ snapshot of \d+ entries installed",
                             report)[1]
        self.assertIn(f"node {restored} took one after a restore", report)

    def test_a_candidate_that_does_not_sync(self):
        self.assertIn(
            "actual it was in term 1, crashed, and restarted in term 0",
            self.report("election/candidate_syncs", "2-election/election.c",
                        "run_campaign", "let_go(arg); return;"))
