"""Lab 1's safety rule applies to a retry that takes a new sequence number,
and never to a lab that is only unfinished."""

import pathlib
import tempfile
import unittest

import graded
from authoring import c_edits
from conclave.course import course_file, discover, syllabus
from paths import ROOT
from task_cuts import reference_tasks

SLOW = 17
FOLDER = "1-rpc"
TESTS = ["rpc/same_operation", "rpc/exactly_once", "rpc/every_ending"]
RENUMBER = ("retry.c in await_attempts: if (bound_ms > RETRY_CAP_MS) => "
            "if (attempt->sequence && {}) "
            "((struct rpc_call *)attempt)->sequence++; "
            "if (bound_ms > RETRY_CAP_MS)")


def violated_rules(files):
    with tempfile.TemporaryDirectory() as work:
        directory = pathlib.Path(work, FOLDER)
        directory.mkdir()
        for name, text in files.items():
            (directory / name).write_text(text)
        results = graded.results("--submission", work, "--world", "sim",
                                 "--no-memory-checks", labs=TESTS)
    assert all(test["status"] != "not_built" for test in results)
    return {test["violated"] for test in results if test["violated"]}


class CallNumbers(unittest.TestCase):
    def test_a_new_number_after_any_failed_attempt_violates_the_rule(self):
        files = reference_tasks(FOLDER).after("10c")
        for condition in ("outcome == RPC_REFUSED", "outcome == RPC_TIMEOUT",
                          "outcome == RPC_UNREACHABLE",
                          "bound_ms == 16 * RETRY_BASE_MS"):
            with self.subTest(condition):
                edited = c_edits.apply(files, RENUMBER.format(condition))
                self.assertEqual(violated_rules(edited), {"call_numbers"})

    def test_unfinished_code_violates_no_rule(self):
        for step in "8b", "9a", "9b", "9c", "10a", "10b":
            with self.subTest(step):
                files = reference_tasks(FOLDER).after(step)
                self.assertEqual(violated_rules(files), set())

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
