"""--init founds a cluster, a copied directory is recognized, and no start of a
real node repeats an incarnation (handout/uv/conclave_start.h)."""

import shutil
import subprocess
import unittest

from machines import Machines
from operated_store import FIRST, OperatedStore
from sim_world import real_node
from store_client import LIMIT_S, wait_until

SLOW = 4
ALONE = "cluster 7\nnode 1 listen= client="
HAS_DATA = "already has data"
YEAR_MS = 365 * 24 * 3600 * 1000


def run(store, *words):
    return subprocess.run(
        [store.program, "--config", store.copy_file("tool"), *map(str, words)],
        cwd=store.where, capture_output=True, text=True, timeout=LIMIT_S)


def init(store, node, data=None):
    return run(store, "--id", node, "--data", data or node, "--init")


def wait_for_field(store, node, field):
    wait_until(lambda: f"\n{field}\r" in store.ask(node, "INFO", "raft"),
               f"node {node} reports {field}")


def contents(directory):
    return {path.name: path.read_bytes() for path in directory.iterdir()}


class Init(unittest.TestCase):
    def check_refused(self, done, message):
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn(message, done.stderr)

    def test_a_node_that_has_waited_can_be_initialized(self):
        store = Machines(self, real_node(), ALONE)
        (store.where / "1").mkdir()
        (store.where / "1/notes.txt").touch()
        store.start(1)
        wait_for_field(store, 1, "waits_for_init:1")
        self.assertRegex(store.ask(1, "SET", "key", 1),
                         "^-CLUSTERDOWN .* node 1, .* --init$")
        self.check_refused(init(store, 1), "in use by a running node")
        store.stop(1)
        for _ in range(2):
            self.assertEqual(init(store, 1).stdout, "Initialized 1. Now start "
                             "node 1 without --init.\n")
        store.start(1)
        store.insist("SET", "key", 1)

    def test_it_changes_no_directory_that_has_data(self):
        store = Machines(self, real_node(), ALONE)
        store.start(1)
        store.insist("SET", "key", 1)
        store.processes[1].terminate()
        store.processes[1].wait(LIMIT_S)
        before = contents(store.where / "1")
        self.check_refused(init(store, 1), HAS_DATA)
        self.assertEqual(contents(store.where / "1"), before)
        run(store, "--restore", 1, "--data", "new").check_returncode()
        self.check_refused(init(store, 1, "new/node-1"), HAS_DATA)

    def test_it_accepts_a_directory_that_has_lost_only_its_log(self):
        """`rm DIR/*` leaves the count of accepted starts."""
        store = Machines(self, real_node(), ALONE)
        store.start(1)
        store.stop(1)
        (store.where / "1/.incarnation").write_text("5\n")
        for path in (store.where / "1").glob("[!.]*"):
            path.unlink()
        store.start(1)
        wait_until(lambda: store.is_refilling(1), "it has noticed the loss")
        store.stop(1)
        store.found(1)
        store.start(1)
        store.insist("SET", "key", 1)

    def test_mistaken_commands(self):
        store = Machines(self, real_node(), ALONE + "\nnode 2 listen= client="
                         "\nnode 3 spare vacant")
        self.check_refused(init(store, 3), "node 3 is vacant")
        self.check_refused(init(store, 4), "has no node 4")
        self.check_refused(run(store, "--init"), "--data are required")
        self.check_refused(run(store, "--init", "--backup", "file"),
                           "--init takes")
        init(store, 1).check_returncode()
        self.check_refused(init(store, 2, 1), "belongs to cluster 7 node 1")

    def test_the_programs_of_earlier_labs_need_none(self):
        store = Machines(self, real_node("persistence"),
                         "pre_vote 1\n" + ALONE)
        (store.where / "1").mkdir()
        store.start(1)
        wait_until(lambda: store.status(1)["role"] == "leader", "it leads")


class Copies(unittest.TestCase):
    def test_a_copy_that_overwrites_the_files_in_place_is_recognized(self):
        store = OperatedStore(self, real_node())
        store.stop(2, 3)
        store.copy_directory(2, "copy")
        store.start(2)
        store.insist("SET", "old", 1)
        store.stop(1, 2)
        shutil.copytree(store.where / "copy", store.where / "2",
                        dirs_exist_ok=True)
        for _ in range(2):
            store.restart(2, 3)
            for node in 2, 3:
                wait_for_field(store, node, "waits_for_nodes:1")
        store.start(1)
        self.assertEqual(store.ask_leader("GET", "old"), "1")

    def test_a_copy_without_the_hidden_files_is_recognized(self):
        store = OperatedStore(self, real_node())
        store.stop(*FIRST)
        for hidden in (store.where / "2").glob(".*"):
            hidden.unlink()
        store.start(2, 3)
        wait_for_field(store, 3, "waits_for_nodes:1")
        store.start(1)
        store.catch_up(FIRST)

    def test_moved_nodes_need_all_the_others_only_once(self):
        store = OperatedStore(self, real_node())
        store.insist("SET", "old", 1)
        store.stop(*FIRST)
        for node in FIRST:
            store.copy_directory(node, f"copy-{node}")
            store.replace_directory(node, f"copy-{node}")
        store.intact = set(FIRST)
        store.start(*FIRST)
        store.catch_up(FIRST)
        for node in FIRST:
            start = store.where / str(node) / ".start"
            wait_until(lambda: start.read_text().split()[1] != "0",
                       f"node {node} has recorded its place")
        store.stop(*FIRST)
        store.start(1, 2)
        self.assertEqual(store.ask_leader("GET", "old"), "1")


class Incarnations(unittest.TestCase):
    def incarnation(self, store, wall_offset_ms=0):
        store.launch(1, store.copy_file(1).name, store.program,
                     "--wall-offset-ms", wall_offset_ms)
        store.clients[1] = int(store.address(1, "client").split(":")[1])
        number = store.status(1)["incarnation"]
        store.stop(1)
        return number

    def test_they_rise_through_quick_restarts_and_lost_disks(self):
        store = Machines(self, real_node("rpc"), ALONE)
        numbers = []
        for is_lost in False, False, False, True, True, False, True:
            if is_lost:
                shutil.rmtree(store.where / "1")
            numbers.append(self.incarnation(store))
        self.assertEqual(numbers, sorted(set(numbers)))
        self.assertLess(numbers[-1], 2**32)

    def test_a_wrong_clock_stops_only_a_node_without_a_record(self):
        store = Machines(self, real_node("rpc"), ALONE)
        with self.assertRaisesRegex(SystemExit, "the wall clock is not"):
            self.incarnation(store, -31 * YEAR_MS)
        first = self.incarnation(store)
        self.assertEqual(self.incarnation(store, -31 * YEAR_MS), first + 1)
        self.assertEqual(self.incarnation(store, -60_000), first + 2)

    def test_a_lab_that_promises_small_numbers_counts_from_one(self):
        for lab in "gossip", "register":
            store = Machines(self, real_node(lab), ALONE)
            self.assertEqual([self.incarnation(store) for _ in range(2)],
                             [1, 2])
