"""Copies of shipped solutions get a note, and independent work gets none."""

import os
import random
import re
import shutil
from unittest import mock

from authoring import model
from authoring.partial import Partial
from class_results import Results, invented, one_lab, one_test
from classroom.reports import copies, near_copies, shipped, similarity
from classroom.results import store
from full_run import IS_FULL
from honest_class import STEPS, election
from paths import ROOT

SLOW = 3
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

    def test_the_model_answer_of_each_step_is_found_unless_it_is_short(self):
        for stage in ROOT.glob("solution/[0-9]*-*" if IS_FULL
                               else "solution/2-election"):
            partial = Partial(stage)
            for label in partial.labels:
                files = model.files(partial, partial.after(label)).values()
                if sum(copies.own_count(stage.name, code)
                       for code in files) >= copies.LEAST_COUNT:
                    self.assertTrue(copies.find(stage.name, files),
                                    (stage.name, label))

    def test_a_note_names_the_step_of_a_model_answer(self):
        twin = similarity.Twin(("2-election/election.c",), ("ann",),
                               match=copies.Match("model-5a", (), 9, 9))
        self.assertIn("after step election/count-votes:", twin.sentence)

    def test_one_large_file_is_enough(self):
        code = (ROOT / "solution/5-kv/state.c").read_text()
        self.assertEqual(copies.find("5-kv", [code]).files, ("state.c",))

    def test_starter_code_and_independent_work_are_no_copies(self):
        self.assertIsNone(
            copies.find("5-kv", shipped.all_starter_code("5-kv")))
        for stage, name in (("2-election", "selftest-by-recipe"),
                            ("5-kv", "variant-independent-kv")):
            others = dict(copies._solutions(stage))
            del others[name]
            with mock.patch.object(copies, "_solutions", lambda _: others):
                self.assertIsNone(copies.find(
                    stage, shipped.solutions(stage)[name].values()))

    def test_every_election_in_the_repository_counts_as_shipped(self):
        for top in "grader", "solution", "docs":
            for path in (ROOT / top).rglob("election.c"):
                match = copies.find("2-election", [path.read_text()])
                self.assertGreater(match.found, 0.95 * match.total, path)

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


class AmongStudents(Results):
    def submit(self, sources):
        for name, code in sources.items():
            top = self.put(name, [one_lab("election", [
                one_test("election/a", 4, 4)])]) / "submission/2-election"
            top.mkdir()
            (top / "election.c").write_text(code)

    def notes(self, sources):
        self.submit(sources)
        return re.findall(r"(?m)^note: (.*)", self.report())

    def test_planted_groups_are_found_with_a_few_comparisons_each(self):
        rng = random.Random(1)
        common, works, groups = invented(rng, 3), {}, []
        names = [f"s{number}" for number in rng.sample(range(1000), 110)]
        for size in [1] * 60 + [2] * 5 + [10, 30]:
            own, group = invented(rng, 9), [names.pop() for _ in range(size)]
            groups += [tuple(sorted(group))] if size > 1 else []
            for name in group:
                code = "".join(common + own)
                code += "".join(invented(rng, name != min(group)))
                works[name] = near_copies.Work.of(
                    "2-election", {name: disguised(code, rng)}.copy, False)
        with mock.patch.object(copies, "matches",
                               wraps=copies.matches) as compare:
            found = near_copies.clusters(works)
        self.assertEqual([group.members for group in found], sorted(groups))
        self.assertLess(compare.call_count, 10 * len(works))

    def test_a_group_gets_one_note_and_partners_get_none(self):
        rng = random.Random(1)
        code, other = ("".join(invented(rng, 9)) for _ in range(2))
        course = self.write("course.ini", "[course]\npartners = dan, eve\n")
        with mock.patch.dict("os.environ", CONCLAVE_COURSE=str(course)):
            note, = self.notes({
                "ann": code, "bob": code, "cem": disguised(code, rng),
                "dan": other, "eve": disguised(other, rng)})
        self.assertIn("ann; bob; cem have nearly", note)

    def test_copies_of_a_solution_and_of_each_other_get_both_notes(self):
        code = shipped.solutions("2-election")["reference"]["election.c"]
        among, solution = self.notes({
            name: disguised(code, random.Random(name))
            for name in ("ann", "bob")})
        self.assertIn("ann; bob have nearly", among)
        self.assertIn("ann and bob resembles", solution)

    def test_a_copy_with_additions_is_found_whichever_name_is_first(self):
        code = invented(random.Random(1), 12)
        for lengths in (6, 12), (12, 6):
            self.assertTrue(near_copies.clusters({
                name: near_copies.Work.of(
                    "2-election", {"a.c": "".join(code[:length])}.copy, False)
                for name, length in zip("ab", lengths)}), lengths)

    def test_only_a_long_copy_may_lack_a_tenth_of_the_original(self):
        rng = random.Random(1)
        for length in 9, 27:
            common = invented(rng, length)
            found = near_copies.clusters({
                name: near_copies.Work.of("2-election", {"a.c": "".join(
                    common + invented(rng, length // 9))}.copy, False)
                for name in "ab"})
            self.assertEqual(bool(found), length == 27)

    def test_students_who_follow_the_recipes_get_no_note_but_copies_do(self):
        """HONEST_CLASSES=N measures the rates in docs/benchmarks.md."""
        count = int(os.environ.get("HONEST_CLASSES", 0))
        size = 100 if count else 30
        for steps in [STEPS, *([step] for step in STEPS if count)]:
            accused = found = 0
            for seed in range(count or 1):
                noted = self.noted(random.Random(seed), steps, size)
                found += sum(f"copy{at}" in noted for at in range(5))
                accused += sum(name.startswith("honest") for name in noted)
            if count:
                print(f"steps {' '.join(steps)}: {accused} of {count * size} "
                      f"honest, {found} of {5 * count} copies")
            self.assertLessEqual(accused, count)
            if steps[-1] >= "4c":
                self.assertEqual(found, 5 * (count or 1))

    def noted(self, rng, steps, size):
        """Who gets a note in a class with five more pairs, which copied."""
        sources = {f"honest{at}": election(rng, steps[at % len(steps)])
                   for at in range(size)}
        for at in range(5):
            code = election(rng, rng.choice(steps[-6:]))
            sources.update({f"source{at}": code,
                            f"copy{at}": disguised(code, rng)})
        shutil.rmtree(self.folder / "students", ignore_errors=True)
        self.submit(sources)
        twins = similarity.find(list(store.each(self.folder)), [])
        return {name for twin in twins for name in twin.folders}
