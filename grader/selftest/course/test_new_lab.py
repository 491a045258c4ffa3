"""Proves that a lab is a folder: one that the kit has never seen (made_lab/) is
built, listed, graded in both worlds, packed for students and shown by the demo,
by adding its folders and nothing else. `make check-lab` tells a new lab from
faulty ones."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from paths import ROOT, SELFTEST
from shared_objects import share_objects

SLOW = 68
LIMIT_S = 900
# As in a terminal: nothing of this build is inherited.
ENV = {name: value for name, value in os.environ.items() if name not in (
    "BUILD", "FLAVOUR", "MAKEFLAGS", "MAKELEVEL", "PYTHONPATH")}
# What `make check-lab LAB=bids ARGS="--world sim"` runs, with forked grades.
CHECK_IN_SIM = (sys.executable, "-B", "-c", """
import subprocess, sys
sys.path[:0] = "grader", "grader/selftest/support"
import preloaded
from authoring.__main__ import main
subprocess.Popen = preloaded.Popen
sys.exit(main(["check", "bids", "--world", "sim"]))
""")
FAULTY_DEMO = """from dataclasses import replace
from conclave.demo.lab import Step, Story
def overview(reports): return {}["table"]
def condition(state): return 1 / 0
DEMO = replace(DEMO, overview=overview, overview_commands=[["STATUS"]],
               stories=[Story("Doubling", [Step("double 1", "It is 2.", [condition])])])
"""
FAILING_TEST = '''
from conclave import Table

@test("It fails", part="A", points=1, nodes=3)
async def fails(c):
    """No faults."""
    await c.wait_for_leader()
    await c.cmd(1, "PING", "loud")
    await c.cmd(1, "PING", "silent", quiet=True)
    c.check(False, "a bid", "none", table=Table(["lot", "bid"], [[1, 20], [2]]))
'''


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class NewLab(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.kit = pathlib.Path(folder.name) / "kit"
        shutil.copytree(ROOT, cls.kit, symlinks=True, ignore=lambda path, _: (
            [".git", "build", "made_lab"]
            if pathlib.Path(path) in (ROOT, SELFTEST / "course") else ["__pycache__"]))
        shutil.copytree(SELFTEST / "course" / "made_lab", cls.kit, dirs_exist_ok=True)
        share_objects(cls.kit)
        cls.run_it("make", "new-lab", "NAME=bids")

    @classmethod
    def run_it(cls, *words, typed="", fine=(0,)):
        """What a command in the kit's copy prints."""
        done = subprocess.run(
            [str(word) for word in words], cwd=cls.kit, env=ENV, input=typed,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=LIMIT_S)
        if done.returncode not in fine:
            raise AssertionError(f"{words} exited with status "
                                 f"{done.returncode}:\n{done.stdout}")
        return done.stdout

    def grade(self, *words):
        """{test: its status}, in the worlds that it met."""
        results = self.kit / "results.json"
        self.run_it("grader/grade", "made", *words, "--json", results,
                    fine=(0, 1))
        lab, = json.loads(results.read_text())["labs"]
        return {test["name"]: test["status"] for test in lab["tests"]}

    def test_it_is_listed_and_graded(self):
        self.assertIn("made/doubles", self.run_it("grader/grade", "made",
                                                  "--list"))
        self.assertEqual(set(self.grade("--solution").values()), {"passed"})
        self.assertEqual(self.grade("--submission", "labs", "--world", "sim"),
                         {"made/doubles": "failed",
                          "made/doubles_for_others": "failed"})

    def test_each_mutant_of_the_template_is_caught_or_explained(self):
        command = "make", "-s", "mutants", "LAB=bids"
        output = self.run_it(*command, fine=(2,))
        self.assertRegex(output, r"bid_place +graded +bids/")
        entries = re.findall(r"(?m)^- \w+ `.*", output)
        self.assertEqual([entry.split("`")[1] for entry in entries], [
            "bids.c bid_place: >= in amount > highest",
            "bids.c await_bid_fetch: without buf_free(&bid)"])
        path = self.kit / "solution/bugs/50-bids/survivors.md"
        self.addCleanup(path.unlink)
        path.write_text("".join(f"{entry} harmless: a reason.\n"
                                for entry in entries))
        results, = self.kit.glob("build/mutants/50-bids/results-*")
        before = results.stat().st_mtime_ns
        self.assertIn("2 survived: 2 harmless", self.run_it(*command))
        self.assertEqual(results.stat().st_mtime_ns, before)

        # No result outlives a change of a test, and a wrong test kills nothing.
        tests = self.kit / "labs/50-bids/tests.py"
        self.addCleanup(tests.write_text, tests.read_text())
        tests.write_text(tests.read_text().replace("== amount", "!= amount"))
        self.assertIn("the solution of the required steps fails bids/",
                      self.run_it(*command, fine=(2,)))

    def test_the_template_passes_its_check_and_faulty_labs_do_not(self):
        check = "make", "-s", "check-lab", "LAB=bids"
        self.assertEqual(self.run_it(*check).splitlines()[:7], [
            "files     are consistent",
            "solution  gets all 10 public and 2 hidden points",
            "skeleton  gets no points",
            "steps     pass without the later ones",
            "bugs      1 of 1 caught",
            "variants  1 of 1 passed",
            "faults    0 of 0 armed faults take effect"])
        path = self.kit / "labs/50-bids/tests.py"
        # The first faulty lab also shows that make passes on a failure.
        command, status = (*check, "ARGS=--world sim"), 2
        for old, new, wanted in (
                ("c.kill", "c.kil", r"solution  FAILED.*tests\.py:36"),
                ("await check_highest(c, 1, 8)", "pass",
                 r"skeleton  FAILED.*tests\.py:16"),
                ("await check_highest(c, 1, 8)",
                 "await check_highest(c, 1, 8); await c.sleep(500); "
                 "c.check(await c.cmd(1, 'FETCH', 2) == b'OK', 'OK', 'no')",
                 r"steps     FAILED.*tests\.py:16.*checks task keep-bid"),
                ("3, 8, 5", "3, 8", "bugs      FAILED.*keeps-last-bid")):
            text = path.read_text()
            path.write_text(text.replace(old, new).replace("nodes=1", "nodes=2"))
            try:
                self.assertRegex(self.run_it(*command, fine=(status,)),
                                 f"(?s){wanted}")
                command, status = CHECK_IN_SIM, 1
            finally:
                path.write_text(text)

    def test_only_the_named_checks_run(self):
        check = "make", "-s", "check-lab", "LAB=bids", "ARGS=--world sim"
        output = self.run_it(*check, "CHECKS=faults variants")
        self.assertEqual(re.findall(r"(?m)^([a-z]+)  +(.*)", output), [
            ("files", "are consistent"), ("variants", "1 of 1 passed"),
            ("faults", "0 of 0 armed faults take effect")])
        self.assertRegex(self.run_it(*check, "CHECKS=files step", fine=(2,)),
                         "^there is no check 'step'; the checks are files, solution, ")

    def test_a_minor_bug_that_blocks_a_test_is_only_a_warning(self):
        bug = self.kit / "solution/bugs/50-bids/bids-keeps-last-bid.patch"
        tests = self.kit / "labs/50-bids/tests.py"
        for path in bug, tests:
            self.addCleanup(path.write_text, path.read_text())
        bug.write_text("Harm: minor\n" + bug.read_text())
        self.assertIn("warning: the minor bug bids-keeps-last-bid fails the prerequisite "
                      "keeps_highest, and blocks 60% of", self.run_it(*CHECK_IN_SIM))
        tests.write_text(tests.read_text().replace(
            "await check_highest(c, 1, 8)", "with c.aside(): await check_highest(c, 1, 8)"))
        self.assertNotIn("warning", self.run_it(*CHECK_IN_SIM))

    def test_the_manuals_state_machine_survives_a_power_failure(self):
        page = (ROOT / "docs/writing-labs.md").read_text()
        section = page.partition("## Your own state machine")[2].replace("auction", "bids")
        rules, app, tests = re.findall(r"(?s)```\w+\n(.*?)```", section)[:3]
        tests = (self.kit / "labs/50-bids/tests.py").read_text() + tests + FAILING_TEST
        source = "handout/apps/bids/bids_app.c"
        for name, text in (("labs/50-bids/lab.mk", rules), (source, app),
                           ("labs/50-bids/tests.py", tests)):
            path = self.kit / name
            self.addCleanup(path.write_text, path.read_text())
            path.write_text(text)
        grade = "grader/grade", "--solution", "--no-memory-checks", "--world"
        for world in "sim", "real":
            self.assertNotIn("warning", self.run_it(*grade, world, "bids/survives_power_failure"))

        report = self.run_it(*grade, "sim", "bids/fails", fine=(1,))
        self.assertRegex(report, r"state +lot  bid\n +1    20\n +2\n")
        self.assertIn("PING loud", report)
        self.assertNotIn("PING silent", report)

        (self.kit / source).write_text(app.replace("bid_place(highest);", ""))
        self.run_it(*grade, "sim", "bids/survives_power_failure", fine=(1,))

    def test_students_get_it(self):
        for words in (["init", "-q"], ["add", "-A"], [
                "-c", "user.name=x", "-c", "user.email=x@y", "commit", "-qm",
                "all"]):
            self.run_it("git", *words)
        self.run_it("make", "shared-lines")
        self.run_it("git", "-c", "user.name=x", "-c", "user.email=x@y",
                    "commit", "-qam", "lines", fine=(0, 1))
        self.run_it("make", "handout")
        package, = (self.kit / "build" / "handout").glob("conclave-*/")
        self.assertIn("return number;", (
            package / "labs" / "99-made" / "made.c").read_text())
        self.assertTrue((package / "handout" / "apps" / "made").is_dir())
        self.assertFalse((package / "solution").exists())

    def test_the_demo_shows_it(self):
        said = self.run_it("make", "demo", "LAB=made", "NODES=2",
                           typed="double 21\n")
        self.assertIn("42", said)

    def test_an_exception_in_its_demo_is_shown_with_its_line(self):
        path = self.kit / "labs/99-made/demo.py"
        text = path.read_text()
        self.addCleanup(path.write_text, text)
        path.write_text(text + FAULTY_DEMO)
        line = text.count("\n") + 1
        said = self.run_it("make", "demo", "LAB=made",
                           typed="status\nstory 1\n")
        self.assertIn(f"labs/99-made/demo.py:{line + 2} raised KeyError('table')", said)
        self.assertIn(f"stops, because labs/99-made/demo.py:{line + 3} raised "
                      "ZeroDivisionError", said)
        self.assertNotIn("look for a bug", said)
