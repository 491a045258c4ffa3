"""Each student-written statement of the reference solution is run by a public
test of its own lab, or has a reason in solution/unreached.md."""

import io
import unittest

from conclave.bugs import coverage
from conclave.reports.report import Report
from full_run import IS_FULL
from paths import ROOT

SLOW = 26


def run(*arguments):
    output = io.StringIO()
    status = coverage.run(ROOT, coverage._parse(arguments), Report(output))
    return status, output.getvalue()


class Coverage(unittest.TestCase):
    def test_no_statement_is_unreached_without_a_reason(self):
        labs = [] if IS_FULL else ["election", "replication", "register"]
        status, text = run("--quick", *labs)
        self.assertEqual(status, 0, text)

    def test_one_test_leaves_statements_unreached(self):
        status, text = run("register/stores")
        self.assertEqual(status, 1, text)
        self.assertRegex(text, r"coordinator.c:\d+ await_register_set: ")
        self.assertNotIn("await_local_write", text)
