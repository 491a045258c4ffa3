"""All solutions are in solution/, and every command of the staff closes it."""

import ast
import functools
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import system_python
from conclave.course import kit
from packing import tracked
from paths import ROOT, SOLVED
from staff_server import EVERYONE, INSTRUCTOR, STUDENT, readable

SLOW = 12
SEQUENCE = 30  # tokens; shorter ones are often idioms
STATEMENTS = 4  # in a function that counts as an answer
TOKEN = re.compile(r"\w+|[^\w\s]")
COMMENT = re.compile(r"(?s)/\*.*?\*/|//[^\n]*")
FUNCTION = re.compile(r"(?ms)^(?:static )?(\w[^\n;{}]*?\w\()([^;{}]*)\)\n"
                      r"\{\n(.*?)^\}")


def code_in(name, text):
    """The tokens of a C file, of a patch's new side, or of Python strings."""
    if name.endswith(".py"):
        strings = [node for node in ast.walk(ast.parse(text)) if isinstance(
            node, ast.Constant) and isinstance(node.value, str)]
        strings.sort(key=lambda node: (node.lineno, node.col_offset))
        text = "\n".join(node.value for node in strings)
    text = re.sub(r"(?m)^\+|^-.*|^#include.*", "", text)
    return TOKEN.findall(COMMENT.sub("", text))


def sequences(tokens):
    """Without braces, which are a matter of style."""
    tokens = [token for token in tokens if token not in "{}"]
    return set(zip(*(tokens[start:] for start in range(SEQUENCE))))


def sequences_in(paths):
    return set().union(*(sequences(code_in(path.name, path.read_text()))
                         for path in paths))


@functools.cache
def secret_sequences():
    solved = [*ROOT.glob("solution/[0-9]*/*.c"), *SOLVED.rglob("*.c"),
              *ROOT.glob("solution/right/*/*/*/*.c"), *SOLVED.glob("*.py")]
    return sequences_in(solved) - sequences_in(ROOT.glob("labs/*/*.[ch]"))


@functools.cache
def stubs():
    """Matches the start of each function that students write, if the first
    parameter has the skeleton's type. Names of one word are too common."""
    heads = set()
    for path in ROOT.glob("labs/*/*.c"):
        for head, parameters, body in FUNCTION.findall(path.read_text()):
            if "Your code here" in body and "_" in head.split()[-1]:
                first = TOKEN.findall(parameters.split(",")[0])
                tokens = [*TOKEN.findall(head), *(first[:-1] or first)]
                heads.add(re.escape(" ".join(tokens)))
    return re.compile(rf"\b(?:{'|'.join(sorted(heads))}) [^;{{}}]*?\) \{{")


def statements_of_body(tokens):
    depth, count = 1, 0
    for token in tokens:
        depth += (token == "{") - (token == "}")
        count += token == ";"
        if not depth:
            return count
    return 0


def giveaways(name, text):
    """Yields code that a solution has too, and stubs that are filled in."""
    tokens = code_in(name, text)
    for sequence in sorted(sequences(tokens) & secret_sequences())[:1]:
        yield " ".join(sequence)
    code = " ".join(tokens)
    for head in stubs().finditer(code):
        if statements_of_body(code[head.end():].split()) >= STATEMENTS:
            yield head[0]


class Elsewhere(unittest.TestCase):
    def test_no_file_of_the_staff_has_a_solution(self):
        """Packing checks the files that students get."""
        found = {}
        for name in set(tracked.tracked(ROOT)) - set(kit.student_files(ROOT)):
            if not name.startswith("solution/"):
                text = (ROOT / name).read_text(errors="replace")
                if ";" in text and (code := list(giveaways(name, text))):
                    found[name] = code
        self.assertEqual(found, {}, "move this code to solution/selftest/")

    def test_a_solution_is_found_in_every_form(self):
        reference = (ROOT / "solution/3-replication/follower.c").read_text()
        part = reference.splitlines()[-25:]
        own_design = ("void election_saw_term(uint64_t t) {"
                      + "step();" * STATEMENTS + "}")
        for name, text in (
                ("a.c", "\n".join(part)), ("a.py", f"LINES = {part!r}"),
                ("a.patch", "\n-old();\n+".join(part)), ("a.md", own_design),
                ("a.py", f"CODE = {own_design!r}")):
            self.assertTrue(list(giveaways(name, text)), text)
        stub = "void election_saw_term(uint64_t t) { abort(); }"
        self.assertEqual(list(giveaways("a.c", stub)), [])


# Most fail at once, which must not keep them from closing the solutions.
COMMANDS = ("grade-class --report none", "bake-off none --lab rpc",
            "grade --official --version", "-m packing course",
            "-m authoring")
WITH_COURSE = "grade --version", "-m packing.workspace . --from none"


@unittest.skipUnless(os.geteuid() == 0, "needs root, to act as other users")
class Commands(unittest.TestCase):
    def setUp(self):
        system_python.require_open_to_others()
        self.kit = pathlib.Path(tempfile.mkdtemp(prefix="cv-", dir="/tmp"))
        self.addCleanup(shutil.rmtree, self.kit)
        for name in "grader", "handout", "labs/1-rpc":
            shutil.copytree(ROOT / name, self.kit / name,
                            ignore=shutil.ignore_patterns("selftest"))
        self.private = [self.kit / name / "file"
                        for name in ("solution", ".git", "build")]
        for path in self.private:
            path.parent.mkdir()
            path.touch()
        subprocess.run(["chmod", "-R", "a+rX", self.kit], check=True)
        subprocess.run(["chown", "-R", str(INSTRUCTOR), self.kit], check=True)

    def readable_after(self, line):
        for path in self.private:
            path.parent.chmod(0o755)
        self.assertEqual(readable(STUDENT, self.private), self.private)
        command = line if line.startswith("-m") else f"grader/{line}"
        done = subprocess.run(
            [sys.executable, *command.split()], cwd=self.kit, user=INSTRUCTOR,
            group=EVERYONE, extra_groups=[], text=True, capture_output=True,
            env={"PATH": os.environ["PATH"], "PYTHONPATH": "grader"})
        self.assertNotIn("Traceback", done.stderr)
        return readable(STUDENT, self.private)

    def test_every_command_of_the_staff_closes_the_solutions(self):
        for line in COMMANDS:
            self.assertEqual(self.readable_after(line), [], line)
        self.assertEqual(self.readable_after(WITH_COURSE[0]), self.private)
        (self.kit / "course.ini").write_text("[course]\n")
        for line in WITH_COURSE:
            self.assertEqual(self.readable_after(line), [], line)


class Listed(unittest.TestCase):
    def test_no_command_of_the_staff_is_missing_above(self):
        given = {*kit.student_files(ROOT), *kit.HUNT}
        programs = {path.name for path in (ROOT / "grader").iterdir()
                    if path.is_file() and f"grader/{path.name}" not in given
                    and 'launch.run("' in path.read_text()}
        programs.update(re.findall(
            r"-m (\w+)", (ROOT / "grader/packing/instructor.mk").read_text()))
        tried = {line.removeprefix("-m ").split()[0] for line in COMMANDS}
        self.assertEqual(programs - tried, set())
        self.assertIn("grade-class", programs)
