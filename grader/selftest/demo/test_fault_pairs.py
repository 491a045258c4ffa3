"""After any two faults, on one node or on two, the demo shows both, or its
reply to the second says what became of the first."""

import itertools
import re
import unittest
from types import SimpleNamespace
from typing import NamedTuple
from unittest import mock

from conclave.demo import faults, screen
from conclave.demo.breaker import Breaker
from conclave.demo.cluster import DemoCluster
from conclave.demo.lab import LabDemo
from conclave.demo.pictures import Pictures
from conclave.demo.session import Demo
from conclave.demo.sight import NEVER_US, Sight
from conclave.demo.traffic import Traffic
from conclave.demo.watch import Watch
from conclave.observed.frames import Method
from conclave.picture.space_time import SpaceTime
from conclave.reports.lanes import Faults
from full_run import IS_FULL

LAYOUTS = (5, 0), (9, 0), (9, 3)  # nodes, and the size of a group


class Case(NamedTuple):
    """A fault of node N."""

    line: str
    holds: object  # a function of the cluster and the node
    pictured: str  # patterns
    listed: str    # in the node's row of `status`
    ended: str     # in the reply that ends it


def links(cluster, node):
    return [link for link in cluster.faults.links if node in link]


def is_isolated(cluster, node):
    return {node} in cluster.faults.sides()


def slow(ms):
    def holds(cluster, node):
        return cluster.delays_ms[node] == ms and all(
            int(cluster.faults.now[link]["delay_ms"]) >= ms
            for link in links(cluster, node))

    return Case(f"slow N {ms}", holds, rf"delay \+{ms} ms", r"\d ms to",
                f"ends node N's delay of {ms} ms")


def withhold(name, method):
    return Case(f"withhold N {name}",
                lambda c, node: method in c.faults.withheld((node, 5)),
                f"{name} lost", f"{name} is dropped", "never")


def disk(ms):
    return Case(f"disk N {ms}",
                lambda c, node: c.nodes[node].sync_delay_ms == ms,
                rf"disk \+{ms} ms", rf"disk \+{ms} ms",
                f"ends node N's disk delay of {ms} ms")


# A ring draws a partition as lines, and as a letter on each box.
_PARTED = r"partition[ \d|]* N\b|side-B"
CASES = (
    Case("kill N", lambda c, node: c.state(node) == "down", "down", "down",
         "node N runs again"),
    Case("pause N", lambda c, node: c.state(node) == "paused", "paused",
         "paused", "ends node N's pause"),
    Case("isolate N", is_isolated, _PARTED, "cut off", "ends the cut of .*N"),
    Case("partition N", is_isolated, _PARTED, "cut off",
         "ends the cut of .*N"),
    Case("cut N > 5", lambda c, node: "cut" in c.faults.now[node, 5],
         f"N ?→ ?5|{_PARTED}", "cannot reach 5|cut",
         "ends the cut of .*N → 5"),
    slow(70), slow(150), disk(300), disk(317),
    withhold("AppendEntries", Method.APPEND_ENTRIES),
    withhold("RequestVote", Method.REQUEST_VOTE))


class Cluster:
    """The demo's cluster without processes."""

    order, _send = DemoCluster.order, DemoCluster._send
    _link_slow, _lab_faults = 1, {}
    pace = SimpleNamespace(slow=lambda: 1, campaign_s=lambda node: None)

    def __init__(self, count):
        self.ids = list(range(1, count + 1))
        self.faults, self.delays_ms = Faults(self.ids), {}
        self.nodes = {node: SimpleNamespace(sync_delay_ms=0)
                      for node in self.ids}
        self.states = dict.fromkeys(self.ids, "up")
        self.state = self.states.get
        self.proxy = SimpleNamespace(command=self.command)
        self.marks, self.said = [], []
        self.sight = Sight(self.ids, None, itertools.count().__next__, [])
        self.cluster = self
        self._breaker = Breaker(LabDemo(), self, mock.Mock(), self.said.append)

    async def command(self, *words):
        pass

    def on_network(self, *mark):
        self.marks.append(mark)

    def on_faults(self):
        Demo._note_network(self)

    def is_too_slow(self, delay_ms):
        return False

    async def kill(self, node):
        self.states[node] = "down"

    def pause(self, node):
        self.states[node] = "paused"

    async def start(self, nodes):
        self.states.update(dict.fromkeys(nodes, "up"))
        return {}

    async def type(self, line):
        """Returns the reply."""
        self.said.clear()
        name, *words = line.split()
        await self._breaker.commands[name](words)
        return "\n".join(self.said)

    def shown(self, group_size=0):
        """The scene, and the visible part of each picture."""
        watch = Watch(dict.fromkeys(self.ids, "unused:1"),
                      LabDemo(group_size=group_size), lambda _: True)
        scene = screen.Scene(
            "", self.ids, watch.addresses, self.states, watch.health,
            self.faults, delays_ms=self.delays_ms, disk_ms={
                number: node.sync_delay_ms
                for number, node in self.nodes.items()})
        drawn = Pictures(watch, self.sight, Traffic([], None), self).draw(
            scene, [], 0, False, SpaceTime([]))
        return scene, {
            tab: " ".join(sum(re.findall(r"<(?:text|p) [^>]*>([^<]*)|(side-B)",
                                         markup), ()))
            for tab, markup in drawn.items()
            if tab not in ("Group 2", "Group 3")}

    def bands(self):
        return [band[2] for band in self.sight.said("bands") or ()
                if band[1] == NEVER_US]


class Pairs(unittest.IsolatedAsyncioTestCase):
    async def check(self, count, group_size, *pair):
        cluster = Cluster(count)
        for case, node in pair:
            reply = await cluster.type(case.line.replace("N", str(node)))
        scene, pictures = cluster.shown(group_size)
        rows = screen.table(scene, 30, screen.Paint(False), True)
        for case, node in pair:
            def named(pattern):
                return re.sub(r"(?<![A-Za-z])N(?![a-z])", str(node), pattern)

            if not case.holds(cluster, node):
                self.assertRegex(reply, named(case.ended) + "|already down")
                continue
            self.assertRegex(rows[node], case.listed)
            for tab, text in pictures.items():
                self.assertRegex(" ".join(text.split()), named(case.pictured),
                                 tab)
        self.assertEqual(
            sorted(text for band in cluster.bands()
                   for text in band.split("; ")),
            sorted(fault.text for fault in scene.in_force()
                   if fault.kind != faults.DISK))
        self.assertLessEqual(len(cluster.bands()), 2)
        self.check_live_view(scene)

    def check_live_view(self, scene):
        """It has each node's whole row, or else all faults in a sentence."""
        paint = screen.Paint(False)
        for width, height in (120, 30), (50, 30), (33, 30), (50, 8):
            lines = screen.view(scene, width, height, paint)
            if not set(screen.table(scene, width, paint, True)) <= set(lines):
                for fault in scene.in_force():
                    self.assertIn(fault.text, " ".join(lines))

    async def test_each_pair_on_one_node_and_on_two(self):
        pairs = itertools.product(CASES, CASES, (2, 3))
        for number, (first, second, node) in enumerate(pairs):
            for layout in LAYOUTS if IS_FULL else [LAYOUTS[number % 3]]:
                with self.subTest(first=first.line, second=second.line,
                                  node=node, layout=layout):
                    await self.check(*layout, (first, 2), (second, node))

    async def test_a_second_isolation_or_withheld_type_adds_to_the_first(self):
        cluster = Cluster(5)
        for line in ("slow 2 150", "isolate 2", "isolate 3", "cut 4 > 1",
                     "withhold 1 AppendEntries", "withhold 1 RequestVote"):
            await cluster.type(line)
        self.assertEqual(cluster.bands(), [
            "partition 2 | 3 | 1 4 5; cut 4 → 1",
            "node 2: delay +150 ms; node 1: RequestVote lost; "
            "node 1: AppendEntries lost"])
        await cluster.type("heal")
        self.assertEqual(cluster.shown()[0].in_force() + cluster.bands(), [])

    async def test_ending_one_delay_keeps_another_on_the_shared_link(self):
        cluster = Cluster(3)
        for line in "slow 1 150", "slow 2 70", "slow 2 0":
            await cluster.type(line)
        self.assertEqual(cluster.faults.having("delay_ms"),
                         dict.fromkeys(links(cluster, 1), "150"))

    async def test_each_network_fault_leaves_a_mark(self):
        cluster = Cluster(3)
        for line in ("heal", "cut 1 > 2", "cut 1 2", "isolate 3", "slow 2 70",
                     "withhold 1 AppendEntries", "heal"):
            await cluster.type(line)
        self.assertEqual(cluster.marks, [
            *((text, True) for text in (
                "cut 1 > 2", "cut 1 2", "isolate 3", "slow 2 by 70 ms",
                "withhold 1 AppendEntries")), ("healed", False)])
