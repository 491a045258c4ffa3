"""A retired group blocks nothing, and a node whose configuration lacks a group
keeps running and names the cause."""

import asyncio
import contextlib
import pathlib
import re
import tempfile
import unittest

from cluster_bench import Connection
from conclave import test
from conclave.course import discover
from sim_world import ROOT, holds, real_node
from store_client import wait_until
from store_nodes import Nodes

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.controller import FIVE  # noqa: E402
from conclave_lab_10_sharding.words import (  # noqa: E402
    ALONE, key_in, map_of, says)

SLOW = 2
MISSING = b"^CLUSTERDOWN replica group 2 is not in this node's configuration"


async def start_slow_move(c, source, *words):
    """Node 4 writes a map, and then needs 0.8 s for each step at `source`."""
    await c.link(4, source, delay_ms=800)
    task = asyncio.ensure_future(c.cmd(4, "SHARD", *words, timeout_s=600))
    numbers = await map_of(c, 5)
    while numbers[1::2] == numbers[2::2]:
        await c.sleep(10)
        numbers = await map_of(c, 5)
    return task


async def starts_with(c, request, wanted):
    reply = await request
    text = reply.decode() if isinstance(reply, bytes) else str(reply)
    c.check(text.startswith(wanted), expected=wanted, observed=text)


async def helpers_of_a_retired_group(c):
    """Nodes 1, 2 and 5 help to drain group 3, but cannot reach it. Node 4
    drains it, and later gives up in the middle of another move."""
    await says(c, 4, b"OK", "SHARD", "MOVE", 3, 0)
    await says(c, 4, b"OK", "SHARD", "MOVE", 2, 1)
    for node in 1, 2, 5:
        await c.cut(node, 3)
    draining = await start_slow_move(c, 3, "MOVE", 1, 0)
    finish = asyncio.ensure_future(c.cmd(5, "SHARD", "FINISH", timeout_s=600))
    move = asyncio.ensure_future(
        c.cmd(2, "SHARD", "MOVE", 1, 0, timeout_s=600))
    await starts_with(c, draining, "OK")
    await c.kill(3)
    await starts_with(c, finish, "OK")
    await c.cut(4, 2)
    await starts_with(c, c.cmd(4, "SHARD", "MOVE", 1, 1, "WITHIN", 50), "LOST")
    await c.sleep(1000)
    await says(c, 1, 16, "SHARD", "COUNT")
    await starts_with(c, move, "LOST replica group 3")


async def blames_only_a_needed_group(c):
    """Group 2 has no shards and is off. Group 3 has one, and fails."""
    await says(c, 4, b"OK", "SHARD", "MOVE", 3, 0)
    await c.kill(2)
    await c.kill(3)
    await starts_with(c, c.cmd(4, "MGET", key_in(0), key_in(1), timeout_s=600),
                      "CLUSTERDOWN replica group 3")


async def short_deadlines(c):
    """All groups are healthy, and the time runs out at each stage in turn."""
    await says(c, 4, b"OK", "SHARD", "JOIN", 3)
    await c.link("*", "*", delay_ms=10)
    for words in ("JOIN", 2), ("LEAVE", 3), ("MOVE", 5, 0):
        for limit_ms in 1, 30, 50, 70:
            await starts_with(c, c.cmd(4, "SHARD", *words, "WITHIN", limit_ms),
                              "LOST the time ran out")


class Simulated(unittest.TestCase):
    def check(self, scenario):
        for pre_vote in 0, 1:
            config = {**ALONE, "finish_ms": 200, "pre_vote": pre_vote}
            declare = test("Groups change", points=1, groups=FIVE,
                           config=config)
            with self.subTest(pre_vote=pre_vote):
                holds(self, "transactions", declare(scenario), [1])

    def test_a_retired_group_does_not_block_later_moves(self):
        self.check(helpers_of_a_retired_group)

    def test_a_retired_group_is_not_blamed(self):
        self.check(blames_only_a_needed_group)

    def test_within_blames_no_healthy_group(self):
        self.check(short_deadlines)


class OutdatedNodes(Nodes):
    """Two groups of one node. `lacks` maps a node to the one that its file
    leaves out."""

    def __init__(self, where, pre_vote, lacks):
        super().__init__(real_node("transactions"), where, 2)
        self.pre_vote, self.lacks = pre_vote, lacks

    def write_config(self, node):
        super().write_config(node)
        path = self.where / f"{node}.conf"
        text = re.sub(f"node {self.lacks.get(node)} .*", "", path.read_text())
        path.write_text(f"{text}finish_ms 50\n")

    def output(self, node):
        return pathlib.Path(self.log(node)).read_text()

    def wait_for_line(self, node, text):
        wait_until(lambda: text in self.output(node) or self.exits(), text)
        assert self.exits() == []


class MissingGroup(unittest.TestCase):
    def start(self, pre_vote, lacks):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        where = stack.enter_context(tempfile.TemporaryDirectory())
        nodes = stack.enter_context(
            OutdatedNodes(pathlib.Path(where), pre_vote, lacks))
        nodes.start()
        return nodes

    def test_a_new_group_waits_for_a_node_with_the_old_file(self):
        nodes = self.start(0, {1: 2})
        line = "node 1 does not know this node as a member of group 2"
        nodes.wait_for_line(2, line)
        nodes.lacks = {}
        nodes.restart(1, nodes.binaries[1])
        nodes.move(2, [0])
        self.assertEqual(nodes.output(2).count(line), 1)
        self.assertNotIn("empty", nodes.output(2))

    def test_a_file_may_lack_the_group_of_the_map(self):
        nodes = self.start(1, {2: 1})
        nodes.wait_for_line(2, "the cluster uses group 1, which")
        self.assertRegex(nodes.ask(2, b"get", b"a")[1], b"group 1 is not in")

    def test_a_node_that_missed_a_group_serves_its_own_shards(self):
        own, other = key_in(0).encode(), key_in(7).encode()
        waiting = []
        for pre_vote in 0, 1:
            nodes = self.start(0, {})
            nodes.move(2, [7, 8])
            nodes.pre_vote, nodes.lacks = pre_vote, {1: 2}
            nodes.restart(1, nodes.binaries[1])
            nodes.wait_for_line(1, "the cluster uses group 2, which")
            self.assertRegex(nodes.ask(1, b"get", other)[1], MISSING)
            self.assertEqual(nodes.ask(1, b"set", own, b"1"), ("+", b"OK"))
            self.assertEqual(len(nodes.ask(1, b"cluster", b"slots")[1]), 2)
            self.assertIn(b"cluster_state:fail",
                          nodes.ask(1, b"cluster", b"info")[1])
            for form in b"nodes", b"shards":
                self.assertIn(nodes.ask(1, b"cluster", form)[0], "$*")
            self.assertRegex(
                nodes.ask(1, *b"shard move 1 8 within 100".split())[1],
                b"^LOST")
            connection = Connection(nodes.port(1))
            self.addCleanup(connection.close)
            connection.socket.sendall(b"MGET %s %s\r\n" % (own, other))
            waiting.append((nodes, connection))
        for nodes, connection in waiting:
            self.assertRegex(connection.reply()[1], MISSING)
            self.assertEqual(nodes.output(1).count("the cluster uses"), 1)
