"""Lab 19's provided app, the report of a failure, and the demo's plot."""

import sys
import unittest

from conclave import Failure, RespError, test
from conclave.demo import lab as demos
from conclave.demo.conditions import NodeState, State
from conclave.demo.overview import NodeReport
from paths import ROOT
from sim_world import holds

DEMO = demos.find(ROOT / "labs", "flow")
Flows = sys.modules["conclave_lab_19_flow._flows"].Flows


async def expect(c, node, line, wanted):
    reply = await c.cmd(node, *line.split())
    is_right = (str(reply).startswith(wanted)
                if isinstance(reply, RespError) else reply == wanted)
    c.check(is_right, f"{line} returns {wanted}", repr(reply))


@test("Bad commands are refused, and change nothing", points=1, nodes=2)
async def bad_commands(c):
    for line, error in (
            ("CHAN 32 1", "ERR the queue must be a number from 0 to 31"),
            ("CHAN 0 0", "ERR the capacity must be a number from 1 to 1024"),
            ("OPEN 0 1 4", "ERR the peer must be another node"),
            ("OPEN 0 2 257", "ERR the window must be"),
            ("OPEN 0 2 4 4294967296", "ERR the label must be"),
            ("PLAIN 0 3", "ERR the peer must be another node"),
            ("SEND 0 a", "ERR this node has no such queue"),
            ("PRODUCE 0 x", "ERR the count must be"),
            ("PRODUCE 0 1 pause", "ERR pause must be"),
            ("PRODUCE 0 1 burst 0", "ERR burst must be"),
            ("CONSUME 0 1 close 0", "ERR the options are"),
            ("BATCH 0 jump", "ERR an action is")):
        await expect(c, 1, line, error)
    await expect(c, 1, "QUEUES", [])
    await expect(c, 1, "PLAIN 0 2", b"OK")
    await expect(c, 1, "CHAN 0 1", "ERR that queue exists")
    await expect(c, 1, "CHAN 1 1", b"OK")
    await expect(c, 1, "SEND 1 a", b"OK")
    await expect(c, 1, "RECEIVE 1", b"a")
    await expect(c, 1, "CLOSE 0", "ERR plain calls cannot be closed")
    await expect(c, 1, "SEND 0 " + "x" * 1025,
                 "ERR an item has at most 1024 bytes")


@test("A side of a flow has one user at a time", points=1, nodes=2)
async def one_user(c):
    await expect(c, 1, "OPEN 3 2 2", b"OK")
    await expect(c, 1, "PRODUCE 3 5", b"OK")
    await expect(c, 1, "SEND 3 a", "ERR this flow has a producer")
    await expect(c, 1, "CLOSE 3", "ERR this flow has a producer")
    await expect(c, 1, "RECEIVE 3", "RPC_TIMEOUT")
    await expect(c, 1, "HALT", b"OK")
    await expect(c, 1, "CLOSE 3", b"OK")
    await expect(c, 2, "CONSUME 3 9", b"OK")
    await c.sleep(100)
    await expect(c, 1, "QUEUES",
                 [[3, b"flow", 2, 3, 2, b"RPC_CANCELLED", 0, b"RPC_TIMEOUT"]])
    await expect(c, 2, "QUEUES", [[3, b"flow", -1, 3, 0, b"OK", 2, b"CLOSED"]])
    roles = [(await c.status(node))["role"] for node in c.ids]
    c.check(roles == ["producer", "consumer"],
            "the roles say what the nodes do", repr(roles))


@test("Plain calls pile up at their consumer", points=1, nodes=2)
async def plain_calls(c):
    await c.sleep(500)
    await expect(c, 1, "REACHABLE", [2])
    await expect(c, 1, "PLAIN 4 2", b"OK")
    await expect(c, 2, "CONSUME 4 3", b"OK")
    await expect(c, 1, "PRODUCE 4 300", b"OK")
    await c.sleep(2000)
    await expect(c, 1, "QUEUES", [[4, b"plain", 2, 4, 300, b"OK", 0, b"OK"]])
    await expect(c, 2, "QUEUES", [[4, b"plain", 1, 4, 0, b"OK", 3, b"OK"]])
    await c.kill(2)
    await c.sleep(100)
    await expect(c, 1, "REACHABLE", [])


@test("A job keeps to its options", points=1, nodes=2)
async def job_options(c):
    async with Flows(c) as flows:
        end = (await flows.open(1, 2, window=8)).opener
        began_ms = c.now_ms()
        await flows.produce(end, 5, after=300, pause=100, burst=2, bytes=33,
                            close=1000)
        await flows.consume(end.other, 1, timeout=5)
        await flows.idle(2000)
    times = [round(call.ended_ms - began_ms, -2)
             for call in end.queue.sends.done]
    seen = (times, round(end.queue.closed.ms - began_ms, -2),
            {call.item.size for call in end.queue.sends.done})
    c.check(seen == ([300, 300, 400, 400, 500], 1500, {33}), "its schedule",
            repr(seen))
    retries = len(end.other.queue.receives.failed)
    c.check(2 <= retries <= 20 and end.other.taken == 1, "a few timeouts",
            str(retries))


@test("A failure shows the flow, and a violation takes its place", points=1,
      nodes=2)
async def reports(c):
    for believed_window, rule in (4, ""), (3, "within_window"):
        await c.restart(1)
        await c.restart(2)
        try:
            async with Flows(c) as flows:
                flow = await flows.open(1, 2, window=4)
                flow.window = believed_window
                await flows.produce(flow.opener, 9)
                await flows.consume(flow.acceptor, 2)
                await c.sleep(100)
                c.check(False, "something else", "it failed")
        except Failure as failure:
            seen = failure.violates, failure.table.rows[0]
        wanted = rule, ("0", "1 -> 2", str(believed_window), "6", "2", "waits",
                        "OK")
        c.check(seen == wanted, repr(wanted), repr(seen))


class App(unittest.TestCase):
    def test_scenarios(self):
        for scenario in (bad_commands, one_user, plain_calls, job_options,
                         reports):
            with self.subTest(scenario.__name__):
                holds(self, "flow", scenario, [1])


def overview_at(second, **nodes):
    return DEMO.overview({int(name[1:]): NodeReport(1, 0, True, [rows],
                                                    at_s=second)
                          for name, rows in nodes.items()})


def row(number, kind, peer, sent=0, taken=0):
    return [number, kind, peer, number, sent, b"OK", taken, b"OK"]


class Plot(unittest.TestCase):
    def setUp(self):
        overview_at(0, n1=[])

    def test_one_curve_climbs_and_one_stays_flat_for_long(self):
        for quarter in range(40, 2000):
            shown = overview_at(quarter / 4,
                                n2=[row(0, b"plain", 1, taken=quarter)],
                                n1=[row(0, b"plain", 2, sent=5 * quarter),
                                    row(1, b"flow", 3, sent=quarter + 8)],
                                n3=[row(1, b"flow", -1, taken=quarter)])
        self.assertEqual(shown.curves, ("backlog", [
            ("node 2, by plain calls", "red", 7996),
            ("node 3, by a flow", "green", 8)]))
        climbing, flat = (cells[2] for cells in shown.panels[0].rows)
        self.assertEqual(list(climbing), sorted(climbing))
        self.assertEqual((climbing[-1], flat), ("█", "▂" * 16))
        self.assertIn("backlog over 490 s", shown.panels[0].header)
        self.assertEqual({node: tags[0][0].label
                          for node, tags in shown.tags.items()},
                         {2: "backlog 7996", 3: "backlog 8"})

    def test_a_queue_whose_other_node_is_down_has_counts_but_no_curve(self):
        shown = overview_at(1, n1=[row(1, b"flow", 3, sent=8)],
                            n2=[row(1, b"flow", -1)])
        self.assertEqual((shown.curves, shown.tags), (None, {}))
        self.assertEqual(shown.panels[0].rows[0],
                         ["1", "1 flow", "8", "0", ""])

    def test_a_channel_feeds_its_own_node(self):
        shown = overview_at(1, n1=[row(0, b"chan", -1, sent=7, taken=2)],
                            n2=[row(0, b"chan", -1)])
        self.assertEqual(list(shown.tags), [1])
        self.assertEqual(shown.panels[0].rows, [["1", "a channel", "█", "5"]])


class Stories(unittest.TestCase):
    def test_each_waits_until_every_link_is_up(self):
        def state(of_node_1):
            replies = {1: of_node_1, 2: [[], [1, 3]], 3: [[], [1, 2]]}
            return State({node: NodeState("peer", replies=own)
                          for node, own in replies.items()})

        for story in DEMO.stories:
            is_ready = story.cues[story.setup]
            self.assertTrue(is_ready(state([[], [2, 3]])))
            self.assertFalse(is_ready(state([[], [3]])))
            self.assertFalse(is_ready(state([])))  # It has not answered yet.
