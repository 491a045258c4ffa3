"""A node's acts: their file is read, and they say how far the node is."""

import pathlib
import struct
import tempfile
import types
import unittest

from conclave.language.log import Log
from conclave.observed import acts
from conclave.observed.record import (APPLY, RESTORE, SNAPSHOT,
                                      START, Act)


class Reading(unittest.TestCase):
    def test_a_record_cut_short_is_left_out(self) -> None:
        whole = struct.pack("<BQQIQ", APPLY, 7, 3, 70, 5) + b"y" * 64
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, acts.FILE)
            self.assertEqual(acts.read(path), [])
            path.write_bytes(whole + whole[:-1])
            self.assertEqual(acts.read(path),
                             [Act(APPLY, 7, 3, 70, b"y" * 64, 5)])


def reached(*done):
    proxy = types.SimpleNamespace(acts_of=lambda node: list(done))
    return Log(types.SimpleNamespace(proxy=proxy)).reached(1)


class Reached(unittest.TestCase):
    def test_a_snapshot_that_ends_behind_later_entries(self):
        self.assertEqual(reached(Act(START), Act(APPLY, 1), Act(APPLY, 2),
                                 Act(SNAPSHOT, 1)), 2)

    def test_only_the_latest_life_counts(self):
        former = Act(START), Act(APPLY, 1), Act(APPLY, 2), Act(START)
        self.assertEqual(reached(*former), 0)
        self.assertEqual(reached(*former, Act(RESTORE, 1)), 1)
