"""The switch between the fixed samples that CI runs and the full run.

`make test-all` sets CONCLAVE_TEST_ALL=1, and `make test-all ARGS=NAME` runs
one file in full.
"""

import hashlib
import os
import unittest

# Released kits documented a switch for each of several files.
_OLDER = ("VARIANTS", "CONCLAVE_VARIANTS", "HUNT_VARIANTS", "CONCLAVE_ATTACKS",
          "CONCLAVE_PLATFORMS", "CROSS_TESTS")
IS_FULL = os.environ.get("CONCLAVE_TEST_ALL") == "1" or \
    bool(os.environ.get("ALL_PAIRS")) or "all" in map(os.environ.get, _OLDER)

only_in_full_run = unittest.skipUnless(IS_FULL, "make test-all runs it")


def fixed_sample(names, count):
    """The choice depends only on the names, and a new name replaces at most
    one of the chosen."""
    return sorted(
        names, key=lambda name: hashlib.sha256(name.encode()).digest())[:count]
