"""The reference has full marks in the simulated world, electives too."""

import unittest

from graded import complaints


class Reference(unittest.TestCase):
    def test_has_full_marks(self):
        """With a quarter of the seeds; test_reference_real.py runs all."""
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "25%"), [])
