"""A model answer is the step's partial solution, laid out as normal code."""

import functools
import re
import shutil
import subprocess
import unittest

from authoring import model
from authoring.c_edits import words
from authoring.partial import Partial
from conclave.common import c_source
from conclave.course import tasks
from conclave.learn import model_page, route
from conclave.learn.model import Answer
from full_run import IS_FULL
from paths import ROOT

SLOW = 11


@functools.lru_cache(maxsize=None)
def lab(folder):
    return Partial(ROOT / "solution" / folder)


@functools.lru_cache(maxsize=None)
def answer(folder, label):
    return Answer(*model.answer(lab(folder), label))


def page(folder, label):
    task = lab(folder).tasks[lab(folder).labels.index(label)]
    return "\n".join(line.text for line in model_page.lines(
        route.Step(task, folder, (), ()), answer(folder, label)))


def steps():
    for path in sorted(ROOT.glob("labs/*/tasks.ini")):
        for task in lab(path.parent.name).tasks[::1 if IS_FULL else 8]:
            yield path.parent.name, task


def defined_in(source):
    """The functions, structs and macros."""
    return {*c_source.functions_in(source),
            *re.findall(r"(?m)^(?:struct|enum) (\w+) {", source),
            *re.findall(r"(?m)^#define (\w+)", source)}


def starts_of_statements(source):
    """The indentation and first character of each line after ; { or }."""
    return re.findall(r"(?:;|\) {|\n{|\n *})\s*\n( *[\w}])",
                      c_source.without_comments(source))


class Answers(unittest.TestCase):
    def test_the_code_is_the_partial_solution_and_new_names_are_marked(self):
        for folder, task in steps():
            before = lab(folder).before(task.label)
            after = answer(folder, task.label).after
            marked = words("\n".join(re.findall(
                r"(?m)^\+ (.*?)(?:/\*|$)", page(folder, task.label))))
            self.assertEqual(bool(marked), bool(task.code), task.id)
            for file, source in lab(folder).after(task.label).items():
                self.assertEqual(words(after[file]), words(source), task.id)
                self.assertNotRegex(after[file], r" \n|\n\n\n|SOLUTION|// \|")
                self.assertLessEqual(
                    set(words(source)) - set(words(before[file])), set(marked),
                    task.id)

    def test_an_answer_defines_every_name_that_the_skeleton_lacks(self):
        for folder, task in [("1-rpc", lab("1-rpc").tasks[3]), *steps()]:
            shown = page(folder, task.label)
            hint = tasks.hints(ROOT / "labs" / folder, task)[0]
            self.assertIn(hint.split()[0], shown.splitlines()[2], task.id)
            for file, source in answer(folder, task.label).after.items():
                code = "\n".join(re.findall(r"(?m)^[+ ] (.*)", "".join(
                    re.findall(rf"(?s)\n{folder}/{file}\n(.*?)(?=\n[^\n +]|$)",
                               shown))))
                skeleton = (ROOT / "labs" / folder / file).read_text()
                needed = set(words(code)) - set(words(skeleton))
                needed.update(name for place, name in task.code
                              if place == file)
                self.assertLessEqual(needed & defined_in(source),
                                     defined_in(code), task.id)

    def test_no_earlier_form_has_dead_code_or_a_wrapping_wait(self):
        """The simulator's clock stands still within an upcall, so no check
        fails if code subtracts a fresh reading from a deadline."""
        for path in ROOT.glob("labs/*/tasks.ini"):
            partial = lab(path.parent.name)
            for label in partial.labels:
                for file, source in partial.after(label).items():
                    self.assertEqual(re.findall(
                        r"(?:if|while) \(false\)|- node_now_us\(\)", source),
                        [], f"{file} at step {label}")

    @unittest.skipUnless(shutil.which("clang-format-22"),
                         "needs clang-format-22")
    def test_statements_start_where_clang_format_puts_them(self):
        for folder, task in steps():
            for file in dict(task.code):
                source = answer(folder, task.label).after[file]
                formatted = subprocess.check_output(
                    ["clang-format-22", "--assume-filename=step.c"],
                    input=source, text=True, cwd=ROOT)
                self.assertEqual(starts_of_statements(source),
                                 starts_of_statements(formatted), task.id)

    def test_a_comment_comes_with_the_code_that_it_describes(self):
        self.assertIn("Figure 8", page("3-replication", "7a"))
        for comment in "A table finds", "NULL: a PING", "A call that waits":
            self.assertNotIn(comment, answer("1-rpc", "3a").after["rpc.c"])
            self.assertIn(comment, answer("1-rpc", "13a").after["rpc.c"])
