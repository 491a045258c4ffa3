"""Proves that each sentence which demands something has a guard, or a reason
why it has none."""

import pathlib
import tempfile
import unittest

from conclave.bugs import demands, planted
from conclave.course import discover
from paths import ROOT


class Sentences(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.root = pathlib.Path(folder.name)
        for name in ("docs", "labs/1-one", "solution/bugs"):
            (self.root / name).mkdir(parents=True)
        (self.root / "labs/1-one/one.h").write_text(
            "/*\n * Calls once. It must\n * not wait. Why never?\n */\n"
            "int must(void); /* at most 3 */\n")
        (self.root / "labs/1-one/README.md").write_text(
            "# One\n\n## The idea\n\nIt must be so.\n\n## Tasks\n\nOnly two. "
            "At most three.\n")
        self.reasons = self.root / "solution/bugs/unguarded.md"
        self.reasons.write_text("Text.\n\n- `at most 3`: a number.\n")

    def bug(self, against):
        return planted.Bug("a-bug", "ours", "one", "LIVE", "It is wrong.",
                           "Any.", ("one/test",), "", (), against)

    def test_comments_and_tasks_are_read(self):
        found, _ = demands.guarded(self.root, [self.bug("Only two")])
        self.assertEqual([one.text for one in found],
                         ["Only two.", "At most three.", "It must not wait.",
                          "at most 3"])

    def test_a_bug_names_what_it_breaks(self):
        found, strays = demands.guarded(self.root, [
            self.bug("must not wait / said nowhere")])
        self.assertEqual(strays, [("a-bug", "said nowhere")])
        self.assertEqual([[bug.name for bug in one.bugs] for one in found],
                         [[], ["a-bug"], []])
        self.assertEqual([one.why_not for one in found], ["", "", "a number."])
        text = demands.table(found)
        self.assertIn("| It must not wait. | `one/test` | "
                      "a-bug |", text)
        self.assertIn("| at most 3 | - | a number. |", text)

    def test_a_quotation_from_its_own_lab_guards_no_other_lab(self):
        (self.root / "labs/2-two").mkdir()
        (self.root / "labs/2-two/two.h").write_text(
            "/* Two must not wait. It must end. */")
        found, _ = demands.guarded(self.root, [
            self.bug("must not wait / must end")])
        self.assertEqual([one.text for one in found if one.bugs],
                         ["It must not wait.", "It must end."])

    def test_limits_are_listed_and_a_mistake_guards_one(self):
        (self.root / "labs/1-one/one.h").write_text(
            "#define ONE_MAX_KEYS 9 /* of a call */\n#define ONE_MAGIC 7\n")
        (self.root / "labs/1-one/README.md").write_text(
            "# One\n\nPlan up to 9 hours.\n\n## Tasks\n\nSee labs 1 to 4. "
            "A key has 1 to 64 bytes. Nodes restart up to 20 times.\n")
        self.reasons.write_text("")
        (self.root / "solution/1-one").mkdir()
        (self.root / "solution/1-one/mistakes").write_text(
            "# Against: up to 20 times /\n#     ONE_MAX_KEYS\n"
            "2a small one.c 21 => 16\n3 other one.c 64 => 63\n")
        found, strays = demands.guarded(self.root, [])
        self.assertEqual(strays, [])
        self.assertEqual(
            [(one.text, [bug.check for bug in one.bugs])
             for one in found if one.is_limit],
            [("A key has 1 to 64 bytes.", []),
             ("Nodes restart up to 20 times.", ["one/2a"]),
             ("#define ONE_MAX_KEYS 9", ["one/2a"])])
        self.assertIn("## Limits in labs/1-one/one.h", demands.table(found))


@unittest.skipUnless((ROOT / "solution" / "bugs").is_dir(),
                     "solution/bugs is missing")
class Guarded(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        courses = discover.load_all(ROOT / "labs")
        cls.demands, cls.strays = demands.guarded(ROOT, [
            one for one in planted.load_all(ROOT / "solution", courses)
            if isinstance(one, planted.Bug)])

    def test_every_sentence_has_a_guard_or_a_reason(self):
        self.assertEqual([f"{one.path}: {one.text}" for one in self.demands
                          if not one.bugs and not one.why_not], [],
                         "quote each requirement in a seeded bug's Against "
                         "header, or explain in solution/bugs/unguarded.md "
                         "why no bug violates it")

    def test_what_is_quoted_is_said(self):
        self.assertEqual(self.strays, [])
