"""The runner of the self-tests never reports a plain success for work that the
time limit or a missing git history prevented."""

import contextlib
import importlib.util
import io
import pathlib
import sys
import unittest

from paths import ROOT

SPEC = importlib.util.spec_from_file_location(
    "selftest_runner", ROOT / "grader" / "selftest" / "run.py")
runner = sys.modules[SPEC.name] = importlib.util.module_from_spec(SPEC)
SPEC.loader.exec_module(runner)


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
                              runner.HERE.rglob("test_*.py"))

    def test_released_options_leave_no_file_out(self):
        self.assertCountEqual(chosen("--all", "--since", "HEAD", "--rotate"),
                              runner.HERE.rglob("test_*.py"))

    def test_a_file_past_the_time_limit_fails(self):
        tests = runner.Tests()
        tests.run([pathlib.Path("test_late.py")], ends_s=0.0)
        self.assertEqual(len(tests.failed), 1)
        self.assertIn("test_late.py: not run", tests.failed[0])

    def test_a_test_without_the_git_history_fails(self):
        self.assertEqual(after_skipping("needs the git history"),
                         (["test_x.X.test_y"], []))

    def test_a_test_without_its_optional_tool_is_only_listed(self):
        self.assertEqual(after_skipping("gdb is not installed"),
                         ([], ["test_x.X.test_y: gdb is not installed"]))
