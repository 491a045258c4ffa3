"""Lets `python3 -m unittest` in the kit's root find the self-tests.

The kit itself imports the packages in this directory by their own names.
"""

import unittest


def load_tests(loader: unittest.TestLoader, *_: object) -> unittest.TestSuite:
    return loader.loadTestsFromName("grader.selftest.test_quick")
