"""Checks every call on the flows of a test.

The journals of two nodes are read at different moments. So a call is checked
only after the next reading, when its causes on the other node are known."""

from __future__ import annotations

import math

from conclave import Cluster, Failure, Table

from ._ends import (FAILS_WITHIN_MS, NOTICES_WITHIN_MS, End, Flow,
                    check_deadline, check_result, check_safety)
from ._journal import (CLOSED, OK, UNREACHABLE, Accept, Call, Journal, Queue,
                       check_cancellation, seconds)

_MAX_ROWS = 12


class Observer:
    def __init__(self, c: Cluster, is_about_cancelling: bool):
        self.c = c
        self.all: list[Flow] = []
        self.transit_ms = 0  # the longest that a message can take
        self._is_about_cancelling = is_about_cancelling
        self._has_cancelled_badly = False
        self.journals = {node: Journal(c, node) for node in c.ids
                         if c.alive(node)}
        self._ends: dict[Queue, End] = {}
        self._unchecked: list[Call] = []
        self._undecided: list[Call] = []
        self.progress = 0  # rises with each accept, item and end
        self.subject: Flow | None = None  # of the current check

    async def conclude(self, error: Failure | None) -> None:
        """A violation of a safety rule replaces any other failure."""
        subject = self.subject
        try:
            if not error:
                await self.check_all()
            elif error.status == "failed" and not error.violates:
                for _ in range(2):
                    await self._check_safety()
        except Failure as failure:
            failure.table = self.table(self.subject)
            raise
        if error:
            error.table = error.table or self.table(subject)

    async def check_all(self) -> None:
        await self.check()
        await self.check()

    async def check(self) -> None:
        """Reads the journals, and checks the calls of the previous reading."""
        for call in await self._check_safety():
            end = self._end_of(call)
            check_result(self.c, end, call)
            self._check_times(end, call, call.ended_ms)
            if call.outcome == UNREACHABLE:
                why = f"a {call.side.verb} at {end} returned RPC_UNREACHABLE"
                end.doom(call.ended_ms + NOTICES_WITHIN_MS, why)
                end.other.doom(
                    call.ended_ms + self.transit_ms + FAILS_WITHIN_MS, why)
        for queue, end in self._ends.items():
            for call in (*queue.sends.waiting.values(),
                         *queue.receives.waiting.values()):
                if not end.is_lost:
                    self._check_times(self._end_of(call), call,
                                      self.journals[end.node].read_ms)
        self.subject = None

    def _check_times(self, end: End, call: Call, now_ms: float) -> None:
        check_deadline(self.c, end, call, now_ms)
        # Only the first failure is reported; it skips the block's last line.
        if call.fired_ms is not None and not self._has_cancelled_badly:
            self._has_cancelled_badly = True
            with self.c.aside(unless=self._is_about_cancelling):
                check_cancellation(self.c, call, now_ms,
                                   f"a {call.side.verb} at {end}")
                self._has_cancelled_badly = False

    async def _check_safety(self) -> list[Call]:
        """Returns the calls that it has checked for the first time."""
        calls, self._unchecked = self._unchecked, []
        await self.read()
        calls.sort(key=lambda call: call.ended_ms)
        self._undecided = [call for call in (*self._undecided, *calls)
                           if not check_safety(self.c, self._end_of(call),
                                               call)]
        return calls

    def _end_of(self, call: Call) -> End:
        end = self._ends[call.side.queue]
        self.subject = end.flow
        return end

    async def read(self) -> None:
        for journal in self.journals.values():
            for news in await journal.read():
                if isinstance(news, Accept):
                    self._accept(news)
                    continue
                self._unchecked.append(news)
                self.progress += news.outcome in (OK, CLOSED, UNREACHABLE)

    def _accept(self, accept: Accept) -> None:
        node = accept.node
        labeled = [flow for flow in self.all if flow.label == accept.label]
        own = [flow for flow in labeled if flow.acceptor.node == node]
        flow = next((flow for flow in own
                     if not flow.acceptor.exists or flow.may_reopen),
                    None)
        if flow is None:
            self._refuse(accept, own or labeled)
            return
        if flow.acceptor.is_lost:
            flow.acceptor = End(flow, node, accept.number, may_fail_ms=0)
            flow.opener.must_fail_ms = math.inf
        flow.acceptor.number, flow.may_reopen = accept.number, False
        self.bind(flow.acceptor, accept.queue)
        self.progress += 1

    def _refuse(self, accept: Accept, flows: list[Flow]) -> None:
        node, when = accept.node, f"at {seconds(accept.ms)}"
        if not flows:
            expected = (f"node {node} calls flow_accepted with the label that "
                        "flow_open got")
            observed = f"{when}, it passed {accept.label}, which no flow has"
        else:
            self.subject = flow = flows[-1]
            expected = (f"flow {flow.number} is accepted once, by node "
                        f"{flow.acceptor.node}")
            observed = f"{when}, node {node} accepted it"
            if node == flow.acceptor.node:
                observed += " again"
            elif node == flow.opener.node:
                observed += ", although it had opened it"
            if flow.at(node).is_lost:
                observed += ", after its restart"
        self.c.check(False, expected, observed, node=node,
                     violates="one_accept")

    def bind(self, end: End, queue: Queue) -> None:
        end.queue, end.exists = queue, True
        self._ends[queue] = end

    def table(self, subject: Flow | None) -> Table | None:
        """Each direction of the flow that a check is about, or of all
        flows."""
        rows = [_row(end) for flow in ([subject] if subject else self.all)
                for end in flow.ends]
        omitted = len(rows) - _MAX_ROWS
        note = f"Other directions: {omitted}." if omitted > 0 else ""
        header = ("flow", "direction", "window", "sent", "taken", "producer",
                  "consumer")
        return Table(header, rows[:_MAX_ROWS], note) if rows else None


def _row(producer: End) -> tuple[str, ...]:
    def state(end: End, text: object) -> str:
        if end.is_lost:
            return "crashed"
        return str(text) if end.exists else "not accepted"

    flow, consumer = producer.flow, producer.other
    return (str(flow.number), f"{producer.node} -> {consumer.node}",
            str(flow.window), str(producer.sent), str(consumer.taken),
            state(producer,
                  "has closed" if producer.queue.closed
                  else producer.queue.sends),
            state(consumer, consumer.queue.receives))
