"""The space-time diagram: its layout, and its events from the record."""

import itertools
import random
import re
import time
import unittest
from dataclasses import replace
from unittest import mock
from xml.etree import ElementTree

from conclave.demo.history import History
from conclave.demo.client import Request
from conclave.demo.lab import LabDemo
from conclave.demo.overview import Tag
from conclave.demo.traffic import Traffic
from conclave.observed.frames import Frame, method_name
from conclave.picture import space_time, picture
from conclave.picture.space_time import MOST_EVENTS, Event, SpaceTime
from conclave.picture.shapes import Box
from drawn_arrows import Drawn
from random_views import tagged_view


def drawn(events, nodes=3):
    return picture.draw({**tagged_view(nodes, (), None), "has_tables": False,
                         "space_time": SpaceTime(events)})


def random_events(rng):
    events = []
    for at in range(rng.randrange(40)):
        label = "\n".join("<m" * rng.randint(1, 4)
                          for _ in range(rng.randint(1, 3)))
        sources = [
            event for event in events if event.node and event.fate != "lost"]
        event = Event(rng.choice([1, 2, 3] * 3 + [None]),
                      at * rng.choice([1, 10**6]), Tag(label, "blue", "a & b"))
        if event.node and sources and rng.random() < .7:
            event.source = rng.choice(sources)
            event.fate = rng.choice([
                "delivered", "delivered", "flying", "lost"])
            if event.fate != "delivered" or rng.random() < .5:
                event.tag = None
        events.append(event)
    return events


class Layout(unittest.TestCase):
    def test_events_keep_their_order_and_never_overlap(self):
        rng = random.Random(1)
        for _ in range(40):
            events = random_events(rng)
            columns = space_time._columns(events)
            placed = [event for event in events if event.fate != "lost"]
            for earlier, later in itertools.combinations(placed, 2):
                gap = columns[later] - columns[earlier]
                self.assertGreater(gap, 0)
                widths = [space_time._size(event).real * bool(event.node)
                          for event in (earlier, later)]
                if earlier.node == later.node or None in (earlier.node,
                                                          later.node):
                    self.assertGreater(gap, sum(widths) / 2)
            # The second half has arrows from events that are no longer shown.
            for shown in events, events[len(events) // 2:]:
                markup = drawn(shown)
                ElementTree.fromstring(f"<page>{markup}</page>")
                arrows = re.findall(
                    r'arrow cause [^>]*"M(\d+) \d+C(?:\S+ ){4}(\d+)', markup)
                self.assertEqual(len(arrows),
                                 sum(bool(event.source) for event in shown))
                self.assertTrue(
                    all(int(start) < int(end) for start, end in arrows))

    def test_a_pause_leaves_a_gap(self):
        def gap(time_us):
            first, second = space_time._columns([
                Event(1, 0), Event(2, time_us)]).values()
            return second - first

        self.assertGreater(gap(10**6), gap(10) + 10)

    def test_a_late_receipt_is_clear_of_all_earlier_boxes(self):
        send, wide = Event(1, 0), Event(2, 0, Tag("wide" * 9, "blue"))
        late = Event(3, 10**6, None, send)
        columns = space_time._columns([send, wide, late])
        self.assertGreater(columns[late],
                           columns[wide] + space_time._size(wide).real / 2)

    def test_an_arrow_bends_only_around_a_box(self):
        end = 300 + 300j
        self.assertEqual(space_time._bend(end, ()), [end / 3, end * 2 / 3])
        first, _ = space_time._bend(end, (Box(end / 2, 40 + 40j),))
        self.assertNotEqual(first, end / 3)

    def test_a_loss_a_crash_and_a_cut_are_drawn_and_spoken(self):
        send = Event(1, 0, Tag("a\nb", "blue", "a post"), is_cut=True)
        markup = drawn([send, Event(2, 0, None, send, "lost"),
                        Event(3, 0, None, send, "flying"),
                        Event(2, 0, Tag("crash", "red"), is_running=False)])
        for part in (
                "arrow tip cause blue lost", "arrow cause blue flying",
                "snapshot-cut", "lane stopped",
                "<li>a b (a post) at node 1, on the cut.",
                "<li>a message at node 2, lost, from a b (a post) at node 1.",
                "<li>a message at node 3, not there yet, from"):
            self.assertIn(part, markup)
        self.assertEqual(markup.count('class="injected"'), 1)
        for part in "snapshot-cut", "lane stopped":
            self.assertNotIn(
                part, drawn([Event(2, 0, Tag("up", "gray"), is_running=True)]))

    def test_lasting_faults_are_spoken(self):
        events = [Event(1, 0, Tag("post", "blue"))]
        markup = picture.draw({
            **tagged_view(3, (), None), "has_tables": False,
            "space_time": SpaceTime(events, faults="node 2 is slow")})
        self.assertIn("<li>node 2 is slow", markup)


def label(message):
    return message.frame.msg["text"]


class FromTheRecord(unittest.TestCase):
    def setUp(self):
        self.now_ms = 0
        self.sight = mock.Mock(now_us=lambda: 1000 * self.now_ms)
        self.history = History(LabDemo(diagram_label=label), self.sight)
        self.traffic = Traffic([], lambda _: 0,
                               on_message=self.history.take_message)
        self.calls = itertools.count()

    def send(self, at_ms, link, text, arrivals_ms=(), request=None, lost=None,
             **fields):
        frame = Frame("REPLY" if request else "REQUEST", 2000,
                      request.call_id if request else next(self.calls), b"",
                      time_us=1000 * at_ms, frm=link[0], to=link[1], lost=lost,
                      delivered_us=[1000 * ms for ms in arrivals_ms],
                      _msg={"text": text, **fields})
        self.traffic.take(frame)
        return frame

    def events(self, own=None):
        """Such as "2 ok<1": at node 2, a box with an arrow from node 1."""
        return [
            f"{event.node} {event.tag.label if event.tag else event.fate}"
            + (f"<{event.source.node}" if event.source else "")
            for event in self.history.diagram(own and (lambda *_: own),
                                              False).events]

    def test_a_broadcast_has_one_box_and_a_prompt_reply_is_its_receipt(self):
        second, third = (self.send(node, (1, node), "ask", [3 + node])
                         for node in (2, 3))
        self.send(7, (2, 1), "yes", [8], second)
        self.send(900, (3, 1), "no", [901], third)
        self.assertEqual(self.events(), [
            "1 ask", "2 yes<1", "3 delivered<1", "1 delivered<2", "3 no",
            "1 delivered<3"])

    def test_a_later_other_or_second_request_has_its_own_box(self):
        self.now_ms = 999
        for at_ms, node, text in (0, 2, "a"), (1, 2, "a"), (2, 3,
                                                            "b"), (500, 4,
                                                                   "b"):
            self.send(at_ms, (1, node), text)
        self.assertEqual(self.events()[:5],
                         ["1 a", "1 a", "1 b", "1 b", "2 flying<1"])

    def test_a_request_is_drawn_again_unless_it_is_a_lost_retry(self):
        for at_ms, node in itertools.product((0, 1000, 2000), (2, 3)):
            self.send(at_ms + 100 * node, (1, node), "a", lost="cut")
        self.send(2500, (1, 2), "a", [2501])
        for at_ms, text in (2600, "a"), (2700, "b"), (9000, "b"):
            self.send(at_ms, (1, 2), text, lost="cut")
        self.assertEqual(self.events(), [
            "1 a", "2 lost<1", "1 a", "3 lost<1", "1 a", "2 delivered<1",
            "1 a", "2 lost<1", "1 b", "2 lost<1", "1 b", "2 lost<1"])

    def test_the_lab_labels_only_sound_messages_of_known_calls(self):
        self.send(1, (2, 1), "hidden", [2], self.send(0, (1, 2), "", [1]))
        self.send(1, (2, 1), "orphan", [2], mock.Mock(call_id=99))
        self.traffic.take(
            Frame("REQUEST", 2000, 98, b"", frm=1, to=2, _msg=False))
        self.send(4, (2, 1), "text", [5], self.send(3, (1, 2), "a", [4]),
                  outcome=-1)
        self.assertEqual(self.events(), [
            f"1 {method_name(2000)}", "2 flying<1", "1 a", "2 error<1",
            "1 delivered<2"])

    def test_a_command_is_forgotten_with_its_messages(self):
        self.history.take_command(Request(["get"], 1))
        for at_ms in range(1, MOST_EVENTS + 2):
            self.assertEqual(len(self.history._commands), 1)
            self.send(at_ms, (1, 2), Tag("a", "red"), lost="cut")
        self.assertEqual(self.events(), ["1 a", "2 lost<1"])

    def test_a_lost_request_of_a_new_command_or_key_is_no_retry(self):
        self.send(0, (1, 2), "a", lost="cut", key=b"k")
        self.send(10, (1, 2), "a", lost="cut", key=b"other")
        for self.now_ms, node in (100, 2), (200, 1):
            self.history.take_command(Request(["get"], node))
            self.send(self.now_ms + 1, (1, 2), "a", lost="cut", key=b"k")
        self.assertEqual([text for text in self.events() if "<" not in text],
                         ["1 a", "1 a", "2 get", "1 get", "1 a"])

    def test_a_stopped_node_receives_and_sends_nothing(self):
        def change(at_ms, kind):
            self.now_ms = at_ms
            self.history.take_life(2, kind)
            self.send(at_ms + 1, (1, 2), kind, [at_ms + 2])
            self.now_ms += 5
            return [event for event in self.events() if event[0] == "2"]

        self.assertEqual(change(0, "kill"), ["2 crash", "2 lost<1"])
        self.assertEqual(change(100, "start")[2:],
                         ["2 restart", "2 delivered<1"])
        self.assertEqual(change(200, "pause")[4:], ["2 pause", "2 flying<1"])
        self.send(201, (2, 3), "read late", [203])
        self.assertEqual(change(300, "resume")[4:], [
            "2 read late", "2 pause", "2 resume", "2 delivered<1",
            "2 delivered<1"])
        change(400, "pause")
        self.assertEqual(change(500, "kill")[-4:],
                         ["2 pause", "2 crash", "2 lost<1", "2 lost<1"])
        self.send(599, (1, 2), "to the dead socket", [650])
        self.assertEqual(change(600, "start")[-3:],
                         ["2 restart", "2 delivered<1", "2 lost<1"])

    def test_a_dead_nodes_line_stays_dashed_without_its_crash(self):
        self.history.take_life(2, "kill")
        for at_ms in range(1, MOST_EVENTS):
            self.send(100 * at_ms, (1, 3), "a", [100 * at_ms + 1])
        self.assertNotIn("2 crash", self.events())
        for self.now_ms in 50_000, 60_000:
            diagram = self.history.diagram(None, False)
            lines = Drawn(space_time.draw(diagram, {1: 90, 2: 240, 3: 390}))
            self.assertEqual([lines.is_dashed(node) for node in (1, 2, 3)],
                             [False, True, False])
            self.history.clear()

    def test_an_arrow_names_its_message(self):
        self.send(0, (1, 2), "a", lost="withheld", slot=7)
        self.assertRegex(
            drawn(self.history.diagram(None, False).events),
            r'class="sent"[^>]* from node 1 to node 2, lost \(withheld\)\. '
            r".*slot\s7")

    def test_commands_and_partitions_are_shown_until_a_story_starts(self):
        request = Request(["set", "k", "v" * 20], 1)
        self.history.take_network("partition 1 | 2", True)
        self.now_ms = 2
        self.history.take_command(request)
        self.history.take_command(Request(["has", "no", "node", "yet"]))
        self.now_ms = 3
        self.history.take_network("healed", False)
        self.now_ms, request.outcome = 4, "(error) LOST and why"
        self.history.take_command(request)
        self.assertEqual(self.events(), [
            "None partition 1 | 2", f"1 set k\n{'v' * 13}…", "None healed",
            "1 (error)\nLOST"])
        self.history.clear()
        self.assertEqual(self.events(), [])

    def test_a_command_encloses_its_messages_although_the_clocks_differ(self):
        self.send(9, (1, 2), "a", [11])
        self.now_ms, request = 10, Request(["get"], 1)
        self.history.take_command(request, .002)
        request.outcome = "OK"
        self.history.take_command(request, .002)
        self.assertEqual(self.events(),
                         ["1 get", "1 a", "2 delivered<1", "1 OK"])

    def test_a_labs_own_events_get_the_faults_in_their_places(self):
        self.now_ms = 10**7
        self.history.take_life(2, "kill")
        now_us = int(time.time() * 1e6)
        post = Event(1, now_us - 10**9, Tag("post", "blue"))
        own = SpaceTime([post, Event(3, now_us + 10**9, None, post)])
        self.assertEqual(self.events(own),
                         ["1 post", "2 crash", "3 delivered<1"])
        many = SpaceTime([replace(post) for _ in range(MOST_EVENTS)])
        self.assertEqual(len(self.events(many)), MOST_EVENTS)
        self.history.clear()
        self.assertEqual(self.events(own), ["3 delivered<1"])

    def test_a_sample_is_not_drawn_and_neither_is_a_lab_without_labels(self):
        self.send(0, (1, 2), "a", [1])
        self.assertIn("load", self.history.diagram(None, True).note)
        self.history.clear_traffic()
        self.assertEqual(self.events(), [])
        self.assertIsNone(History(LabDemo(), self.sight).diagram(None, False))
