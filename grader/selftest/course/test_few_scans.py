"""Questions about one lab or step do not examine the whole course again."""

import unittest
from unittest import mock

from basics import strays
from conclave.course import discover, tasks
from conclave.course.course_file import CourseFile
from conclave.course.itinerary import Itinerary
from paths import ROOT

LABS = ROOT / "labs"


class Scans(unittest.TestCase):
    def test_the_stack_of_a_lab_needs_only_the_makefiles_of_that_stack(self):
        with mock.patch.object(strays, "text", wraps=strays.text) as read:
            self.assertEqual(discover.stages_of(LABS, "2-election"),
                             ("rpc", "election"))
        self.assertEqual(
            {call.args[0] for call in read.call_args_list
             if call.args[0].endswith("lab.mk")},
            {f"{LABS}/1-rpc/lab.mk", f"{LABS}/2-election/lab.mk"})

    def test_each_test_is_assigned_to_its_step_once(self):
        course, = discover.load_all(LABS, ["rpc"])
        tests = course.lab.with_checks(course.tests)
        itinerary = Itinerary(ROOT, CourseFile(), [course])
        steps = tasks.of_lab(LABS / "1-rpc")
        self.assertIn("rpc", itinerary.graded)
        with mock.patch.object(tasks, "step_of", wraps=tasks.step_of) as asked:
            found = [itinerary.tests_of(step) for step in steps]
        self.assertLessEqual(asked.call_count, len(tests))
        self.assertEqual(found, [tasks.tests_of(LABS / "1-rpc", step, tests)
                                 for step in steps])
