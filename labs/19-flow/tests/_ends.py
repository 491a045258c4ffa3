"""The two ends of a flow, and the checks of each call that returns.

A check needs the other node's journal up to the call's end. The caller
ensures that. Only the simulator has times that two nodes share."""

from __future__ import annotations

import math
from dataclasses import dataclass, field
from typing import Iterator

from conclave import TOLERANCE_MS, Cluster, Failure

from ._journal import (CLOSED, OK, UNREACHABLE, Call, Queue, Side,
                       describe_item, is_simulated, name_of, seconds, step)

NOTICES_WITHIN_MS = 5000
FAILS_WITHIN_MS = 10_000 + NOTICES_WITHIN_MS


@dataclass(eq=False)
class End:
    flow: Flow
    node: int
    number: int  # of its queue
    queue: Queue = field(default_factory=Queue)
    exists: bool = False
    is_lost: bool = False              # in a crash
    may_fail_ms: float = math.inf      # From then on, a failure is justified.
    must_fail_ms: float = math.inf
    why: str = ""                      # it must fail

    @property
    def other(self) -> End:
        flow = self.flow
        return flow.acceptor if self is flow.opener else flow.opener

    @property
    def is_running(self) -> bool:
        return self.exists and not self.is_lost

    @property
    def sent(self) -> int:
        return len(self.queue.sends.done)

    @property
    def taken(self) -> int:
        return len(self.queue.receives.done)

    @property
    def has_ended(self) -> bool:
        """Its consumer has seen the last item."""
        return self.queue.receives.has_returned(CLOSED, UNREACHABLE)

    @property
    def has_heard(self) -> bool:
        """Its calls prove that a message of the other end has arrived."""
        return (self.taken > 0 or self.sent > self.flow.window
                or self.queue.receives.has_returned(CLOSED))

    def doom(self, by_ms: float, why: str) -> None:
        if by_ms < self.must_fail_ms:
            self.must_fail_ms, self.why = by_ms, why

    def __str__(self) -> str:
        return f"node {self.node}'s end of flow {self.flow.number}"


class Flow:
    def __init__(self, number: int, opener: int, peer: int, window: int,
                 label: int):
        self.number, self.window, self.label = number, window, label
        self.opener = End(self, opener, number)
        self.acceptor = End(self, peer, number)
        self.may_reopen = False  # the exception of the last step

    @property
    def ends(self) -> tuple[End, End]:
        return self.opener, self.acceptor

    def at(self, node: int) -> End:
        return self.opener if node == self.opener.node else self.acceptor


def _counterpart(side: Side, index: int) -> Call | None:
    """The successful call with this index, or a waiting one that is next."""
    if index < len(side.done):
        return side.done[index]
    if index == len(side.done):
        return next(iter(side.waiting.values()), None)
    return None


def check_safety(c: Cluster, end: End, call: Call) -> bool:
    """Returns False if the verdict depends on a call that has not returned."""
    try:
        if call.side is end.queue.sends:
            return call.outcome != OK or _check_send(c, end, call)
        if call.outcome == CLOSED:
            _check_clean_end(c, end, call)
        return call.outcome != OK or _check_item(c, end, call)
    except Failure as failure:
        failure.until_ms = call.ended_ms  # The journal is read later.
        raise


def _check_send(c: Cluster, end: End, call: Call) -> bool:
    closed, window = end.queue.closed, end.flow.window
    if closed and closed.position < call.began.position:
        c.check(False, f"after flow_close, a send at {end} returns CLOSED",
                "it returned OK", node=end.node, violates="clean_end")
    if call.index < window:
        return True
    receives = end.other.queue.receives
    credit = _counterpart(receives, call.index - window)
    if credit and (credit.began.ms <= call.ended_ms + 1
                   or not is_simulated(c)):
        return credit.ended is not None
    taken = sum(one.began.ms <= call.ended_ms for one in receives.done)
    c.check(False,
            f"on flow {end.flow.number}, node {end.node} is at most {window} "
            "items ahead of its consumer",
            f"at {seconds(call.ended_ms)}, it had sent {call.index + 1}, and "
            f"node {end.other.node} had taken {taken}", node=end.node,
            violates="within_window")
    return True


def _check_item(c: Cluster, end: End, call: Call) -> bool:
    sends = end.other.queue.sends
    send = _counterpart(sends, call.index)
    if send and send.item == call.item:
        return send.ended is not None
    expected = (f"{end} takes item {call.index + 1} next" if send else
                f"{end} takes only the {call.index} items that were sent")
    c.check(False, expected,
            f"at {seconds(call.ended_ms)}, it got "
            f"{describe_item(call.item, sends)}", node=end.node,
            violates="item_order")
    return True


def _check_clean_end(c: Cluster, end: End, call: Call) -> None:
    producer = end.other
    closed = producer.queue.closed
    is_closed = closed and (closed.ms <= call.ended_ms + 1
                            or not is_simulated(c))
    c.check(is_closed and call.index == producer.sent,
            f"{end} gets CLOSED only after node {producer.node}'s close, and "
            "all its items",
            f"at {seconds(call.ended_ms)}, it got CLOSED after {call.index} "
            f"of {producer.sent} items"
            + ("" if is_closed else ", and without a close"), node=end.node,
            violates="clean_end")


def check_result(c: Cluster, end: End, call: Call) -> None:
    """What a call may return, apart from the safety rules."""
    what = f"a {call.side.verb} at {end}"
    if call.outcome == UNREACHABLE:
        c.check(call.ended_ms >= end.may_fail_ms
                or end.may_fail_ms < math.inf and not is_simulated(c),
                f"{end} does not fail"
                + (f" before {seconds(end.may_fail_ms)}"
                   if end.may_fail_ms < math.inf else ""),
                f"a {call.side.verb} returned RPC_UNREACHABLE at "
                f"{seconds(call.ended_ms)}", node=end.node)
    elif call.outcome == CLOSED and call.side is end.queue.sends:
        c.check(end.queue.closed,
                f"{what} succeeds or waits, because this end has not closed",
                "it returned CLOSED", node=end.node, rule=step("half-close"))
    elif call.outcome not in (OK, CLOSED) and call.fired_ms is None:
        c.check(False, f"{what} succeeds or waits",
                f"it returned {name_of(call.outcome)}", node=end.node)
    elif call.outcome == OK:
        _check_stays_failed(c, end, call)


def _check_stays_failed(c: Cluster, end: End, call: Call) -> None:
    """A receive may still return an item after a send has failed."""
    for side in call.side, end.queue.receives:
        if side.first_failure \
                and side.first_failure.position < call.began.position:
            c.check(False, f"{end} stays failed",
                    f"a {side.verb} returned RPC_UNREACHABLE at "
                    f"{seconds(side.first_failure.ms)}, and a later "
                    f"{call.side.verb} OK", node=end.node,
                    rule=step("detect-silence"))


def check_deadline(c: Cluster, end: End, call: Call, now_ms: float) -> None:
    """Once an end must have failed, no call waits, and no send succeeds."""
    until_ms = call.ended_ms if call.ended else now_ms
    if until_ms <= end.must_fail_ms + TOLERANCE_MS or not is_simulated(c):
        return
    if call.ended and call.outcome == OK and call.side is end.queue.sends:
        observed = "a send returned OK"
    elif until_ms > call.wanted_ms + TOLERANCE_MS:
        observed = f"a {call.side.verb} was still waiting"
    else:
        return
    c.check(False,
            f"{end} has failed by {seconds(end.must_fail_ms)}, because "
            f"{end.why}", f"{observed} at {seconds(until_ms)}", node=end.node,
            rule=step("detect-silence"))


def delays(producer: End) -> Iterator[tuple[float, str]]:
    """For each call of one direction: how long it waited when it no longer had
    to."""
    consumer, window = producer.other, producer.flow.window
    sends, receives = producer.queue.sends.done, consumer.queue.receives.done
    for send, receive in zip(sends, receives):
        yield (receive.ended_ms - max(receive.wanted_ms, send.ended_ms),
               f"item {send.index + 1} reaches the waiting receiver at "
               f"{consumer}")
    for receive, send in zip(receives, sends[window:]):
        yield (send.ended_ms - max(send.wanted_ms, receive.ended_ms),
               f"credit for item {send.index + 1} reaches the waiting sender "
               f"at {producer}")
    closed = producer.queue.closed
    for receive in consumer.queue.receives.failed:
        if receive.outcome == CLOSED and closed:
            yield (receive.ended_ms - max(receive.wanted_ms, closed.ms),
                   f"the close reaches the waiting receiver at {consumer}")
