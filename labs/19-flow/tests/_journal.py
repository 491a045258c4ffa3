"""Reads a node's journal (handout/apps/19-flow/flow_journal.c), and keeps
what its application has done with each queue."""

from __future__ import annotations

import struct
from dataclasses import dataclass, field
from typing import NamedTuple

from conclave import TOLERANCE_MS, Cluster

OK, TIMED_OUT, UNREACHABLE, CANCELLED, CLOSED = 0, -1, -2, -3, -60
_NAMES = {OK: "OK", TIMED_OUT: "TIMED_OUT", UNREACHABLE: "RPC_UNREACHABLE",
          CANCELLED: "CANCELLED", -4: "RPC_NO_METHOD", -5: "RPC_REFUSED",
          -6: "RPC_FAILED", CLOSED: "CLOSED"}
_EVENT = struct.Struct("<BBhIQIQ")
_SEND, _RECEIVE, _FIRE, _RETURN, _CLOSE, _ACCEPT = range(6)


def step(name: str) -> str:
    return f"labs/19-flow/README.md, step flow/{name}"


def name_of(outcome: int) -> str:
    return _NAMES.get(outcome, str(outcome))


def seconds(ms: float) -> str:
    return f"{ms / 1000:.3f} s"


def is_simulated(c: Cluster) -> bool:
    return bool(c.proxy.name == "sim")


class Item(NamedTuple):
    size: int
    hash: int

    @property
    def is_unique(self) -> bool:
        return self.size >= 16


class Moment(NamedTuple):
    position: int  # among the events of one node
    ms: float      # on the test's clock; comparable only in the simulator


@dataclass(eq=False)
class Call:
    """A send or a receive."""

    side: Side
    number: int
    item: Item
    began: Moment
    wanted_ms: float  # when the first of a row of cancelled attempts began
    fired_ms: float | None = None
    reason: int = OK  # of its token
    ended: Moment | None = None
    outcome: int = OK
    index: int = 0    # how many calls of its side had succeeded before its end

    @property
    def ended_ms(self) -> float:
        assert self.ended
        return self.ended.ms

    @property
    def is_cancelled(self) -> bool:
        return self.outcome == self.reason != OK


@dataclass(eq=False)
class Side:
    """The sends or the receives of a queue."""

    verb: str
    queue: Queue
    done: list[Call] = field(default_factory=list)  # with OK
    failed: list[Call] = field(default_factory=list)
    waiting: dict[int, Call] = field(default_factory=dict)
    last: Call | None = None  # to return
    first_failure: Moment | None = None  # when one returned RPC_UNREACHABLE

    def has_returned(self, *outcomes: int) -> bool:
        return self.last is not None and self.last.outcome in outcomes

    def __str__(self) -> str:
        if self.waiting:
            return "waits"
        return name_of(self.last.outcome) if self.last else "-"


class Queue:
    """A channel, or an end of a flow."""

    def __init__(self) -> None:
        self.sends = Side("send", self)
        self.receives = Side("receive", self)
        self.closed: Moment | None = None


class Accept(NamedTuple):
    node: int
    number: int
    label: int
    queue: Queue
    ms: float


class Journal:
    """Of one node, from one start on."""

    def __init__(self, c: Cluster, node: int):
        self._c, self._node = c, node
        self._queues: dict[int, Queue] = {}
        self._calls: dict[int, Call] = {}
        self._position = 0
        self._offset_ms: float | None = None
        self.read_ms = c.now_ms()  # It is complete up to this time.

    def queue(self, number: int) -> Queue:
        if number not in self._queues:
            self._queues[number] = Queue()
        return self._queues[number]

    async def read(self) -> list[Call | Accept]:
        """The calls that have returned since the last reading, and accepts."""
        news: list[Call | Accept] = []
        remaining = 1
        while remaining:
            self.read_ms = self._c.now_ms()
            now_us, remaining, data = await self._c.cmd(self._node, "EVENTS",
                                                        quiet=True)
            if self._offset_ms is None:
                middle_ms = (self.read_ms + self._c.now_ms()) / 2
                self._offset_ms = now_us / 1000 - middle_ms
            for *event, at_us, size, digest in _EVENT.iter_unpack(data):
                self._position += 1
                moment = Moment(self._position, at_us / 1000 - self._offset_ms)
                if found := self._add(moment, Item(size, digest), *event):
                    news.append(found)
        return news

    def _add(self, moment: Moment, item: Item, kind: int, queue_number: int,
             outcome: int, number: int) -> Call | Accept | None:
        queue = self.queue(queue_number)
        if kind == _ACCEPT:
            return Accept(self._node, queue_number, number, queue, moment.ms)
        if kind == _RETURN:
            return self._end(self._calls.pop(number), moment, outcome, item)
        if kind == _CLOSE:
            queue.closed = queue.closed or moment
        elif kind == _FIRE:
            self._calls[number].fired_ms = moment.ms
            self._calls[number].reason = outcome
        else:
            side = queue.sends if kind == _SEND else queue.receives
            call = Call(side, number, item, moment, wanted_ms=moment.ms)
            if side.last and side.last.is_cancelled \
                    and side.last.ended_ms > moment.ms - 1:
                call.wanted_ms = side.last.wanted_ms
            self._calls[number] = side.waiting[number] = call
        return None

    @staticmethod
    def _end(call: Call, moment: Moment, outcome: int, item: Item) -> Call:
        side = call.side
        call.ended, call.outcome, call.index = moment, outcome, len(side.done)
        if side is side.queue.receives:
            call.item = item
        del side.waiting[call.number]
        (side.done if outcome == OK else side.failed).append(call)
        side.last = call
        if outcome == UNREACHABLE and not side.first_failure:
            side.first_failure = moment
        return call


def check_cancellation(c: Cluster, call: Call, now_ms: float,
                       what: str) -> None:
    """For a call whose token has fired, and that may still be waiting."""
    assert call.fired_ms is not None
    rule = "labs/19-flow/chan.h"
    late_ms = (call.ended_ms if call.ended else now_ms) - call.fired_ms
    c.check(late_ms <= TOLERANCE_MS or not is_simulated(c),
            f"{what} returns as soon as its token fires",
            f"it was still waiting {late_ms:.0f} ms later", rule=rule,
            hint="Check the outcome of every wait.")
    c.check(call.outcome in (OK, CLOSED, UNREACHABLE, call.reason),
            f"{what} returns {name_of(call.reason)}, the reason of its token",
            f"it returned {name_of(call.outcome)}", rule=rule,
            hint="Return the outcome of the wait.")


def describe_item(item: Item, sends: Side) -> str:
    """Says which of a producer's items a consumer got."""
    if item.is_unique:
        for number, call in enumerate(sends.done, 1):
            if call.item == item:
                return f"item {number}"
        for call in sends.failed:
            if call.item == item:
                return f"an item whose send returned {name_of(call.outcome)}"
        return f"an item of {item.size} bytes that this producer did not send"
    return f"another item, of size {item.size}"


async def order(c: Cluster, node: int, *words: str | int,
                quiet: bool = False, **options: int) -> None:
    """Gives a command that must succeed; the options are a job's."""
    pairs = [word for option in options.items() for word in option]
    reply = await c.cmd(node, *words, *pairs, quiet=quiet)
    c.check(reply == b"OK", f"node {node} replies OK to {words[0]}",
            f"it replied {reply}")
