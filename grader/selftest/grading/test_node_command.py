"""Checks `grade --node` with the Python node in solution/python-node, and
`grade --history` with the reference solution."""

import json
import pathlib
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest

import preloaded
import sim_world
from full_run import IS_FULL, only_in_full_run
from paths import ROOT

SLOW = 41
NODE = ROOT / "solution" / "python-node"


class NodeCase(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def node(self, file="node.py", old="", new=""):
        """The relative command for a copy of the node with one edit."""
        shutil.copytree(NODE, self.directory / "a node", dirs_exist_ok=True)
        text = (NODE / file).read_text()
        self.assertTrue(not old or text.count(old) == 1, old)
        (self.directory / "a node" / file).write_text(text.replace(old, new))
        shutil.rmtree(self.directory / "a node/__pycache__", True)
        return shlex.join([sys.executable, "-S", "a node/node.py"])

    def grade(self, *args, status=0):
        """(the output, the JSON result or None)"""
        path = self.directory / "result.json"
        path.unlink(missing_ok=True)
        done = preloaded.run(
            [sys.executable, ROOT / "grader/grade", *args, "--json", path],
            cwd=self.directory, text=True, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        self.assertNotIn("Traceback", done.stdout)
        return done.stdout, path.exists() and json.loads(path.read_text())


class CorrectNodes(NodeCase):
    def assert_only_simulator_tests_are_left_out(self, result, least):
        for lab in result["labs"]:
            self.assertGreater(len(lab["tests"]), least)
            self.assertEqual(set(lab["not_applicable"].values()),
                             {"needs the simulator"})
            self.assertEqual(lab["max_score"],
                             sum(test["score"] for test in lab["tests"]))

    def test_the_python_node_passes_lab_2(self):
        output, result = self.grade("election", "--node", self.node())
        self.assert_only_simulator_tests_are_left_out(result, 35)
        self.assertRegex(output, r"(?s)Not applicable.*election/swarm")

    def test_the_python_node_passes_lab_3(self):
        part = "replication" if IS_FULL else "replication/A"
        _, result = self.grade(part, "--node", self.node())
        least = 35 if IS_FULL else 10
        self.assert_only_simulator_tests_are_left_out(result, least)

    def test_no_cluster_has_a_spare(self):
        _, result = self.grade("replication/confirmed_alone", "--seed", "2",
                               "--node", self.node())
        self.assertEqual(result["score"], 1)

    @only_in_full_run
    def test_the_reference_solution_passes_lab_5(self):
        _, result = self.grade("kv", "--node",
                               shlex.quote(str(sim_world.real_node("kv"))))
        self.assert_only_simulator_tests_are_left_out(result, 30)

    def test_a_launcher_is_paused_and_killed_with_its_child(self):
        launcher = shlex.join(["sh", "-c", self.node() + ' "$@"; true', "sh"])
        _, result = self.grade("election/paused_leader",
                               "election/leader_killed", "--node", launcher)
        self.assertEqual(len(result["labs"][0]["tests"]), 2)

    def test_tests_that_need_an_omitted_feature_do_not_count(self):
        command = self.node("node.py", "print(FEATURES)", "sys.exit(2)")
        needs = {"election/vote_survives_crash": "slow-store",
                 "election/logs_behind_refused": "initial-log",
                 "election/not_on_the_wall_clock": "clock-rate",
                 "election/wall_clock_jumps": "wall-clock"}
        _, result = self.grade("election/grants_a_vote", *needs, "--node",
                               command)
        lab, = result["labs"]
        self.assertEqual([test["name"] for test in lab["tests"]],
                         ["election/grants_a_vote"])
        self.assertEqual(lab["not_applicable"], {
            name: f"needs the optional feature {feature}"
            for name, feature in needs.items()})


class PlantedBugs(NodeCase):
    def failure(self, test, old, new):
        output, result = self.grade(test, "--node",
                                    self.node("raft.py", old, new), status=1)
        failed, = result["labs"][0]["tests"]
        self.assertIn("--node", failed["replay"])
        self.assertNotIn("make debug", output)
        return failed

    def test_voting_twice(self):
        failed = self.failure("election/one_vote_a_term",
                              "store.vote in (None, candidate)", "True")
        self.assertEqual(failed["broken"], "vote-once")

    def test_counting_a_vote_of_an_earlier_election(self):
        failed = self.failure(
            "election/late_vote_not_counted",
            "if granted and reply_term == term:",
            "if granted and self.leader is None and term < store.term:\n"
            "                    self._lead(store.term)\n"
            "                elif granted:")
        self.assertEqual((failed["status"], failed["broken"]),
                         ("failed", "vote-quorum"))

    def test_voting_for_an_older_log(self):
        failed = self.failure("election/logs_behind_refused",
                              "(last_term, last_index) >= own_last",
                              "last_index >= own_last[1]")
        self.assertIn("5.4.1", failed["rule"])

    def test_committing_an_earlier_term_by_counting_replicas(self):
        failed = self.failure("replication/figure_8",
                              " or store.term_at(index) != store.term", "")
        self.assertIn("Figure 8", failed["rule"])

    def test_applying_only_the_last_committed_entry(self):
        failed = self.failure("replication/applies_committed",
                              "self.applied += 1",
                              "self.applied = self.commit")
        self.assertEqual(failed["broken"], "apply-order")


class Contract(NodeCase):
    def test_each_breach_names_its_section(self):
        page = (ROOT / "docs/other-languages.md").read_text()
        for section, detail, *edit in (
            ("Starting a node", "`ready`",
             "node.py", 'print("ready", flush=True)', "pass"),
            ("Starting a node", "no disk",
             "node.py", 'print("ready", flush=True)', 'sys.exit("no disk")'),
            ("Messages between nodes", "CNCLAVE1",
             "network.py", "PREFACE.pack(", 'b"!" + PREFACE.pack('),
            ("Client commands", "CONFIRM",
             "node.py", '(b"PROPOSE", b"CONFIRM")', '(b"PROPOSE",)'),
            ("Client commands", "`leader`", "node.py", "+leader", "+boss"),
            ("The record of applied entries", ".acts",
             "storage.py", 'directory / ".acts"', 'directory / "acts"'),
        ):
            with self.subTest(section, detail=detail):
                output, _ = self.grade("replication", "--node",
                                       self.node(*edit), status=2)
                self.assertIn(f'other-languages.md, section "{section}"',
                              output)
                self.assertIn(detail, output)
                self.assertIn(f"\n## {section}\n", page)

    def test_bad_command_lines_are_refused(self):
        for message, *args in (
            ("without a sandbox", "election", "--node", "x", "--official"),
            ("--world sim", "election", "--node", "x", "--world", "sim"),
            ("election, replication and kv", "rpc", "--node", "x"),
            ("cannot run ./absent", "election", "--node", "./absent"),
            ("is empty", "election", "--node", ""),
            ("cannot split", "election", "--node", "'x"),
            ("no selected test is applicable", "election/swarm", "--node",
             "true"),
            ("exactly one test", "kv", "--history", "h"),
            ("inside the simulator", "kv/swarm", "--history", "h"),
            ("cannot write", "kv/crashes", "--history", "absent/h"),
        ):
            with self.subTest(args=args):
                self.assertIn(message, self.grade(*args, status=2)[0])


class History(NodeCase):
    def test_an_exported_history_is_read_back_as_linearizable(self):
        checker = ROOT / sim_world.BUILD / "release" / "check"
        for form in ("porcupine-kv", "jepsen-register", "conclave"):
            with self.subTest(form):
                output, _ = self.grade(
                    "kv/partitions", "--solution", "--world", "sim",
                    "--history", "h", "--history-format", form)
                self.assertIn(f"History: h ({form}, linearizable)", output)
                path = self.directory / "h"
                self.assertGreater(len(path.read_text().splitlines()), 50)
                self.assertEqual(subprocess.check_output(
                    [checker, "--format", form, path]), b"linearizable\n")

    def test_an_exported_violation_is_read_back_as_a_violation(self):
        submission = self.directory / "solution"
        for lab in ROOT.glob("solution/[1-5]-*"):
            shutil.copytree(lab, submission / lab.name)
        subprocess.run(
            ["patch", "-sp1", "-i",
             ROOT / "solution/bugs/5-kv/stale-leader-reads.patch"],
            cwd=self.directory, check=True)
        for form in ("porcupine-kv", "jepsen-register"):
            output, _ = self.grade(
                "kv/partitions", "--submission", submission, "--world", "sim",
                "--seeds", "1", "--no-memory-checks", "--history", "h",
                "--history-format", form, status=1)
            self.assertIn(f"History: h ({form}, not linearizable)", output)
