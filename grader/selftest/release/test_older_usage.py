"""What instructors and students did with a released kit still works: test
files in its layout, relative paths, and its seeds."""

import json
import os
import pathlib
import shutil
import tempfile
import unittest

from conclave.command import _ordering
from conclave.common.failure import GraderError
from conclave.course import (_kit_account, discover, kit, official, own_tests,
                             step_points)
from conclave.submissions.older import Kits
from paths import ROOT
from release_lists import released
from resolved import order_of, settings_of

SLOW = 4
RELEASED = released("tests", "handout/older")
SECRET = b"a secret that is long enough"
MINE = '''from conclave import test
from .tests_words import BRISK
from . import tests_voter


@test("A leader is elected", part="C", points=2, config=BRISK)
async def our_own(c):
    """No fault."""
    await c.wait_for_leader()
'''
LISTING = '''from . import tests_voter, tests_mine
FILES = (tests_voter,  # not tests_draft
         tests_mine)
'''
APPENDED = "from . import tests_mine\nFILES += (tests_mine,)\n"


class Scratch(unittest.TestCase):
    def setUp(self):
        self.top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, self.top)


class TestFiles(Scratch):
    def setUp(self):
        super().setUp()
        for name in "1-rpc", "2-election":
            shutil.copytree(ROOT / "labs" / name, self.top / "labs" / name)
        self.lab = self.top / "labs" / "2-election"
        self.addCleanup(discover.load_all, ROOT / "labs", ["election"])

    def names(self):
        course = discover.load_all(self.top / "labs")[-1]
        return [test.name for test in course.tests]

    def test_a_file_that_tests_py_names_is_added_to_the_kits_tests(self):
        before = self.names()
        (self.lab / "tests_mine.py").write_text(MINE)
        (self.lab / "tests.py").write_text(LISTING)
        self.assertEqual(self.names(), [*before, "our_own"])
        (self.lab / "tests_draft.py").write_text(MINE)
        with self.assertRaisesRegex(GraderError, "tests_draft.py .* not load"):
            self.names()

    def test_a_copy_that_nothing_loads_gets_a_note(self):
        before, copy = self.names(), self.lab / "tests" / "voter_v2.py"
        copy.write_text(MINE)
        self.assertEqual(self.names(), before)
        note, = _kit_account.copies(self.top).notes()
        self.assertRegex(note, r"voter_v2.py was left out .* is not loaded")
        copy.unlink()
        self.names()
        self.assertEqual(_kit_account.copies(self.top).notes(), [])

    def test_a_copy_may_add_a_digit_to_a_name_that_ends_with_one(self):
        for name in "part1.py", "part12.py":
            (self.lab / "tests" / name).write_text(MINE)
        with open(self.lab / "tests" / "__init__.py", "a") as file:
            file.write(APPENDED.replace("tests_mine", "part1"))
        self.assertEqual(self.names().count("our_own"), 1)
        note, = _kit_account.copies(self.top).notes()
        self.assertRegex(note, r"part12.py was left out .*part1.py")

    def test_a_students_copy_is_used_if_it_loads(self):
        courses = discover.load_all(self.top / "labs")
        mine = self.top / "my-tests" / "2-election"
        mine.mkdir(parents=True)
        text = MINE.replace("from .", "# ").replace("BRISK)", "{})")
        (mine / "a.py").write_text(text)
        (mine / "a-old.py").write_text(text.replace("our_own", "earlier"))
        (mine / "a 2.py").write_text("def (")
        loaders = {".py": own_tests.load_python}
        *_, course = own_tests.add(self.top, courses, loaders)
        self.assertEqual([test.name for test in course.tests[-2:]],
                         ["our_own", "earlier"])
        note, = _kit_account.copies(self.top).notes()
        self.assertRegex(note, r"a 2.py was left out .* SyntaxError")
        self.assertNotRegex(note, "(?i)delete|copy")
        (mine / "b.py").write_text("def (")
        with self.assertRaisesRegex(own_tests.BadOwnTest, "b.py"):
            own_tests.add(self.top, courses, loaders)

    def test_only_the_loader_refuses_a_students_file_with_a_new_test(self):
        courses = discover.load_all(self.top / "labs")
        mine = self.top / "my-tests" / "2-election"
        mine.mkdir(parents=True)
        text = MINE.replace("from .", "# ").replace("BRISK)", "{})")
        disabled = f"'''\n{text.replace('our_own', 'example')}'''\n"
        second = text.replace("our_own", "second")
        (mine / "a.py").write_text(disabled + text)
        (mine / "a2.py").write_text(disabled + second)
        (mine / "a 3.py").write_text(text + text.replace("our_own", "third"))
        *_, course = own_tests.add(self.top, courses,
                                   {".py": own_tests.load_python})
        self.assertEqual([test.name for test in course.tests
                          if test.part == own_tests.PART],
                         ["our_own", "second"])
        note, = _kit_account.copies(self.top).notes()
        self.assertIn("a 3.py was left out", note)

    def test_the_file_may_be_named_in_todays_list_and_be_in_either_place(self):
        with open(self.lab / "tests" / "__init__.py", "a") as file:
            file.write(APPENDED)
        for directory in self.lab, self.lab / "tests":
            (directory / "tests_mine.py").write_text(MINE)
            self.assertEqual(self.names().count("our_own"), 1)
            (directory / "tests_mine.py").unlink()

    def test_files_that_an_update_left_in_a_students_copy_are_ignored(self):
        (self.lab / "tests_mine.py").write_text(MINE)
        (self.lab / "tests.py").write_text(LISTING)
        (self.top / "VERSION").write_text("1.4+0123456789\n")
        (self.top / ".kit").write_text("")
        self.assertNotIn("our_own", self.names())

    def test_hidden_tests_load_through_a_relative_path_or_a_link(self):
        path = self.top / "hidden" / "2-election" / "tests.py"
        path.parent.mkdir(parents=True)
        path.write_text(
            MINE.replace("from .tests_words",
                         "from conclave_lab_2_election.tests_words").replace(
                             "from . import tests_voter", ""))
        (self.top / "link").symlink_to("hidden")
        courses = discover.load_all(self.top / "labs")
        for directory in (os.path.relpath(self.top / "hidden"),
                          self.top / "labs" / ".." / "link"):
            found = official.with_hidden(pathlib.Path(directory), courses)
            self.assertEqual(found[-1].tests[-1].name, "our_own")


class Seeds(Scratch):
    def seeds(self, **given):
        settings = settings_of(*(f"--{name.replace('_', '-')}={value}"
                                 for name, value in given.items() if value))
        return _ordering.first_seeds(settings), settings.plan.kit

    def test_a_secret_gives_the_seeds_that_the_named_kit_derived(self):
        path = self.top / "secret"
        path.write_bytes(SECRET)
        for name in "1.2", "1.2+0123456789":
            self.assertEqual(
                self.seeds(secret=path, kit=name)[0].first("rpc/echo"),
                260992857826427)  # computed by kit 1.2

    def test_a_lab_without_published_seeds_is_left_out_unless_named(self):
        path = self.top / "seeds.json"
        path.write_text(json.dumps({"kit": kit.number(ROOT),
                                    "seeds": {"rpc/echo": 7}}))

        def labs(*names):
            order, _ = order_of(*names, "--published-seeds", path)
            return [course.lab.name for course in order.courses]

        self.assertEqual(labs(), ["rpc"])
        self.assertEqual(labs("rpc", "election"), ["rpc", "election"])

    def test_published_seeds_cover_every_test_of_their_kit(self):
        courses = discover.load_all(ROOT / "labs")
        path = self.top / "seeds.json"
        checks = released("checks", "handout/older")
        for number in set(RELEASED) - {kit.number(ROOT)}:
            lines = list(RELEASED[number])
            if step_points.is_in_kit(number):  # It publishes its checks' too.
                lines += checks[number]
            path.write_text(json.dumps({"kit": number, "seeds": {
                line.split()[0]: 7 for line in lines}}))
            kits = Kits(ROOT, self.top, number)
            for given in None, number:
                seeds, chosen = self.seeds(published_seeds=path, kit=given)
                self.assertEqual(chosen, number)
                self.assertEqual({
                    seeds.first(discover.test_id(one.lab, test))
                    for one in courses if kits.of(one.lab) == number
                    for test in kits.asked(one.lab, one.tests)}, {7})
