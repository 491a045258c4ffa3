"""Lab 1, part C: every kind of call, and every way in which it can end.

In the simulated world only: a call with little time must still be under way
when the test ends it, and the pace of PINGs is measured.
"""

from __future__ import annotations

import asyncio
from dataclasses import dataclass
from typing import Any, Dict, List, Optional

from conclave import Failure, Frame, RespError

from .tests_retry import operation
from .tests_words import (CALLS, FAILED, GROUPS, LONG_MS, NO_METHOD, RETRIES,
                          SERVICE, Order, Seat, around, begin, check_answer,
                          peer_test, short)

SHORT_MS = 300    # a deadline that the test waits for
PERIOD_MS = 500   # keepalive_ms
SLACK_MS = 60     # a node may tick, and frames travel
LINK = "labs/1-rpc/link.h"

# A kind of call: the words before its body, and those behind it.
KINDS = {
    "a call": (("RPC.CALL", 2, "echo"), ()),
    "a call with retries": (("RPC.CALL", 2, "echo"), ("ATTEMPT", LONG_MS)),
    "a session's call": (("RPC.CALL", 2, "echo"), ("SESSION",)),
    "a call to all members": (("GROUP.ALL", "echo"), ()),
    "a call to a quorum": (("GROUP.QUORUM", 1, "echo"), ()),
}
# An ending: the outcome of the call, and the options that prepare it.
ENDINGS = {
    "that fails": ("RPC_FAILED", ()),
    "of an unknown method": ("RPC_NO_METHOD", ()),
    "that is cancelled": ("RPC_CANCELLED", ()),
    "whose time is over": ("RPC_TIMEOUT", ("TIMEOUT", SHORT_MS)),
    "whose caller's time is over": ("RPC_TIMEOUT", ("WITHIN", SHORT_MS)),
    "whose stream is reset": ("RPC_UNREACHABLE", ()),
    "whose stream brings garbage": ("RPC_UNREACHABLE", ()),
    "whose stream brings no PONG": ("RPC_UNREACHABLE", ()),
}


@dataclass
class Call:
    """A call of node 1 that is under way."""

    name: str       # its body, its session, and what RPC.CANCEL calls it
    order: Order    # the command that made it
    request: Frame  # its latest request


async def start_call(c: Any, seat: Seat, kind: str, options: Any = ()) -> Call:
    """Begins a call, and waits for its request."""
    name = f"call-{len(c.frames)}"
    before, behind = KINDS[kind]
    order = await begin(c, 1, *before, name, *behind,
                        *[name] * ("SESSION" in behind), "NAME", name,
                        *options)
    request = await seat.asked()
    while request.msg["body"] != name.encode():  # of a call that is over
        request = await seat.asked()
    return Call(name, order, request)


async def outcome_of(call: Call, kind: str) -> str:
    """The name of a call's outcome, or the body of its reply. Of a group call
    that was not cancelled: that of its one member."""
    answer = asyncio.ensure_future(call.order.answer())
    await asyncio.wait({answer}, timeout=2)
    if answer.cancel():
        return "it still waits after 2 s"
    reply = answer.result()
    if isinstance(reply, RespError):
        return reply.text.split(" ")[0]
    if isinstance(reply, list) and len(reply) == 5:
        if reply[3] == b"RPC_CANCELLED" and "quorum" in kind:
            return "it returns OK, with a member that was cancelled"
        reply = reply[4] if reply[3] == b"OK" else reply[3]
    return reply.decode(errors="replace") if isinstance(reply, bytes) \
        else short(reply)


async def break_stream(c: Any, seat: Seat, ending: str) -> None:
    """Ends the stream that node 1 has dialled, and takes the next one. A PING
    of the old stream, whose time ends later, must leave that one alone."""
    ping = await begin(c, 1, "RPC.PING", 2, SHORT_MS)
    await seat.asked_on.recv_of("PING")
    if "reset" in ending:
        seat.asked_on.reset()
    elif "garbage" in ending:
        await seat.asked_on.send_raw(bytes(16))
    else:
        await seat.asked_on.closed(10)
    seat.asked_on = await seat.peer.accept(1, 10)
    await ping.answer()
    await c.sleep(SHORT_MS + SLACK_MS)
    c.check(not seat.asked_on.is_closed, rule=f"{LINK}, call_on_link_end",
            expected="the next stream stays open: the PING was sent on the "
                     "one before it", observed="node 1 has closed it",
            hint="A PING ends with its stream, like a call. When its time is "
                 "over, there may be a newer stream to that peer.")


async def end_call(c: Any, seat: Seat, kind: str, ending: str) -> None:
    """Two calls of a kind are under way. One is ended; the other is answered,
    unless the stream has gone."""
    wanted, options = ENDINGS[ending]
    c.note(f"now {kind} {ending}, and another beside it")
    twin = await start_call(c, seat, kind) if c.rng.random() < 0.5 else None
    call = await start_call(c, seat, kind, options)
    twin = twin or await start_call(c, seat, kind)
    outcomes = {call.name: wanted, twin.name: twin.name}
    if wanted == "RPC_CANCELLED":
        await cancel(c, call, kind)
    elif wanted == "RPC_UNREACHABLE":
        await break_stream(c, seat, ending)
        outcomes[twin.name] = wanted
        if KINDS[kind][1]:
            await answer_retries(c, seat, [call, twin])
            outcomes = {name: name for name in outcomes}
    elif wanted != "RPC_TIMEOUT":
        await seat.answer(call.request, text="no", outcome=FAILED
                          if wanted == "RPC_FAILED" else NO_METHOD)
    for one, what in ((call, f"{kind} {ending}"),
                      (twin, f"the call beside {kind} {ending}")):
        if one is twin and wanted != "RPC_UNREACHABLE":
            await seat.answer(twin.request, body=twin.name.encode())
        seen = await outcome_of(one, kind)
        c.check(seen == outcomes[one.name], observed=seen,
                expected=f"{what} ends with {outcomes[one.name]}",
                rule=GROUPS if "call to" in kind else
                RETRIES if KINDS[kind][1] else CALLS)
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0,
                 f"calls still pending after {kind} {ending}")


async def cancel(c: Any, call: Call, kind: str) -> None:
    """Fires a call's token. The peer is told."""
    since = len(c.frames)
    await c.cmd(1, "RPC.CANCEL", call.name)
    await c.sleep(SLACK_MS)
    told = [one.call_id for one in c.frames[since:]
            if one.type == "CANCEL" and one.frm == 1]
    c.check(call.request.call_id in told, rule=CALLS,
            expected=f"node 2 is told that {kind} is cancelled: a CANCEL with "
                     f"call id {call.request.call_id}",
            observed=f"CANCELs with call ids {told}" if told else "no CANCEL",
            hint="The peer is told of every call whose token fires. What the "
                 "server then stops is the server's decision.")


async def answer_retries(c: Any, seat: Seat, calls: List[Call]) -> None:
    """Calls with retries come again on the next stream, and are answered."""
    left = {call.name.encode(): call for call in calls}
    while left:
        try:
            request = await seat.asked_on.recv_of("REQUEST", 2)
        except Failure:
            return  # their outcomes say more
        call = left.pop((request.msg or {}).get("body"), None)
        if call:
            first, again = operation(c, call.request), operation(c, request)
            c.check(again == first, rule=RETRIES, observed=f"{again}",
                    expected="an attempt on the next stream has the client "
                             f"and sequence of the first one: {first}")
            await seat.answer(request, body=call.name.encode())


async def join_late(c: Any, seat: Seat) -> None:
    """Node 2 is silent at first. Then it joins, while node 1 leaves."""
    await c.cmd(1, "GROUP.ADD", 1)
    reply = await c.cmd(1, "GROUP.ADD", 2, "TIMEOUT", SHORT_MS)
    check_answer(c, reply, "RPC_TIMEOUT", "a silent node does not join")
    await seat.asked()
    order = await begin(c, 1, "GROUP.ADD", 2)
    request = await seat.asked()
    await c.cmd(1, "GROUP.REMOVE", 1)
    await seat.answer(request, status=1)
    await order.answer()
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [2], "the members, when "
                 "node 1 has left while node 2 was asked for its health",
                 hint="Look at the group when the answer is there.")


async def fill_stream(c: Any) -> None:
    """More is written to a stream than it holds (MAX_STREAM_QUEUE_BYTES)."""
    await c.link(1, 2, clog=1)
    reply = await c.cmd(1, "RPC.MANY", 2, "echo", bytes(100_000), 170,
                        "WINDOW", 170, "TIMEOUT", SHORT_MS)
    c.check(isinstance(reply, list) and b"RPC_UNREACHABLE" in reply,
            expected="of 170 calls of 100 kB, those that their stream does "
                     "not take end with RPC_UNREACHABLE: it holds 16 MiB",
            observed=short(reply), rule=f"{LINK}, link_send",
            hint="stream_write may refuse. No reply will come to a request "
                 "that was never sent.")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")


@peer_test("Every kind of call ends as it must, however it ends", part="C",
           points=1, ids=[1, 2], peers=[2], worlds=("sim",), rule=CALLS,
           needs=("group_first", "same_operation", "keepalive"),
           behind=("cancel_is_told", "resets", "garbage", "group_members"))
async def every_ending(c):
    """Plain calls, calls with retries, of a session and to a group: each
    fails, is cancelled, runs out of time and loses its stream, while another
    of its kind is under way. At last the stream takes no more."""
    [seat] = await around(c, 1, 2)
    await join_late(c, seat)
    cases = [(kind, ending) for kind in KINDS for ending in ENDINGS]
    for kind, ending in c.rng.sample(cases, len(cases)):
        await end_call(c, seat, kind, ending)
    await fill_stream(c)


async def answer_pings(c: Any, seat: Seat, delay_ms: int,
                       is_stuck: bool = False) -> None:
    """Answers each PING after a time; if stuck, with the first one's id."""
    first: Optional[Frame] = None
    while True:
        try:
            ping = await seat.asked_on.recv_of("PING")
        except Failure:
            return
        first = first or ping
        await c.sleep(delay_ms)
        await seat.asked_on.send("PONG", 0,
                                 (first if is_stuck else ping).call_id)


def check_pace(c: Any, seat: Seat, delay_ms: int) -> None:
    """A peer that answers in time keeps its stream, and is pinged."""
    c.check(not seat.asked_on.is_closed, observed="node 1 has closed it",
            expected=f"the stream to node {seat.id}, whose PONGs take "
                     f"{delay_ms} ms of {PERIOD_MS}, stays open")
    times_ms = [one.time_us / 1000 for one in c.frames
                if one.type == "PING" and one.to == seat.id]
    gaps_ms = [round(later - one) for one, later
               in zip(times_ms, times_ms[1:] + [c.now_ms()])]
    c.check(len(gaps_ms) > 1 and min(gaps_ms[:-1]) >= PERIOD_MS / 2
            and max(gaps_ms) <= PERIOD_MS + delay_ms + SLACK_MS,
            expected=f"node {seat.id} is pinged every {PERIOD_MS} ms, "
                     "whatever other peers do",
            observed=f"{short(gaps_ms)} ms pass after its PINGs")


@peer_test("Each peer is pinged at its own pace", part="C", points=1,
           ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], worlds=("sim",),
           needs="keepalive", config={"keepalive_ms": PERIOD_MS},
           rule=f"{SERVICE}, keepalive",
           hint="One coroutine a peer: the wait for one PONG must not delay "
                "the PINGs of others. A PONG has the call id of its PING.")
async def keepalive_pace(c):
    """Node 2 is silent, node 3 repeats its first PONG, node 4 answers late but
    in time, node 5 at once. The first two lose their streams, the others are
    pinged every keepalive_ms."""
    seats = await around(c, 1, 2, 3, 4, 5)
    two, three, four, five = seats
    delays_ms: Dict[Seat, int] = {three: 0, four: PERIOD_MS * 3 // 4, five: 0}
    tasks = [asyncio.ensure_future(answer_pings(c, seat, delay, seat is three))
             for seat, delay in delays_ms.items()]
    tasks.append(asyncio.ensure_future(two.asked_on.closed(60)))
    try:
        for seat, periods in (two, 2), (three, 1):
            await c.sleep(periods * PERIOD_MS + SLACK_MS)
            c.check(seat.asked_on.is_closed, observed="it is still open",
                    expected=f"the stream to node {seat.id} is closed "
                             f"{PERIOD_MS} ms after a PING without its PONG")
        await c.sleep(4 * PERIOD_MS)
    finally:
        for task in tasks:
            task.cancel()
    for seat in four, five:
        check_pace(c, seat, delays_ms[seat])
