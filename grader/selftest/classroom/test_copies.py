"""Copies of shipped solutions get a note, and independent work gets none."""

import pathlib
import random
import re
from unittest import mock

from class_results import Results, one_lab, one_test
from classroom.reports import copies, shipped
from paths import ROOT

BY_RECIPE = pathlib.Path(__file__).with_name("by-recipe")
KEYWORDS = ("break case const continue default do else enum for goto if "
            "inline return sizeof static struct switch union while").split()


def disguised(code, rng):
    """With other names, another layout, and the functions in another order."""
    code = re.sub(r'(?ms)("(?:\\.|[^"\\\n])*")|/\*.*?\*/|//.*?$|^#.*?(?<!\\)$',
                  lambda found: '"text"' if found[1] else "", code)
    code = re.sub(r"\b[a-zA-Z_]\w*", lambda name: name[0]
                  if name[0] in KEYWORDS else f"my_{name[0][::-1]}", code)
    functions = code.split("\n}\n")
    rng.shuffle(functions)
    return " ".join(" } int padding; ".join(functions).split())


class Copies(Results):
    def test_every_disguised_solution_of_a_lab_is_found(self):
        rng = random.Random(1)
        for stage in "2-election", "6-lease", "9-membership":
            solutions = shipped.solutions(stage)
            for path in (ROOT / "solution/right" / stage).glob("*.patch"):
                self.assertIn(f"variant-{path.stem}", solutions)
            for name, files in solutions.items():
                match = copies.find(
                    stage, [disguised(code, rng) for code in files.values()])
                self.assertGreater(match.found, 0.95 * match.total, name)

    def test_one_large_file_is_enough(self):
        code = (ROOT / "solution/5-kv/state.c").read_text()
        self.assertEqual(copies.find("5-kv", [code]).files, ("state.c",))

    def test_starter_code_and_independent_work_are_no_copies(self):
        code = (BY_RECIPE / "2-election/election.c").read_text()
        self.assertIsNone(copies.find("2-election", [code]))
        self.assertIsNone(
            copies.find("5-kv", shipped.all_starter_code("5-kv")))
        name, others = "variant-independent-kv", dict(
            copies._solutions("5-kv"))
        del others[name]
        with mock.patch.object(copies, "_solutions", lambda _: others):
            self.assertIsNone(
                copies.find("5-kv", shipped.solutions("5-kv")[name].values()))

    def submit_copy(self):
        top = self.put("ann", [one_lab("election", [
            one_test("election/a", 4, 4)])]) / "submission/2-election"
        top.mkdir()
        (top / "mine.c").write_text(disguised(
            shipped.solutions("2-election")["variant-rewritten-election"][
                "election.c"], random.Random(1)))

    def test_a_note_has_its_evidence_and_changes_no_grade(self):
        self.submit_copy()
        note = re.search(r"note: the code of ann .*'rewritten-election'.* "
                         r"(\d+) of \1 sequences .*--reviewed (\w+)",
                         self.report(status=1))
        self.report("--reviewed", note[2], status=0)
        self.assertEqual(self.marks()["ann"].final, 4)

    def test_an_export_has_the_solutions_and_the_starter_of_the_course(self):
        course = self.write("course.ini", "[course]\nguidance = open\n")
        out, self.folder = self.folder / "out", self.folder / "results"
        self.submit_copy()
        with mock.patch.dict("os.environ", CONCLAVE_COURSE=str(course)):
            self.command("--export", "jplag", self.folder, "--out", out)
        self.assertIn("The design is yours",
                      (out / "2-election/base/election.c").read_text())
        for name in "reference", "kit-1.0", "variant-rewritten-election":
            self.assertTrue((out / f"2-election/submissions/shipped-{name}"
                             / "election.c").is_file())
