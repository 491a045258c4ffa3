"""A first build compiles only what its command needs, and is never silent.
The compiler of these tests fails on the kit's files, so nothing is built."""

import os
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

from compiler import CC
from conclave.common.first_build import NOTICE
from paths import ROOT

SLOW = 8
COMPILER = """#!/bin/sh
case " $* " in *" -c grader/"*|*" -c handout/"*)
    echo "compiling $*" >>{log}; exit 1;;
esac
exec {cc} "$@"
"""
REAL_RUN = "election", "--world", "real", "--replay", "leader_cut_off:1"


class FirstBuild(unittest.TestCase):
    def setUp(self):
        top = tempfile.TemporaryDirectory()
        self.addCleanup(top.cleanup)
        self.top = pathlib.Path(top.name)
        self.log = self.top / "log"
        compiler = self.top / "cc"
        compiler.write_text(COMPILER.format(log=self.log, cc=shlex.join(CC)))
        compiler.chmod(0o755)
        self.env = {**os.environ, "CC": str(compiler), "CONCLAVE_CACHE": "",
                    "BUILD": str(self.top / "build")}

    def output(self, *command):
        """The command's output and the compiler's calls, in their order."""
        with self.log.open("a") as log:
            subprocess.run(command, cwd=ROOT, env=self.env, stdout=log,
                           stderr=log)
        return self.log.read_text()

    def students_labs(self):
        for lab in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / lab, self.top / "labs" / lab)
        return str(self.top / "labs")

    def test_a_real_run_of_the_reference_needs_no_simulator_or_checker(self):
        self.env["GIT_DIR"] = str(self.top)  # Uncommitted edits do not count.
        text = self.output("grader/grade", "--solution", *REAL_RUN)
        self.assertIn("-c grader/proxy/", text)
        self.assertNotRegex(text, "-c grader/(sim|linear)/")

    def test_a_students_code_still_gets_the_check_of_its_libc_calls(self):
        text = self.output("grader/grade", "--submission",
                           self.students_labs(), *REAL_RUN)
        self.assertIn("-c grader/sim/commands/symbols.c", text)
        self.assertLess(text.index(NOTICE), text.index("compiling"))
        self.assertEqual(text.count(NOTICE), 1)

    def test_the_demo_needs_no_checker(self):
        text = self.output("make", "-s", "demo")
        self.assertIn("-c grader/proxy/", text)
        self.assertNotIn("-c grader/linear/", text)

    def test_a_piped_make_learn_announces_the_build(self):
        text = self.output("grader/learn", "rpc", "--check", "--submission",
                           self.students_labs())
        self.assertEqual(text.count(NOTICE), 1)

    def test_a_build_without_the_tools_is_announced_too(self):
        text = self.output(sys.executable, "-c", """if True:
            import pathlib, sys
            sys.path.append("grader")
            from conclave.course import discover
            from conclave.submissions.build import Builder
            root = pathlib.Path.cwd()
            lab = discover.load_all(root / "labs", ["rpc"])[0].lab
            Builder(root, root).reference_objects(lab, root / "solution/1-rpc")
            """)
        self.assertEqual(text, NOTICE + "\n")

    def test_make_workspace_says_what_it_does_before_it_packs(self):
        text = self.output("env", "PYTHONPATH=grader", sys.executable, "-c",
                           "from packing import workspace as w;"
                           "w.create = lambda *_: exit(); w.main()", "labs2")
        self.assertEqual(text, "Creating your workspace in labs2.\n")

    def test_a_later_build_is_not_announced(self):
        self.env = dict(os.environ)
        text = self.output("grader/grade", "--solution", "rpc/echo",
                           "--world", "sim")
        self.assertIn("rpc/echo", text)
        self.assertNotIn(NOTICE, text)
