"""Proves that a stage is built and judged as the kit did that it was begun
with."""

import dataclasses
import pathlib
import tempfile
import unittest

from conclave.course import discover, frozen_tests, kit
from conclave.submissions.older import BadKit, Kits
from paths import ROOT

COURSES = {one.lab.name: one for one in discover.load_all(ROOT / "labs")}
LABS = {name: one.lab for name, one in COURSES.items()}
OTHER_TYPE = ("build/labs/5-kv/state.c:9:5: warning: implicit declaration of "
              "function 'pair_make'; did you mean 'pair_find'?\n")


class Begun(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def kits(self, told="", insisted=None):
        (self.folder / "KIT").write_text(told)
        return Kits(ROOT, self.folder, insisted)

    def test_the_file_tells_a_kit_for_each_stage_or_one_for_all(self):
        kits = self.kits("5-kv 1.0\n4-persistence 1.1\n")
        self.assertEqual([kits.of(LABS[name]) for name in
                          ("kv", "persistence", "rpc")],
                         ["1.0", "1.1", kit.number(ROOT)])
        self.assertEqual(self.kits("1.0").of(LABS["rpc"]), "1.0")
        self.assertEqual(self.kits("1.0").of(LABS["sharding"]), "1.1",
                         "the first kit that had the lab")
        for odd in "", "\0\n a b c d", "99.0", "1.0+abc 1.0 1.0", "5-kv one":
            with self.subTest(odd):
                self.assertEqual(self.kits(odd).of(LABS["kv"]),
                                 kit.number(ROOT))

    def test_what_an_instructor_says_counts_more(self):
        self.assertEqual(self.kits("1.1", "1.0").of(LABS["kv"]), "1.0")
        for name, number in (("1.0+cf00287cba", "1.0"),
                             ("1.0+1fed61e21f", "1.1")):
            self.assertEqual(self.kits("", name).of(LABS["kv"]), number)
        with self.assertRaisesRegex(BadKit, "there is no kit 7; .* are 1.0, "):
            self.kits("", "7")

    def test_the_compiler_finds_the_interface_out(self):
        kits, lab = self.kits(), LABS["kv"]
        self.assertEqual(kits.words([lab], ["rpc", "kv"]),
                         ["OLDER_rpc=", "OLDER_kv="])
        self.assertTrue(kits.retry(OTHER_TYPE, [lab]))
        self.assertEqual(kits.words([lab], ["kv"]), ["OLDER_kv=1.0"])
        self.assertFalse(kits.retry("", [lab]))
        self.assertEqual(kits.of(lab), "1.0")

    def test_a_plain_mistake_is_no_other_interface(self):
        kits, lab = self.kits(), LABS["kv"]
        self.assertFalse(kits.retry(
            "labs/5-kv/state.c:9:5: error: expected ';'\n", [lab]))
        kits = self.kits()
        self.assertTrue(kits.retry(OTHER_TYPE, [lab]))
        self.assertTrue(kits.retry(OTHER_TYPE, [lab]), "a retry that does not "
                        "help must be reverted")
        self.assertFalse(kits.retry(OTHER_TYPE, [lab]))
        self.assertEqual(kits.of(lab), kit.number(ROOT))

    def test_nothing_in_a_submission_chooses_its_tests(self):
        for course in COURSES.values():
            for told in "1.0", "1.3", f"{course.lab.folder} 1.1":
                kits = self.kits(told)
                kits.retry(OTHER_TYPE, [course.lab])
                self.assertEqual(kits.asked(course.lab, course.tests),
                                 list(course.tests))

    def test_every_assignment_has_all_its_points(self):
        for number, labs, points in (("1.0", 6, 550), ("1.1", 11, 800)):
            kits = self.kits("", number)
            asked = {one.lab.name: kits.asked(one.lab, one.tests)
                     for one in frozen_tests.load_all(ROOT, number)
                     if kits.of(one.lab) == number}
            with self.subTest(number):
                self.assertEqual(len(asked), labs)
                self.assertEqual(sum(test.points for tests in asked.values()
                                     for test in tests), points)

    def test_a_newer_test_is_not_asked_and_a_hidden_one_is(self):
        course = COURSES["kv"]
        new = dataclasses.replace(course.tests[0], name="of_today")
        secret = dataclasses.replace(new, name="secret", hidden=True)
        tests = [*course.tests, new, secret]
        names = {one.name for one in
                 self.kits("", "1.0").asked(course.lab, tests)}
        self.assertIn("secret", names)
        self.assertNotIn("of_today", names)

    def test_a_test_knows_which_kit_the_lab_was_started_with(self):
        course = COURSES["kv"]
        first = course.tests[0]
        secret = dataclasses.replace(first, name="secret", hidden=True)
        for one in self.kits("", "1.1").asked(course.lab, [first, secret]):
            self.assertEqual([one.kit_at_least(number) for number in
                              ("1.0", "1.1", "1.3", "1.10")],
                             [True, True, False, False])
        today = self.kits().asked(course.lab, course.tests)[0]
        self.assertTrue(today.kit_at_least(kit.number(ROOT)))

    def test_a_merged_test_is_no_prerequisite_for_an_older_kit(self):
        course = COURSES["transactions"]
        tests = [dataclasses.replace(test, needs=("any_order",))
                 for test in course.tests]
        for kits, wanted in (self.kits(), True), (self.kits("", "1.1"), False):
            self.assertEqual(any("any_order" in one.needs for one in
                                 kits.asked(course.lab, tests)), wanted)

    def test_a_rule_is_checked_from_the_kit_that_states_it(self):
        course = COURSES["lease"]
        for number, rules in ("1.1", ("released",)), ("1.2", ()):
            test = self.kits("", number).asked(course.lab, course.tests)[0]
            self.assertEqual(test.later_rules, rules)

    def test_a_header_that_came_later_is_a_name_like_any_other(self):
        lab = LABS["replication"]
        self.assertIn("progress.h", self.kits().headers(lab, self.folder))
        self.assertNotIn("progress.h",
                         self.kits("1.0").headers(lab, self.folder))
