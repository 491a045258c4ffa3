"""Checks the table of differences between kits."""

import re
import unittest
from dataclasses import replace
from unittest import mock

from conclave.course import discover, kit, releases
from conclave.course._kit_changes import Change
from conclave.engine import _trials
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

    def test_a_lab_that_replaces_a_rule_replaces_its_former_part(self):
        course, *_ = discover.load_all(ROOT / "labs", ["rpc"])
        for rules in (), ("one-change",):
            node = mock.MagicMock()
            node.course.lab = replace(course.lab, replaces=rules)
            with mock.patch.object(_trials, "worlds_of", lambda *_: ["sim"]), \
                    mock.patch.object(_trials, "_replay_command"):
                trial = _trials.make(mock.Mock(memory=None), node,
                                     course.tests[0], mock.Mock())
            self.assertEqual("caught-up" in trial.replaced, bool(rules))

    def test_every_row_is_used(self):
        used = set()
        for name, text in grader_sources():
            if name != "_kit_changes.py":
                used.update(re.findall(r"\bChange\.([A-Z_]+)", text))
        self.assertEqual({change.name for change in Change} - used, set())

    def test_the_grader_compares_with_no_kit_number_outside_the_table(self):
        for name, text in grader_sources():
            self.assertNotRegex(text, r"""kit_(at_least|order)\(["']""", name)
