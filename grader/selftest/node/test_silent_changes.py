"""Neither a changed setting nor a damaged snapshot changes data silently."""

import pathlib
import random

from backups import BackupCluster
from store_client import LIMIT_S, Store, wait_until


class Nodes(BackupCluster):
    def configure(self, line):
        """Writes the cluster's configuration with one more line."""
        text = (self.where / "cluster.conf").read_text()
        (self.where / "other.conf").write_text(text.rstrip() + line + "\n")
        return "other.conf"


class OneNode(Nodes):
    nodes = 1

    def test_a_log_is_replayed_only_with_its_settings(self):
        with self.cluster:
            self.ask("SET", "paid", "yes")
            self.stop_cleanly()
            self.fails("written with group=1", "--id", 1, "--data", 1,
                       config=self.configure(" group=2"))
            other = self.configure("\nsessions_max 100")
            self.fails("set sessions_max 10000", "--id", 1, "--data", 1,
                       config=other)
            self.fails("set sessions_max 10000", "--restore", 1, "--data",
                       "new", config=other)
            self.cluster.start(1)
            self.assertEqual(self.ask("GET", "paid"), "yes")

    def test_a_directory_without_a_record_adopts_the_next_settings(self):
        with self.cluster:
            self.ask("SET", "paid", "yes")
            self.stop_cleanly()
            (self.where / "1/.settings").unlink()
            other = self.configure("\nsessions_max 7")
            self.cluster.launch(1, other, self.node)
            self.assertEqual(self.ask("GET", "paid"), "yes")
            self.stop_cleanly()
            self.fails("set sessions_max 7", "--id", 1, "--data", 1)

    def test_a_backup_can_be_restored_with_other_settings(self):
        with self.cluster:
            session = self.ask("SESSION")
            for _ in range(5):
                self.ask("SESSION")
            self.ask("REQ", session, 1, "SET", "paid", "yes")
            self.succeeds("--backup", "backup")
            self.stop_cleanly()
            other = self.where / self.configure("\nsessions_max 2")
            other.rename(self.where / "cluster.conf")
            self.restore("backup")
            self.cluster.start(1)
            self.assertEqual(self.ask("GET", "paid"), "yes")


class ThreeNodes(Nodes):
    def test_a_new_node_needs_the_leaders_settings(self):
        with self.cluster:
            self.cluster.stop(3)
            self.ask("SET", "paid", "yes")
            self.fails("this node has sessions_max 100, and the leader",
                       "--id", 3, "--data", "empty",
                       config=self.configure("\nsessions_max 100"))

    def test_a_refused_start_records_no_settings(self):
        """The node itself refuses the group, and the leader refuses
        sessions_max."""
        with self.cluster:
            self.ask("SET", "paid", "yes")
            self.cluster.stop(3)
            (self.where / "3/.settings").unlink(missing_ok=True)
            self.ask("SET", "paid", "twice")
            text = (self.where / "cluster.conf").read_text()
            for wrong, message in ((text.replace("node 3 ", "node 3 group=2 "),
                                    "created with the voters"),
                                   (text + "\nsessions_max 100\n",
                                    "and the leader")):
                (self.where / "wrong.conf").write_text(wrong)
                self.fails(message, "--id", 3, "--data", 3,
                           config="wrong.conf")
                self.assertFalse((self.where / "3/.settings").exists())
            self.cluster.start(3)
            wait_until((self.where / "3/.settings").exists,
                       "node 3 records its settings")

    def test_a_damaged_snapshot_is_not_sent(self):
        """Both possible leaders have a damaged byte in a later chunk."""
        draw = random.Random(1)
        with self.cluster:
            self.cluster.stop(3)
            self.ask("SET", "large", "a" * 500_000)
            for node in 1, 2:
                with Store(self.cluster.clients[node]) as store:
                    store("READONLY")
                    wait_until(lambda: store("STRLEN", "large") == 500_000,
                               "the node has applied the write")
                    self.assertEqual(store("SNAPSHOT"), "+OK")
            for node in 1, 2:
                with open(self.where / f"{node}/snapshot", "r+b") as file:
                    file.seek(draw.randrange(300_000, 500_000))
                    file.write(b"b")
            self.cluster.start(3)
            received = self.where / "3/snapshot"
            wait_until(lambda: self.stopped() or received.exists(),
                       "the transfer ends")
            self.assertFalse(received.exists())
            sender = self.stopped()[0]
            self.assertEqual(self.cluster.processes[sender].wait(LIMIT_S), 71)
            self.assertIn("snapshot is damaged",
                          pathlib.Path(self.cluster.log(sender)).read_text())

    def stopped(self):
        return [node for node, process in self.cluster.processes.items()
                if process.poll() is not None]
