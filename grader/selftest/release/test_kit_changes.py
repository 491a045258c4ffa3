"""Checks the table of differences between kits."""

import re
import unittest

from conclave.course import kit, releases
from conclave.course._kit_changes import Change
from paths import ROOT

KITS = [*releases.kits(ROOT / "handout/older", "tests"), kit.number(ROOT)]


def grader_sources():
    for package in "conclave", "classroom", "packing":
        for path in (ROOT / "grader" / package).rglob("*.py"):
            yield path.name, path.read_text()


class KitChanges(unittest.TestCase):
    def test_a_change_is_in_its_first_kit_and_in_all_later_ones(self):
        for change in Change:
            with self.subTest(change.name):
                having = [number for number in KITS if change.is_in(number)]
                self.assertEqual(having, KITS[KITS.index(change.first_kit):])
                self.assertTrue(change.is_in(None) and change.is_in(""))
                self.assertTrue(change.is_in(f"{change.first_kit}+0abc12"))

    def test_every_row_is_used(self):
        used = set()
        for name, text in grader_sources():
            if name != "_kit_changes.py":
                used.update(re.findall(r"\bChange\.([A-Z_]+)", text))
        self.assertEqual({change.name for change in Change} - used, set())

    def test_the_grader_compares_with_no_kit_number_outside_the_table(self):
        for name, text in grader_sources():
            self.assertNotRegex(text, r"""kit_(at_least|order)\(["']""", name)
