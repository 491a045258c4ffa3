"""The demo's alert knows the rules of elections, and stays silent in doubt."""

import asyncio
import pathlib
import random
import struct
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock

from conclave.demo.safety import Safety
from conclave.demo.lab import find
from conclave.observed import acts
from conclave.observed.frames import Method, encode_reply, encode_request
from conclave.observed.record import APPLY, Record
from paths import ROOT
from proxy_net import ProxyCase, read_frame, request


class Cluster:
    """Shows the demo's checks what the proxy and the nodes' hosts record."""

    def __init__(self, case, lab="kv", nodes=5, spares=0):
        directory = tempfile.TemporaryDirectory()
        case.addCleanup(directory.cleanup)
        self.path, self.calls = pathlib.Path(directory.name), 0
        self.record = Record(lambda _: None)
        ids = list(range(1, nodes + 1))
        for node in ids:
            (self.path / f"node-{node}").mkdir()
        cluster = SimpleNamespace(
            ids=ids, is_damaged=False, nodes=dict.fromkeys(ids, mock.Mock()),
            proxy=self, settle=mock.AsyncMock(return_value=True),
            folder=SimpleNamespace(path=self.path, authors=["/mine"],
                                   nodes=nodes, spares=spares))
        self.safety = Safety(SimpleNamespace(stages=("election", lab)),
                             find(ROOT / "labs", lab), cluster, lambda _: None)

    def send(self, sender, receiver, kind, method, payload):
        self.record.feed(f"F 1 1 {sender} {receiver} 1 1 {kind} {int(method)} "
                         f"{self.calls} {len(payload)} {payload.hex()}")

    def campaign(self, node, term, voters, log=()):
        for voter in voters:
            self.calls += 1
            self.send(node, voter, "REQUEST", 1, encode_request(
                1, term=term, candidate=node, last_log_index=len(log),
                last_log_term=log[-1] if log else 0))
            self.send(voter, node, "REPLY", 1,
                      encode_reply(1, term=term, granted=True))

    def append(self, node, term, peer, log=(), prev=0):
        """`log` has the terms of the leader's entries."""
        self.send(node, peer, "REQUEST", 2, encode_request(
            2, term=term, leader=node, prev_log_index=prev,
            prev_log_term=log[prev - 1] if prev else 0,
            entries=[(entry, b"") for entry in log[prev:]]))

    def apply(self, node, index, term, data=b""):
        with (self.path / f"node-{node}" / acts.FILE).open("ab") as file:
            file.write(struct.pack("<BQQIQ", APPLY, index, term, len(data), 0)
                       + data)

    def alarm(self):
        def take_frames():
            while self.record.frames:
                self.safety.take_frame(self.record.frames.pop(0))

        asyncio.run(self.safety.take_commits(take_frames))
        return self.safety.alarm


class Votes(unittest.TestCase):
    def test_a_leader_needs_a_majority_of_its_groups_voters(self):
        for lab, nodes, spares, needed in (
                ("kv", 5, 0, 3), ("kv", 4, 0, 3), ("kv", 5, 2, 2),
                ("membership", 5, 2, 2), ("sharding", 9, 0, 2)):
            for votes in range(1, needed + 1):
                cluster = Cluster(self, lab, nodes, spares)
                cluster.campaign(1, 6, [2, 3])  # These votes are stale.
                cluster.campaign(1, 7, [*range(2, votes + 1)] * 2)
                cluster.send(1, 2, "REQUEST", 1, encode_request(1, term=7))
                cluster.append(1, 7, 2)
                self.assertEqual(f"count was only {votes}" in cluster.alarm(),
                                 votes < needed, (lab, nodes, votes))

    def test_a_vote_that_may_have_been_missed_prevents_the_alert(self):
        for line, is_silent in (("O 1 2", False), ("O 1 1", True),
                                ("G 1 1 2 1 9 00", True)):
            cluster = Cluster(self)
            cluster.record.feed(line)
            cluster.append(1, 7, 2)
            self.assertEqual(not cluster.alarm(), is_silent, line)

    def test_only_known_voters_of_the_candidates_log_count(self):
        """The first entry leaves nodes 1 to 3 as the voters."""
        for applied, log, voters, is_broken in (
                ([1], [1], [2], False), ([1], [1], [4, 5], True),
                ([1, 2], [1, 1], [4, 5], True),
                ([1], [1, 1], [4], False),  # Entry 2 may name other voters.
                ([1, 3], [1, 1, 1], [4], False)):  # A snapshot hid entry 2.
            cluster = Cluster(self, "membership")
            for index in applied:
                cluster.safety._checks.skip_acts(2)
                cluster.apply(2, index, 1, b"\xff\3\1\2\3" * (index == 1))
                cluster.alarm()
            cluster.campaign(1, 2, voters, log)
            cluster.append(1, 2, 2, [*log, 2], len(log))
            self.assertEqual(bool(cluster.alarm()), is_broken, (log, voters))


class Completeness(unittest.TestCase):
    def test_a_leader_is_reported_only_if_it_lacks_the_entry(self):
        """A leader that sends from every position is always reported. It may
        lead before the demo has read that the entry was applied."""
        reported = 0
        for seed in range(150):
            rng, cluster = random.Random(seed), Cluster(self, nodes=3)
            committed, log = (sorted(rng.choices([1, 2, 3], k=count))
                              for count in (rng.randint(1, 4),
                                            rng.randint(0, 5)))
            for index, term in enumerate(committed, 1):
                cluster.apply(2, index, term)
            is_complete = rng.random() < 0.5
            if is_complete:
                cluster.alarm()
            cluster.campaign(1, 4, [3], log)
            for prev in range(len(log), -1 if is_complete else len(log) - 1,
                              -1):
                cluster.append(1, 4, 2, [*log, 4], prev)
            lacks = log[len(committed) - 1:len(committed)] != committed[-1:]
            alarm = cluster.alarm()
            if is_complete or len(log) < len(committed) or alarm:
                self.assertEqual("leads term 4 without" in alarm, lacks, seed)
            reported += bool(alarm)
        self.assertTrue(30 < reported < 140, reported)

    def test_figure_8_raises_no_alert(self):
        """The leader of term 3 lacks an entry that term 4 commits."""
        cluster = Cluster(self)
        cluster.campaign(5, 3, [3, 4], [1])
        cluster.campaign(1, 4, [2, 3], [1, 2])
        for index, term in (1, 1), (2, 2):
            cluster.apply(1, index, term)
        cluster.alarm()
        cluster.append(5, 3, 4, [1, 3], 1)
        self.assertEqual(cluster.alarm(), "")


class Sample(ProxyCase):
    def test_the_proxy_says_when_it_first_omits_a_frame(self):
        net = self.net(watch=False)
        net.record.send("watch 1")
        net.record.until(lambda line: line == ["ok"])
        one, two = net.dial(1, 2)
        for count in 10, 2000:
            one.sendall(b"".join(request(Method.REQUEST_VOTE, call, b"")
                                 for call in range(1, count + 1)))
            for _ in range(count):
                read_frame(two)
            net.settle()
            self.assertEqual([line[2] for line in net.record.of("O")],
                             ["1"] * (count > 10))
