"""The C unit tests, as `make selftest` builds them."""

import os
import unittest

import c_programs

QUICK = 6


class Programs(unittest.TestCase):
    """Has one method for each program."""


def add_method(path):
    setattr(Programs, "test_" + path.name.removesuffix("_test"),
            lambda self: c_programs.Program(path).runTest())


for program in c_programs.paths(
        f"{c_programs.BUILD}/{os.environ.get('FLAVOUR') or 'release'}"):
    add_method(program)
