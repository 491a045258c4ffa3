"""Nodes of the last release share a replica group with today's, and a stored
log keeps its rules (handout/apps/sharding/shard_upgrade.h)."""

import pathlib
import tempfile
import unittest

from previous_kit import previous_node, released_node
from relayed_nodes import assert_recovers_from_silence
from sim_world import real_node
from store_client import wait_until
from store_nodes import Nodes, pipeline
from store_run import stable

SLOW = 15

OK = "+", b"OK"
OVERDRAFT = b"exists", b"a", b"b"


class Upgrades(unittest.TestCase):
    def setUp(self):
        self.old = previous_node("transactions")
        self.new = real_node("transactions")
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.where = pathlib.Path(directory.name)

    def test_a_new_leader_replaces_its_silent_streams_to_old_nodes(self):
        assert_recovers_from_silence([self.new, self.old, self.old])

    def test_an_old_log_keeps_its_refusals(self):
        keys = [b"{a}%03d" % n for n in range(100)]
        first_rules = released_node("1.5", "transactions")
        with Nodes(first_rules, self.where, 1) as nodes:
            nodes.start()
            replies = pipeline(nodes.connection(1), [
                (b"set", key, letter * 10_000)
                for letter in (b"x", b"y") for key in keys])
            self.assertRegex(replies[100][1], b"^OOM")
            state = stable(nodes.read(keys))
            for _ in range(2):
                nodes.restart(1, self.new)
                self.assertEqual(stable(nodes.read(keys)), state)
                self.assertEqual(
                    nodes.ask(1, b"set", keys[0], b"z" * 10_000), OK)
                state = stable(nodes.read(keys))

    def test_either_kits_leader_upgrades_a_mixed_group(self):
        for name, leader, follower in (("old", self.old, self.new),
                                       ("new", self.new, self.old)):
            with self.subTest(name), \
                    Nodes(follower, self.where / name, 1, 3) as nodes:
                nodes.binaries[1] = leader
                nodes.start()
                self.assertEqual(nodes.ask(1, b"set", b"a", bytes(310_000)),
                                 OK)
                wait_until(
                    lambda: nodes.ask(1, b"copy", b"a", b"b") == (":", 1),
                    "the group is upgraded")
                self.assertEqual(nodes.ask(1, *OVERDRAFT), (":", 2))
                self.assertEqual(nodes.exits(), [])
