"""Drives a channel, and checks all calls on it after each command.

A design may serve a waiter when it wakes it, or only when that waiter runs.
So a call may take effect at any moment between its start and its return."""

from __future__ import annotations

from collections import Counter
from typing import Sequence

from conclave import Cluster, Failure, Patience, Table

from ._journal import (CLOSED, OK, Call, Item, Journal, Side,
                       check_cancellation, describe_item, is_simulated,
                       name_of, order, step)

NODE = 1
_REST_MS = 20


def _by_start(calls: Sequence[Call]) -> list[Call]:
    return sorted(calls, key=lambda call: call.number)


def _end(call: Call) -> int:
    assert call.ended
    return call.ended.position


class Channel:
    def __init__(self, c: Cluster, journal: Journal, number: int,
                 capacity: int):
        self._c, self._journal = c, journal
        self.number, self.capacity = number, capacity
        self.queue = journal.queue(number)
        self.sends, self.receives = self.queue.sends, self.queue.receives
        self._first_failure: Failure | None = None

    @classmethod
    async def make(cls, c: Cluster, journal: Journal, number: int,
                   capacity: int) -> Channel:
        await order(c, NODE, "CHAN", number, capacity)
        return cls(c, journal, number, capacity)

    @property
    def stored(self) -> int:
        return len(self.sends.done) - len(self.receives.done)

    @property
    def waiting(self) -> list[int]:
        """The numbers of the calls that wait, oldest first."""
        return sorted([*self.sends.waiting, *self.receives.waiting])

    async def produce(self, count: int, **options: int) -> None:
        await order(self._c, NODE, "PRODUCE", self.number, count, **options)
        await self.check()

    async def consume(self, count: int, **options: int) -> None:
        await order(self._c, NODE, "CONSUME", self.number, count, **options)
        await self.check()

    async def batch(self, *actions: str | int) -> None:
        await order(self._c, NODE, "BATCH", self.number, *actions)
        await self.check()

    async def finish(self) -> None:
        """Empties the channel, which exposes a lost or repeated item. A
        failure that is not about safety is reported only now, so that it hides
        none. A close first shows whether a stall is a loss."""
        await order(self._c, NODE, "HALT")
        await self.check()
        await self.consume(max(self.stored, 0) + 2)
        await self.batch("send")
        await order(self._c, NODE, "HALT")
        await self.check()
        if self._first_failure:
            await self.batch("close")
            await self.consume(max(self.stored, 0) + 1)
            raise self._first_failure
        with self._c.aside():
            for side in self.sends, self.receives:
                for call in *side.done, *side.failed, *side.waiting.values():
                    if call.fired_ms is not None:
                        check_cancellation(self._c, call,
                                           self._journal.read_ms,
                                           f"a {side.verb}")

    async def check(self) -> None:
        await self._rest()
        try:
            self._check_items()
            self._check_capacity()
            self._check_end()
        except Failure as failure:
            failure.table = self._table()
            raise
        try:
            if not self._first_failure:
                self._check_results()
                self._check_waiters()
                self._check_turns()
        except Failure as failure:
            failure.table, failure.until_ms = self._table(), self._c.now_ms()
            self._first_failure = failure

    async def _rest(self) -> None:
        """Waits while calls return, and a while longer for one that should."""
        limit_s = 0.2 if is_simulated(self._c) or self._first_failure else 5
        patience = Patience(limit_s, _REST_MS / 1000)
        while not patience.over():
            await self._c.sleep(_REST_MS)
            if await self._journal.read():
                patience = Patience(limit_s, _REST_MS / 1000)
            if all(self._may_wait(side) for side in (self.sends, self.receives)
                   if side.waiting):
                return

    def _may_wait(self, side: Side) -> bool:
        return (not self.queue.closed
                and self.stored == (self.capacity if side is self.sends else 0)
                and all(call.fired_ms is None
                        for call in side.waiting.values()))

    def _table(self) -> Table:
        row = [self.number, self.capacity, len(self.sends.done),
               len(self.receives.done), len(self.sends.waiting),
               len(self.receives.waiting),
               "yes" if self.queue.closed else "no"]
        return Table(("channel", "capacity", "sent", "taken",
                      "senders waiting", "receivers waiting", "closed"),
                     [list(map(str, row))])

    def _check_items(self) -> None:
        c, sends, receives = self._c, self.sends.done, self.receives.done
        left = Counter(call.item for call in sends)
        for call in receives:
            left[call.item] -= 1
            if left[call.item] < 0:
                c.check(False,
                        "each receive returns an item that was sent, and not "
                        "yet taken",
                        f"receive {call.index + 1} returned "
                        + describe_item(call.item, self.sends),
                        violates="item_order")
        takers = {call.item: call for call in receives if call.item.is_unique}
        unique = [call for call in sends if call.item.is_unique]
        for earlier, later in self._overtakers(unique, takers):
            taker = takers.get(earlier.item)
            c.check(taker and taker.began.position < _end(takers[later.item]),
                    f"item {earlier.index + 1} leaves the channel before item "
                    f"{later.index + 1}", "it left afterwards" if taker
                    else "no receive has returned it", violates="item_order")

    @staticmethod
    def _overtakers(sends: list[Call], takers: dict[Item, Call]
                    ) -> list[tuple[Call, Call]]:
        """Pairs each send with the one whose item was taken first, of those
        that started after its end."""
        pairs = []
        first: Call | None = None
        later = _by_start([call for call in sends if call.item in takers])
        for call in reversed(sends):
            while later and later[-1].began.position > _end(call):
                other = later.pop()
                taken_at = _end(takers[other.item])
                if not first or taken_at < _end(takers[first.item]):
                    first = other
            if first:
                pairs.append((call, first))
        return pairs[::-1]

    def _check_capacity(self) -> None:
        receives = _by_start(self.receives.done)
        for taken, send in enumerate(self.sends.done[self.capacity:]):
            if (taken >= len(receives)
                    or receives[taken].began.position > _end(send)):
                self._c.check(
                    False, f"the channel holds at most {self.capacity} items",
                    f"send {send.index + 1} succeeded when at most {taken} "
                    "items were taken", violates="within_window")

    def _check_end(self) -> None:
        c, closed = self._c, self.queue.closed
        ends = [call for call in self.receives.failed
                if call.outcome == CLOSED]
        if ends:
            first = min(ends, key=_end)
            c.check(closed and closed.position < _end(first),
                    "a receive returns CLOSED only after chan_close",
                    "the channel was open", violates="clean_end")
            taken = sum(call.began.position < _end(first)
                        for call in self.receives.done)
            c.check(taken >= len(self.sends.done),
                    "a receive returns CLOSED only after all items",
                    f"it did so after {taken} of {len(self.sends.done)} items",
                    violates="clean_end")
        if closed:
            c.check(all(call.began.position < closed.position
                        for call in self.sends.done),
                    "a send after chan_close returns CLOSED", "it returned OK",
                    violates="clean_end")

    def _check_results(self) -> None:
        c, closed = self._c, self.queue.closed
        for side in self.sends, self.receives:
            for call in side.failed:
                if call.fired_ms is None or call.outcome == CLOSED:
                    is_closed = closed and closed.position < _end(call)
                    c.check(call.outcome == CLOSED and is_closed,
                            f"a {side.verb} succeeds or waits, unless it is "
                            "cancelled or the channel is closed",
                            f"it returned {name_of(call.outcome)}")
        if closed:
            taken = sum(call.began.position < closed.position
                        for call in self.receives.done)
            c.check(len(self.sends.done) <= self.capacity + taken,
                    "a send that waits for free space returns CLOSED after "
                    "chan_close", "it returned OK", rule=step("close-channel"))

    def _check_waiters(self) -> None:
        hint = ("Check who wakes this waiter, also when the call before it is "
                "cancelled.")
        for side, limit in (self.sends, self.capacity), (self.receives, 0):
            if side.waiting:
                self._c.check(not self.queue.closed,
                              f"no {side.verb} waits on a closed channel",
                              "one is still waiting",
                              rule=step("close-channel"))
                self._c.check(self.stored == limit,
                              f"a {side.verb} waits only while the channel "
                              f"holds {limit} items",
                              f"one waits although it holds {self.stored}",
                              hint=hint)

    def _check_turns(self) -> None:
        rule = step("take-turns")
        for side in self.sends, self.receives:
            self._check_line(side, rule)
        for send, receive in zip(_by_start(self.sends.done),
                                 _by_start(self.receives.done)):
            if send.item != receive.item:
                self._c.check(
                    False,
                    "senders and receivers are served in the order of their "
                    f"calls, so call {receive.number} gets the item of call "
                    f"{send.number}", "it got another item", rule=rule,
                    hint="Check whether a call can proceed while an earlier "
                    "one has been woken, but has not run yet.")

    def _check_line(self, side: Side, rule: str) -> None:
        served = max((call.number for call in side.done), default=0)
        passed = [call for call in (*side.waiting.values(), *side.failed)
                  if call.number < served and call.outcome in (OK, CLOSED)]
        if passed:
            self._c.check(False,
                          f"each {side.verb} is served before later ones",
                          f"call {served} has overtaken call "
                          f"{passed[0].number}", rule=rule)
