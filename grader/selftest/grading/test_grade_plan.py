"""Checks the choice of earlier labs, and the trials that a build makes."""

import dataclasses
import pathlib
import shutil
import tempfile
import unittest

from conclave.course import discover
from conclave.course.discover import Course
from conclave.course.results import ON_REFERENCE, OWN
from conclave.engine import lab_plan, stack_choice
from conclave.engine.build import order_for
from conclave.submissions.submission import Submission
from paths import ROOT

# Of an earlier lab: is_started, has_reference, is_reference, is_given.
STATES = {
    "own": (True, True, False, False),
    "copied": (True, True, True, False),
    "unstarted": (False, True, False, False),
    "given": (False, True, False, True),
    "own-secret": (True, False, False, False),
    "unstarted-secret": (False, False, False, False),
}
BOTH = OWN, ON_REFERENCE
# The earlier labs a and b, then the stacks, note and reason to omit OWN.
CHOICES = (
    ("own own", BOTH, "", ""),
    ("own copied", BOTH, "", ""),
    ("copied copied", (OWN,), "identical to the reference solution", ""),
    ("copied own-secret", (OWN,), "", ""),
    ("own own-secret", BOTH, "also with the reference solution of a,", ""),
    ("own unstarted-secret", (OWN,), "you have not started b.", ""),
    ("given unstarted-secret", (OWN,), "you have not started a, b.", ""),
    ("own unstarted", (ON_REFERENCE,), "not started b, so the reference",
     "you have not started b"),
    ("given unstarted", (ON_REFERENCE,), "not started a, b, so the reference",
     "you have not started b"),
    ("given given", (ON_REFERENCE,), "the supplied solution of a, b.", ""),
    ("given own-secret", (ON_REFERENCE,), "the supplied solution of a.", ""),
    ("given copied", (OWN,), "the supplied solution of a.", ""),
    ("given own", BOTH, "the supplied solution of a.", ""),
)


class Stacks(unittest.TestCase):
    def test_the_choice_for_each_kind_of_earlier_labs(self):
        for states, stacks, note, lacks_own_run in CHOICES:
            with self.subTest(states):
                choice = stack_choice.choose([
                    stack_choice.EarlierLab(folder, *STATES[state])
                    for folder, state in zip("ab", states.split())])
                self.assertEqual((choice.stacks, choice.lacks_own_run),
                                 (stacks, lacks_own_run))
                self.assertIn(note, choice.note)
                self.assertEqual(bool(note), bool(choice.note))


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class Plans(unittest.TestCase):
    def plans(self, solved, **changes):
        """Labs 1 to 3, of which the student has written `solved`."""
        courses = discover.load_all(ROOT / "labs")[:3]
        labs = [course.lab for course in courses]
        with tempfile.TemporaryDirectory() as directory:
            top = pathlib.Path(directory)
            for lab in labs:
                source = "solution" if lab.name in solved else "labs"
                shutil.copytree(ROOT / source / lab.folder, top / lab.folder)
            order = dataclasses.replace(
                order_for(ROOT, labs, Course(labs[0], ()), top, **changes),
                courses=courses, asked=())
            return lab_plan.plan(order, Submission(top, ROOT, labs, ()))

    def test_skeletons_run_one_test_and_build_one_node(self):
        plans = self.plans(solved=())
        self.assertEqual([len(plan.running) for plan in plans], [1, 0, 0])
        self.assertEqual([plan.needs_node for plan in plans],
                         [True, False, False])

    def test_only_started_labs_run(self):
        first, second, third = self.plans(solved=("election",))
        self.assertEqual((first.running, second.running, third.running),
                         ((), second.tests, ()))
        self.assertEqual(second.choice.stacks, (ON_REFERENCE,))

    def test_each_lab_has_its_own_supplied_labs(self):
        first, second, _ = self.plans(solved=("election",), supplied=("rpc",))
        self.assertEqual((first.given, second.given), ((), ("rpc",)))
        self.assertEqual(second.supplied, {ON_REFERENCE: ("1-rpc",)})
