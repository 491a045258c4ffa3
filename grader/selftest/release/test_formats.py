"""Proves that nodes of every kit understand each other, and what they have
stored: each message, record and entry has the bytes that it had with each
release."""

import unittest

from paths import ROOT

RELEASED = sorted((ROOT / "solution" / "released").glob("*/formats"))


@unittest.skipUnless(RELEASED, "solution/ is missing")
class Formats(unittest.TestCase):
    def test_bytes_are_what_they_were(self):
        import formats
        today = formats.lines(ROOT)
        self.assertGreater(len(today), 30)
        for path in RELEASED:
            with self.subTest(kit=path.parent.name):
                former = path.read_text().splitlines()
                self.assertEqual([one for one in former if one not in today],
                                 [])
