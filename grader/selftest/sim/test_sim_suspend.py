"""A suspended node may make up for the ticks that it has missed."""

import pathlib
import subprocess
import tempfile
import unittest

from conclave.bugs import planted
from paths import ROOT

SLOW = 1


class Suspend(unittest.TestCase):
    def test_a_sleep_of_zero_for_each_missed_tick_is_no_endless_loop(self):
        variant = planted.load_design(
            ROOT / "solution/right/1-rpc/bucket-refilled-by-a-ticker.patch")
        with tempfile.TemporaryDirectory() as work:
            planted.plant(variant, ROOT, pathlib.Path(work))
            path = pathlib.Path(work, "1-rpc", "service.c")
            sleep = "await_sleep_us(due_us - now_us);"
            before, after = path.read_text().split(sleep)
            path.write_text(f"{before}{sleep} else await_sleep_us(0);{after}")
            done = subprocess.run(
                [ROOT / "grader/grade", "rpc/any_load", "--submission", work,
                 "--world", "sim", "--no-memory-checks"],
                capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
