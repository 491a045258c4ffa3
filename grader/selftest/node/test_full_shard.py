"""What works in a full shard, and what a refusal does to a transaction."""

import contextlib
import pathlib
import tempfile
import unittest

from sim_world import real_node
from store_client import Store, wait_until
from store_nodes import Nodes, pipeline

SLOW = 2
# With a value of 8 bytes, 22,500 of these keys fill a shard exactly.
KEYS = [f"{{a}}{n:05}" for n in range(40_000)]


@contextlib.contextmanager
def running(lab, groups=1):
    with tempfile.TemporaryDirectory() as name, \
            Nodes(real_node(lab), pathlib.Path(name), groups) as nodes:
        nodes.start()
        with Store(nodes.port(1)) as store:
            yield nodes, store


class FullShard(unittest.TestCase):
    def test_only_growth_is_refused(self):
        for lab, capacity in ("sharding", 22_500), ("transactions", 22_499):
            with self.subTest(lab), running(lab) as (nodes, store):
                pipeline(nodes.connection(1), [
                    (b"set", key.encode(), b"10000000") for key in KEYS])
                self.assertEqual(store("DBSIZE"), capacity)
                self.check_commands(store, *KEYS[:2], *KEYS[-2:])

    def test_a_failed_condition_in_any_shard_needs_no_space(self):
        with running("transactions") as (_, store):
            for tag in "{a}", "{b}":
                store("SET", tag + "old", "x" * 500_000)
            for full, other in ("{a}", "{b}"), ("{b}", "{a}"):
                write = "MSETNX", full + "new", "x" * 500_000
                self.assertEqual(store(*write, other + "old", 1), 0)
                self.assertRegex(store(*write, other + "new", 1), "^-OOM")

    def check_commands(self, store, one, two, new, newer):
        for reply, *words in (
                (1, "EXPIRE", one, 9999), (1, "EXPIRE", two, 9999, "NX"),
                (1, "PERSIST", one), (10000001, "INCR", one),
                ("+OK", "MSET", one, "abcdefgh", two, "abcdefgh"),
                (8, "SETRANGE", one, 1, "x"), (0, "SETNX", one, "x" * 99),
                (None, "SET", new, "x", "XX"), ("+OK", "RENAME", one, new),
                (1, "COPY", two, "b"), ("+OK", "RENAME", "b", "c")):
            self.assertEqual(store(*words), reply, words)
        for words in (("RENAME", "c", newer), ("COPY", two, newer),
                      ("APPEND", two, "x" * 25)):
            self.assertRegex(store(*words), "^-OOM", words)
        self.assertEqual(store("PEXPIRE", two, 1), 1)
        wait_until(lambda: store("RENAME", "c", newer) == "+OK",
                   "an expired key's space is free")

    def test_a_transaction_of_many_keys_fits_as_in_older_kits(self):
        with running("transactions") as (nodes, store):
            pipeline(nodes.connection(1), [
                [b"multi"], *((b"set", key.encode(), b"1")
                              for key in KEYS[:9000]), [b"exec"]])
            self.assertEqual(store("DBSIZE"), 9000)

    def test_pipelined_moves_run_one_after_another(self):
        with running("sharding", 2) as (_, store):
            self.assertEqual(store.pipeline(
                ["SHARD", "MOVE", 2, 0], ["SHARD", "COUNT"]), ["+OK", 15])

    def test_a_refused_command_aborts_its_transaction(self):
        for lab in "kv", "transactions":
            with running(lab) as (_, store):
                store("SET", "a", "kept")
                for words in (("COPY", "a", "n"), ("COPY", "a", "n", "DB", 1),
                              ("SET", "k" * 1025, 1), ("RENAME", "a"),
                              ("TXN", "TRANSFER", 1, "a", "n"),
                              ("SET", "n", "v" * 524_289)):
                    replies = store.pipeline(["MULTI"], words, ["DEL", "a"],
                                             ["EXEC"], ["GET", "a"])
                    self.assertEqual(
                        [str(one).split()[0] for one in replies],
                        ["+OK", "-ERR", "+QUEUED", "-EXECABORT", "kept"])
