"""--backup and --restore keep the whole state, refuse bad input, and keep
directories from before a restore out of the new cluster."""

import shutil

import release_archives
from backups import UNVERIFIED, BackupCluster
from store_client import Store, wait_until

SLOW = 3


class Backup(BackupCluster):
    def test_keys_lifetimes_versions_and_sessions_are_restored(self):
        with self.cluster:
            self.ask("SET", "kept", "blue")
            self.ask("SET", "expiring", "x", "EX", 5000)
            session = self.ask("SESSION")
            self.assertEqual(self.ask("REQ", session, 1, "INCR", "n"), 1)
            kept = self.ask("GETM", "kept")
            self.succeeds("--backup", "store.backup")
            later_version = self.ask("CAS", "later", 0, "x")
            later_session = self.ask("SESSION")
        self.restore("store.backup")
        with self.cluster:
            self.assertGreater(self.ask("SESSION"),
                               max(later_version, later_session))
            self.assertEqual(self.ask("GETM", "kept"), kept)
            self.assertIsNone(self.ask("GET", "later"))
            self.assertTrue(4000 < self.ask("TTL", "expiring") <= 5000)
            self.assertEqual(self.ask("REQ", session, 1, "INCR", "n"), 1)
            self.assertEqual(self.ask("REQ", session, 2, "INCR", "n"), 2)
            self.cluster.stop(3)
            self.fails("belongs to cluster 1 node 3",
                       "--id", 3, "--data", "old/3")
            self.fails("and this node to cluster 1", "--id", 3,
                       "--data", "old/3", config="old/cluster.conf")
            (self.where / "old" / "3" / ".owner").unlink()  # as in kit 1.0
            self.fails("an unknown cluster", "--id", 3, "--data", "old/3")
            shutil.rmtree(self.where / "3")
            self.cluster.start(3)
            with Store(self.cluster.clients[3]) as store:
                store("READONLY")
                wait_until(lambda: store("GET", "n") == "2",
                           "a node with a new disk has caught up")

    def test_each_restore_makes_another_cluster(self):
        with self.cluster:
            self.succeeds("--backup", "store.backup")
        self.restore("store.backup")
        self.restore("store.backup")
        self.fails("belongs to cluster 999", "--id", 1, "--data", "old/1")

    def test_an_emptied_directory_forgets_another_history(self):
        """`rm DIR/*` leaves the files whose names start with a dot."""
        with self.cluster as cluster:
            self.ask("SET", "key", "first")
            other = self.where / str(cluster.leader()) / ".history"
            wait_until(other.exists, "the leader has a record")
            history = other.read_bytes()
        for node in cluster.clients:
            shutil.rmtree(self.where / str(node))
        with self.cluster as cluster:
            self.ask("SET", "key", "second")
            node = cluster.leader() % 3 + 1
            cluster.stop(node)
            for path in (self.where / str(node)).glob("[!.]*"):
                path.unlink()
            (self.where / str(node) / ".history").write_bytes(history)
            for _ in range(2):
                cluster.start(node)
                with Store(cluster.clients[node]) as store:
                    store("READONLY")
                    wait_until(lambda: store("GET", "key") == "second",
                               "the node has caught up")
                cluster.stop(node)


class OneNode(BackupCluster):
    nodes = 1

    def test_bad_input_changes_nothing(self):
        with self.cluster:
            self.ask("SET", "key", "value")
            self.succeeds("--backup", "good")
            self.succeeds("--backup", "good")
            self.fails("is not a backup", "--backup", "cluster.conf")
            self.fails("cannot create", "--backup", "missing/file")
            self.fails("in use by a running node", "--restore", 1,
                       "--data", "new")
            text = (self.where / "cluster.conf").read_text()
            (self.where / "other").write_text(
                text.replace("cluster 1", "cluster 2"))
            self.fails("belongs to cluster 1", "--backup", "good",
                       config="other")
        good = (self.where / "good").read_bytes()
        flipped = [good[:at] + bytes([good[at] ^ 1]) + good[at + 1:]
                   for at in range(0, len(good), 7)]
        for bad in [*flipped, good + b"\0",
                    *(good[:cut] for cut in (0, 8, 40, 47, 48, -1))]:
            (self.where / "bad").write_bytes(bad)
            self.fails("bad ", "--restore", "bad", "--data", "new")
        (self.where / "empty").mkdir()
        self.fails("no log and no snapshot", "--restore", "empty",
                   "--data", "new")
        self.fails("never overwrites", "--restore", "good", "--data", 1)
        self.fails("and no --id", "--restore", "good", "--data", 1, "--id", 1)
        self.assertEqual(
            sorted(path.name for path in self.where.iterdir()),
            ["1", "1.log", "bad", "cluster.conf", "empty", "good", "other"])
        with self.cluster:
            self.assertEqual(self.ask("GET", "key"), "value")

    def test_an_abandoned_backup_does_not_block_snapshots(self):
        with self.cluster:
            self.ask("SET", "key", "value")
            with Store(self.cluster.clients[1]) as store:
                self.assertEqual(store("BACKUP", "START"), "+OK")
                self.assertIn("no backup", self.ask("BACKUP", "NEXT"))
            self.assertEqual(self.ask("SNAPSHOT"), "+OK")
            self.succeeds("--backup", "store.backup")

    def test_directories_of_all_released_kits_are_restored(self):
        self.assertGreaterEqual(len(release_archives.stored("kv")), 3)
        for kit in release_archives.stored("kv"):
            copy = self.where / kit
            files = release_archives.unpack("kv", kit, copy, "data/")
            self.restore(copy, UNVERIFIED)
            self.assertEqual({one.name: one.read_bytes()
                              for one in copy.iterdir()}, files)
            said = dict(release_archives.replies("kv", kit))
            with self.subTest(kit=copy.name), self.cluster:
                self.assertEqual(f":{self.ask('DBSIZE')}", said["DBSIZE"])
                for key in "colour", "story", "key199":
                    self.assertEqual("{} :{}".format(*self.ask("GETM", key)),
                                     said[f"GETM {key}"])
