"""The shared values that tests use for what an assignment leaves free."""

import random
import re
import unittest
from pathlib import Path

from conclave.language.choices import (CALL_ERRORS, any_bytes, backlogs,
                                       sizes_up_to, sparse_ids)

ROOT = Path(__file__).resolve().parents[3]


class Choices(unittest.TestCase):
    def test_the_errors_are_those_of_the_header(self):
        header = (ROOT / "handout/runtime/outcome.h").read_text()
        declared = map(int, re.findall(r"RPC_\w+ = (-\d+)", header))
        self.assertEqual(sorted(CALL_ERRORS), sorted(declared))

    def test_ids_are_distinct_and_include_both_extremes(self):
        for count in range(2, 17):
            ids = sparse_ids(count)
            self.assertEqual((len(set(ids)), ids[0], ids[-1]), (count, 0, 15))

    def test_data_has_the_size_and_every_byte_value(self):
        for size in 0, 1, 255, 256, 1000:
            data = any_bytes(random.Random(size), size)
            self.assertEqual(len(data), size)
            self.assertEqual(len(set(data)), min(size, 256))
            self.assertEqual(data[:1], b"\0"[:size])

    def test_sizes_reach_the_limit_and_do_not_exceed_it(self):
        self.assertEqual(sizes_up_to(64), [0, 1, 64])
        self.assertEqual(sizes_up_to(256), [0, 1, 256])
        self.assertEqual(sizes_up_to(70_000), [0, 1, 256, 65_536, 70_000])

    def test_backlogs_rise_through_every_scale_to_the_limit(self):
        drawn = set()
        for seed in range(50):
            low, middle, high, last = backlogs(random.Random(seed), 1000)
            self.assertTrue(1 <= low <= 10 <= middle <= 100 <= high <= 1000)
            self.assertEqual(last, 1000)
            drawn.add(middle)
        self.assertGreater(len(drawn), 20)
        self.assertEqual(backlogs(random.Random(1), 1, count=2), [1, 1])
        self.assertEqual(backlogs(random.Random(1), count=1), [300])


if __name__ == "__main__":
    unittest.main()
