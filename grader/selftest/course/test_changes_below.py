"""A step that asks for a change in an earlier lab fails without it."""

import shutil
import subprocess
import sys
import unittest

import planted_stacks
from conclave.bugs import planted
from full_run import IS_FULL
from paths import ROOT

SLOW = 4
# A bug in an earlier lab, and the check of membership/1 that catches it.
BUGS = {"spare-stands": "may_lead_is_called",
        "outsider-votes-for-itself": "voters_are_counted",
        "all-nodes-counted": "voters_are_counted",
        "leaver-counts-itself": "voters_are_counted",
        "lease-counts-spares": "voters_are_counted",
        "lease-of-the-first-voters": "voters_are_counted"}
LABS = planted_stacks.WORK / "changes-below"


class ChangesBelow(unittest.TestCase):
    def test_the_first_step_of_membership(self):
        for name, check in list(BUGS.items())[:None if IS_FULL else 1]:
            with self.subTest(name):
                patch = ROOT / f"solution/bugs/9-membership/{name}.patch"
                planted.plant(planted.load(patch), ROOT, LABS)
                found = planted_stacks.grade(LABS, f"membership/{check}",
                                             "--no-memory-checks")
                self.assertEqual(found.test, f"membership/{check}")

    def test_a_correct_variant_is_graded_with_the_earlier_labs(self):
        done = subprocess.run(
            [sys.executable, "-m", "conclave.bugs.soak",
             "membership/stages_below", "--secrets=1", "--variant-secrets=0",
             "--seeds=1"],
            cwd=ROOT / "grader", capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertIn("0 of 1 results failed", done.stdout)

    def test_the_step_of_transactions_that_locks_keys(self):
        """Lab 5 reads first, and confirms its leadership afterwards."""
        for lab in ROOT.glob("solution/[0-9]*-*"):
            shutil.copytree(lab, LABS / lab.name, dirs_exist_ok=True)
        path = LABS / "5-kv/execute.c"
        text = path.read_text().replace("if (!lease_holds())", "if (false)")
        path.write_text(text.replace(
            "    /* Reads have no effect",
            "    if (proposed == PROPOSED_OK)\n"
            "        proposed = await_leadership();\n"
            "    /* Reads have no effect"))
        found = planted_stacks.grade(LABS, "transactions/read_during_abort",
                                     "--no-memory-checks")
        self.assertEqual(found.test, "transactions/read_during_abort")
