"""The self-tests do not depend on how they are started, and their runner says
what it is doing and what it cost."""

import contextlib
import io
import os
import re
import signal
import subprocess
import sys
import unittest
import venv
from unittest import mock

import file_costs
import system_python
from file_costs import Cost
from paths import ROOT
from runner_copy import kit_without_tests

QUICK = 4
SIGNALS = (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT, signal.SIGTERM,
           signal.SIGTSTP, signal.SIGUSR1, signal.SIGCHLD)
CHECKS_ITS_START = r"""
import os, signal, subprocess, sys, unittest
class T(unittest.TestCase):
    def test_signals(self):
        with self.assertRaises(KeyboardInterrupt):
            signal.raise_signal(signal.SIGINT)
        status = subprocess.check_output(["cat", "/proc/self/status"]).split()
        for field in b"SigIgn:", b"SigBlk:":
            mask = int(status[status.index(field) + 1], 16)
            self.assertEqual(mask % 2 ** 31, 0)  # libc owns signal 32.
    def test_input(self):
        self.assertEqual(sys.stdin.read(), "")
        self.assertEqual(subprocess.check_output(["cat"]), b"")
    def tearDown(self):  # The runner itself must still survive a hangup.
        os.kill(os.getppid(), signal.SIGHUP)
"""
WAITS_FOR_A_FILE = """
import os, time, unittest
class T(unittest.TestCase):
    def test(self):
        while not os.path.exists("running"):
            time.sleep(0.01)
"""
NEEDS_ANOTHER_PYTHON = """
import sys, unittest, system_python
class T(unittest.TestCase):
    def need_the_systems(self):
        if sys.prefix != sys.base_prefix:
            system_python.require_package("absent")
    def test_any(self):
        self.assertNotEqual(sys.prefix, sys.base_prefix)
    def test_passes(self):
        for case in 1, 2:
            with self.subTest(case):
                self.need_the_systems()
    def test_fails(self):
        self.need_the_systems()
        self.fail()
    def test_neither(self):
        system_python.require_package("absent")
"""


class Runner(unittest.TestCase):
    def test_tests_get_default_signals_and_an_empty_input(self):
        def start_badly():
            for number in SIGNALS:
                signal.signal(number, signal.SIG_IGN)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
            os.close(0)

        top, subject = kit_without_tests(self)
        (subject / "test_a.py").write_text(CHECKS_ITS_START)
        output = subprocess.run(
            [sys.executable, "grader/selftest/run.py"], cwd=top, text=True,
            stdout=subprocess.PIPE, preexec_fn=start_badly).stdout
        self.assertRegex(output, r"\nThe run took \d+ s of CPU time in \d+ s, "
                                 r"and left \d+% of the cores' time unused."
                                 r"\n2 passed, 0 failed\n$")

    def test_the_systems_python_runs_what_this_one_cannot(self):
        top, subject = kit_without_tests(self)
        venv.create(top / "venv", symlinks=True)
        python = top / "venv/bin/python3"
        with mock.patch("sys.executable", str(python)):
            if not system_python.find():
                self.skipTest("the system has no supported Python")
        (subject / "test_a.py").write_text(NEEDS_ANOTHER_PYTHON)
        output = subprocess.run([python, "grader/selftest/run.py"], cwd=top,
                                text=True, stdout=subprocess.PIPE).stdout
        self.assertEqual(re.findall(r"not run: (\S+):", output),
                         ["test_a.T.test_neither"], output)
        self.assertRegex(
            output, r"\nfailed: test_a.T.test_fails\n2 passed, 1 failed\n$")

    def test_a_long_build_and_a_long_file_are_reported(self):
        """Each of the two continues only after it has been reported."""
        top, subject = kit_without_tests(self)
        with open(top / "Makefile", "a") as makefile:
            makefile.write("\tuntil [ -e building ]; do sleep 0.01; done\n")
        (subject / "test_a.py").write_text(WAITS_FOR_A_FILE)
        script = ("import sys; sys.path.append('grader/selftest'); import run;"
                  "run.SILENCE_S = 0.05; sys.exit(run.main())")
        with subprocess.Popen(["timeout", "300", sys.executable, "-c", script],
                              cwd=top, text=True,
                              stdout=subprocess.PIPE) as runner:
            for line in runner.stdout:
                if line.startswith("still building"):
                    (top / "building").touch()
                if line.startswith("still running: test_a.py ("):
                    (top / "running").touch()
        self.assertEqual(runner.returncode, 0)

    def test_only_the_c_tests_that_run_are_built(self):
        top, subject = kit_without_tests(self)
        (top / "Makefile").write_text(
            "Makefile: ;\n%:\n\t@echo built $(@F)\n")
        programs = subject.with_name("c")
        programs.mkdir()
        for name in "co_test.c", "wire_test.c":
            (programs / name).touch()
        for path in subject / "test_a.py", programs / "test_c.py":
            path.write_text("import unittest\n"
                            "class Programs(unittest.TestCase):\n"
                            "    def test_co(self): pass\n")
        for names, expected in (
                (["a"], set()), (["c.test_co"], {"co_test"}),
                (["c"], {"selftest", "rogue"}), ([], {"selftest", "rogue"})):
            output = subprocess.check_output(
                [sys.executable, "grader/selftest/run.py", *names], cwd=top,
                text=True)
            self.assertEqual(set(re.findall(r"built (\w+)", output)),
                             {"tools", "sim", "kit", *expected})

    def test_make_counts_the_cpus_once(self):
        top, _ = kit_without_tests(self)
        (top / "python3").write_text(
            f'#!/bin/sh\necho "$*" >>{top}/log\n'
            f'exec "{sys.executable}" "$@"\n')
        (top / "python3").chmod(0o755)
        subprocess.run(
            ["make", "-n", "confine", f"BUILD={top}/build"], cwd=ROOT,
            check=True, stdout=subprocess.DEVNULL,
            env={**os.environ, "PATH": f"{top}:{os.environ['PATH']}",
                 "CONCLAVE_CPUS": ""})
        self.assertEqual((top / "log").read_text().count("cpus.py"), 1)


class StatedCosts(unittest.TestCase):
    def test_a_slower_machine_states_the_same_costs(self):
        for slowness in 1, 2.5:
            top, subject = kit_without_tests(self)
            for name, text in ("a", "SLOW = 90\n"), ("b", "QUICK = 4\n"), \
                    ("c", "\n"), ("d", "SLOW = 7\n"):
                (subject / f"test_{name}.py").write_text(text)
            output = io.StringIO()
            with mock.patch.multiple(file_costs, SELFTEST=subject.parent,
                                     RECORD=top / "build/costs.json"), \
                    contextlib.redirect_stdout(output):
                for name, cost_s in ("a", 50), ("a", 40), ("b", 9), ("c", 20):
                    file_costs.record({f"test_{name}.py": cost_s * slowness},
                                      [slowness, slowness, 100])
                file_costs.rewrite()
            self.assertEqual(
                [path.read_text() for path in sorted(subject.glob("test_*"))],
                ["SLOW = 40\n", "QUICK = 9\n", "\n", "SLOW = 7\n"])
            self.assertIn("test_c.py takes 20 s", output.getvalue())

    def test_only_files_that_passed_completely_are_rewritten(self):
        top, subject = kit_without_tests(self)
        for name, code in ("a", "pass"), ("b", "self.fail()"):
            (subject / f"test_{name}.py").write_text(
                "import unittest\nSLOW = 9000\nclass T(unittest.TestCase):\n"
                f"    def test(self): {code}\n")
        for arguments, rewritten in (["a.T"], []), (["--slow"], ["test_a.py"]):
            for command in (["run.py", *arguments], ["support/file_costs.py"]):
                subprocess.run([sys.executable, *command], capture_output=True,
                               cwd=subject.parent,
                               env={**os.environ, "BUILD": "build",
                                    "CONCLAVE_TEST_ALL": ""})
            self.assertEqual([path.name for path in subject.glob("test_*.py")
                              if file_costs.stated_s(path) != 9000], rewritten)


class Notes(unittest.TestCase):
    def test_a_file_is_compared_with_the_others_on_any_machine(self):
        for slowdown in 0.5, 1, 10:
            costs = [Cost("test_a.py", stated_s, stated_s * slowdown)
                     for stated_s in range(5, 100, 10)]
            self.assertEqual(file_costs.notes(costs), [])
            costly = Cost("test_b.py", 5, 40 * slowdown)
            note, = file_costs.notes([*costs, costly])
            self.assertIn("test_b.py took", note)
        self.assertEqual(file_costs.notes([]), [])

    def test_a_file_within_its_time_gets_no_note(self):
        costs = [Cost("test_a.py", 5, 0.1)] * 9 + [Cost("test_b.py", 5, 4)]
        self.assertEqual(file_costs.notes(costs), [])
