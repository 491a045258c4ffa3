"""Each slip in a new lab's files is reported with its file and line."""

import itertools
import pathlib
import re
import shutil
import tempfile
import unittest
from unittest import mock

from authoring import consistency, new_lab, steps
from authoring.partial import Partial
from conclave.bugs import planted
from conclave.common.failure import GraderError
from conclave.course import discover, tasks
from paths import ROOT
from skeleton import SkeletonError, Skeletons

SLOW = 4
LAB = "labs/50-bids/"
# The file, a text in it, its faulty replacement, and a part of the message.
SLIPS = (
    (LAB + "tasks.ini", "= fetches", "= fetch", "no test fetch"),
    (LAB + "tasks.ini", "tests = fetches", "test = fetches", "unknown key"),
    (LAB + "tasks.ini", "= keeps_highest", "= fetches", "also in the check"),
    (LAB + "tasks.ini", "bid_place", "bid_put", "does not define bid_put"),
    (LAB + "tasks.ini", "get_u64", "get_u63", "no header declares"),
    (LAB + "tasks.ini", "[2]", "[3]", "no step with the label 3"),
    (LAB + "hints.md", "Task 2", "Task 4", "no step with the label 4"),
    (LAB + "hints.md", "## Task 2", "## Step 4", "no step with the label 4"),
    (LAB + "hints.md", "## Task 2", "## Second", "as '## Task LABEL'"),
    (LAB + "hints.md", "## Task 2", "## Task 1", "already has a section"),
    (LAB + "hints.md", "1. The node", "The node", "numbered list"),
    (LAB + "hints.md", "### Recipe", "### Recipe\n## Task 3", "has no text"),
    (LAB + "hints.md", "2. If the", "### Recipe\n2. If", "its own section"),
    (LAB + "README.md", "A peer may", "### Recipe\nA", "move the recipe"),
    (LAB + "README.md", "(bids/2)", "(bids/5)", "no section [5]"),
    (LAB + "README.md", "(bids/2)", "(bids/1)", "two tasks"),
    (LAB + "README.md", "(bids/2)", "(bid/2)", "must be: ### Step 2 of 2"),
    (LAB + "README.md", "2 of 2", "2 of 3", "must be: ### Step 2 of 2"),
    (LAB + "README.md", " (bids/2)", "", "write this heading as"),
    (LAB + "README.md", "(bids/2)", "(bids/2).", "write this heading as"),
    (LAB + "README.md", "### Step 2", "## Step 2", "write this heading as"),
    (LAB + "README.md", "### Step 2", "### Task 2", "write this heading as"),
    (LAB + "README.md", "Step 2 of 2", "Optional step", "optional = yes"),
    (LAB + "README.md", "(bids/2)", "(bids/2)\nCheck:", "step's goal"),
    (LAB + "README.md", "(10 points)", "(11 points)", "worth 10 points"),
    (LAB + "README.md", "## Questions", "## Questions\n0. Why?", "2 quest"),
    (LAB + "lab.mk", ":= rpc", ":= rcp", "depends on rcp"),
    (LAB + "lab.mk", ":= rpc", ":= 1-rpc", "without its number"),
    (LAB + "lab.mk", ":= rpc", ":= rpc kv", "name one lab"),
    (LAB + "lab.mk", ":= rpc", ":= bids", "builds on itself"),
    (LAB + "lab.mk", ":= rpc", "= rpc", "write bids.below :="),
    (LAB + "lab.mk", "bids.app", "bid.app", "unknown variable"),
    (LAB + "lab.mk", "bids.app", "bids.seconds := 1.5\nbids.app", "whole"),
    (LAB + "lab.mk", "bids.app", "bids.offered_first := 1\nbids.app", "or no"),
    (LAB + "lab.mk", "apps/bids", "apps/bid", "no file matches"),
    (LAB + "tests.py", "3, 8, 5:", "3, 8, 5", "SyntaxError"),
    (LAB + "tests.py", "points=4", "point=4", "TypeError"),
    (LAB + "tests.py", "nodes=1", "nodes=16", "ids=range(16)"),
    (LAB + "tests.py", '"A", points=6', '"B", points=6', "no part B"),
    (LAB + "tests.py", "nodes=1", 'needs="a b"', "write several"),
    (LAB + "tests.py", "5000", "1", "already used by RequestVote"),
    (LAB + "tests.py", '"u64"', '"int"', "unknown type"),
    (LAB + "tests.py", "  await c.", "  c.", "needs await"),
    (LAB + "demo.py", "Column(", "Colum(", "NameError"),
    ("solution/50-bids/bids.c", "SOLUTION: return 0", "SOLUTION 0", "marker"),
    ("solution/50-bids/bids.c", ": return 0;", ": return 0", "semicolon"),
    ("solution/50-bids/bids.c", "void bid_place", "void bid_put", "no task"),
    ("solution/bugs/50-bids/bids-keeps-last-bid.patch", "/keeps_", "/keep_",
     "has no test"),
)


class NewLab(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)
        for name in "labs/1-rpc", "handout/runtime":
            shutil.copytree(ROOT / name, self.root / name)
        new_lab.create(self.root, "bids")
        # Its steps lose their names, which test_step_names.py covers.
        self.edit(LAB + "tasks.ini", "name = .*\n", "")
        for page in "README.md", "hints.md":
            self.edit(LAB + page, "keep-bid", "1")
            self.edit(LAB + page, "ask-for-bid", "2")

    def problems(self):
        tasks.sections.cache_clear()
        tasks._checks.cache_clear()
        try:
            Skeletons(self.root).write(force=False)
            course = discover.load(self.root / LAB / "tests.py")
            planted.load_all(self.root / "solution", [course])
            return consistency.problems(self.root, course)
        except (GraderError, SkeletonError) as error:
            return [str(error)]

    def test_each_slip_is_located(self):
        self.assertEqual(self.problems(), [])
        for name, old, new, message in SLIPS:
            path = self.root / name
            text = path.read_text()
            line = text.count("\n", 0, text.index(old)) + 1
            path.write_text(text.replace(old, new, 1))
            found = self.problems()
            with self.subTest(new, found=found):
                self.assertRegex(
                    "\n".join(one for one in found if message in one),
                    rf"{name}:{line}\b")
            path.write_text(text)

    def test_hints_are_read_as_people_type_them(self):
        def read():
            return [(tasks.hints(lab, task),
                     re.findall("[a-z]+", tasks.recipe(lab, task)))
                    for task in tasks.of_lab(lab)]

        lab = self.root / LAB
        text, wanted = (lab / "hints.md").read_text(), read()
        self.assertTrue(all(hints for hints, _ in wanted))
        habits = {
            r"## Task (.)": [r"## Step \1", r"### task \1:", r"##Task \1: Ask",
                             r"## Step 9 of 9: Ask (bids/\1)"],
            "### Recipe": ["## Recipe", "**Recipe:**", "#### recipe"],
            r"(?m)^(\d)\. ": ["- ", "* ", r"\1) ", r" \1.  "],
            "\n": [" \n", "\r\n"]}
        for choices in itertools.product(*habits.values()):
            typed = text
            for pattern, new in zip(habits, choices):
                typed = re.sub(pattern, new, typed)
            (lab / "hints.md").write_text(typed)
            self.assertEqual((read(), steps.problems(lab)), (wanted, []),
                             choices)

    def edit(self, name, pattern, new):
        path = self.root / name
        text, count = re.subn(pattern, new, path.read_text())
        self.assertTrue(count)
        path.write_text(text)

    def test_a_test_must_not_need_one_of_a_later_task(self):
        self.edit(LAB + "tasks.ini", "tests = (.*)", lambda one: "tests = " + (
            "keeps_highest" if one[1] == "fetches" else "fetches"))
        problem, = self.problems()
        self.assertRegex(problem, r"tests\.py:25: fetches needs "
                         "keeps_highest, which belongs to a later task")

    def test_a_function_without_markers_is_found(self):
        self.edit("solution/50-bids/bids.c",
                  r".*RPC_FAILED.*\n((?s:.*))    // END SOLUTION\n", r"\1")
        problem, = self.problems()
        self.assertRegex(problem, r"bids\.c:27: .* answer to bids/2")

    def test_a_task_that_extends_a_function_needs_a_rule(self):
        self.edit(LAB + "tasks.ini", "c = await", "c = bid_place await")
        solution = self.root / "solution/50-bids"
        self.assertEqual(Partial(solution).inseparable(), [("2", "bid_place")])
        (solution / "tasks").write_text("2 bids.c if (amount > highest) =>\n")
        self.assertEqual(Partial(solution).inseparable(), [])

    def test_a_bad_or_taken_name_creates_nothing(self):
        before = sorted(self.root.rglob("*"))
        for name in "bids", "rpc", "pn-counter", "../x", "Bids", "2pc", "":
            with self.assertRaisesRegex(GraderError, "exists|lowercase"):
                new_lab.create(self.root, name)
        self.assertEqual(sorted(self.root.rglob("*")), before)

    def test_only_a_lab_of_the_kit_must_state_its_hours(self):
        self.assertEqual(self.problems(), [])
        with mock.patch("basics.strays.yielding", lambda: ["50-bids"]):
            self.assertRegex("".join(self.problems()), "README.md:1: add a")

    def test_a_header_clashes_only_with_those_of_its_node(self):
        others = {"handout/runtime/a.h": True, "labs/1-rpc/b.h": True,
                  "handout/apps/bids/c.h": True, "labs/9-other/d.h": False,
                  "handout/apps/15-bids/e.h": False}
        for name in others:
            path = self.root / name
            path.parent.mkdir(exist_ok=True)
            path.touch()
            (self.root / LAB / path.name).touch()
        found = "".join(self.problems())
        self.assertEqual({name: name in found for name in others}, others)

    def test_a_second_lab_gets_its_own_numbers(self):
        new_lab.create(self.root, "more")
        course = discover.load(self.root / "labs/51-more/tests.py")
        self.assertEqual(course.lab.messages, [5100])
        self.assertEqual(consistency.problems(self.root, course), [])


class KitLabs(unittest.TestCase):
    def test_their_files_are_consistent(self):
        self.assertEqual([one for course in discover.load_all(ROOT / "labs")
                          for one in consistency.problems(ROOT, course)], [])
