"""The search for an earlier lab's bug uses only the student's solutions."""

import re
import shutil
import unittest

from compiler import CC
from learner import Workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 18
NAMED = "The bug is probably in your 1-rpc"


class Sources(unittest.TestCase):
    def test_a_connected_kit_or_supplied_objects_are_needed(self):
        work = Workspace(self.addCleanup)
        share_objects(work.home)
        work.env.update(CONCLAVE_SUSPECTS="1", CONCLAVE_MEMORY_CHECKS="0",
                        CONCLAVE_STEPS="0")
        for lab in "1-rpc", "2-election":
            for path in ROOT.glob(f"solution/{lab}/*.c"):
                shutil.copy(path, work.home / "labs" / lab)
        retry = work.home / "labs/1-rpc/retry.c"
        text, count = re.subn(r"return await_next_server\(\(struct .*",
                              "return RPC_FAILED;", retry.read_text())
        self.assertEqual(count, 1)
        retry.write_text(text)

        def grade(*args, status=1):
            output = work.run("grader/grade", "election/grants_a_vote",
                              "--world=sim", *args, status=status)
            return " ".join(output.split())

        self.assertIn(NAMED, grade())
        self.assertNotIn("probably", grade("--processes"))
        build = work.home / "build/release"
        self.assertEqual(
            {path.is_symlink() for path in build.glob("model/*/*")}, {True})
        self.assertEqual(list(build.glob("*-mixed")), [])

        (work.home / ".model/kit").unlink()
        self.assertNotIn("probably", grade())

        supplied = work.home / "reference/1-rpc"
        shutil.copytree(build / "reference/obj/1-rpc", supplied,
                        ignore=shutil.ignore_patterns("*.d"))
        (supplied / "machine").write_text(work.run(*CC, "-dumpmachine"))
        self.assertIn(f"(with your earlier labs) {NAMED}", grade(status=0))
