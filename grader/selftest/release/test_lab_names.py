"""A course's tests can import every name that a released lab's tests had."""

import importlib
import unittest

import names
from conclave.course import discover
from paths import ROOT
from release_lists import released


def missing(lines):
    discover.load_all(ROOT / "labs")
    for line in sorted(lines):
        module, _, name = line.rpartition(".")
        try:
            getattr(importlib.import_module(module), name)
        except (ImportError, AttributeError):
            yield line


class LabNames(unittest.TestCase):
    def test_every_released_name_can_be_imported(self):
        promised = set().union(*released("names").values())
        self.assertIn("conclave_lab_3_replication.words.WAKES", promised)
        self.assertEqual(list(missing(promised)), [],
                         "keep these names, or move them to the lab's "
                         "tests/retired.py")

    def test_a_lost_name_or_module_is_noticed(self):
        lost = ["conclave_lab_3_replication.absent.WAKES",
                "conclave_lab_3_replication.words.ABSENT"]
        self.assertEqual(list(missing(
            [*lost, "conclave_lab_3_replication.tests_words.WAKES"])), lost)

    def test_helpers_are_listed_and_tests_are_not(self):
        self.assertEqual(list(names.defined(
            "import os\nA, B = 1, 2\nC: int = 3\nasync def helper(): pass\n"
            "@test('A claim')\nasync def claim(c): pass\n")),
            ["A", "B", "C", "helper"])
