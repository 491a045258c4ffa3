"""What lab 17's diagram finds in journals, traces and the proxy's record."""

import collections
import itertools
import random
import struct
import sys
import unittest

from conclave.demo import lab as demos
from conclave.demo.transit import Lives
from conclave.demo.overview import NodeReport
from conclave.observed.frames import Frame
from conclave.picture.messages import Message
from paths import ROOT

demos.find(ROOT / "labs", "broadcast")
events, diagram = (sys.modules[f"conclave_lab_17_broadcast._{name}"]
                   for name in ("events", "diagram"))
Kind = events.Kind
TRANSFER = events.TRANSFER.pack(1, 2, 1, 30)
CAUSAL, TOTAL, AUDIT = b"\2", b"\3", b"\4"


class Runs(unittest.TestCase):
    """Encodes events as the provided code does."""

    def setUp(self):
        self.diagram, self.numbers = diagram.Diagram(), itertools.count(1)
        self.start()

    def start(self, started_us=0):
        self.journals, self.traces = ({node: []
                                       for node in (1, 2, 3)}
                                      for _ in range(2))
        self.counts, self.clock = collections.Counter(), itertools.count()
        self.started_us = started_us
        self.messages, self.lives = [], Lives()

    def wait(self):
        self.clock = itertools.count(next(self.clock) + 10**6)

    def carry(self, sender, receiver, data, fate="delivered"):
        frame = Frame("REQUEST", 2000, 1, bytes(20) + data, next(self.numbers),
                      next(self.clock), sender, receiver,
                      lost="cut" if fate == "lost" else None)
        if fate == "delivered":
            frame.delivered_us.append(next(self.clock))
        self.messages.append(Message(frame, "Push", 0, 0, False))

    def receive(self, node, data, sender):
        self.carry(sender, node, data)
        self.trace(node, Kind.RECEIVE, data, sender)

    def event(self, node, kind, data=b"", number=0):
        self.journals[node].append(
            struct.pack("<BBiQI", kind, 1, number, next(self.clock), len(data))
            + data)

    def trace(self, node, kind, data, sender=None):
        key = node, kind, sender or node
        self.counts[key] += 1
        self.traces[node].append(
            struct.pack("<IBBIIQI", len(self.traces[node]), kind, sender
                        or node, self.counts[key], len(self.journals[node]),
                        next(self.clock), len(data)) + data)

    def post(self, node, text):
        self.event(node, Kind.POST, text)
        self.trace(node, Kind.SEND, CAUSAL + text)

    def save(self, node, balance):
        account = events.ACCOUNT.pack(node, len(self.journals[node]), balance)
        self.trace(node, Kind.SAVE, account)
        return account

    def overview(self):
        return self.diagram({node: NodeReport(0, 0, True, [
            [len(journal), b"".join(journal)],
            [self.started_us, b"".join(self.traces[node][-256:])]])
            for node, journal in self.journals.items()})

    def drawing(self):
        return self.overview().diagram(
            self.messages, lambda message: self.lives.transit(message, 10**12))

    def shown(self, node=None):
        """"3 A waits<2" is a box at node 3, with an arrow from node 2."""
        return [
            f"{event.node} " +
            (" ".join(event.tag.label.split()) if event.tag else event.fate) +
            (f"<{event.source.node}" if event.source else "")
            for event in self.drawing().events
            if node in (None, event.node)]

    def answer_overtakes(self):
        self.post(1, b"Q")
        self.receive(2, CAUSAL + b"Q", 1)
        self.event(2, Kind.DELIVER, b"Q", 1)
        self.post(2, b"A")
        self.receive(3, CAUSAL + b"A", 2)

    def test_an_answer_waits_and_its_question_comes_after_it(self):
        self.answer_overtakes()
        self.assertEqual(self.shown(3), ["3 A waits<2"])
        self.receive(3, CAUSAL + b"Q", 1)
        self.event(3, Kind.DELIVER, b"Q", 1)
        self.event(3, Kind.DELIVER, b"A", 2)
        self.assertEqual(self.shown(), [
            "1 Q in causal t=1 [1 0 0]", "2 Q<1",
            "2 A in causal t=2 [1 1 0]", "3 A waits<2", "3 Q<1", "3 A<3"])
        self.event(1, Kind.DELIVER, b"A", 2)
        self.assertEqual(self.overview().panels[0].rows, [
            ["posts Q in causal (t=1)", "", ""],
            ["", "delivers Q", ""],
            ["", "posts A in causal (t=2)", ""],
            ["", "", "holds back A"],
            ["", "", "delivers Q"],
            ["delivers A", "", "delivers A"]])

    def test_a_message_without_the_text_is_not_taken_for_the_post(self):
        self.event(1, Kind.POST, b"Q")
        self.trace(1, Kind.SEND, CAUSAL + b"lock")
        self.receive(2, CAUSAL + b"lock", 1)
        self.assertEqual(self.shown(2), [])
        self.event(2, Kind.DELIVER, b"Q", 1)
        self.assertEqual(self.shown(2), ["2 delivered<1", "2 Q"])

    def test_a_post_that_was_delivered_before_it_arrives_does_not_wait(self):
        self.post(1, b"Q")
        self.carry(1, 2, CAUSAL + b"Q")
        self.event(2, Kind.DELIVER, b"Q", 1)
        self.receive(2, CAUSAL + b"Q", 1)
        self.assertEqual(self.shown(2), ["2 Q<1"])

    def test_only_the_first_audit_message_after_a_save_can_be_a_marker(self):
        for body, is_marker in ((lambda _: AUDIT + b"go",
                                 True), (lambda _: TOTAL, False),
                                (lambda account: AUDIT + account, False)):
            self.start(self.started_us + 1)
            message = body(self.save(1, 1000))
            for _ in range(2):
                self.trace(1, Kind.SEND, message)
                self.receive(2, message, 1)
            self.assertEqual(self.shown(),
                             ["1 save 1000", "2 M<1"]
                             if is_marker else ["1 save 1000"])

    def test_money_in_flight_crosses_the_cut_of_the_latest_audit(self):
        self.event(2, Kind.ACCOUNT, self.save(3, 1000), 1)
        self.event(2, Kind.AUDITED, number=1)
        self.event(1, Kind.PAY, TRANSFER)
        accounts = [self.save(2, 1000)]
        self.carry(1, 2, TRANSFER)
        self.event(2, Kind.CREDIT, TRANSFER)
        accounts.append(self.save(1, 970))
        for account in accounts:
            self.event(2, Kind.ACCOUNT, account, 2)
        self.event(2, Kind.IN_FLIGHT, TRANSFER, 2)
        self.event(2, Kind.AUDITED, number=2)
        self.assertEqual(self.shown()[2:], [
            "1 pay 30", "2 save 1000", "2 credit 30<1", "1 save 970",
            "2 audit finds 1970 + 30"])
        self.assertEqual(
            [
                "cut" if event.is_cut else event.tag.color
                for event in self.drawing().events],
            ["purple", "gray", "amber", "cut", "amber", "cut", "gray"])

    def test_periodic_messages_are_neither_drawn_nor_kept(self):
        self.answer_overtakes()
        self.save(1, 1000)
        before = self.shown()
        for count in range(600):
            self.trace(1, Kind.SEND, TOTAL if count < 10 else AUDIT)
            self.receive(3, TOTAL, 2)
            self.trace(2, Kind.SEND, TOTAL)
            if count % 200 == 199:
                self.assertEqual(self.shown(), before)
        self.assertEqual(self.shown(), before)
        self.assertLess(len(self.diagram._traces[1].entries), 300)

    def test_nothing_is_said_to_be_held_if_events_were_missed(self):
        self.answer_overtakes()
        for _ in range(300):
            self.trace(3, Kind.SEND, TOTAL)
        self.assertEqual(self.shown(3), ["3 delivered<2"])
        self.assertIn("missing", self.drawing().note)

    def test_a_send_precedes_its_receipt_whatever_the_clocks_say(self):
        self.event(1, Kind.DELIVER, b"Q", 2)
        self.post(2, b"Q")
        self.carry(2, 1, CAUSAL + b"Q")
        self.assertEqual(self.shown(), ["2 Q in causal t=1 [0 1 0]", "1 Q<2"])

    def test_a_delivery_out_of_order_has_the_arrow_of_its_own_post(self):
        for text in b"a", b"b", b"b":
            self.wait()
            self.post(1, text)
            if text == b"b":
                self.carry(1, 2, CAUSAL + text)
                self.event(2, Kind.DELIVER, text, 1)
        self.event(2, Kind.DELIVER, b"b", 1)
        self.assertEqual(self.shown(2), ["2 b<1", "2 b<1", "2 b"])
        self.assertEqual([event.frame for event in self.drawing().events
                          if event.source], [1, 2])

    def test_the_last_events_of_a_silent_node_are_unknown(self):
        self.post(1, b"a")
        self.carry(1, 3, CAUSAL + b"a", "flying")
        self.assertNotIn("unknown", self.drawing().note)
        del self.journals[3]
        self.assertIn("unknown", self.drawing().note)
        self.assertEqual(self.shown(3), ["3 flying<1"])

    def test_impossible_deliveries_are_drawn_too(self):
        """Faulty code delivers posts before they are made, and one that no
        node has made."""
        for node in 1, 2:
            self.event(node, Kind.DELIVER, b"a", 3 - node)
            self.post(node, b"a")
        self.event(1, Kind.DELIVER, b"\0", 9)
        self.assertEqual([text[:3] for text in self.shown(1)],
                         ["1 a", "1 a", "1 ?"])

    def test_a_relay_starts_at_the_node_that_relayed_it(self):
        self.post(1, b"a")
        self.carry(3, 2, CAUSAL + b"a")  # Node 3 cannot have this post yet.
        self.receive(2, CAUSAL + b"a", 1)
        self.event(2, Kind.DELIVER, b"a", 1)
        for sender in 1, 2, 1:
            self.carry(sender, 3, CAUSAL + b"a", "lost")
        self.wait()
        for sender in 2, 1:
            self.carry(sender, 3, CAUSAL + b"a")
        self.event(3, Kind.DELIVER, b"a", 1)
        expected = ["2 a<1", "3 lost<1", "2 relays a", "3 a<2"]
        self.assertEqual(self.shown()[1:], expected)
        self.messages.clear()  # The demo keeps only the latest ones.
        self.assertEqual(self.shown()[1:], expected)

    def test_a_late_message_has_its_own_start_and_a_held_one_its_own_end(self):
        self.post(1, b"a")
        self.wait()
        self.carry(1, 2, CAUSAL + b"a")
        self.assertEqual(self.shown()[1:], ["1 sends a", "2 a is held<1"])
        self.wait()
        self.event(2, Kind.DELIVER, b"a", 1)
        self.assertEqual(self.shown(2), ["2 a is held<1", "2 a<2"])

    def test_a_post_that_no_message_contains_gets_no_arrow(self):
        self.post(1, b"a")
        self.carry(1, 2, b"encoded")
        self.event(2, Kind.DELIVER, b"a", 1)
        self.assertEqual(self.shown(2), ["2 a"])

    def test_arrows_and_lamport_times_are_true_in_random_runs(self):
        for seed in range(40):
            self.setUp()
            rng, times = random.Random(seed), {}
            clocks = dict.fromkeys((1, 2, 3), 0)
            known = {node: {} for node in clocks}  # each post's sender
            routes = {}  # how each node first got each post
            for number in range(30):
                node, peer = rng.sample([1, 2, 3], 2)
                if rng.random() < .5:
                    self.wait()
                if not known[node] or rng.random() < .2:
                    text = b"%02d" % number
                    self.post(node, text)
                    clocks[node] += 1
                    times[text], known[node][text] = clocks[node], node
                    continue
                text, sender = rng.choice(sorted(known[node].items()))
                fate = rng.choice(["delivered", "delivered", "lost"])
                self.carry(node, peer, CAUSAL + text, fate)
                if fate == "delivered" and text not in known[peer]:
                    self.event(peer, Kind.DELIVER, text, sender)
                    clocks[peer] = max(clocks[peer], times[text])
                    known[peer][text] = sender
                    routes[self.messages[-1].frame.n] = node, peer
            drawn = self.drawing().events
            self.assertEqual(routes, {
                event.frame: (event.source.node, event.node) for event in drawn
                if event.frame and event.fate == "delivered"}, seed)
            self.assertEqual(times, {
                label[:2].encode(): int(label.split("t=")[1].split()[0])
                for label in (event.tag.label for event in drawn if event.tag)
                if "t=" in label}, seed)
            for at, event in enumerate(drawn):
                self.assertIn(event.source, [None, *drawn[:at]], seed)
