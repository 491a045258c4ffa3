"""The tests of the first round name the safety rule that a mistake violates,
and accept an exit that the assignment allows."""

import json
import pathlib
import shutil
import subprocess
import tempfile
import unittest

import preloaded
import step_mutants
from authoring import c_edits
from paths import ROOT
from task_cuts import reference_tasks

SLOW = 6
# The first await_store_sync after a restart writes, so it can fail.
WRITES_AFTER_RESTART = (
    "wal.c in await_store_open: wal_files_keep_house(); => "
    "wal_files_keep_house(); "
    "if (!is_new) change(&(struct record){.kind = RECORD_VOTE, "
    ".term = store_term(), .voted_for = store_voted_for()});")


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class FirstRoundSafety(unittest.TestCase):
    def setUp(self):
        work = tempfile.TemporaryDirectory()
        self.addCleanup(work.cleanup)
        self.labs = pathlib.Path(work.name)
        for lab in ROOT.glob("solution/[1-5]-*"):
            shutil.copytree(lab, self.labs / lab.name)

    def result(self, cuts, files, test):
        for name, text in files.items():
            (self.labs / cuts.lab.name / name).write_text(text)
        report = self.labs / "grade.json"
        preloaded.run(
            [ROOT / "grader/grade", test, "--submission", self.labs,
             "--world", "sim", "--no-memory-checks", "--json", report],
            cwd=ROOT, stdout=subprocess.DEVNULL)
        [lab] = json.loads(report.read_text())["labs"]
        [found] = [one for one in lab["tests"] if one["name"] == test]
        return found["status"] == "passed", found.get("violated", "")

    def test_a_mistake_violates_its_rule(self):
        for lab, name, test, rule in (
                ("4-persistence", "full-segment-refused",
                 "persistence/exact_fit", "restarts"),
                ("4-persistence", "failed-read-skipped",
                 "persistence/unreadable_log", "durable"),
                ("5-kv", "read-before-the-no-op",
                 "kv/get_at_new_leader", "one-store")):
            with self.subTest(name):
                cuts = reference_tasks(lab)
                [mistake] = [one for one in step_mutants.of_lab(cuts)
                             if one.name == name]
                files = mistake.planted_in(cuts, mistake.step)
                self.assertEqual(self.result(cuts, files, test), (False, rule))
                shutil.copytree(ROOT / "solution" / lab, self.labs / lab,
                                dirs_exist_ok=True)

    def test_a_node_may_exit_if_its_first_write_fails(self):
        cuts = reference_tasks("4-persistence")
        files = c_edits.apply(cuts.after("2c"), WRITES_AFTER_RESTART)
        self.assertEqual(
            self.result(cuts, files, "persistence/unreadable_log"), (True, ""))
