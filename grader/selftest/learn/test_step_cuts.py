"""The partial solutions hold what the screens ask for, and nothing else."""

import functools
import pathlib
import random
import shutil
import tempfile
import unittest

from authoring import c_edits
import step_mutants
from authoring.c_edits import BadEdit, words
from conclave.course import discover
from paths import ROOT
from task_cuts import MAX_LINES, Tasks

SLOW = 31
ELECTIVE_LINES = 70
SOURCE = """// BEGIN SOLUTION:
#define LIMIT 3
enum mode { IDLE, BUSY };
static struct { int count; enum mode mode; /* why */ } state;
static int twice(int n);
static int twice(int n) { return 2 * majority(n); }
// END SOLUTION
int first(int n)
{
    // BEGIN SOLUTION: return 0;
    if (n > LIMIT) { if (n) { state.mode = BUSY; } n = twice(n); }
    return state.count + n;
    // END SOLUTION
}
int second(void)
{
    // BEGIN SOLUTION: return 0;
    return 7;
    // END SOLUTION
}
"""
TABLE = "[2]\na.c = first\n[1]\na.c = first second\nuses = majority\n"
RULE = "1 a.c in first: if (n > LIMIT)\n  { ... } =>\n"


@functools.lru_cache(maxsize=None)
def labs():
    """The cuts of each lab, and whether it is an elective."""
    labs = []
    for course in discover.load_all(ROOT / "labs"):
        cuts = Tasks(ROOT / "solution" / course.lab.folder)
        labs.append((cuts, course.lab.elective))
    return labs


class Labs(unittest.TestCase):
    def test_each_step_changes_exactly_what_its_screen_names(self):
        for cuts, _ in labs():
            with self.subTest(cuts.lab.name):
                self.assertEqual(list(cuts.faults()), [])

    def test_each_new_function_is_described(self):
        for cuts in (one for one, is_elective in labs() if not is_elective
                     or any(task.uses for task in one.tasks)):
            with self.subTest(cuts.lab.name):
                self.assertEqual(list(cuts.undescribed()), [])

    @unittest.skipUnless(shutil.which("clang-format-22"),
                         "clang-format-22 is not installed")
    def test_nine_in_ten_steps_are_small(self):
        for is_elective, limit in (False, MAX_LINES), (True, ELECTIVE_LINES):
            sizes = {task.id: cuts.size(task.label)
                     for cuts, elective in labs() if elective == is_elective
                     for task in cuts.tasks if task.code}
            large = {name: size for name, size in sizes.items()
                     if size > limit}
            self.assertLessEqual(len(large), len(sizes) / 10, large)

    def test_each_fault_fits_its_step(self):
        for cuts, _ in labs():
            for one in step_mutants.of_lab(cuts):
                with self.subTest(one.name):
                    self.assertNotEqual(one.planted_in(cuts, one.step),
                                        cuts.after(one.step))


class SmallLab(unittest.TestCase):
    def cuts(self, table=TABLE, rules=RULE):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-cuts-"))
        self.addCleanup(shutil.rmtree, top)
        for name, text in (
                ("labs/0-a/README.md", "**Task 2: A.**\n\n**Task 1: B.**\n"),
                ("labs/0-a/tasks.ini", table), ("solution/0-a/a.c", SOURCE),
                ("solution/0-a/tasks", rules)):
            (top / name).parent.mkdir(parents=True, exist_ok=True)
            (top / name).write_text(text)
        return Tasks(top / "solution/0-a")

    def test_nothing_appears_before_a_step_uses_it(self):
        cuts = self.cuts()
        self.assertEqual(words(cuts.after("2")["a.c"]), words("""
            static struct { int count; } state;
            int first(int n) { return state.count + n; }
            int second(void) { return 0; }"""))
        self.assertEqual([*cuts.faults(), *cuts.undescribed()], [])

    def test_a_screen_that_differs_from_its_step_is_noticed(self):
        for omitted, rules, fault in (
                (" second", RULE, "no task writes this in a.c: int second"),
                ("first ", RULE, "task 1 changes first in a.c"),
                ("", "", "task 1 lists first, but does not change it"),
                ("majority", RULE, "[1] lacks: uses = majority")):
            cuts = self.cuts(TABLE.replace(omitted, ""), rules)
            self.assertIn(fault, str([*cuts.faults(), *cuts.undescribed()]))

    def test_a_rule_that_does_not_fit_is_an_error(self):
        for rule, cause in (("1 a.c return =>", "3 times"),
                            ("1 a.c in second: n =>", "0 times"),
                            ("1 a.c third: return;", "0 times"),
                            ("1 b.c n =>", "expected a C file"),
                            ("3 a.c n =>", "no task 3")):
            with self.assertRaisesRegex(BadEdit, cause):
                self.cuts(rules=rule)

    def test_any_rule_is_refused_or_stays_in_its_function(self):
        rng, applied = random.Random(1), 0
        pieces = [*"(){};n\"\n", "...", "...", "if", "return", "/*", "=>"]
        for _ in range(1500):
            old = " ".join(rng.choices(pieces, k=rng.randrange(5)))
            try:
                text = c_edits.apply({"a.c": SOURCE},
                                     f"a.c in first: {old} =>")["a.c"]
            except BadEdit:
                continue
            applied += 1
            self.assertTrue(text.startswith(SOURCE.partition("int first")[0]))
            self.assertTrue(text.endswith(SOURCE.partition("int second")[2]))
        self.assertGreater(applied, 10)

    def test_a_bug_moves_only_to_a_step_that_has_its_line(self):
        early = self.cuts().after("2")["a.c"]
        self.assertEqual(
            words(c_edits.transplant(SOURCE, SOURCE.replace("+", "-"), early)),
            words(early.replace("+", "-")))
        with self.assertRaises(BadEdit):
            c_edits.transplant(SOURCE, SOURCE.replace("n >", "n <"), early)
