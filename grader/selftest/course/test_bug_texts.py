"""Proves how the texts of seeded bugs and right designs are read, and that their
diffs are applied strictly."""

import pathlib
import tempfile
import unittest

from conclave.bugs import acquittals, patch, planted as bugs

OLD = "".join(f"line {number}\n" for number in range(1, 21))
DIFF = """\
what is above the names does not matter
--- a/some/file.c
+++ b/some/file.c
@@ -3,3 +3,3 @@
 line 3
-line 4
+line four
 line 5
@@ -10,2 +10,3 @@ int somewhere(void)
 line 10
+line ten and a half
 line 11
"""
NEW = OLD.replace("line 4\n", "line four\n").replace(
    "line 10\n", "line 10\nline ten and a half\n")


class Patch(unittest.TestCase):
    def refused(self, text, old=OLD):
        with self.assertRaises(patch.PatchError) as caught:
            for change in patch.parse(text):
                change.apply(old)
        return str(caught.exception)

    def test_a_diff_is_applied(self):
        change, = patch.parse(DIFF)
        self.assertEqual(change.path, "some/file.c")
        self.assertEqual(change.apply(OLD), NEW)

    def test_lines_above_may_have_come_or_gone(self):
        change, = patch.parse(DIFF)
        self.assertEqual(change.apply("new\n\n" + OLD), "new\n\n" + NEW)
        gone = "line 1\nline 2\n"
        self.assertEqual(change.apply(OLD[len(gone):]), NEW[len(gone):])

    def test_every_letter_counts(self):
        said = self.refused(DIFF, OLD.replace("line 5", "line  5"))
        self.assertIn("hunk 1 for some/file.c does not fit", said)
        self.assertIn("at line 5 it expects 'line 5'", said)
        self.assertIn("hunk 2", self.refused(DIFF, OLD.replace(
            "line 11\n", "line eleven\n")))
        self.assertIn("the file ends", self.refused(DIFF, "line 1\n"))

    def test_two_places_are_one_too_many(self):
        twice = "new\n" + OLD + OLD
        self.assertIn("more than one place", self.refused(DIFF, twice))

    def test_heads_must_count_right(self):
        self.assertIn("ends too soon",
                      self.refused(DIFF.replace("-3,3 +3,3", "-3,4 +3,4")))
        self.assertIn("body has other counts", self.refused(
            DIFF.replace("@@ -10,2 +10,3 @@", "@@ -10,1 +10,3 @@")))
        self.assertIn("is not a hunk header", self.refused(
            DIFF.replace("@@ -10,2 +10,3 @@", "@@ ten @@")))

    def test_files_are_neither_made_nor_renamed(self):
        self.assertIn("rename", self.refused(
            DIFF.replace("--- a/some/file.c", "--- /dev/null")))
        self.assertIn("is missing", self.refused(
            "--- a/x.c\n+++ b/x.c\n"))
        self.assertIn("twice", self.refused(DIFF + DIFF.split("matter\n")[1]))


GOOD = """\
Bug: 7
Stage: rpc
Breaks: LIVE
What: It is wrong
    in two lines.
Schedule: Any.
Caught by: rpc/one, rpc/two
""" + DIFF.split("matter\n")[1]


class Header(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = pathlib.Path(folder.name) / "a-bug.patch"

    def load(self, text):
        self.path.write_text(text)
        return bugs.load(self.path)

    def refused(self, text):
        with self.assertRaises(bugs.BadBug) as caught:
            self.load(text)
        return str(caught.exception)

    def test_it_is_read(self):
        bug = self.load(GOOD)
        self.assertEqual(bug.what, "It is wrong in two lines.")
        self.assertEqual(bug.caught_by, ("rpc/one", "rpc/two"))
        self.assertEqual(bug.changes[0].apply(OLD), NEW)

    def test_what_is_missing_or_wrong_is_said(self):
        self.assertIn("lacks Breaks", self.refused(
            GOOD.replace("Breaks: LIVE\n", "")))
        self.assertIn("not a valid header line", self.refused("Hue: red\n" + GOOD))
        self.assertIn("twice", self.refused("Stage: rpc\n" + GOOD))
        self.assertIn("Bug must be a number", self.refused(
            GOOD.replace("Bug: 7", "Bug: seven")))
        self.assertIn("needs either a diff", self.refused(
            GOOD.replace("Caught by: rpc/one, rpc/two\n", "")))
        self.assertIn("needs either a diff", self.refused(
            GOOD.split("\n---")[0]))

    def test_one_may_be_left_out_with_a_reason(self):
        bug = self.load(GOOD.split("Caught")[0] + "Left out: It cannot be.\n")
        self.assertEqual((bug.left_out, bug.changes), ("It cannot be.", ()))


RIGHT = """\
Right: It does the same
    in another way.
Why: Nothing forbids it.
Stage: rpc
""" + DIFF.split("matter\n")[1]


class Designs(unittest.TestCase):
    """A right design is a file of solution/right; nothing may catch it."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.path = pathlib.Path(folder.name) / "another-way.patch"

    def load(self, text):
        self.path.write_text(text)
        return bugs.load_design(self.path)

    def test_it_is_read(self):
        design = self.load(RIGHT)
        self.assertEqual((design.name, design.stage, design.what, design.why),
                         ("another-way", "rpc",
                          "It does the same in another way.",
                          "Nothing forbids it."))

    def test_a_file_written_anew_lies_in_its_folder(self):
        new = self.path.with_suffix("") / "1-rpc" / "frame.c"
        new.parent.mkdir(parents=True)
        new.write_text("int whole;\n")
        change, = self.load(RIGHT.split("\n---")[0]).changes
        self.assertEqual((change.path, change.apply("int old;\n")),
                         ("solution/1-rpc/frame.c", "int whole;\n"))

    def test_it_has_a_reason_and_a_diff(self):
        for text, missing in (
                (RIGHT.replace("Why: Nothing forbids it.\n", ""), "lacks Why"),
                (RIGHT.split("\n---")[0], "needs a diff"),
                ("Bug: 7\n" + RIGHT, "not a valid header line")):
            with self.assertRaises(bugs.BadBug) as caught:
                self.load(text)
            self.assertIn(missing, str(caught.exception))

    def test_one_failed_test_accuses_it(self):
        def graded(*statuses):
            return bugs.Catch(self.load(RIGHT), [
                [{"name": "rpc/one", "status": "passed"},
                 {"name": "rpc/two", "status": one}] for one in statuses])
        self.assertTrue(graded("passed", "passed").as_wanted)
        accused = graded("passed", "failed")
        self.assertFalse(accused.as_wanted)
        self.assertIn("FAILED rpc/two (1 of 2)", acquittals.line(accused))
        self.assertFalse(bugs.Catch(accused.bug).as_wanted)
        with tempfile.TemporaryDirectory() as name:
            folder = pathlib.Path(name)
            acquittals.write(folder, "grader/grade --bug all",
                             [graded("passed"), accused])
            text = (folder / "acquittal-table.md").read_text()
        self.assertIn("1 of 2 correct variants", text)
        self.assertIn("| rpc | another-way | It does the same in another way. | full points |", text)
