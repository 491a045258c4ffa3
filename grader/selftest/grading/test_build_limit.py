"""Proves that a build's limit is one of CPU time: a busy machine makes right code
slow, not wrong."""

import pathlib
import subprocess
import time
import unittest

from conclave.processes import reaper


def ends(script, limit_s):
    """How a build ends that is this script."""
    return reaper.wait(subprocess.Popen(["sh", "-c", script],
                                        start_new_session=True),
                       limit_s, lambda: None)


@unittest.skipUnless(pathlib.Path("/proc/self/stat").exists(), "needs /proc")
class Limit(unittest.TestCase):
    def test_one_that_computes_for_ever_is_ended(self):
        self.assertIn("time ran out", ends("while :; do :; done & wait", 0.5))

    def test_one_that_waits_for_ever_is_ended(self):
        self.assertIn("time ran out", ends("sleep 1000", 0.5))

    def test_time_that_others_take_does_not_count(self):
        # As at load 20: each look finds little more CPU time than the last.
        efforts = iter([(0.1 * step, True) for step in range(1, 8)])
        real, reaper.effort_of = reaper.effort_of, lambda _: next(efforts)
        try:
            began_s = time.monotonic()
            self.assertEqual(ends("sleep 1.2", 0.9), "")
            self.assertGreater(time.monotonic() - began_s, 0.9)
        finally:
            reaper.effort_of = real
