"""The pages of a lab that a course ends early, as students get them."""

import pathlib
import random
import re
import shutil
import tempfile
import unittest
from dataclasses import replace

import generated_courses as generated
from conclave.command import names
from conclave.command.options import UsageError
from conclave.course import discover, official, tasks
from conclave.course.itinerary import Itinerary
from full_run import IS_FULL
from generated_courses import FIRST_ROUND, FOLDERS, labels, plan_of
from packing import _second_page, assignments, files
from packing import course as packing_course
from packing.archive import Entry
from paths import ROOT

PUBLIC = dict(zip(FOLDERS, discover.load_all(ROOT / "labs", ["kv"])))
LABS = dict(zip(FOLDERS, official.with_hidden(ROOT / "solution/hidden",
                                              list(PUBLIC.values()))))
OTHER_KEYS = [("rpc", "parts = warmup A"), ("election", "parts = B"),
              ("persistence", "parts = A"), ("kv", "drop = D")]


def sections():
    found = [(lab, f"through = {lab}/{label}") for lab in FOLDERS
             for label in labels(lab)[1:]]
    chosen = [(lab, f"through = {lab}/{label}")
              for lab, label in FIRST_ROUND.items()]
    return OTHER_KEYS + (found if IS_FULL else
                         chosen + random.Random(1).sample(found, 5))


def source(lab):
    return (ROOT / "labs" / FOLDERS[lab] / "README.md").read_text()


def pack(lab, keys):
    """The itinerary, and the text of each page by its name."""
    itinerary = Itinerary(ROOT, plan_of(f"[lab {lab}]\n{keys}\n"),
                          [LABS[lab]], True)
    readme = f"labs/{FOLDERS[lab]}/README.md"
    package = {readme: Entry(source(lab).encode())}
    files._mark_assigned_steps(package, LABS[lab].lab, itinerary)
    package[readme] = packing_course.with_notice(package[readme], itinerary,
                                                 PUBLIC[lab])
    assignments.drop_comments(package)
    return itinerary, {name.rpartition("/")[2]: entry.content.decode()
                       for name, entry in package.items()}


class Pages(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.packed = [(lab, keys, *pack(lab, keys))
                      for lab, keys in sections()]

    def test_the_headings_add_up_to_the_maximum(self):
        for lab, keys, _, pages in self.packed:
            page = pages["README.md"]
            headings = re.findall(r"(?m)^## .*\((.*) points?\)$", page)
            self.assertEqual(
                sum(map(int, re.findall(r"\d+", " ".join(headings)))),
                int(re.search(r"maximum is (\d+)", page)[1]), keys)

    def test_the_first_page_ends_with_the_assigned_steps(self):
        for lab, keys, itinerary, pages in self.packed:
            page, last = pages["README.md"], itinerary.assigned(lab)[-1].label
            end = labels(lab).index(last) + 1
            self.assertEqual(re.findall(r"(?m)^### Step.*/(\w+)\)$", page),
                             labels(lab)[:end], keys)
            begun = {part for label in labels(lab)[:end]
                     for part in generated.parts(lab)[label]}
            prose = re.sub(r"(?s)\n> [^\n]*|### Step.*?(?=\n##)", "", page)
            self.assertLessEqual(
                set(re.findall(r"[Pp]art\s([A-D])\b(?! is not)", prose)),
                begun, keys)

    def test_no_text_is_lost(self):
        for lab, keys, _, pages in self.packed:
            kept = " ".join(pages.values()).replace("](README.md#", "](#")
            text = re.sub(r"(?s)<!-- generated.*?<!-- end -->|<!--.*?-->", "",
                          source(lab))
            for line in text.splitlines():
                if not line.startswith(("#", "Check:")):
                    self.assertIn(re.sub(r"^\d+\. ", "", line), kept, keys)

    def test_every_check_runs(self):
        for lab, keys, itinerary, pages in self.packed:
            commands = re.findall(
                r"(?m)^Check: `(CONCLAVE_COURSE= )?grader/grade (\S+)`",
                "".join(pages.values()))
            self.assertEqual(len(commands), source(lab).count("\nCheck:"))
            for has_no_course, step in commands:
                if has_no_course:
                    with self.assertRaisesRegex(UsageError, "CONCLAVE_COURSE"):
                        names.choose(itinerary.runnable, [step])
                courses = [PUBLIC[lab]] if has_no_course \
                    else itinerary.runnable
                self.assertTrue(names.choose(courses, [step])[0], step)

    def test_a_package_reads_the_same_steps_from_both_pages(self):
        for lab, keys, _, pages in self.packed:
            with tempfile.TemporaryDirectory() as top:
                directory = pathlib.Path(top, FOLDERS[lab])
                directory.mkdir()
                shutil.copy(ROOT / "labs" / FOLDERS[lab] / tasks.TABLE,
                            directory)
                for name, text in pages.items():
                    (directory / name).write_text(text)
                steps = tasks.of_lab(directory)
                self.assertEqual(*(
                    [replace(task, line=0) for task in own] for own in (
                        steps, tasks.of_lab(ROOT / "labs" / FOLDERS[lab]))))
                for task in steps:
                    path, line = tasks.place_of(directory / "README.md", task)
                    self.assertIn(f"({task.id})",
                                  pages[path.name].split("\n")[line - 1])


class Blocks(unittest.TestCase):
    TEXT = ("## Reading\n\n1. One\n   <!-- step 2 -->\n2. Two\n"
            "   <!-- step 1 -->\n\n## Table\n\n| a |\n|---|\n"
            "| b <!-- step 2 --> |\n")

    def test_only_the_blocks_of_unassigned_steps_move(self):
        self.assertEqual(_second_page.split_declared(self.TEXT, ["2"]), (
            "## Reading\n\n1. Two\n   <!-- step 1 -->\n\n",
            "## Reading\n\n1. One\n   <!-- step 2 -->\n\n## Table\n\n"
            "| a |\n|---|\n| b <!-- step 2 --> |\n\n"))
        self.assertEqual(_second_page.split_declared(self.TEXT, ["2a"]),
                         (self.TEXT, ""))

    def test_a_link_follows_its_heading(self):
        links = "[x](#a-b) [y](#c)"
        self.assertEqual(
            _second_page.with_links(_second_page.Pages(
                f"## A b\n{links}", f"## C\n{links}")),
            ("## A b\n[x](#a-b) [y](unassigned.md#c)",
             "## C\n[x](README.md#a-b) [y](#c)"))


class Weights(unittest.TestCase):
    def row(self, text):
        itinerary = Itinerary(ROOT, plan_of(text), [LABS["rpc"]], True)
        readme = files._readme("", [itinerary.graded["rpc"]], itinerary)
        return re.search(r"(?m)^\| \[Lab 1.*", readme)[0]

    def test_a_lab_shows_its_share_of_all_weights(self):
        self.assertIn("| 37.5% |", self.row(
            "[lab rpc.a]\ndue = 2027-01-01\nweight = 1\n[lab rpc]\n"
            "due = 2027-02-01\nweight = 2\n[lab election]\nweight = 5\n"))
        self.assertNotIn("%", self.row("[lab rpc]\nweight = 1\n[lab kv]\n"))
        _, pages = pack("rpc", "weight = 1\n[lab kv]\nweight = 3")
        self.assertIn("The weight is 25% of", pages["README.md"])
