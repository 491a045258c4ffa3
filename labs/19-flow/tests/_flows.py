"""Drives the flows of a test.

    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=4)
        await flows.produce(flow.opener, 10)
"""

from __future__ import annotations

import asyncio
from typing import Any, Callable, Sequence

from conclave import Cluster, Failure, Frame, Patience

from ._ends import FAILS_WITHIN_MS, End, Flow, delays
from ._journal import CLOSED, Journal, is_simulated, order, seconds
from ._observer import Observer

PROGRESS_S = 20
_STORM_MS, _LULL_MS = 5000, 2000


class Flows(Observer):
    def __init__(self, c: Cluster, is_about_cancelling: bool = False):
        super().__init__(c, is_about_cancelling)
        self._has_stopped_short = False
        self._storms: asyncio.Future[None] | None = None
        self._stall: Failure | None = None

    async def __aenter__(self) -> Flows:
        nodes = list(self.journals)
        await self.c.until(lambda: all(self.c.is_up(a, b) for a in nodes
                                       for b in nodes if a != b),
                           "the nodes are connected")
        await self.c.sleep(100)
        return self

    async def __aexit__(self, kind: Any, error: Any, traceback: Any) -> None:
        if self._storms:
            self._storms.cancel()
        if error is None or isinstance(error, Failure):
            if error and error is self._stall:
                error.table = self.table(self.subject)
                error.until_ms = self.c.now_ms()
                stalled = [self.subject] if self.subject else self.all
                with self.c.story.quiet():
                    await self._expose_gap(stalled)
                    await self._expose_lost_tail(stalled)
            await self.conclude(error)

    async def _expose_gap(self, stalled: Sequence[Flow]) -> None:
        """An item that never arrives may be late, or lost. If a later one
        takes its place, that violates a safety rule. So does a flow that is
        never accepted, if its item turns up in another."""
        for flow in stalled:
            for end in flow.ends:
                if end.is_running and end.other.queue.receives.waiting:
                    await self.produce(end, 1, bytes=16)
            if not flow.acceptor.exists and not flow.opener.is_lost:
                await self.produce(flow.opener, 1, bytes=16)
                for other in self.between(flow.opener.node,
                                          flow.acceptor.node):
                    end = other.at(flow.acceptor.node)
                    if end.is_running:
                        await self.consume(end, 1)
        await self.c.sleep(2000)

    async def _expose_lost_tail(self, stalled: Sequence[Flow]) -> None:
        """If all later items are lost too, a close takes their place. A
        producer that waits for credit must stop before it can close."""
        for node in self.journals:
            await order(self.c, node, "HALT")
        for flow in stalled:
            for end in flow.ends:
                if end.is_running:
                    await self.close(end)
                    await self.consume(end, 2 * flow.window + 1)
        await self.c.sleep(2000)

    # Commands

    async def open(self, node: int, peer: int, window: int,
                   label: int | None = None, waits: bool = True) -> Flow:
        """Without `waits`, the label's remainder by 32 must be the flow's
        number."""
        number = len(self.all)
        flow = Flow(number, node, peer, window,
                    number if label is None else label)
        self.all.append(flow)
        self.bind(flow.opener, self.journals[node].queue(number))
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
        longest_ms = faults.get("delay_ms",
                                0) + faults.get("jitter_ms", 0) + held_ms
        self.transit_ms = max(self.transit_ms, 2 * longest_ms + 20)

    async def set_lossy_links(self, loss: float, late: tuple[float, int],
                              **faults: Any) -> None:
        """The losses come with lulls. Otherwise a long row of them could
        silence a correct flow, and make it fail."""
        async def alternate() -> None:
            while True:
                await self.c.sleep(_STORM_MS)
                await self.c.proxy.command("link", "*", "*", "loss=0",
                                           "reorder=0,0")
                await self.c.sleep(_LULL_MS)
                await self.c.proxy.command("link", "*", "*", f"loss={loss}",
                                           f"reorder={late[0]},{late[1]}")

        await self.set_links(loss=loss, reorder=late, **faults)
        self.c.note(f"after every {_STORM_MS / 1000:g} s, no message is lost "
                    f"or late for {_LULL_MS / 1000:g} s")
        self._storms = asyncio.ensure_future(alternate())

    async def heal(self) -> None:
        if self._storms:
            self._storms.cancel()
        await self.c.heal()

    # Faults that end flows

    def between(self, one: int, other: int) -> list[Flow]:
        return [flow for flow in self.all
                if {one, other} == {flow.opener.node, flow.acceptor.node}]

    def allow_failure(self, one: int, other: int, after_ms: float = 0) -> None:
        for flow in self.between(one, other):
            for end in flow.ends:
                end.may_fail_ms = min(end.may_fail_ms,
                                      self.c.now_ms() + after_ms)

    def require_failure(self, end: End, why: str,
                        after_ms: float = FAILS_WITHIN_MS) -> None:
        end.doom(self.c.now_ms() + self.transit_ms + after_ms, why)

    async def cut_for_good(self, frm: int, to: int,
                           is_both_ways: bool) -> None:
        """The link must stay cut for 15 seconds, and the longest transit."""
        self.allow_failure(frm, to)
        await (self.c.cut(frm, to) if is_both_ways
               else self.c.cut_one_way(frm, to))
        why = (f"node {to} has not heard node {frm} since "
               f"{seconds(self.c.now_ms())}")
        for flow in self.between(frm, to):
            self.require_failure(flow.at(to), why)
            self.require_failure(flow.at(frm), why,
                                 FAILS_WITHIN_MS * (1 if is_both_ways else 2))

    async def crash(self, node: int, was_heard: Sequence[Flow] = ()) -> None:
        """The node's application stops first, so that its journal is complete.
        The opener of a flow in `was_heard` must have heard of the accept."""
        await order(self.c, node, "HALT", quiet=True)
        await self.read()
        del self.journals[node]
        for other in self.journals:
            self.allow_failure(node, other)
        await self.c.kill(node)
        for flow in self.all:
            end = flow.at(node)
            if end.node == node and not end.is_lost:
                end.is_lost = True
                self.require_failure(end.other, f"node {node} crashed at "
                                     + seconds(self.c.now_ms()))
                flow.may_reopen = (end is flow.acceptor
                                   and flow not in was_heard)

    async def start(self, node: int) -> None:
        """No message of before the crash may still be in transit."""
        await self.c.sleep(self.transit_ms)
        await self.check_all()
        for flow in self.all:
            flow.may_reopen &= not flow.opener.has_heard
        await self.c.start(node)
        self.journals[node] = Journal(self.c, node)

    # Waiting

    async def until(self, holds: Callable[[], Any], what: str,
                    flow: Flow | None = None, limit_s: float = PROGRESS_S,
                    quiet: bool = False) -> None:
        """Fails once no item has moved for `limit_s`, on `flow` if there is
        one."""
        def progress() -> int:
            return sum(end.sent + end.taken
                       for end in flow.ends) if flow else self.progress

        longest_ms = 100 * limit_s if is_simulated(self.c) else 50
        # Readings cost CPU time.
        pause_ms = 2 if limit_s == PROGRESS_S else longest_ms / 4
        seen, patience = progress(), Patience(limit_s, longest_ms / 1000)
        while not holds():
            if progress() != seen:
                seen, patience = progress(), Patience(limit_s,
                                                      longest_ms / 1000)
            if patience.over():
                self.subject = flow
                self._stall = Failure(what,
                                      "no progress: this did not happen "
                                      f"within {limit_s:g} s", waited=True)
                raise self._stall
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
                         f"node {flow.acceptor.node} accepts flow "
                         f"{flow.number}", flow)

    async def takes(self, end: End, total: int) -> None:
        await self.until(lambda: end.taken >= total,
                         f"{end} has taken {total} items", end.flow)

    async def sends(self, end: End, total: int) -> None:
        await self.until(lambda: end.sent >= total,
                         f"{end} has sent {total} items", end.flow)

    async def fills(self, end: End) -> None:
        """The consumer has stopped, and the producer has more to send. A flow
        that stops short of its window does not end the test."""
        window = end.flow.window
        shortfall = None
        try:
            if not self._has_stopped_short:
                await self.until(
                    lambda: end.sent - end.other.taken >= window,
                    f"{end} is {window} items ahead of its consumer", end.flow)
        except Failure as failure:
            if not failure.waited:
                raise
            shortfall = failure
        if shortfall:
            self._has_stopped_short = True
            shortfall.table = self.table(end.flow)
            with self.c.aside():
                raise shortfall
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

    async def traffic(self, ms: float) -> list[Frame]:
        """The requests and replies of the next milliseconds."""
        await self.c.settle()
        before = len(self.c.frames)
        await self.c.sleep(ms)
        await self.c.settle()
        return [frame for frame in self.c.frames[before:]
                if frame.type in ("REQUEST", "REPLY")]

    # Checks

    async def check_no_requests(self) -> None:
        """For 20 seconds, every end has been failed, or closed like its other
        end."""
        late = [frame for frame in await self.traffic(15_000)
                if frame.type == "REQUEST"]
        if late:
            self.c.check(False,
                         "flows that have failed, or are closed at both ends, "
                         "cause no requests",
                         f"there were {len(late)} in 15 s, the first in frame "
                         f"{late[0].n}", node=late[0].frm,
                         rule="labs/19-flow/README.md, Part D",
                         hint="Check when each of an end's loops stops.")

    def check_delays(self, flows: Sequence[Flow], limit_ms: float) -> None:
        for flow in flows:
            self.subject = flow
            found = [*delays(flow.opener), *delays(flow.acceptor)]
            delay_ms, what = max(found, default=(0, ""))
            self.c.check(delay_ms <= limit_ms or not is_simulated(self.c),
                         f"{what} within {limit_ms:,.0f} ms",
                         f"that took {delay_ms:,.0f} ms",
                         hint="Check who is woken by this news, and what else "
                         "that coroutine may be waiting for.")
        self.subject = None
