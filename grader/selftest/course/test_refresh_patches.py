"""`make patches` keeps each patch's meaning, or asks for a decision."""

import pathlib
import random
import re
import shutil
import tempfile
import unittest

import c_merge
import refresh_patches
from authoring.c_edits import functions_in, words
from conclave.bugs import planted
from paths import ROOT

SLOW = 3
LAB = "2-election"
FILE = f"solution/{LAB}/election.c"
SOURCE = (ROOT / FILE).read_text()
BUGS = [bug for bug in map(planted.load, sorted(
    ROOT.glob(f"solution/bugs/{LAB}/*.patch")))
    if [one.path for one in bug.changes] == [FILE]]
# Two whole statements of one line each, at the same depth.
PAIR = re.compile(r"(?<=[;{}/]\n)(?=(( +)\w[^\n]*;\n)(\2\w[^\n]*;\n))")


def rename(text, old):
    return re.sub(rf"\b{old}\b", "fresh_name", text)


class Merge(unittest.TestCase):
    def test_a_merge_equals_the_same_edit_of_the_patched_file(self):
        draw = random.Random(1)
        helpers = [name for name, one in functions_in(SOURCE).items()
                   if one.is_static]
        pairs = [found.group(1, 3) for found in PAIR.finditer(SOURCE)
                 if SOURCE.count(found[1]) == SOURCE.count(found[3]) == 1]
        touched = 0
        for _ in range(60):
            bug, name = draw.choice(BUGS), draw.choice(helpers)
            patched = bug.changes[0].apply(SOURCE)
            first, second = draw.choice([
                pair for pair in pairs if "".join(pair) in patched])

            def edit(text):
                return rename(text.replace(first + second, second + first),
                              name)

            with self.subTest(bug=bug.name, name=name, first=first):
                merged = c_merge.merge(SOURCE, edit(SOURCE), patched)
                self.assertEqual(words(merged), words(edit(patched)))
            touched += patched.count(name) != SOURCE.count(name)
        self.assertGreater(touched, 0)

    def test_a_change_follows_its_statement(self):
        self.assertEqual(
            c_merge.merge("p();\na(1);\nb(2);\nq();\n",
                          "p();\nb(2);\na(1);\nq();\n",
                          "p();\na(7);\nb(8);\nq();\n"),
            "p();\nb(8);\na(7);\nq();\n")

    def test_two_changes_of_one_line_are_combined(self):
        self.assertEqual(c_merge.merge("f(1, 2);", "f(1, 3);", "g(1, 2);"),
                         "g(1, 3);")

    def test_an_unclear_result_is_a_conflict(self):
        for old, new, patched in (
                ("f(1);\n", "f(2);\n", "f(3);\n"),
                ("a();\nb();\n", "b();\na();\n", "a();\nx();\nb();\n"),
                ("int a;\nf(a);\n", "int b;\nf(b);\n", "int a, b;\nf(a);\n")):
            with self.assertRaises(c_merge.Conflict):
                c_merge.merge(old, new, patched)


class Command(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)
        for name in f"solution/{LAB}", f"labs/{LAB}", "labs/1-rpc":
            shutil.copytree(ROOT / name, self.root / name,
                            ignore=shutil.ignore_patterns("tests"))
        (self.root / "handout").symlink_to(ROOT / "handout")
        self.bugs = self.root / "solution/bugs" / LAB
        self.bugs.mkdir(parents=True)
        for name in "adopted-term-of-32-bits", "term-falls", "vote-after-wait":
            shutil.copy(planted.path_of(ROOT / "solution", name), self.bugs)

    def refresh(self, text):
        (self.root / FILE).write_text(text)
        refresh = refresh_patches.Refresh(self.root, {FILE: SOURCE})
        refresh.run()
        return refresh

    def test_a_rename_reaches_patches_rules_and_pages(self):
        new = rename(SOURCE, "set_vote")
        self.assertEqual(self.refresh(new).decisions, [])
        for path in self.bugs.iterdir():
            before = next(one for one in BUGS if one.name == path.stem)
            self.assertEqual(
                words(planted.load(path).changes[0].apply(new)),
                words(rename(before.changes[0].apply(SOURCE), "set_vote")))
        self.assertIn("`fresh_name`",
                      (self.root / "labs" / LAB / "hints.md").read_text())
        self.assertEqual(self.refresh(new).changed, [])

    def test_a_conflict_is_listed_and_its_file_is_left_alone(self):
        path = self.bugs / "term-falls.patch"
        before = path.read_text()
        new = SOURCE.replace("term <= raft.current_term",
                             "!(raft.current_term < term)")
        decisions = self.refresh(new).decisions
        self.assertEqual(path.read_text(), before)
        self.assertLessEqual(
            {str(path.relative_to(self.root)), f"solution/{LAB}/mistakes"},
            {one.partition(": ")[0] for one in decisions})

    def conflict(self):
        """Returns an edit that conflicts with a bug, and the bug's draft."""
        new = SOURCE.replace("term <= raft.current_term",
                             "!(raft.current_term < term)")
        draft = re.search(r"term-falls.patch: .*; edit (\S+)",
                          "\n".join(self.refresh(new).decisions))[1]
        return new, self.root / draft

    def test_a_conflict_is_resolved_in_c(self):
        new, draft = self.conflict()
        self.assertRegex(draft.read_text(),
                         r"(?ms)^<{7} .*current_term < term.*^={7}$.*^>{7} ")
        resolved = new.replace("current_term < term", "current_term != term")
        for text, fault in ((draft.read_text(), "markers remain"),
                            (new, "change is missing"),
                            (resolved + "}", "no longer compiles")):
            draft.write_text(text)
            self.assertIn(fault, "".join(self.refresh(new).decisions))
            self.assertEqual(draft.read_text(), text)
        draft.write_text(resolved)
        self.refresh(new)
        bug = planted.load(self.bugs / "term-falls.patch")
        self.assertEqual(bug.changes[0].apply(new), resolved)
        self.assertFalse(draft.exists())

    def test_a_second_edit_keeps_a_resolution(self):
        new, draft = self.conflict()
        resolved = new.replace("current_term < term", "current_term != term")
        draft.write_text(resolved)
        for edit in (lambda text: text + "/* The end. */\n",
                     lambda text: text.replace("!(raft.cur",
                                               "0 == (raft.cur")):
            new, resolved = edit(new), edit(resolved)
            self.refresh(new)
            bug = planted.load(self.bugs / "term-falls.patch")
            self.assertEqual(bug.changes[0].apply(new), resolved)
