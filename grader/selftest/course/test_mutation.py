"""How `make mutants` makes, names and accounts for mutants. test_new_lab.py
runs the command itself."""

import pathlib
import random
import re
import subprocess
import tempfile
import types
import unittest

from authoring.mutation import bench, summary, survivors
from authoring.mutation.memo import Memo
from authoring.mutation.operators import Source
from authoring.mutation.population import Population, mutants_in
from compiler import CC
from conclave.common.failure import GraderError
from paths import ROOT

SLOW = 3
SOURCE = """\
int total;
int sum(int a, int b)
{
    for (int i = 0; i < a - 1; i++)
        if (a && (b || i))
            continue;
        else
            total++;
    await_sync();
    total++;
    LOG("a", a < b);
    return -1;
}
"""
ENTRY = "- 0123abcd `a.c f: without g()` harmless: it only logs.\n"


def mutants(text=SOURCE):
    return mutants_in("1-a", "a.c", text)


class Operators(unittest.TestCase):
    def test_each_change_is_listed_once(self):
        self.assertEqual([one.change.summary for one in mutants().values()], [
            "from 1 in for (int i = 0; i < a - 1; i++)", "<= in i < a - 1",
            "without - 1 in i < a - 1",
            "await_sync() before for (int i = 0; i < a - 1; i++)",
            "without a &&", "without && (b || i)", "without b ||",
            "without || i", "without continue in if (a && (b || i))",
            "without total++", "without await_sync()",
            "total++ before await_sync()", "without total++ #2"])

    def test_mutants_differ_and_compile_like_the_probed_code(self):
        texts = [one.change.apply(SOURCE) for one in mutants().values()]
        self.assertEqual(len({SOURCE, *texts}), len(texts) + 1)
        program = "void await_sync(void); void LOG(char *, int);\n"
        for number, text in enumerate([*texts, Source(SOURCE).with_probes(0)]):
            program += text.replace("sum", f"sum{number}")
        subprocess.run([*CC, "-fsyntax-only", "-xc", "-"], input=program,
                       text=True, check=True)

    def test_names_survive_unrelated_edits(self):
        chance = random.Random(1)
        for _ in range(30):
            text = SOURCE.replace("    return", "    other();\n    return")
            text = "void first(void) { total++; }\n" + re.sub(
                " ", lambda _: chance.choice([" ", "\n", " /* a; */ "]), text)
            self.assertLess(set(mutants()), set(mutants(text)), text)

    def test_a_changed_statement_gets_new_names(self):
        changed = mutants(SOURCE.replace("b || i", "b || !i"))
        self.assertEqual(len(mutants().keys() - changed.keys()), 6)


class Files(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = pathlib.Path(directory.name)

    def read(self, data):
        path = self.root / survivors.path_of("1-a")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
        return survivors.read(self.root, "1-a")

    def test_a_bad_entry_is_refused_with_its_line(self):
        for entry, message in (
                (ENTRY, "already explained"),
                (ENTRY.replace("harmless", "hole"), "unknown class 'hole'"),
                (ENTRY.replace("it only logs.", ""), "write an entry as")):
            with self.assertRaisesRegex(GraderError, f"md:2: .*{message}"):
                self.read((ENTRY + entry).encode())

    def test_a_damaged_entry_is_read_or_refused(self):
        chance = random.Random(1)
        for _ in range(300):
            data = bytearray(ENTRY.encode())
            at = chance.randrange(len(data))
            data[at:at + chance.randrange(4)] = chance.randbytes(2)
            try:
                for entry in self.read(data).values():
                    self.assertEqual(entry.kind, "harmless")
            except GraderError as error:
                self.assertRegex(str(error), r"survivors.md:\d: ")

    def test_results_survive_an_interruption_at_any_byte(self):
        path = self.root / "results"
        Memo(path).put("first", 1)
        kept = path.stat().st_size
        Memo(path).put("second", 22)
        data = path.read_bytes()
        for size in range(kept, len(data)):
            path.write_bytes(data[:size])
            memo = Memo(path)
            self.assertEqual(memo.get("first", self.fail), 1)
            self.assertEqual(memo.get("second", lambda: 22), 22)


class Explanations(unittest.TestCase):
    def test_which_outcomes_fail_the_command(self):
        lab = types.SimpleNamespace(folder="1-a", through="",
                                    mutants=mutants())
        name = min(lab.mutants)
        for verdict, accepted in (
                (bench.GRADED, [None]), (bench.CHECK, [None]),
                (bench.HIDDEN, ["elsewhere"]), (bench.ERROR, []),
                (bench.SURVIVED, ["harmless", "elsewhere"]),
                (bench.SAME_CODE, [None, "harmless", "elsewhere"])):
            for kind in None, "harmless", "elsewhere":
                entry = survivors.Explanation("file:1", "", kind)
                problems = summary.problems(lab, {name: entry} if kind else {},
                                            {name: bench.Outcome(verdict)})
                self.assertEqual(not problems, kind in accepted,
                                 (verdict, kind))
        self.assertTrue(summary.problems(lab, {"00000000": entry}, {}))

    def test_each_explanation_names_a_mutant_of_the_solution(self):
        for path in ROOT.glob(survivors.path_of("*")):
            folder = path.parent.name
            with self.subTest(folder):
                self.assertEqual([], summary.problems(
                    Population(ROOT, folder), survivors.read(ROOT, folder),
                    {}))
