"""Lab 12: the reference hunts convict every wrong node that is given, and
spare the right ones from 20 first seeds. CI takes the first part, with two of
its correct variants."""

import dataclasses
import unittest

from conclave.course import discover
from conclave.hunting import told
from conclave.hunting.part import OFFICIAL_SEEDS
from conclave.hunting.player import Bench
from conclave.hunting.round import ENOUGH, Round, count
from conclave.submissions.build import build_word
from full_run import IS_FULL
from paths import ROOT

SLOW = 19


def sampled(pack):
    if IS_FULL:
        return pack
    sample = pack.having(False)[:1] + pack.having(False, True)[:1]
    return dataclasses.replace(pack, known={
        number: one for number, one in pack.known.items()
        if one.is_wrong or number in sample})


class ReferenceHunts(unittest.TestCase):
    def test_each_part_can_be_solved(self):
        hunt, = discover.load_hunt(ROOT / "labs")
        for part in hunt.tests if IS_FULL else hunt.tests[:1]:
            with self.subTest(part.name):
                played = Round(sampled(part.find_nodes()), Bench(
                    ROOT / "solution" / "12-hunt" / f"{part.name}.py",
                    ROOT / build_word() / "release" / "sim"),
                    1, OFFICIAL_SEEDS, has_hidden=True, jobs=2)
                played.play()
                counted = count(played)
                said = "\n".join(told.matrix(played) + told.remarks(played))
                self.assertEqual(len(counted.sound), len(played.hunts), said)
                self.assertEqual(set(played.pack.having(True))
                                 - counted.convicted, set(), said)
                self.assertGreaterEqual(len(counted.convicted), ENOUGH, said)
