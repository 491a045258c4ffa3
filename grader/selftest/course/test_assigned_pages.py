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
from packing import second_page, assignments, files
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
            written = re.findall(r"(\d+) for written", page)
            table = re.findall(r"(?m)^\| [\w-]+ \| (\d+) \| ", page)
            total = int(re.search(r"\| Points \| (\d+)", page)[1])
            self.assertEqual(sum(map(int, re.findall(
                r"\d+", " ".join(headings + written)))), total, keys)
            self.assertEqual(sum(map(int, table)), total, keys)
            self.assertIn(f"is worth {total} points", page)

    def test_every_part_with_points_has_a_heading(self):
        for lab, keys, itinerary, pages in self.packed:
            for part, points in itinerary.graded[lab].points().items():
                name = {"warmup": "Warm-up", "hidden": "Hidden"}.get(
                    part, rf"Parts? (\w and )?{part}")
                if points:
                    self.assertRegex(pages["README.md"], rf"\n## {name}\b",
                                     keys)

    def test_the_assigned_questions_keep_their_numbers(self):
        for lab, keys, itinerary, pages in self.packed:
            section = pages["README.md"].partition("\n## Questions\n")[2]
            listed = re.findall(r"(?m)^(\d+)\. ", section)
            named = re.findall(r"(?m)^\*\*Question (\d+)\.", section)
            self.assertEqual(tuple(map(int, listed + named)),
                             itinerary.deadlines(lab)[0].questions, keys)
            # Markdown numbers a list's items by their positions.
            self.assertEqual(list(map(int, listed)),
                             list(range(1, len(listed) + 1)), keys)

    def test_the_first_round_does_not_mention_the_second(self):
        later = {"rpc": "keepalive[ .]|session|at-most-once|await_rpc_ping",
                 "replication": "snapshot| window", "kv": "expiry|sessions",
                 "persistence": "snapshot[ .s]|torn[ ,]|one fault at"}
        for lab, words in later.items():
            _, pages = pack(lab, f"through = {lab}/{FIRST_ROUND[lab]}")
            self.assertNotRegex(pages["README.md"], f"(?i){words}")

    def test_the_second_page_does_not_call_the_lab_unassigned(self):
        """A website's menu and search results show only the title."""
        _, pages = pack("replication", "through = replication/8e")
        self.assertEqual(pages[tasks.SECOND_PAGE].partition("\n")[0],
                         "# Lab 3: Replication (unassigned steps)")

    def test_moved_text_does_not_refer_to_the_text_that_stayed(self):
        for lab, keys, _, pages in self.packed:
            moved = pages.get(tasks.SECOND_PAGE, "").partition("\n### ")[0]
            self.assertNotRegex(
                moved, r"\bsets\s+both\b|same\s+paper|all\s+the\s+same", keys)

    def test_the_first_page_ends_with_the_assigned_steps(self):
        for lab, keys, itinerary, pages in self.packed:
            page, last = pages["README.md"], itinerary.assigned(lab)[-1].label
            end = labels(lab).index(last) + 1
            words = re.findall(r"(?m)^### Step.*/([\w-]+)\)$", page)
            self.assertEqual([generated.label_of(lab, word) for word in words],
                             labels(lab)[:end], keys)
            begun = {part for label in labels(lab)[:end]
                     for part in generated.parts(lab)[label]}
            prose = re.sub(r"(?s)(?:### Step|## Part .: More).*?(?=\n##)",
                           "", page)
            self.assertLessEqual(
                set(re.findall(r"[Pp]art\s([A-D])\b", prose)),
                begun, keys)

    def test_no_text_is_lost(self):
        for lab, keys, _, pages in self.packed:
            kept = " ".join(pages.values()).replace("](README.md#", "](#")
            text = re.sub(r"(?s)<!-- generated.*?<!-- end -->| ?<!--.*?-->",
                          "", source(lab))
            for line in text.splitlines():
                if not line.startswith(("#", "Check:", "<a id=")):
                    self.assertIn(re.sub(r"^\d+\. ", "", line).strip(), kept,
                                  keys)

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
                    self.assertIn(f"({task.name})",
                                  pages[path.name].split("\n")[line - 1])


class Blocks(unittest.TestCase):
    TEXT = ("## Reading\n\n1. One\n   <!-- step 2 -->\n2. Two\n"
            "   <!-- step 1 -->\n\n## Table\n\n| a |\n|---|\n"
            "| b <!-- step 2 --> |\n")

    def test_only_the_blocks_of_unassigned_steps_move(self):
        self.assertEqual(second_page.split_declared(self.TEXT, ["2"]), (
            "## Reading\n\n1. Two\n   <!-- step 1 -->\n\n",
            "## Reading\n\n1. One\n   <!-- step 2 -->\n\n## Table\n\n"
            "| a |\n|---|\n| b <!-- step 2 --> |\n\n"))
        self.assertEqual(second_page.split_declared(self.TEXT, ["2a"]),
                         (self.TEXT, ""))

    def test_a_link_follows_its_heading(self):
        links = "[x](#a-b) [y](#c)"
        self.assertEqual(
            second_page.with_links(second_page.Pages(
                f"## A b\n{links}", f"## C\n{links}")),
            ("## A b\n[x](#a-b) [y](unassigned.md#c)",
             "## C\n[x](README.md#a-b) [y](#c)"))


class Overview(unittest.TestCase):
    def test_the_deadline_has_a_weekday_a_time_and_a_zone(self):
        for due, expected in (
                ("2027-02-16",
                 "Tuesday, February 16, 2027, at 23:59 (Asia/Tokyo)"),
                ("5 Mar 2027 5pm",
                 "Friday, March 5, 2027, at 17:00 (Asia/Tokyo)"),
                ("2027-03-05 09:30 UTC",
                 "Friday, March 5, 2027, at 09:30 (UTC)"),
                ("2027-03-05 09:30 Europe/Berlin",
                 "Friday, March 5, 2027, at 09:30 (Europe/Berlin)")):
            plan = replace(plan_of(f"[lab kv]\ndue = {due}\n"),
                           zone="Asia/Tokyo")
            self.assertEqual(packing_course.due(plan, LABS["kv"]), expected)

    def test_the_table_comes_first_and_the_purpose_is_still_found(self):
        _, pages = pack("kv", "through = kv/1b\ndue = 2027-02-16\nweight = 1\n"
                              "closed_after_days = 1")
        table = pages["README.md"].split("\n\n")[1]
        self.assertEqual(re.findall(r"(?m)^\| (.*?) \|", table)[1:],
                         ["Due", "Points", "Weight", "Steps", "Hours",
                          "Late work"])
        self.assertIn("more than 1 day late", table)
        with tempfile.TemporaryDirectory() as top:
            readme = pathlib.Path(top, "README.md")
            readme.write_text(pages["README.md"])
            self.assertRegex(tasks.purpose(readme), "^In labs 1 to 4")

    def test_a_course_sets_the_points_for_questions(self):
        for value, row in (("7", "33 in all: 26 for tests, 7 for written"),
                           ("0", "26 for tests |")):
            _, pages = pack("kv",
                            f"through = kv/1b\nquestion_points = {value}")
            self.assertIn(f"| Points | {row}", pages["README.md"])

    def test_an_assigned_elective_is_not_scored_separately(self):
        self.addCleanup(discover.load_all, ROOT / "labs", ["kv"])
        for course in discover.load_all(ROOT / "labs"):
            if course.lab.elective:
                readme = ROOT / "labs" / course.lab.folder / "README.md"
                plan = plan_of(f"[lab {course.lab.name}]\n")
                page = packing_course.with_notice(
                    Entry(readme.read_bytes()),
                    Itinerary(ROOT, plan, [course]), course)
                self.assertNotRegex(page.content.decode(),
                                    r"scored\s+separately|when\s+you\s+name")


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
        self.assertIn("| Weight | 25% of", pages["README.md"])
