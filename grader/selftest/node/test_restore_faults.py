"""--backup and --restore report success only for a whole result, and can be
repeated after any interruption."""

import itertools
import os
import shutil
import signal
import socketserver
import stat
import subprocess
import threading
import unittest

from backups import UNVERIFIED, BackupCluster
from conclave.common import ports
from store_client import Store, wait_until

SLOW = 6
KEYS = 12


class Restore(BackupCluster):
    nodes = 1
    config = {**BackupCluster.config, "segment_bytes": 4096}

    def setUp(self):
        super().setUp()
        with self.cluster:
            self.ask("SET", "early", 1)
            self.ask("SNAPSHOT")
            for at in range(1, KEYS):
                self.ask("SET", at, "x" * 1000)
            self.succeeds("--backup", "good")
            self.logs = wait_until(self.whole_log, "the next file exists")
            self.stop_cleanly()

    def whole_log(self):
        logs = sorted((self.where / "1").glob("wal.*"))
        return logs[-1].read_bytes() == bytes(4096) and logs

    def restored_keys(self, source, warning=""):
        self.restore(source, warning)
        with self.cluster:
            return self.ask("DBSIZE")

    def copy(self):
        shutil.rmtree(self.where / "copy", ignore_errors=True)
        return shutil.copytree(self.where / "1", self.where / "copy")

    def test_every_unfinished_copy_is_refused(self):
        names = ["snapshot", *(one.name for one in self.logs)]
        self.assertGreater(len(names), 4)
        for kept in range(1, len(names)):
            copy = self.copy()
            for name in names[kept:]:
                (copy / name).unlink()
            self.fails("incomplete copy", "--restore", copy, "--data", "new")
        for name, size in itertools.product(names, (0, 30, 2000)):
            copy = self.copy()
            if size < (copy / name).stat().st_size:
                os.truncate(copy / name, size)
                with self.subTest(name=name, size=size):
                    self.fails("", "--restore", copy, "--data", "new")
        for name in names[1:]:
            (self.copy() / name).unlink()
            with self.subTest(missing=name):
                self.fails("", "--restore", "copy", "--data", "new")
        self.assertFalse((self.where / "new").exists())
        self.assertEqual(self.restored_keys(self.copy()), KEYS)

    def test_a_node_does_not_start_on_an_incomplete_copy(self):
        (self.copy() / self.logs[-1].name).unlink()
        for _ in range(2):   # a refusal must not use up the manifest
            self.fails(f"cannot read {self.logs[-1].name}", "--id", 1,
                       "--data", "copy")

    def test_a_node_starts_although_its_output_has_changed(self):
        output = self.where / "1" / "output"
        self.cluster.log = lambda node: output
        with self.cluster:
            self.stop_cleanly()
        output.write_text("")
        with self.cluster:
            self.assertEqual(self.ask("DBSIZE"), KEYS)

    def test_a_node_starts_although_an_operators_files_have_changed(self):
        data = self.where / "1"
        for mark in "+", "":   # Kits 1.5 and 1.6 write no marks.
            with self.cluster:
                for name in "node.pid", "wal.1.bak":
                    (data / name).write_text("1")
                self.stop_cleanly()
            listed = (data / ".manifest").read_text()
            self.assertRegex(listed, r"\n\+.* snapshot\n")
            (data / ".manifest").write_text(listed.replace("+", mark))
            (data / "node.pid").unlink()
            (data / "wal.1.bak").write_text("22")
            (self.copy() / self.logs[0].name).unlink()
            self.fails("cannot read wal", "--id", 1, "--data", "copy")
            with self.cluster:
                self.assertEqual(self.ask("DBSIZE"), KEYS)

    def test_a_zeroed_tail_is_refused(self):
        log = self.copy() / self.logs[-2].name
        os.truncate(log, 30)
        os.truncate(log, self.logs[-2].stat().st_size)
        self.fails(f"{log.name} differs", "--restore", "copy", "--data", "new")

    def test_a_file_of_any_name_is_checked(self):
        (self.where / "1" / "my journal").write_bytes(b"entries")
        with self.cluster:
            self.stop_cleanly()
        self.succeeds("--restore", self.copy(), "--data", "whole")
        os.truncate(self.copy() / "my journal", 3)
        self.fails("my journal has 3 bytes instead of 7", "--restore", "copy",
                   "--data", "new")

    def test_a_killed_node_is_restored_with_its_index_and_keys(self):
        manifest = (self.where / "1" / ".manifest").read_bytes()
        with self.cluster:
            self.ask("SET", "late", 1)
            index = self.cluster.number("commit")
        # An older kit would have left the list of the earlier shutdown.
        (self.copy() / ".manifest").write_bytes(manifest)
        for source in "1", "copy":
            self.assertEqual(self.restored_keys(
                source, f"{UNVERIFIED}.* index is {index}, and it has "
                f"{KEYS + 1} keys"), KEYS + 1)

    def test_an_incomplete_copy_is_restored_on_request(self):
        (self.copy() / self.logs[-1].name).unlink()
        done = self.run_node("--restore", "copy", "--data", "forced",
                             "--allow-incomplete")
        self.assertEqual(done.returncode, 0)
        self.assertIn("may lack acknowledged writes", done.stderr)
        self.assertEqual(self.restored_keys("forced/node-1"), KEYS)

    def test_a_failure_is_seen_while_sigchld_is_ignored(self):
        def ignore():
            signal.signal(signal.SIGCHLD, signal.SIG_IGN)

        (self.where / "empty").mkdir()
        self.fails("cannot restore empty", "--restore", "empty",
                   "--data", "new", preexec_fn=ignore)
        self.succeeds("--restore", "good", "--data", "new", preexec_fn=ignore)

    def test_restored_directories_are_private(self):
        for source, mode in ("good", 0o644), ("1", 0o755):
            (self.where / source).chmod(mode)
            new = self.where / f"new-{source}"
            self.succeeds("--restore", source, "--data", new)
            self.assertEqual({stat.S_IMODE(one.stat().st_mode)
                              for one in [new, *new.glob("node-*")]}, {0o700})

    @unittest.skipUnless(shutil.which("strace"), "strace is missing")
    def test_a_restore_can_be_repeated_after_a_fault_at_any_sync(self):
        new = self.where / "new"
        for fault in "signal=KILL", "signal=TERM", "error=EIO":
            for count in itertools.count(1):
                shutil.rmtree(new, ignore_errors=True)
                done = self.run_node("--restore", "1", "--data", new, under=[
                    "strace", "-o", os.devnull, "-e", "trace=fsync", "-e",
                    f"inject=fsync:{fault}:when={count}"])
                if done.returncode == 0:
                    break
                if not (new / "cluster.conf").exists():
                    self.succeeds("--restore", "1", "--data", new)
                self.assertTrue((new / "node-1" / "snapshot").exists())
            self.assertGreater(count, 8, fault)
            self.fails("never overwrites", "--restore", "1", "--data", new)
        new.rename(self.where / "last")
        self.assertEqual(self.restored_keys("last/node-1"), KEYS)

    def test_a_source_inside_an_unfinished_output_is_kept(self):
        new = self.where / "new"
        (new / ".import").mkdir(parents=True)
        shutil.copytree(self.where / "1", new / "node-2")
        (new / "node-2" / ".incarnation").unlink()
        self.fails("contains the source", "--restore", new / "node-2",
                   "--data", new)
        self.assertTrue((new / "node-2" / "snapshot").exists())

    def test_the_file_of_a_killed_backup_is_removed(self):
        def partials():
            return list(self.where.glob("good.partial-*"))

        good = (self.where / "good").read_bytes()
        with subprocess.Popen([self.node, "--config", "cluster.conf",
                               "--backup", "good"], cwd=self.where) as tool:
            wait_until(partials, "the backup has started")
            tool.kill()
        self.assertEqual((self.where / "good").read_bytes(), good)
        with self.cluster:
            self.succeeds("--backup", "good")
        self.assertEqual(partials(), [])

    def test_a_backup_gives_up_on_a_busy_leader(self):
        is_over = threading.Event()
        with self.cluster, Store(self.cluster.clients[1]) as holder:
            def hold():
                while not is_over.wait(1):
                    holder("PING")

            self.ask("GET", "early")
            self.assertEqual(holder("BACKUP", "START"), "+OK")
            thread = threading.Thread(target=hold)
            thread.start()
            try:
                self.fails("stayed busy", "--backup", "second")
            finally:
                is_over.set()
                thread.join()
        self.assertEqual(list(self.where.glob("second*")), [])

    def test_a_backup_gives_up_on_transfers_that_never_finish(self):
        class Leader(socketserver.StreamRequestHandler):
            def handle(self):
                for reply in b"+OK\r\n", error:
                    self.rfile.readline()
                    self.wfile.write(reply)

        class Server(socketserver.TCPServer):
            allow_reuse_address = True

        with Server((ports.HOST, self.cluster.clients[1]), Leader) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            for error, message in (
                    (b"-ERR backup abandoned: why\r\n", "abandoned: why"),
                    (b"$100\r\nshort", "broke off again and again")):
                self.fails(message, "--backup", "second")
            server.shutdown()
