"""An endless loop that waits in each turn gets a verdict that says so."""

import os
import resource
import shutil
import subprocess
import unittest

import preloaded
from paths import ROOT

SLOW = 9
WORK = ROOT / (os.environ.get("BUILD") or "build") / "endless-work"
ADVANCE = "\n    raft.last_applied = index;\n"
WRITE = 'await_disk_write("file", 0, bytes_of(zeros, %d));'


def limit_cpu_time():
    """Without a verdict, the grader would use all memory."""
    resource.setrlimit(resource.RLIMIT_CPU, (30, 30))


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class EndlessWork(unittest.TestCase):
    def report(self, slip, *options):
        """Grades an applier in which `slip` replaces ADVANCE."""
        for lab in ROOT.glob("solution/[1-3]-*"):
            shutil.copytree(lab, WORK / lab.name, dirs_exist_ok=True)
        file = WORK / "3-replication/applier.c"
        source = file.read_text()
        self.assertIn(ADVANCE, source)
        file.write_text('#include "disk.h"\nstatic char zeros[65536];\n'
                        + source.replace(ADVANCE, f"\n{slip}\n"))
        done = preloaded.run(
            ["grader/grade", "replication/applies_committed", *options,
             "--submission", WORK, "--world=sim", "--no-memory-checks"],
            cwd=ROOT, text=True, stdout=subprocess.PIPE,
            preexec_fn=limit_cpu_time)
        self.assertEqual(done.returncode, 1, done.stdout)
        return " ".join(done.stdout.split())

    def test_an_applier_that_repeats_one_entry_or_a_cycle_of_entries(self):
        for case in ([""], ["", "--processes"], ["await_sleep(0);"],
                     ["raft.last_applied = index % 2;"]):
            self.assertRegex(self.report(*case),
                             r"entry 1 again and again \(at \S+/applier.c:")

    def test_an_applier_that_runs_past_the_end_of_the_log(self):
        self.assertIn("with term 0, which no entry of a log has", self.report(
            "raft.last_applied = index; raft.commit_index = index + 1;"))

    def test_a_loop_of_small_writes(self):
        self.assertRegex(self.report("for (;;) " + WRITE % 1),
                         r"1000000 disk operations[^(]+\(at \S+/applier.c:")

    def test_a_loop_of_large_writes(self):
        self.assertIn("wrote 256 MB", self.report(
            "for (;;) " + WRITE % 65536, "--processes"))

    def test_a_loop_of_reads(self):
        self.assertIn("read 2048 MB", self.report(
            WRITE % 65536 + "for (struct buf data = {0};; buf_clear(&data)) "
            'await_disk_read("file", 0, 65536, &data);'))
