"""Lab 1's safety rules apply to a retry that takes a new sequence number, to
a second execution and to a wrong reply, and never to an unfinished lab."""

import pathlib
import tempfile
import unittest

import graded
from authoring import c_edits
from conclave.bugs import planted
from conclave.course import course_file, discover, syllabus
from paths import ROOT
from task_cuts import reference_tasks

SLOW = 26
FOLDER = "1-rpc"
TESTS = ["rpc/same_operation", "rpc/exactly_once", "rpc/every_ending"]
RENUMBER = ("retry.c in await_attempts: if (bound_ms > RETRY_CAP_MS) => "
            "if (attempt->sequence && {}) "
            "((struct rpc_call *)attempt)->sequence++; "
            "if (bound_ms > RETRY_CAP_MS)")
SERVER_TESTS = ["rpc/remembered", "rpc/duplicate_waits", "rpc/table_full",
                "rpc/busy_is_kept"]
UNSAFE_BUGS = (
    ("timeout-not-remembered", "remembered", "executes_once"),
    ("retry-executed-twice", "table_full", "executes_once"),
    ("duplicate-runs-beside", "busy_is_kept", "executes_once"),
    ("own-call-without-sequence", "exactly_once", "executes_once"),
    ("large-reply-not-saved", "table_full", "true_replies"),
    ("arrival-order", "any_order", "true_replies"),
)


def with_bug(name):
    bug = planted.load(ROOT / "solution" / "bugs" / FOLDER / f"{name}.patch")
    with tempfile.TemporaryDirectory() as work:
        planted.plant(bug, ROOT, pathlib.Path(work))
        return {path.name: path.read_text()
                for path in pathlib.Path(work, FOLDER).iterdir()}


def violated_rules(files, tests=TESTS):
    with tempfile.TemporaryDirectory() as work:
        directory = pathlib.Path(work, FOLDER)
        directory.mkdir()
        for name, text in files.items():
            (directory / name).write_text(text)
        results = graded.results("--submission", work, "--world", "sim",
                                 "--no-memory-checks", labs=tests)
    assert all(test["status"] != "not_built" for test in results)
    return {test["violated"] for test in results if test["violated"]}


class Rules(unittest.TestCase):
    def test_a_new_number_after_any_failed_attempt_violates_the_rule(self):
        files = reference_tasks(FOLDER).after("10c")
        for condition in ("outcome == RPC_REFUSED", "outcome == RPC_TIMEOUT",
                          "outcome == RPC_UNREACHABLE",
                          "bound_ms == 16 * RETRY_BASE_MS"):
            with self.subTest(condition):
                edited = c_edits.apply(files, RENUMBER.format(condition))
                self.assertIn("call_numbers", violated_rules(edited))

    def test_a_second_execution_or_a_wrong_reply_violates_a_rule(self):
        for name, test, rule in UNSAFE_BUGS:
            with self.subTest(name):
                rules = violated_rules(with_bug(name), [f"rpc/{test}"])
                self.assertEqual(rules, {rule})

    def test_unfinished_code_violates_no_rule(self):
        for step in "8b", "9a", "9b", "9c", "10a", "10b":
            with self.subTest(step):
                files = reference_tasks(FOLDER).after(step)
                has_table = step in ("10a", "10b")
                tests = TESTS + SERVER_TESTS if has_table else TESTS
                self.assertEqual(violated_rules(files, tests), set())

    def test_a_course_has_the_deduction_only_if_it_tests_the_rule(self):
        lab, = (course for course in discover.load_all(ROOT / "labs")
                if course.lab.name == "rpc")
        for keys, percent in (("", 15), ("parts = warmup A", 0),
                              ("through = rpc/grow-pauses", 0),
                              ("through = rpc/number-operations", 15),
                              ("drop = same_operation", 15)):
            with self.subTest(keys), tempfile.TemporaryDirectory() as work:
                path = pathlib.Path(work, "course.ini")
                path.write_text(f"[lab rpc]\n{keys}\n")
                assigned, = syllabus.apply(course_file.read(path, ROOT), [lab])
                self.assertEqual(assigned.lab.safety_percent, percent)
