"""The demo's red line appears for a broken rule, and only then."""

import asyncio
import pathlib
import random
import struct
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock

from conclave.common.resp import RespError
from conclave.demo.safety import Safety
from conclave.demo.client import Follower, Request
from conclave.demo.lab import find
from conclave.observed import running, acts
from conclave.observed.record import APPLY, START, Record
from paths import ROOT

STAGES = "rpc", "election", "replication", "persistence", "kv"


def command(op, *keys, value=b""):
    """In the format of labs/5-kv/formats.md."""
    data = struct.pack("<BBI", op, 16, len(value)) + value
    data += struct.pack("<H", len(keys))
    return data + b"".join(struct.pack("<H", len(key)) + key for key in keys)


def entry(*commands):
    return struct.pack("<BQI", 2, 0, len(commands)) + b"".join(commands)


class RedLine(unittest.TestCase):
    def start(self, lab="kv"):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.path, self.applied = pathlib.Path(directory.name), {1: 0, 2: 0}
        for node in self.applied:
            (self.path / f"node-{node}").mkdir()
        cluster = SimpleNamespace(
            ids=[1, 2],
            is_damaged=False,
            nodes={1: mock.Mock(), 2: mock.Mock()},
            proxy=mock.Mock(**{"record.has_every_frame.return_value": False}),
            folder=SimpleNamespace(
                path=self.path, authors=["/mine"], nodes=2, spares=0
            ),
        )
        self.safety = Safety(
            SimpleNamespace(stages=STAGES),
            find(ROOT / "labs", lab),
            cluster,
            lambda _: None,
        )

    def apply(self, node, data=b"", term=1, kind=APPLY):
        self.applied[node] = self.applied[node] + 1 if kind == APPLY else 0
        index = self.applied[node]
        head = struct.pack("<BQQIQ", kind, index, term, len(data), 0)
        with (self.path / f"node-{node}" / acts.FILE).open("ab") as file:
            file.write(head + data[:64])

    def test_two_leaders_in_a_term(self):
        self.start()
        record = Record(lambda _: None)
        for node, term in (1, 4), (2, 5), (1, 4), (2, 4):
            self.assertEqual(self.safety.alarm, "")
            body = struct.pack("<IQQQIQQQI", 40, 0, 0, term, node, 0, 0, 0, 0)
            record.feed(
                f"F 1 1 {node} {3 - node} 1 {node} REQUEST 2 1 "
                f"{len(body)} {body.hex()}"
            )
            self.safety.take_frame(record.frames[-1])
        self.assertRegex(
            self.safety.alarm,
            "^Node 1 acted as the leader of term 4 .*"
            "`grader/grade election persistence --submission /mine`",
        )

    @mock.patch.multiple(running, _NEAR=10, _MAX_FILE_BYTES=2_000)
    def test_a_lagging_node_is_compared_in_bounded_space(self):
        for term in 1, 2:
            self.start()
            for index in range(1, 500):
                for node in (1, 2) if index < 50 else (1,):
                    self.apply(node)
                self.safety.take_acts()
            self.assertLess(len(self.safety._checks._first[1]), 70)
            file = self.path / "node-1" / acts.FILE
            self.assertLess(file.stat().st_size, 2_000)
            self.apply(1, kind=START)
            self.apply(1)
            self.apply(2, term=term)
            self.safety.take_acts()
            self.assertEqual("at index 50" in self.safety.alarm, term == 2)
            self.assertEqual(bool(self.safety.alarm), term == 2)

    def test_typed_reads_against_a_store_that_others_write_too(self):
        """The store sometimes skips a typed write. Other clients' writes, long
        or short, must never be taken for that."""
        alarms = 0
        for seed in range(60):
            self.start()
            rng, values, skipped = random.Random(seed), {}, set()
            for number in range(25):
                key, value = rng.choice([b"a", b"b"]), b"%d" % number
                action = rng.choice(["set", "set", "get", "get", "other"])
                if action == "other":
                    others = [b"x"] * rng.choice([0, 1, 4, 20])
                    delete = command(17, *others, key)
                    opaque = command(99)  # such as a transaction's commit
                    self.apply(1, entry(rng.choice([delete, opaque])))
                    values.pop(key, None)
                    skipped.discard(key)
                elif action == "set":
                    words = ["set", key.decode(), value.decode()]
                    finish = self.safety.follow(Request(words))
                    self.apply(1, entry(command(16, key, value=value)))
                    finish(b"OK")
                    skipped.add(key)
                    if rng.random() > 0.1:
                        values[key] = value
                        skipped.discard(key)
                else:
                    finish = self.safety.follow(Request(["get", key.decode()]))
                    finish(values.get(key))
                    if self.safety.alarm:
                        self.assertIn(key, skipped, seed)
                        alarms += 1
                        break
        self.assertGreater(alarms, 10)

    def write(self, words, data, reply):
        finish = self.safety.follow(Request(words.split()))
        self.apply(1, entry(data))
        finish(reply)

    def test_a_counter_may_vanish_only_if_it_can_have_an_expiry_time(self):
        for earlier, reply, is_broken in (
            (None, None, True), (21, None, False), (21, b"7", True),
        ):
            self.start()
            if earlier:
                self.apply(1, entry(command(earlier, b"n")))
            for count in 1, 2:
                self.write("incr n", command(18, b"n"), count)
            self.safety.follow(Request(["get", "n"]))(reply)
            self.assertEqual(bool(self.safety.alarm), is_broken, earlier)

    def test_an_empty_key_hides_no_key_of_a_deletion(self):
        for keys, key, is_broken in (
            ((b"a", b""), "", False),
            ((b"a", b"", b"", b"", b"b"), "b", False),
            ((b"a", b""), "b", True),
        ):
            self.start()
            finish = self.safety.follow(Request(["set", key, "1"]))
            self.apply(1, entry(command(16, key.encode(), value=b"1")))
            finish(b"OK")
            self.apply(1, entry(command(17, *keys)))
            self.safety.follow(Request(["get", key]))(None)
            self.assertEqual(bool(self.safety.alarm), is_broken, (keys, key))

    def test_a_shard_move_keeps_the_checks_on(self):
        for data, is_broken in (
            (struct.pack("<BQBBQ", 3, 0, 2, 9, 4) + bytes(99), True),
            (entry(command(1, bytes(1025))), True),
            (entry(command(20, bytes(1025), value=bytes(48))), True),
            (entry(command(16, b"a", value=bytes(1072))), False),
            (entry(command(16, b"a", value=bytes(48)), bytes(1024)), False),
        ):
            for is_typed in False, True:
                self.start("sharding")
                self.write("set a 1", command(16, b"a", value=b"1"), b"OK")
                self.apply(1, data)
                if is_typed:
                    self.safety.follow(Request(["get", "a"]))(None)
                else:
                    self.safety.take_loss("load:0 was missing after 7")
                self.assertEqual(bool(self.safety.alarm), is_broken, data[:20])

    def test_a_typed_write_may_be_overwritten_before_its_reply(self):
        for other, is_broken in (b"a", False), (b"b", True):
            self.start()
            finish = self.safety.follow(Request(["set", "a", "mine"]))
            self.apply(1, entry(command(16, b"a", value=b"mine")))
            self.apply(1, entry(command(16, other, value=b"theirs")))
            finish(b"OK")
            self.safety.follow(Request(["get", "a"]))(b"theirs")
            self.assertEqual(bool(self.safety.alarm), is_broken, other)

    def test_a_refused_attempt_is_not_taken_for_another_clients_write(self):
        """A shard's former group logs a write before it redirects it. If the
        first attempt is in doubt, it may be the one that took effect."""
        store, add = command(16, b"a", value=b"1"), command(18, b"a")
        for words, first, own, refusal, is_broken in (
            ("set a 1", store, store, "MOVED 1 host:2", True),
            ("set a 1", store, store, "TRYAGAIN", True),
            ("set a 1", store, store, "LOST", False),
            ("incr a", add, add, "MOVED 1 host:2", True),
            ("incr a", command(21, b"a"), add, "MOVED 1 host:2", False),
        ):
            self.start("sharding")
            result = b"OK" if own == store else 1
            attempts = [(first, RespError(refusal)), (own, result)]

            async def attempt(*_):
                data, reply = attempts.pop(0)
                self.apply(1, entry(data))
                return reply

            follower = Follower(
                {1: "host:1", 2: "host:2"},
                find(ROOT / "labs", "sharding"),
                lambda node: node,
                mock.Mock(**{"now_s.return_value": 0}),
            )
            request = Request(words.split())
            finish = self.safety.follow(request)
            with mock.patch.object(follower, "_attempt", attempt):
                finish(asyncio.run(follower.ask(request)))
            self.safety.follow(Request(["get", "a"]))(None)
            self.assertEqual(
                bool(self.safety.alarm), is_broken, (words, first, refusal)
            )

    def test_the_loads_loss_counts_unless_another_client_wrote_its_key(self):
        own = entry(command(1, b"load:0"), command(16, b"load:0", value=b"7"))
        for data, is_broken in (
            (own, True),
            (entry(command(16, b"colour", value=b"blue")), True),
            (entry(command(16, b"load:0", value=b"1")), False),
            (entry(command(17, *[b"a flushed key"] * 9)), False),
        ):
            self.start()
            self.safety.begin_load()
            self.apply(1, data)
            self.safety.take_loss("load:0 was 1 after 7 was acknowledged")
            self.assertEqual(bool(self.safety.alarm), is_broken, data)
