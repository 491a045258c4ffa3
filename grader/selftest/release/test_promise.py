"""A program that follows the last release's manual keeps working: its
commands, options, keys, JSON fields, test API and lab headers exist."""

import unittest

import promise
from paths import ROOT

# Each deliberate break, with the words of its step in docs/upgrading.md.
BREAKS = {}


class Promise(unittest.TestCase):
    def test_only_the_listed_names_are_gone(self):
        gone = promise.promised() - promise.offered(ROOT)
        self.assertEqual(sorted(gone), sorted(BREAKS))

    def test_each_break_has_an_upgrade_step(self):
        page = " ".join((ROOT / "docs/upgrading.md").read_text().split())
        self.assertEqual(
            [name for name, step in BREAKS.items() if step not in page], [])
