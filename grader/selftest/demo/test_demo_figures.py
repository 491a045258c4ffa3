"""The demo's rates, logs and tables say what the nodes did."""

import asyncio
import itertools
import unittest
from types import SimpleNamespace
from unittest import mock

from conclave.demo import screen
from conclave.demo.client import Line
from conclave.demo.lab import find
from conclave.demo.looks import Looks
from conclave.demo.overview import NodeReport
from conclave.demo.watch import Health, Watch
from conclave.reports.lanes import Faults
from paths import ROOT
from transcripts import assert_transcript


def looks_at(leader):
    """A store of three nodes, whose load has 1,400 writes per second."""
    lab = find(ROOT / "labs", "kv")
    watch = Watch(dict.fromkeys((1, 2, 3), "unused:1"), lab, lambda _: True)
    watch.health[leader] = Health(True, "leader", 1, leader, True, commit=1)
    cluster = SimpleNamespace(ids=(1, 2, 3), state=lambda _: "up",
                              connect_address=watch.addresses.get)
    sight = mock.Mock(said=lambda _: None)
    load = SimpleNamespace(facts=lambda: {"ops": 1400})
    return Looks(lab, cluster, watch, load, sight), watch, sight


class Page(unittest.IsolatedAsyncioTestCase):
    async def test_writes_and_entries_are_counted_separately(self):
        looks, watch, sight = looks_at(1)
        for now_s in 10, 11:
            watch.health[1].commit += 100
            looks.acknowledged(["set", "a", "1"])
            looks.acknowledged(["get", "a"])
            with mock.patch.object(asyncio.get_running_loop(), "time",
                                   return_value=now_s):
                looks._tell_curves()
        _, writes, *_, entries = sight.add.call_args.args[1]
        self.assertEqual((writes, entries), (1401, 100))

    async def test_a_busy_leader_is_never_behind_its_followers(self):
        indexes = itertools.count(1, 16)

        async def tail(*_):
            index = next(indexes)
            return [[index, index, 1, b""]]

        for leader in 1, 2, 3:
            with mock.patch.object(Line, "ask_all", tail):
                logs = await looks_at(leader)[0].logs()
            self.assertEqual(max(logs, key=lambda log: log["commit"])["id"],
                             leader)


class Terminal(unittest.TestCase):
    def check(self, name, replies_of):
        lab = find(ROOT / "labs", name)
        ids = range(1, lab.nodes + 1)
        scene = screen.Scene(
            lab.what, ids, {node: f"127.0.0.1:700{node}" for node in ids},
            dict.fromkeys(ids, "up"), dict.fromkeys(ids, Health()),
            Faults(ids), lab.columns, overview=lab.overview({
                node: NodeReport((node + 2) // 3, 1, node % 3 == 0,
                                 replies_of(node)) for node in ids}))
        assert_transcript(self, name, "\n".join(
            screen.view(scene, 100, 30, screen.Paint(False))))

    def test_all_transactions_fit_100_by_30(self):
        self.check("transactions", lambda node: [
            [int(shard // 6 == (node - 1) // 3) for shard in range(16)],
            [[counter, 1, node, b"committed", b"alice"]
             for counter in range(4)]])

    def test_each_replica_has_its_values_and_timestamps(self):
        self.check("register", lambda node: [[
            [b"colour", b"blue", 1, 17] if node < 3
            else [b"colour", b"green", 2, 21],
            [b"long", b"\n" * 64, node - 1, -1]]])
