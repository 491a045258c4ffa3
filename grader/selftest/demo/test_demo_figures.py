"""The demo's rates, logs and tables say what the nodes did."""

import asyncio
import itertools
import pathlib
import random
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock

from conclave import RespError
from conclave.demo import screen
from conclave.demo.__main__ import _default_lab
from conclave.demo.client import Line
from conclave.demo.lab import find
from conclave.demo.looks import Looks
from conclave.demo.overview import NodeReport
from conclave.demo.watch import Health, Watch
from conclave.reports.lanes import Faults
from paths import ROOT
from transcripts import assert_transcript


def looks_at(leader, down=(), lab="kv"):
    """A store of three nodes, whose load has 1,400 writes per second."""
    lab = find(ROOT / "labs", lab)
    watch = Watch({node: f"unused:{node}" for node in (1, 2, 3)}, lab,
                  lambda node: node not in down)
    watch.health[leader] = Health(True, "leader", 1, leader, True, commit=1)
    cluster = SimpleNamespace(
        ids=(1, 2, 3), connect_address=watch.addresses.get,
        state=lambda node: "down" if node in down else "up")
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
        _, writes, *_, entries, _ = sight.add.call_args.args[1]
        self.assertEqual((writes, entries), (1401, 100))

    async def views(self, seed, copies):
        """Yields the drawn logs of a cluster that commits an entry, on so many
        nodes, before each reply. At some point, followers stop."""
        rng, ends, down = random.Random(seed), {1: 0, 2: 0, 3: 0}, set()
        leader = rng.choice(list(ends))
        looks, watch, _ = looks_at(leader, down)
        followers = [node for node in ends if node != leader]
        commits = dict(ends)

        def advance():
            running = [node for node in followers if node not in down]
            if len(running) >= copies - 1:
                end = ends[leader] + 1
                for node in leader, *rng.sample(running, copies - 1):
                    ends[node], commits[node] = end, end - (node != leader)

        async def reply(line, _, commands):
            advance()
            node = int(line.address[-1])
            if commands[0] == ["STATUS"]:
                role = b"leader" if node == leader else b"follower"
                return [[b"role", role, b"commit", commits[node]],
                        [b"keys", 0]]
            return [[commits[node], ends[node], 1, b""], []]

        with mock.patch.object(Line, "ask_all", reply):
            for turn in range(8):
                await watch.look()
                yield await looks.logs()
                if turn > 1 and rng.random() < 0.3:
                    advance()
                    down.add(rng.choice(followers))

    async def test_only_a_bug_shows_commits_without_a_majority(self):
        for seed, copies in itertools.product(range(20), (1, 2)):
            is_shown = False
            async for logs in self.views(seed, copies):
                ends = sorted(log["entries"][-1][0] for log in logs)
                is_shown |= max(log["commit"] for log in logs) > ends[1]
            self.assertEqual(is_shown, copies == 1, seed)

    async def test_a_node_that_stops_applying_is_noticed(self):
        _, watch, _ = looks_at(1)
        applied = {1: 0, 2: 0, 3: 3}

        async def reply(line, *_):
            return [[b"commit", 3, b"applied", applied[int(line.address[-1])]],
                    [b"keys", 0]]

        for now_s in 10, 13, 16:
            applied[2] = min(3, applied[2] + 1)
            with mock.patch.object(Line, "ask_all", reply), mock.patch.object(
                    asyncio.get_running_loop(), "time", return_value=now_s):
                await watch.look()
        self.assertEqual([one.is_stalled for one in watch.health.values()],
                         [True, False, False])
        self.assertEqual(len(watch.notices), 1)

    async def test_a_labs_own_command_is_not_polled_or_shown(self):
        async def reply(_line, _limit, commands):
            sent.extend(words[0] for words in commands)
            return [[b"role", b"follower"] if words == ["STATUS"] else foreign
                    for words in commands]

        for lab, foreign in itertools.product(
                ("kv", "gossip", "transactions"),
                (b"MINE", 7, None, RespError("ERR no"), [b"a", 1] * 2,
                 [[], [[]], None])):
            sent = []
            looks, watch, sight = looks_at(1, lab=lab)
            with mock.patch.object(Line, "ask_all", reply):
                await watch.look()
                sent.clear()
                await watch.look()
                await looks.tell_keys()
            self.assertLessEqual(set(sent), {"STATUS", "SCARD"}, foreign)
            self.assertEqual(watch.health[2].role, "follower")
            self.assertIn("is not the array", watch.notices[0])
            sight.put.assert_called_with(keys=[], keys_at=[])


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

    def test_the_pages_address_is_whole_or_absent(self):
        address = "http://" + "a" * 68
        scene = screen.Scene("", [1], {1: ""}, {1: "up"}, {1: Health()},
                             Faults([1]), (), page=address)
        for width, shown in ((89, f"in a browser: {address}"), (75, address),
                             (74, "")):
            lines = screen.view(scene, width, 30, screen.Paint(False))
            self.assertEqual(lines[-2], shown)

    def test_a_package_without_the_store_shows_its_latest_lab(self):
        with tempfile.TemporaryDirectory() as scratch:
            root = pathlib.Path(scratch)
            (root / "labs").mkdir()
            for added, lab in (("1", "rpc"), ("[234]", "replication"),
                               ("16", "mapreduce"), ("5", "kv")):
                for folder in ROOT.glob(f"labs/{added}-*"):
                    (root / "labs" / folder.name).symlink_to(folder)
                self.assertEqual(_default_lab(root), lab)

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
