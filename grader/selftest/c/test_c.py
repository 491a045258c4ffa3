"""The C unit tests, as `make selftest` builds them."""

import os
import unittest

from c_programs import BUILD, Program, paths


def load_tests(_loader, _tests, _pattern):
    return unittest.TestSuite(map(Program, paths(
        f"{BUILD}/{os.environ.get('FLAVOUR') or 'release'}")))
