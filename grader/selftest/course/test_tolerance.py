"""The timing tolerance, and the model of lab 1's token bucket that uses it."""

import importlib
import random
import unittest

from paths import ROOT
from conclave.common.tolerance import TOLERANCE_MS
from conclave.course import discover


def accepts(seed, tick_ms, speed=1.0):
    """Whether the model accepts a bucket that is refilled at each tick."""
    rng = random.Random(seed)
    rate = rng.choice((1, 7, 100, 1400))
    admission = importlib.import_module("conclave_lab_1_rpc.admission")
    model = admission.Bucket(rate)
    tokens, now_ms = rate, 0
    for _ in range(300):
        earlier_ms = now_ms
        now_ms += rng.randint(1, rng.choice((3, 60, 1500)))
        ticks = now_ms // tick_ms - earlier_ms // tick_ms
        tokens = min(rate, tokens + ticks * tick_ms * rate * speed / 1000)
        least, most = model.available(now_ms / 1000, now_ms / 1000)
        if not least <= int(tokens) <= most:
            return False
        taken = min(int(tokens), rng.randint(1, 2 * rate))
        model.take(taken, taken)
        tokens -= taken
    return True


class Tolerance(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        discover.load_all(ROOT / "labs")

    def test_the_manual_and_the_rules_have_the_same_number(self):
        for path, words in (("docs/student.md", "**timing tolerance** of"),
                            ("grader/rules/leases.c", "#define TOLERANCE_MS")):
            self.assertIn(f"{words} {TOLERANCE_MS} ",
                          " ".join((ROOT / path).read_text().split()))

    def test_a_bucket_may_tick_with_any_period_up_to_the_tolerance(self):
        for seed in range(4 * TOLERANCE_MS):
            self.assertTrue(accepts(seed, 1 + seed % TOLERANCE_MS), seed)

    def test_a_wrong_rate_is_still_rejected(self):
        for seed in range(20):
            for speed in 0.5, 3:
                self.assertFalse(accepts(seed, 10, speed), (seed, speed))
