"""Drives the flows of a test, and checks every call on them.

    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=4)
        await flows.produce(flow.opener, 10)

The journals of two nodes are read at different moments. So a call is checked
only after the next reading, when its causes on the other node are known."""

from __future__ import annotations

import asyncio
import math
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple

from conclave import Cluster, Failure, Frame, Patience, Table

from ._ends import (FAILS_WITHIN_MS, NOTICES_WITHIN_MS, End, Flow, check_deadline,
                    check_result, check_safety, delays)
from ._journal import (CLOSED, OK, UNREACHABLE, Accept, Call, Journal, Queue,
                       check_cancellation, is_simulated, order, seconds)

PROGRESS_S = 20
_MAX_ROWS = 12
_STORM_MS, _LULL_MS = 5000, 2000


class Flows:
    def __init__(self, c: Cluster, is_about_cancelling: bool = False):
        self.c = c
        self.all: List[Flow] = []
        self.transit_ms = 0  # the longest that a message can take
        self._is_about_cancelling = is_about_cancelling
        self._has_cancelled_badly = False
        self._journals = {node: Journal(c, node) for node in c.ids if c.alive(node)}
        self._ends: Dict[Queue, End] = {}
        self._unchecked: List[Call] = []
        self._undecided: List[Call] = []
        self._progress = 0
        self._storms: Optional[asyncio.Future[None]] = None
        self._subject: Optional[Flow] = None  # of the current check

    async def __aenter__(self) -> Flows:
        nodes = list(self._journals)
        await self.c.until(lambda: all(self.c.is_up(a, b) for a in nodes for b in nodes if a != b),
                           "the nodes are connected")
        await self.c.sleep(100)
        return self

    async def __aexit__(self, kind: Any, error: Any, traceback: Any) -> None:
        """A violation of a safety rule replaces any other failure."""
        if self._storms:
            self._storms.cancel()
        if error and not isinstance(error, Failure):
            return
        subject = self._subject
        try:
            if not error:
                await self.check_all()
            elif error.status == "failed" and not error.violates:
                for _ in range(2):
                    await self._check_safety()
        except Failure as failure:
            failure.table = self.table(self._subject)
            raise
        if error:
            error.table = self.table(subject)

    # Commands

    async def open(self, node: int, peer: int, window: int, label: Optional[int] = None,
                   waits: bool = True) -> Flow:
        """Without `waits`, the label's remainder by 32 must be the flow's number."""
        number = len(self.all)
        flow = Flow(number, node, peer, window, number if label is None else label)
        self.all.append(flow)
        self._bind(flow.opener, self._journals[node].queue(number))
        await order(self.c, node, "OPEN", number, peer, window,
                    *[] if label is None else [label])
        if waits:
            await self.accepted(flow)
        return flow

    async def produce(self, end: End, count: int, **options: int) -> None:
        await order(self.c, end.node, "PRODUCE", end.number, count, **options)

    async def consume(self, end: End, count: int, **options: int) -> None:
        await order(self.c, end.node, "CONSUME", end.number, count, **options)

    async def close(self, end: End) -> None:
        """Closes as soon as the end's producer has finished."""
        await self.produce(end, 0, close=0)

    async def set_links(self, **faults: Any) -> None:
        await self.c.link("*", "*", **faults)
        held_ms = faults.get("reorder", (0, 0))[1]
        longest_ms = faults.get("delay_ms", 0) + faults.get("jitter_ms", 0) + held_ms
        self.transit_ms = max(self.transit_ms, 2 * longest_ms + 20)

    async def set_lossy_links(self, loss: float, late: Tuple[float, int], **faults: Any) -> None:
        """The losses come with lulls. Otherwise a long row of them could silence a
        correct flow, and make it fail."""
        async def alternate() -> None:
            while True:
                await self.c.sleep(_STORM_MS)
                await self.c.proxy.command("link", "*", "*", "loss=0", "reorder=0,0")
                await self.c.sleep(_LULL_MS)
                await self.c.proxy.command("link", "*", "*", f"loss={loss}",
                                           f"reorder={late[0]},{late[1]}")

        await self.set_links(loss=loss, reorder=late, **faults)
        self.c.note(f"after every {_STORM_MS / 1000:g} s, no message is lost or late for "
                    f"{_LULL_MS / 1000:g} s")
        self._storms = asyncio.ensure_future(alternate())

    async def heal(self) -> None:
        if self._storms:
            self._storms.cancel()
        await self.c.heal()

    # Faults that end flows

    def between(self, one: int, other: int) -> List[Flow]:
        return [flow for flow in self.all
                if {one, other} == {flow.opener.node, flow.acceptor.node}]

    def allow_failure(self, one: int, other: int, after_ms: float = 0) -> None:
        for flow in self.between(one, other):
            for end in flow.ends:
                end.may_fail_ms = min(end.may_fail_ms, self.c.now_ms() + after_ms)

    def require_failure(self, end: End, why: str, after_ms: float = FAILS_WITHIN_MS) -> None:
        end.doom(self.c.now_ms() + self.transit_ms + after_ms, why)

    async def cut_for_good(self, frm: int, to: int, is_both_ways: bool) -> None:
        """The link must stay cut for 15 seconds, and the longest transit."""
        self.allow_failure(frm, to)
        await (self.c.cut(frm, to) if is_both_ways else self.c.cut_one_way(frm, to))
        why = f"node {to} has not heard node {frm} since {seconds(self.c.now_ms())}"
        for flow in self.between(frm, to):
            self.require_failure(flow.at(to), why)
            self.require_failure(flow.at(frm), why, FAILS_WITHIN_MS * (1 if is_both_ways else 2))

    async def crash(self, node: int, was_heard: Sequence[Flow] = ()) -> None:
        """The node's application stops first, so that its journal is complete.
        The opener of a flow in `was_heard` must have heard of the accept."""
        await order(self.c, node, "HALT", quiet=True)
        await self._read()
        del self._journals[node]
        for other in self._journals:
            self.allow_failure(node, other)
        await self.c.kill(node)
        for flow in self.all:
            end = flow.at(node)
            if end.node == node and not end.is_lost:
                end.is_lost = True
                self.require_failure(end.other, f"node {node} crashed at "
                                     + seconds(self.c.now_ms()))
                flow.may_reopen = end is flow.acceptor and flow not in was_heard

    async def start(self, node: int) -> None:
        """No message of before the crash may still be in transit."""
        await self.c.sleep(self.transit_ms)
        await self.check_all()
        for flow in self.all:
            flow.may_reopen &= not flow.opener.has_heard
        await self.c.start(node)
        self._journals[node] = Journal(self.c, node)

    # Waiting

    async def until(self, holds: Callable[[], Any], what: str, flow: Optional[Flow] = None,
                    limit_s: float = PROGRESS_S, quiet: bool = False) -> None:
        """Fails once no item has moved for `limit_s`, on `flow` if there is one."""
        def progress() -> int:
            return sum(end.sent + end.taken for end in flow.ends) if flow else self._progress

        longest_ms = 100 * limit_s if is_simulated(self.c) else 50
        pause_ms = 2 if limit_s == PROGRESS_S else longest_ms / 4  # Readings cost CPU time.
        seen, patience = progress(), Patience(limit_s, longest_ms / 1000)
        while not holds():
            if progress() != seen:
                seen, patience = progress(), Patience(limit_s, longest_ms / 1000)
            if patience.over():
                self._subject = flow
                raise Failure(what, f"no progress: this did not happen within {limit_s:g} s",
                              waited=True)
            await self.c.sleep(pause_ms)
            pause_ms = min(2 * pause_ms, longest_ms)
            await self.check()
        if not quiet:
            self.c.note(f"observed: {what}")

    async def idle(self, ms: float) -> None:
        await self.c.sleep(ms)
        await self.check_all()

    async def accepted(self, flow: Flow) -> None:
        await self.until(lambda: flow.acceptor.exists,
                         f"node {flow.acceptor.node} accepts flow {flow.number}", flow)

    async def takes(self, end: End, total: int) -> None:
        await self.until(lambda: end.taken >= total, f"{end} has taken {total} items", end.flow)

    async def sends(self, end: End, total: int) -> None:
        await self.until(lambda: end.sent >= total, f"{end} has sent {total} items", end.flow)

    async def fills(self, end: End) -> None:
        """The consumer has stopped, and the producer has more to send."""
        window = end.flow.window
        await self.until(lambda: end.sent - end.other.taken >= window,
                         f"{end} is {window} items ahead of its consumer", end.flow)
        await self.idle(100)

    async def carries(self, end: End, count: int, **options: int) -> None:
        """Moves more items in a direction that has no producer or consumer."""
        total = end.sent + count
        await self.produce(end, count, **options)
        await self.consume(end.other, total - end.other.taken)
        await self.takes(end.other, total)

    async def gets_closed(self, end: End) -> None:
        await self.until(lambda: end.queue.receives.has_returned(CLOSED),
                         f"a receive at {end} returns CLOSED", end.flow)

    async def traffic(self, ms: float) -> List[Frame]:
        """The requests and replies of the next milliseconds."""
        await self.c.settle()
        before = len(self.c.frames)
        await self.c.sleep(ms)
        await self.c.settle()
        return [frame for frame in self.c.frames[before:] if frame.type in ("REQUEST", "REPLY")]

    # Checks

    async def check_no_requests(self) -> None:
        """For 20 seconds, every end has been failed, or closed like its other end."""
        late = [frame for frame in await self.traffic(15_000) if frame.type == "REQUEST"]
        if late:
            self.c.check(False, "flows that have failed, or are closed at both ends, cause no "
                         "requests",
                         f"there were {len(late)} in 15 s, the first in frame {late[0].n}",
                         node=late[0].frm, rule="labs/19-flow/README.md, Part D",
                         hint="Check when each of an end's loops stops.")

    def check_delays(self, flows: Sequence[Flow], limit_ms: float) -> None:
        for flow in flows:
            self._subject = flow
            found = [*delays(flow.opener), *delays(flow.acceptor)]
            delay_ms, what = max(found, default=(0, ""))
            self.c.check(delay_ms <= limit_ms or not is_simulated(self.c),
                         f"{what} within {limit_ms:,.0f} ms", f"that took {delay_ms:,.0f} ms",
                         hint="Check who is woken by this news, and what else that "
                         "coroutine may be waiting for.")
        self._subject = None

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
                end.other.doom(call.ended_ms + self.transit_ms + FAILS_WITHIN_MS, why)
        for queue, end in self._ends.items():
            for call in *queue.sends.waiting.values(), *queue.receives.waiting.values():
                if not end.is_lost:
                    self._check_times(self._end_of(call), call, self._journals[end.node].read_ms)
        self._subject = None

    def _check_times(self, end: End, call: Call, now_ms: float) -> None:
        check_deadline(self.c, end, call, now_ms)
        if call.fired_ms is not None and not self._has_cancelled_badly:
            self._has_cancelled_badly = True
            with self.c.aside(unless=self._is_about_cancelling):
                check_cancellation(self.c, call, now_ms, f"a {call.side.verb} at {end}")
                self._has_cancelled_badly = False

    async def _check_safety(self) -> List[Call]:
        """Returns the calls that it has checked for the first time."""
        calls, self._unchecked = self._unchecked, []
        await self._read()
        calls.sort(key=lambda call: call.ended_ms)
        self._undecided = [call for call in (*self._undecided, *calls)
                           if not check_safety(self.c, self._end_of(call), call)]
        return calls

    def _end_of(self, call: Call) -> End:
        end = self._ends[call.side.queue]
        self._subject = end.flow
        return end

    async def _read(self) -> None:
        for journal in self._journals.values():
            for news in await journal.read():
                if isinstance(news, Accept):
                    self._accept(news)
                    continue
                self._unchecked.append(news)
                self._progress += news.outcome in (OK, CLOSED, UNREACHABLE)

    def _accept(self, accept: Accept) -> None:
        node = accept.node
        labeled = [flow for flow in self.all if flow.label == accept.label]
        own = [flow for flow in labeled if flow.acceptor.node == node]
        flow = next((flow for flow in own if not flow.acceptor.exists or flow.may_reopen), None)
        if flow is None:
            self._refuse(accept, own or labeled)
            return
        if flow.acceptor.is_lost:
            flow.acceptor = End(flow, node, accept.number, may_fail_ms=0)
            flow.opener.must_fail_ms = math.inf
        flow.acceptor.number, flow.accepted_ms, flow.may_reopen = accept.number, accept.ms, False
        self._bind(flow.acceptor, accept.queue)
        self._progress += 1

    def _refuse(self, accept: Accept, flows: List[Flow]) -> None:
        node, when = accept.node, f"at {seconds(accept.ms)}"
        if not flows:
            expected = f"node {node} calls flow_accepted with the label that flow_open got"
            observed = f"{when}, it passed {accept.label}, which no flow has"
        else:
            self._subject = flow = flows[-1]
            is_peer = flow.acceptor.node == node
            expected = f"flow {flow.number} is accepted once, by node {flow.acceptor.node}"
            observed = (f"{when}, node {node} called flow_accepted for it"
                        + (" again" if is_peer else ", although it had opened it"
                           if node == flow.opener.node else "")
                        + (", after its restart" if flow.at(node).is_lost else ""))
        self.c.check(False, expected, observed, node=node, violates="one_accept")

    def _bind(self, end: End, queue: Queue) -> None:
        end.queue, end.exists = queue, True
        self._ends[queue] = end

    def table(self, subject: Optional[Flow]) -> Optional[Table]:
        """Each direction of the flow that a check is about, or of all flows."""
        rows = [_row(end) for flow in ([subject] if subject else self.all) for end in flow.ends]
        note = f"Other directions: {len(rows) - _MAX_ROWS}." if len(rows) > _MAX_ROWS else ""
        header = "flow", "direction", "window", "sent", "taken", "producer", "consumer"
        return Table(header, rows[:_MAX_ROWS], note) if rows else None


def _row(producer: End) -> Tuple[str, ...]:
    def state(end: End, text: object) -> str:
        return "crashed" if end.is_lost else str(text) if end.exists else "not accepted"

    flow, consumer = producer.flow, producer.other
    return (str(flow.number), f"{producer.node} -> {consumer.node}", str(flow.window),
            str(producer.sent), str(consumer.taken),
            state(producer, "has closed" if producer.queue.closed else producer.queue.sends),
            state(consumer, consumer.queue.receives))
