"""No minor seeded bug keeps more than 15% of its lab from running."""

import pathlib
import random
import tempfile
import unittest
from types import SimpleNamespace

from paths import ROOT

from authoring import blocking, check_lab
from conclave.bugs import planted
from conclave.course import discover
from full_run import IS_FULL

SLOW = 48
SAMPLE = 4


class Share(unittest.TestCase):
    TESTS = [SimpleNamespace(name=name, points=points, needs=needs)
             for name, points, needs in (
                 ("a", 20, ()), ("b", 20, ()), ("c", 1, ("a",)),
                 ("d", 3, ("c",)), ("e", 6, ("a", "b")))]

    def test_each_blocked_test_counts_once_and_its_cause_does_not(self):
        for failed, percent in (("", 0), ("d", 0), ("c", 6), ("b", 12),
                                ("a", 20), ("bc", 18), ("abc", 20)):
            self.assertEqual(blocking.blocked_percent(self.TESTS, failed),
                             percent)

    def test_a_lab_without_points_has_none_to_block(self):
        self.assertEqual(blocking.blocked_percent([], ["a"]), 0)


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class OurLabs(unittest.TestCase):
    def test_lazy_and_unsafe_bugs_may_block(self):
        for name in "no-lease", "votes-twice":
            bug = planted.load(planted.path_of(ROOT / "solution", name))
            self.assertFalse(blocking.is_slip(bug), name)

    def test_no_minor_bug_blocks_much(self):
        """The sample has every bug that names an important prerequisite."""
        courses = discover.load_all(ROOT / "labs")
        slips = [bug for bug in planted.load_all(ROOT / "solution", courses)
                 if bug.changes and blocking.is_slip(bug)]
        sample = slips if IS_FULL else random.Random(1).sample(slips, SAMPLE)
        for course in courses:
            for bug in slips:
                if bug.stage != course.lab.name:
                    continue
                named = [name.partition("/")[2] for name in bug.caught_by]
                percent = blocking.blocked_percent(course.tests, named)
                if percent > blocking.MAX_PERCENT or bug in sample:
                    with self.subTest(bug.name):
                        self.assertEqual(self.warning(course, bug), "")

    def warning(self, course, bug):
        with tempfile.TemporaryDirectory() as directory:
            scratch = pathlib.Path(directory)
            planted.plant(bug, ROOT, scratch / bug.name)
            lab = check_lab._Lab(ROOT, course.lab.folder, [], scratch)
            return lab.blocking(bug)
