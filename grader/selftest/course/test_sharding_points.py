"""Lab 10 charges for harm but not for stubs, and accepts other placements."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import preloaded
from authoring.partial import Partial
from conclave.bugs import planted
from full_run import IS_FULL
from paths import ROOT

SLOW = 7
SOLUTION = ROOT / "solution/10-sharding"


class Sharding(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        self.labs = pathlib.Path(scratch.name, "labs")
        self.lab = self.labs / SOLUTION.name
        shutil.copytree(SOLUTION, self.lab)

    def plant(self, *bug_names):
        for name in bug_names:
            bug = planted.load(planted.path_of(ROOT / "solution", name))
            for change in bug.changes:
                path = self.lab / pathlib.PurePath(change.path).name
                path.write_text(change.apply(path.read_text()))

    def grade(self, *names):
        """Returns the output, and the results by the tests' names."""
        results = self.labs.with_name("results.json")
        done = preloaded.run(
            [ROOT / "grader/grade", *(f"sharding/{name}" for name in names),
             "--submission", self.labs, "--world", "sim", "--jobs", "1",
             "--no-memory-checks", "--json", results],
            text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        tests = json.loads(results.read_text())["labs"][-1]["tests"]
        return done.stdout, {
            test["name"].partition("/")[2]: test for test in tests}

    def test_a_stub_fails_without_violating_a_rule(self):
        partial = Partial(SOLUTION)
        for step, names in (("1", ["only_here"]),
                            ("2", ["moves", "not_frozen_not_deleted"]),
                            ("7", ["any_order", "repeated_moves"])):
            for name, text in partial.before(step).items():
                (self.lab / name).write_text(text)
            _, tests = self.grade(*names)
            for name in names:
                self.assertEqual(
                    (tests[name]["status"], tests[name]["violated"]),
                    ("failed", ""), name)

    def test_leftover_data_hides_no_harm(self):
        self.plant("deleted-by-name-only", "delete-never-sent",
                   "empty-shard-installed-again")
        _, tests = self.grade("repeated_moves", "dies_anywhere",
                              "nothing_stays")
        self.assertEqual(tests["repeated_moves"]["violated"], "one-store")
        self.assertEqual(tests["nothing_stays"]["status"], "failed")
        self.assertTrue(tests["dies_anywhere"]["held"])

    def test_a_lab_without_placement_c_gets_no_note(self):
        (self.lab / "placement.c").unlink()
        output, tests = self.grade("one_controller")
        self.assertEqual(tests["one_controller"]["status"], "passed")
        self.assertNotIn("placement", output.replace(str(ROOT), ""))

    def test_other_placements_pass_the_optional_steps(self):
        names = ["12", "13"] if IS_FULL else ["change_undone"]
        variants = ["placement-by-quotas", "placement-takes-turns"]
        for variant in variants if IS_FULL else variants[:1]:
            shutil.copy(ROOT / "solution/right/10-sharding" / variant
                        / "10-sharding/placement.c", self.lab)
            output, tests = self.grade(*names)
            self.assertEqual({test["status"] for test in tests.values()},
                             {"passed"}, output)
