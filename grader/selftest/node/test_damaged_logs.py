"""Directories that a client's command damaged under kit 1.4 open again.

Nodes of kit 1.4 wrote damaged-by-1.4.tar.gz. Each executed `SET a 1` and a
SETRANGE of "old" under a key of 2,000 bytes, and then exited at the next
entry. That is from a command with a key of 65,536 bytes or more, or, in
newer-*, is a long entry in a form that no kit writes.
"""

import pathlib
import tarfile

from backups import UNVERIFIED, BackupCluster
from sim_world import real_node
from store_client import LIMIT_S

ARCHIVE = pathlib.Path(__file__).with_name("damaged-by-1.4.tar.gz")
LONG_KEY = "k" * 2000
SKIPPED = r"skipped entry \d+: an older kit wrote it"


class DamagedLogs(BackupCluster):
    nodes = 1

    def unpack(self, name):
        """Installs one directory of the archive as that of node 1."""
        directory = self.where / "1"
        directory.mkdir(exist_ok=True)
        for old in [*directory.iterdir(), *self.where.glob("1.log")]:
            old.unlink()
        with tarfile.open(ARCHIVE) as tar:
            for one in tar:
                if one.name.startswith(name + "/"):
                    (directory / one.name.partition("/")[2]).write_bytes(
                        tar.extractfile(one).read())

    def check_keys(self):
        self.assertEqual(self.ask("DBSIZE"), 2)
        self.assertEqual(self.ask("GET", "a"), "1")
        self.assertEqual(self.ask("GET", LONG_KEY), "old")
        self.assertIn("at most 1024", self.ask("APPEND", LONG_KEY, "new"))
        self.assertEqual(self.ask("DEL", LONG_KEY), 1)
        self.assertIn("at most 1024", self.ask("GET", LONG_KEY))
        self.assertEqual(self.ask("DBSIZE"), 1)

    def test_the_entry_is_skipped_and_all_other_data_stays(self):
        for name in ("kv-setrange", "kv-rename", "kv-eval",
                     "transactions-incrbyfloat"):
            self.unpack(name)
            self.cluster.binary = real_node(name.partition("-")[0])
            with self.subTest(name), self.cluster:
                self.check_keys()
                self.assertRegex((self.where / "1.log").read_text(), SKIPPED)

    def test_the_directory_can_be_restored(self):
        self.unpack("kv-setrange")
        self.restore("1", f"(?s){SKIPPED}.*{UNVERIFIED}")
        with self.cluster:
            reply = self.ask("REQ", self.ask("SESSION"), 1, "DEL", LONG_KEY)
            self.assertIn("at most 1024", reply)
            self.check_keys()

    def test_an_entry_of_a_newer_kit_stops_the_node(self):
        for name in "newer-format", "newer-field", "newer-trailer":
            self.unpack(name)
            self.cluster.has_leader = False
            with self.subTest(name), self.cluster:
                self.assertEqual(self.cluster.processes[1].wait(LIMIT_S), 71)
                self.assertIn("newer kit", (self.where / "1.log").read_text())
