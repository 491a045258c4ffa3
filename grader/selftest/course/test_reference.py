"""The reference solution gets all points of the core labs in the simulator,
and those of lab 2 with real processes."""

import unittest

from graded import complaints, results

QUICK = 45


class Reference(unittest.TestCase):
    def test_has_full_marks(self):
        """With few seeds. test_reference_real.py runs more, and all labs."""
        self.assertEqual(complaints("--solution", "--world", "sim", "--seeds",
                                    "2", labs=()), [])

    def test_real_processes_pass_the_partitions_of_lab_2(self):
        found = results("--solution", "--world", "real", labs=["election"])
        statuses = {test["name"]: test["status"] for test in found}
        self.assertIn("election/leader_cut_off", statuses)
        self.assertEqual(set(statuses.values()), {"passed"}, statuses)
