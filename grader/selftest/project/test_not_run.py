"""The runner of the self-tests never reports a plain success for work that the
time limit prevented, and lists what it could not run."""

import contextlib
import importlib.util
import io
import os
import pathlib
import shutil
import subprocess
import sys
import unittest

from paths import ROOT
from runner_copy import kit_without_tests

SPEC = importlib.util.spec_from_file_location(
    "selftest_runner", ROOT / "grader" / "selftest" / "run.py")
runner = sys.modules[SPEC.name] = importlib.util.module_from_spec(SPEC)
SPEC.loader.exec_module(runner)

# The CPU seconds of all slow files. To make room, remove waste or sample a
# matrix (support/full_run.py).
MAX_SLOW_S = 5363


def after_skipping(reason):
    tests = runner.Tests()
    with contextlib.redirect_stdout(io.StringIO()):
        tests.tell("test_x.py", {"passed": 1, "failed": {}, "cpu_s": 0.0,
                                 "skipped": [["test_x.X.test_y", reason]]},
                   seconds=0.0)
    return tests.failed, tests.skipped


def chosen(*arguments):
    return runner.chosen(runner.options().parse_args(arguments))


class NotRun(unittest.TestCase):
    def test_the_quick_and_the_slow_run_cover_every_file_once(self):
        self.assertCountEqual(chosen() + chosen("--slow"),
                              runner.HERE.glob("*/**/test_*.py"))

    def test_the_slow_files_stay_within_their_budget(self):
        total_s = sum(map(runner.slow_s, chosen("--slow")))
        self.assertLessEqual(total_s, MAX_SLOW_S)

    def test_make_test_fails_unless_all_tests_pass(self):
        top, subject = kit_without_tests(self)
        env = {**os.environ, "MAKEFLAGS": ""}
        recipe = subprocess.check_output(
            ["make", "-sn", "test"], cwd=ROOT, env=env, text=True)
        for body, summary in (("pass", "2 passed, 0 failed"),
                              ("self.fail()", "1 passed, 1 failed"),
                              ("os._exit(0)", "1 passed, 1 failed")):
            for name, code in ("a", "pass"), ("b", body):
                (subject / f"test_{name}.py").write_text(
                    "import os, unittest\nclass T(unittest.TestCase):\n"
                    f"    def test(self): {code}\n")
            shutil.rmtree(subject / "__pycache__", ignore_errors=True)
            done = subprocess.run(recipe.splitlines()[-1], shell=True, env=env,
                                  cwd=top, capture_output=True, text=True)
            self.assertEqual(
                (done.stdout.splitlines()[-1:], done.returncode),
                ([summary], int(body != "pass")), done.stderr)

    def test_a_directory_says_how_many_slow_files_it_leaves_out(self):
        def left_out(*arguments):
            return runner.left_out(runner.options().parse_args(arguments))

        slow = chosen("--slow", "sim/")
        self.assertEqual(left_out("sim/"), [
            f"{len(slow)} slow files in sim/; to include them, use "
            'ARGS="--all sim/"'])
        self.assertRegex(left_out("sim/", slow[0].stem)[0],
                         f"^{len(slow) - 1} slow")
        for arguments in ("--all", "sim/"), ("--slow", "sim/"), ("docs",), ():
            self.assertEqual(left_out(*arguments), [])

    def test_a_method_is_selected_and_an_empty_selection_fails(self):
        path, method = pathlib.Path(__file__), self._testMethodName
        for member in method, f"NotRun.{method}":
            self.assertEqual(runner.load(path, [member]).countTestCases(), 1)
        self.assertEqual(chosen(f"not_run.{method}", "not_run"), [path])
        with self.assertRaisesRegex(LookupError, "has no test test_a$"):
            runner.load(path, [method, "test_a"])
        with self.assertRaisesRegex(LookupError, "paths.py has no test"):
            runner.load(pathlib.Path("paths.py"), [""])

    def test_all_leaves_no_file_out(self):
        self.assertCountEqual(chosen("--all"),
                              runner.HERE.glob("*/**/test_*.py"))

    def test_a_file_past_the_time_limit_fails(self):
        tests = runner.Tests()
        tests.run([pathlib.Path("test_late.py")], ends_s=0.0)
        self.assertEqual(len(tests.failed), 1)
        self.assertIn("test_late.py: not run", tests.failed[0])

    def test_a_test_without_the_git_history_is_only_listed(self):
        self.assertEqual(after_skipping("needs the git history"),
                         ([], ["test_x.X.test_y: needs the git history"]))

    def test_a_test_without_its_optional_tool_is_only_listed(self):
        self.assertEqual(after_skipping("gdb is not installed"),
                         ([], ["test_x.X.test_y: gdb is not installed"]))
