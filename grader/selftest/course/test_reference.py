"""The reference has full marks in the core labs, in the simulated world."""

import unittest

from graded import complaints


class Reference(unittest.TestCase):
    def test_has_full_marks(self):
        """With few seeds. test_reference_real.py runs more, and all labs."""
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "2", labs=()), [])
