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
from conclave.learn import model_page, route
from conclave.learn.model import Answer
from full_run import IS_FULL
from paths import ROOT

SLOW = 10


@functools.lru_cache(maxsize=None)
def lab(folder):
    return Partial(ROOT / "solution" / folder)


@functools.lru_cache(maxsize=None)
def answer(folder, label):
    partial = lab(folder)
    return Answer(model.files(partial, partial.before(label)),
                  model.files(partial, partial.after(label)))


def page(folder, label):
    task = lab(folder).tasks[lab(folder).labels.index(label)]
    return "\n".join(line.text for line in model_page.lines(
        route.Step(task, folder, (), ()), answer(folder, label)))


def steps():
    for path in sorted(ROOT.glob("labs/*/tasks.ini")):
        for task in lab(path.parent.name).tasks[::1 if IS_FULL else 8]:
            yield path.parent.name, task


def starts_of_statements(source):
    """The indentation and first character of each line after ; { or }."""
    return re.findall(r"(?:;|\) {|\n{|\n *})\s*\n( *[\w}])",
                      c_source.without_comments(source))


class Answers(unittest.TestCase):
    def test_the_code_is_the_partial_solution_and_new_names_are_marked(self):
        for folder, task in steps():
            before, after = answer(folder, task.label)
            marked = words("\n".join(re.findall(
                r"(?m)^\+ (.*?)(?:/\*|$)", page(folder, task.label))))
            self.assertEqual(bool(marked), bool(task.code), task.id)
            for file, source in lab(folder).after(task.label).items():
                self.assertEqual(words(after[file]), words(source), task.id)
                self.assertNotRegex(after[file], r" \n|\n\n\n|SOLUTION|// \|")
                self.assertLessEqual(
                    set(words(source)) - set(words(before[file])), set(marked),
                    task.id)

    @unittest.skipUnless(shutil.which("clang-format"), "needs clang-format")
    def test_statements_start_where_clang_format_puts_them(self):
        for folder, task in steps():
            for file in dict(task.code):
                source = answer(folder, task.label).after[file]
                formatted = subprocess.check_output(
                    ["clang-format", "--assume-filename=step.c"], input=source,
                    text=True, cwd=ROOT)
                self.assertEqual(starts_of_statements(source),
                                 starts_of_statements(formatted), task.id)

    def test_a_comment_comes_with_the_code_that_it_describes(self):
        self.assertIn("Figure 8", page("3-replication", "7a"))
        for comment in "A table finds", "NULL: a PING", "A call that waits":
            self.assertNotIn(comment, answer("1-rpc", "3a").after["rpc.c"])
            self.assertIn(comment, answer("1-rpc", "13a").after["rpc.c"])
