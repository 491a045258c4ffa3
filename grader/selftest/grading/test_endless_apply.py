"""An applier that never advances gets a verdict that says so."""

import json
import os
import resource
import shutil
import subprocess
import unittest

from paths import ROOT

SLOW = 10
WORK = ROOT / (os.environ.get("BUILD") or "build") / "endless-apply"
ADVANCE = "\n    raft.last_applied = index;\n"


def limit_cpu_time():
    """Without a verdict, the grader would use all memory."""
    resource.setrlimit(resource.RLIMIT_CPU, (30, 30))


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class EndlessApply(unittest.TestCase):
    def test_with_one_entry_and_with_a_cycle_of_entries(self):
        for lab in ROOT.glob("solution/[1-3]-*"):
            shutil.copytree(lab, WORK / lab.name, dirs_exist_ok=True)
        file, out = WORK / "3-replication/applier.c", WORK / "out.json"
        source = file.read_text()
        self.assertIn(ADVANCE, source)
        for slip, options in (("", []), ("", ["--processes"]),
                              ("await_sleep(0);", []),
                              ("raft.last_applied = index % 2;", [])):
            file.write_text(source.replace(ADVANCE, f"\n{slip}\n"))
            done = subprocess.run(
                ["grader/grade", "replication/applies_committed", *options,
                 "--submission", WORK, "--world=sim", "--no-memory-checks",
                 "--json", out], cwd=ROOT, text=True, stdout=subprocess.PIPE,
                preexec_fn=limit_cpu_time)
            self.assertEqual(done.returncode, 1, done.stdout)
            self.assertEqual(json.loads(out.read_text())["score"], 0)
            self.assertRegex(" ".join(done.stdout.split()),
                             r"entry 1 again and again \(at \S+/applier.c:")
