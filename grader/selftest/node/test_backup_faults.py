"""Backups taken under load and faults hold every write that was acknowledged
before them. Nodes that were started on old copies never mix two histories."""

import random
import shutil
import signal
import threading
import time

from backups import BackupCluster
from sim_world import real_node
from store_client import LIMIT_S, Store, wait_until

SLOW = 9
BACKUPS = 4
WRITERS = 3
PADDING = "x" * 2000    # so that a backup has many chunks


class Writer(threading.Thread):
    """Writes its keys in order, each until it is acknowledged."""

    def __init__(self, name, ports):
        super().__init__(name=name, daemon=True)
        self.ports = ports
        self.acknowledged = 0
        self.is_over = False

    def run(self):
        while not self.is_over:
            for port in self.ports:
                try:
                    with Store(port, 0.5) as store:
                        self.write(store)
                except OSError:
                    pass
            time.sleep(0.02)

    def write(self, store):
        while not self.is_over and store(
                "SET", f"{self.name}-{self.acknowledged}", PADDING) == "+OK":
            self.acknowledged += 1
            time.sleep(0.002)


class UnderFaults(BackupCluster):
    config = {**BackupCluster.config, "snapshot_log_bytes": 65536}
    seed = 1

    def strike(self, rng):
        leader = self.cluster.leader()
        node = rng.choice([leader, leader, *self.cluster.clients])
        number = rng.choice([signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP])
        process = self.cluster.processes[node]
        time.sleep(rng.uniform(0, 0.02))
        process.send_signal(number)
        time.sleep(rng.uniform(0.1, 0.8))
        if number == signal.SIGSTOP:
            process.send_signal(signal.SIGCONT)
        else:
            process.wait(LIMIT_S)
            self.cluster.start(node)

    def back_up(self, name, problems):
        problems.append(self.run_node("--backup", name).stderr)

    def take_backups(self, rng):
        """For each backup: how many writes of each writer came before it."""
        writers = [Writer(f"w{at}", list(self.cluster.clients.values()))
                   for at in range(WRITERS)]
        before, problems = [], []
        for writer in writers:
            writer.start()
            self.addCleanup(setattr, writer, "is_over", True)
        for at in range(BACKUPS):
            self.strike(rng)
            wait_until(lambda: all(one.acknowledged > 50 * (at + 1)
                                   for one in writers), "writes continue")
            before.append({one.name: one.acknowledged for one in writers})
            backup = threading.Thread(target=self.back_up,
                                      args=(f"backup-{at}", problems))
            backup.start()
            self.strike(rng)
            backup.join()
        for writer in writers:
            writer.is_over = True
            writer.join()
        self.assertEqual(problems, [""] * BACKUPS)
        for process in self.cluster.processes.values():
            self.assertIsNone(process.poll())
        return before

    def test_every_acknowledged_write_is_restored(self):
        with self.cluster:
            before = self.take_backups(random.Random(self.seed))
        for at, counts in enumerate(before):
            self.restore(f"backup-{at}")
            with self.cluster:
                keys = self.ask("KEYS", "*")
                for name, least in counts.items():
                    found = sorted(int(key.partition("-")[2]) for key in keys
                                   if key.startswith(name))
                    self.assertGreaterEqual(len(found), least)
                    self.assertEqual(found, list(range(len(found))))
                self.assertEqual(self.ask("GET", "w0-0"), PADDING)
                self.assertEqual(self.ask("SET", "after", 1), "+OK")


class LeasesUnderFaults(UnderFaults):
    lab, seed = "lease", 2


class MembershipUnderFaults(UnderFaults):
    lab, seed = "membership", 3

    def test_the_configuration_chooses_the_voters(self):
        with self.cluster:
            self.assertEqual(self.ask("MEMBER", "REMOVE", 2), "+OK")
            self.succeeds("--backup", "two-voters")
            self.stop_cleanly()
        shutil.copytree(self.where / "1", self.where / "copy")
        for source in "two-voters", "copy":
            self.restore(source)
            with self.cluster:
                self.assertEqual(self.ask("MEMBERS"), [1, 2, 3])
        self.node = real_node("kv")
        self.fails("use node-membership", "--restore", "two-voters",
                   "--data", "new")


class OldCopies(BackupCluster):
    def diverge(self, has_snapshot, has_notes):
        """Nodes 1 and 2 return to old copies that they cannot recognize, and
        write another history."""
        with self.cluster:
            self.ask("SET", "base", 1)
        for node in "12":
            shutil.copytree(self.where / node, self.where / f"copy-{node}",
                            ignore=shutil.ignore_patterns(".start"))
        for value in "first", "second":
            self.cluster.clients, clients = {
                node: port for node, port in self.cluster.clients.items()
                if node < 3 or value == "first"}, self.cluster.clients
            with self.cluster:
                for at in range(20 if value == "first" else 40):
                    self.ask("SET", f"key-{at}", value)
                if value == "second":
                    return self.expect_exit(has_notes)
                with Store(clients[3]) as store:
                    store("READONLY")
                    wait_until(lambda: store("GET", "key-19"), "it has all")
                    if has_snapshot:
                        self.assertEqual(store("SNAPSHOT"), "+OK")
            for node in "12":
                shutil.rmtree(self.where / node)
                (self.where / f"copy-{node}").rename(self.where / node)

    def expect_exit(self, has_notes):
        """Terms that differ let Raft repair the log. Else the node exits."""
        if not has_notes:
            (self.where / "3" / ".history").unlink()  # as before kit 1.3
        self.cluster.start(3)
        process = self.cluster.processes[3]

        def is_settled():
            try:
                with Store(self.ports[3]) as store:
                    store("READONLY")
                    return store("MGET", "key-0", "key-39") == ["second"] * 2
            except OSError:
                return process.poll() is not None

        wait_until(is_settled, "node 3 has exited or holds the new history")
        if process.poll() is not None:
            with open(self.cluster.log(3)) as log:
                self.assertRegex(log.read(), "history contradicts the "
                                 "cluster's.*only copy.*move it aside")
        self.assertEqual(self.ask("GET", "key-0"), "second")

    def setUp(self):
        super().setUp()
        self.ports = dict(self.cluster.clients)

    def test_a_log_from_another_history(self):
        self.diverge(has_snapshot=False, has_notes=True)

    def test_a_snapshot_from_another_history(self):
        self.diverge(has_snapshot=True, has_notes=True)

    def test_a_log_of_an_older_kit_from_another_history(self):
        self.diverge(has_snapshot=False, has_notes=False)
