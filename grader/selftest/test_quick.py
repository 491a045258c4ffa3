"""Is what a plain `python3 -m unittest` finds.

Each self-test file needs a process of its own, so run.py runs them.
"""

import pathlib
import subprocess
import sys
import unittest


class Quick(unittest.TestCase):
    def test_the_quick_self_tests_pass(self):
        runner = pathlib.Path(__file__).with_name("run.py")
        self.assertEqual(subprocess.call([sys.executable, runner]), 0)
