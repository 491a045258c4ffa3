"""A line in a fenced code block is no heading, for any reader of a page.

Each test inserts blocks into real pages. The result must be the same as with
harmless lines in those blocks, and must have the blocks' own lines.
"""

import pathlib
import random
import re
import shutil
import tempfile
import unittest

from authoring import consistency, steps
from conclave.bugs import demands
from conclave.course import (markdown, course_file, deadline_steps, discover,
                             hand_in_warnings, hints_format, tasks)
from conclave.course.itinerary import Itinerary
from conclave.hunting.part import only_parts
from manual import assignments as manual
from packing import assigned_steps, extra_work, links, assignments, levels
from packing.archive import Entry
from paths import ROOT

LAB = ROOT / "labs/5-kv"
LINES = ["# Title", "## build first", "## Part A: Code (1 point)",
         "## Questions", "## Question 9", "## Task 9", "## Common mistakes",
         "### Step 9 of 9: Code (kv/get-key)", "### Lesson: Code",
         "### Recipe", "Check: code", "**Task 9: Code.**", "9. A number"]
FENCES = [("```", "```"), ("```sh", "```"), ("~~~", "~~~~"),
          ("````md\n```", "````")]


def with_blocks(text, seed):
    """A page with a block of placeholders after each heading."""
    rng = random.Random(seed)

    def add(heading):
        opening, closing = rng.choice(FENCES)
        lines = [f"CODE{n}." for n in rng.sample(range(len(LINES)), 5)]
        return "\n".join([heading[0], "", opening, *lines, closing])

    return re.sub(r"(?m)^##+ (?!Task).*", add, text)


def filled(text):
    return re.sub(r"CODE(\d+)\.", lambda found: LINES[int(found[1])], text)


class Readers(unittest.TestCase):
    def assert_ignores_code(self, read, page="README.md", lab=LAB):
        for seed in range(3):
            text = with_blocks((lab / page).read_text(), seed)
            self.assertEqual(repr(read(filled(text))),
                             filled(repr(read(text))))

    def in_lab(self, read, page="README.md"):
        """Applies `read` to a copy of the lab that has another page."""
        def with_page(text):
            with tempfile.TemporaryDirectory() as top:
                lab = pathlib.Path(top, LAB.name)
                lab.mkdir()
                for name in "README.md", "hints.md", "tasks.ini":
                    shutil.copy(LAB / name, lab)
                (lab / page).write_text(text)
                return read(lab)

        return with_page

    def test_steps_and_questions(self):
        self.assert_ignores_code(self.in_lab(lambda lab: (
            tasks.sections(lab / "README.md"), tasks.number_note(lab, "9"),
            deadline_steps.all_questions(lab))))

    def test_hints_and_recipes(self):
        self.assert_ignores_code(hints_format.normalized, "hints.md")
        self.assert_ignores_code(self.in_lab(
            lambda lab: [(tasks.hints(lab, task), tasks.recipe(lab, task))
                         for task in tasks.of_lab(lab)], "hints.md"),
            "hints.md")

        def recipes(text):
            files = {"labs/5-kv/hints.md": Entry(text.encode())}
            return levels._keep_recipes(files, "5-kv"), files

        self.assert_ignores_code(recipes, "hints.md")

    def test_checks_for_authors(self):
        for page in "README.md", "hints.md":
            check = self.in_lab(lambda lab: [
                *steps.problems(lab), *consistency._labels(lab)], page)
            self.assertEqual(
                check(filled(with_blocks((LAB / page).read_text(), 1))), [])
        text = "## Start\n\n## Grading\n\n```\n## x\n```\n\nYou must not.\n"
        self.assertNotIn("must", self.in_lab(
            lambda lab: demands._prose(lab / "README.md"))(text))

    def test_packed_pages(self):
        *_, course = courses = discover.load_all(ROOT / "labs", ["kv"])
        plan = course_file.read(ROOT / "docs/courses/6-weeks.ini", ROOT)
        itinerary = Itinerary(ROOT, plan, courses, True)
        graded = itinerary.graded["kv"]
        for read in (
                lambda text: assigned_steps.mark_assignment(
                    text, itinerary, "kv"),
                lambda text: assignments.with_official_points(
                    text, course, graded),
                lambda text: assignments.with_safety(text, graded),
                lambda text: extra_work.announce(text, itinerary, course),
                lambda text: levels._section(text, "## Common mistakes"),
                lambda text: links.step_addresses({"page": text}),
                lambda text: manual.with_positions(LAB, text),
                lambda text: manual.with_points_in_headings(LAB, text),
                lambda text: only_parts(text, "B")):
            self.assert_ignores_code(read)
        self.assert_ignores_code(lambda text: assigned_steps.mark_answers(
            text, itinerary, "kv"), "answers.md")

    def test_answers(self):
        self.assert_ignores_code(lambda text: hand_in_warnings.unanswered(
            "answers.md", text.encode()), "answers.md")


class Fences(unittest.TestCase):
    def headings(self, text):
        return re.findall(r"(?m)^ *## (\w)", markdown.masked(text))

    def test_where_a_block_starts_and_ends(self):
        for text in ("1. ```c\n   ## a\n   ```\n## b\n```\n",
                     "```\r\n## a\r\n```\r\n## b\r\n",
                     "```\n~~~\n## a\n```\n## b\n~~~\n",
                     "```inline```\n## b\n```\n## a\n```",
                     "```c\nnot closed\n## b\n```c\n## a\n```\n"):
            self.assertEqual(self.headings(text), ["b"], text)

    def test_masking_loses_nothing(self):
        rng = random.Random(1)
        parts = ["```", "~~~", "`", "\n", "\n", "\n", " ", "## a", "- ", "\r"]
        for _ in range(2000):
            text = "".join(rng.choices(parts, k=rng.randrange(30)))
            self.assertEqual(markdown.unmasked(markdown.masked(text)), text)
