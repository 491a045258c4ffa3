"""Backpressure in `make demo`: each consumer's backlog over time."""

from __future__ import annotations

import math
from typing import Any, Mapping, NamedTuple, Sequence

from conclave.demo.conditions import Condition, State, observed_as, role
from conclave.demo.lab import LabDemo, Requirement, Step, Story
from conclave.demo.overview import Curve, NodeReport, Overview, Panel, Tag

_COLUMNS = 16  # of a sparkline
_LEAST_SPAN_S = 20
_MOST_SAMPLES = 400
_MOST_ROWS = 6
_BLOCKS = "▁▂▃▄▅▆▇█"


class _Kind(NamedTuple):
    color: str
    meaning: str


_KINDS = {b"plain": _Kind("red", "plain calls"),
          b"flow": _Kind("green", "a flow"),
          b"chan": _Kind("blue", "a channel")}


class _Queue(NamedTuple):
    """A node, and an item of its reply to QUEUES (flow_app.c)."""

    node: int
    number: int
    kind: bytes
    peer: int
    label: int
    sent: int
    send_result: bytes
    taken: int
    receive_result: bytes

    def feeds(self, other: _Queue) -> bool:
        if self.kind == b"chan":
            return self == other
        return ((self.kind, self.label) == (other.kind, other.label)
                and (self.peer == other.node or other.peer == self.node))

    @property
    def error(self) -> str:
        results = self.send_result, self.receive_result
        return next((result.decode() for result in results if result != b"OK"),
                    "")


_Curve = tuple[int, bytes]  # a consumer's node, and a kind of queue
_Backlogs = dict[_Curve, int]


def _queues(replies: Mapping[int, Sequence[Any]]) -> list[_Queue]:
    """Each node's first reply is to QUEUES, and its second to REACHABLE."""
    return [_Queue(node, *row) for node in sorted(replies)
            for reply in replies[node][:1] for row in reply]


def _backlogs(queues: Sequence[_Queue]) -> _Backlogs:
    """The items that were sent to each node, and that it has not taken."""
    backlogs: _Backlogs = {}
    for producer in queues:
        for consumer in queues:
            if producer.sent and producer.feeds(consumer):
                curve = consumer.node, consumer.kind
                # The two nodes have answered at slightly different times.
                count = max(0, producer.sent - consumer.taken)
                backlogs[curve] = backlogs.get(curve, 0) + count
    return backlogs


def _sparklines(columns: Sequence[_Backlogs], span_s: int) -> Panel:
    """The curves, for a terminal."""
    most = max(1, *(count for column in columns for count in column.values()))
    rows, highest = [], len(_BLOCKS) - 1
    for curve in sorted({curve for column in columns for curve in column}):
        # Only an empty queue gets the lowest block.
        line = "".join(_BLOCKS[math.ceil(column[curve] * highest / most)]
                       if curve in column else " " for column in columns)
        rows.append([str(curve[0]), _KINDS[curve[1]].meaning, line,
                     str(columns[-1].get(curve, "?"))])
    return Panel(["node", "gets items by", f"backlog over {span_s} s", "now"],
                 rows)


def _counts(queues: Sequence[_Queue]) -> Panel:
    rows = [[str(one.node), f"{one.number} {one.kind.decode()}", str(one.sent),
             str(one.taken), one.error] for one in queues]
    omitted = len(rows) - _MOST_ROWS
    note = f"Other queues: {omitted}." if omitted > 0 else ""
    return Panel(["node", "queue", "sent", "taken", "last error"],
                 rows[:_MOST_ROWS], note)


class _History:
    """The backlogs since the first item."""

    def __init__(self) -> None:
        self._samples: list[tuple[float, _Backlogs]] = []

    def _add(self, now_s: float, backlogs: _Backlogs) -> None:
        if len(self._samples) == _MOST_SAMPLES:
            gap_s = (now_s - self._samples[0][0]) / (_MOST_SAMPLES / 2)
            by_period = {int(at_s / max(gap_s, 0.001)): (at_s, sample)
                         for at_s, sample in reversed(self._samples)}
            self._samples = sorted(by_period.values(),
                                   key=lambda sample: sample[0])
        if backlogs or self._samples:
            self._samples.append((now_s, backlogs))

    def _columns(self) -> tuple[list[_Backlogs], int]:
        """The last sample of each period, and the seconds that they
        cover."""
        if not self._samples:
            return [], 0
        began_s = self._samples[0][0]
        span_s = max(_LEAST_SPAN_S, math.ceil(self._samples[-1][0] - began_s))
        latest = {round((at_s - began_s) / span_s * (_COLUMNS - 1)): sample
                  for at_s, sample in self._samples}
        return [latest.get(at, {}) for at in range(max(latest) + 1)], span_s

    def overview(self, reports: Mapping[int, NodeReport]) -> Overview:
        queues = _queues({node: report.replies
                          for node, report in reports.items()})
        if not queues:
            self._samples.clear()
            return Overview()
        backlogs = _backlogs(queues)
        self._add(max(report.at_s for report in reports.values()), backlogs)
        tags: dict[int, list[list[Tag]]] = {}
        for (node, name), count in sorted(backlogs.items()):
            kind = _KINDS[name]
            if len(tags.setdefault(node, [])) < 2:
                tags[node].append([Tag(f"backlog {count}", kind.color,
                                       kind.meaning)])
        columns, span_s = self._columns()
        if not any(columns):
            return Overview([_counts(queues)])
        curves = [Curve(f"node {node}, by {_KINDS[name].meaning}",
                        _KINDS[name].color, count)
                  for (node, name), count in sorted(backlogs.items())]
        return Overview([_sparklines(columns, span_s), _counts(queues)],
                        tags=tags, curves=("backlog", curves))


def _queues_in(state: State) -> list[_Queue]:
    return _queues({node: one.replies for node, one in state.nodes.items()})


def _described(state: State) -> str:
    return "; ".join(
        f"node {one.node}'s queue {one.number} has sent {one.sent} and taken "
        f"{one.taken} items" + (f" ({one.error})" if one.error else "")
        for one in _queues_in(state)) or "no node has a queue"


def _has_backlog(node: int, kind: bytes, least: int,
                 most: float = math.inf) -> Condition:
    def holds(state: State) -> bool:
        backlog = _backlogs(_queues_in(state)).get((node, kind))
        return backlog is not None and least <= backlog <= most

    return observed_as(_described, holds)


def _producer(number: int, sent: int, error: str = "") -> Condition:
    """About one of node 1's queues."""
    def holds(state: State) -> bool:
        queue: _Queue | None = next((one for one in _queues_in(state)
                                     if (one.node, one.number) == (1, number)),
                                    None)
        return queue is not None and (queue.sent, queue.error) == (sent, error)

    return observed_as(_described, holds)


def _are_connected(state: State) -> bool:
    peers = len(state.nodes) - 1
    return all(len(one.replies) > 1 and len(one.replies[1]) == peers
               for one in state.nodes.values())


# A call fails while its link is down, and a producer stops at its first error.
_DIALLED = "until the nodes have dialled"
_CUES = {_DIALLED: observed_as(lambda _: "the nodes are not all connected",
                               _are_connected)}

_BACKLOG = Story(
    "A fast producer and two slow consumers",
    [Step("@1 plain 0 2; @1 produce 0 100000 pause 50; @2 consume 0 100000 "
          "pause 250",
          "Node 1 sends items to node 2 in plain calls, up to five times as "
          "fast as node 2 takes them. Every call succeeds, so nothing slows "
          "node 1, and the backlog climbs.", [_has_backlog(2, b"plain", 24)]),
     Step("@1 open 1 3 8; @1 produce 1 100000 pause 50; @3 consume 1 100000 "
          "pause 250",
          "Node 3 is just as slow, but gets its items through a flow with a "
          "window of 8. This producer waits for credit, so the second backlog "
          "stays flat.",
          [_has_backlog(3, b"flow", 7, 8), _has_backlog(2, b"plain", 120)])],
    is_exact=True, needs_fast_links=True, tab="Chart", setup=_DIALLED,
    cues=_CUES)

_SILENCE = Story(
    "One consumer stops, and another crashes",
    [Step("@1 open 2 2 8; @1 open 3 3 8; @1 produce 2 100; @1 produce 3 100; "
          "@2 consume 2 10; @3 consume 3 10",
          "Nodes 2 and 3 have each taken 10 items, and stopped. Both of node "
          "1's producers are a window of 8 ahead, and wait for credit.",
          [_producer(2, 18), _producer(3, 18)]),
     Step("kill 3",
          "Node 3 has crashed, so its flow has failed, and that producer got "
          "an error. Node 2 has given no credit for just as long, but its "
          "keepalives show that it is alive.",
          [role("3", "down"), _producer(3, 18, "RPC_UNREACHABLE"),
           _producer(2, 18)]),
     Step("@2 consume 2 20",
          "Node 2 has taken 20 more items. Its producer got the credit, and "
          "continued.", [_producer(2, 38)])],
    is_exact=True, setup=_DIALLED, cues=_CUES)

# A node never frees a queue, so each story restarts the nodes.
DEMO = LabDemo(
    what="producers and consumers", nodes=3, leader="", sessions=False,
    load=(), reads={"QUEUES": ""},
    writes={"OPEN": "QUEUE PEER WINDOW", "PLAIN": "QUEUE PEER",
            "CHAN": "QUEUE CAPACITY", "PRODUCE": "QUEUE COUNT [pause MS]",
            "CONSUME": "QUEUE COUNT [pause MS]", "SEND": "QUEUE ITEM",
            "RECEIVE": "QUEUE", "CLOSE": "QUEUE", "HALT": ""},
    probe=["PING"], overview_commands=[["QUEUES"], ["REACHABLE"]],
    overview=_History().overview, stories=[_BACKLOG, _SILENCE],
    reports_paused=True, before_story=lambda nodes: ["restart all"],
    requirements=[Requirement("flow/4", "flow_accepted", "open")])
