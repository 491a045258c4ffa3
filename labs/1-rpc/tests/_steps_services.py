"""Lab 1: step checks for parts B and C."""

from __future__ import annotations

import itertools

from conclave import Cluster

from ._step import check_endings, check_freed, step_check
from .endings import (SHORT_MS, SLACK_MS, _check_prompt_ends, answer_retries,
                      break_stream, join_late, refuse_twice, start_call)
from .limits import (DRAIN_MS, KEEP_MS, MAX_NODES, PEERS, _check_drain_time,
                     check_duration, check_keep_time)
from .many import join
from .messages import Service
from .words import (CALLS, CALM, FAILED, LONG_MS, MANY, MAX_BODY, REFUSED,
                    all_at_once, around, begin, check_answer, expecting,
                    result_of, short, until_served)


@step_check("8b", "B", "An expired request reaches no interceptor",
            hint="Compare the deadline in await_serve, before the chain.")
async def expired_not_intercepted(c: Cluster) -> None:
    """A request with a budget of 0 ms is followed by an ordinary one."""
    [seat] = await around(c, 1, 2)
    await seat.ask(Service.ECHO, budget_ms=0)
    await seat.call(Service.ECHO)
    check_answer(c, await c.cmd(1, "INTERCEPT.SEEN", "server-outer"), 1,
                 "requests that reached the first server interceptor")


@step_check("9a", "B",
            "A call is retried after exactly three kinds of failure",
            hint="Retry after RPC_TIMEOUT, RPC_UNREACHABLE and RPC_REFUSED, "
                 "and clear the reply before each await_call.")
async def attempts_repeated(c: Cluster) -> None:
    """One call is refused, ignored and then answered, and one loses its
    stream. Others fail, time out, are cancelled or are too large."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "x", "ATTEMPT", 200)
    await seat.answer(await seat.asked(), outcome=REFUSED, text="busy")
    for failure in "RPC_REFUSED", "RPC_TIMEOUT":
        with expecting(f"another attempt after {failure}"):
            request = await seat.asked_on.recv_of("REQUEST", 1)
    await seat.answer(request, body=b"x")
    check_answer(c, await order.answer(), b"x", "reply to the third attempt")
    check_answer(c, await c.cmd(1, "INTERCEPT.SEEN", "client-inner"), 3,
                 "attempts that passed through the client interceptors")
    call = await start_call(c, seat, "a call with retries")
    seat.asked_on.reset()
    seat.asked_on = await seat.peer.accept(1, 10)
    await answer_retries(c, seat, [call])
    check_answer(c, await call.order.answer(), call.name.encode(),
                 "reply to a call whose first stream was reset")
    await check_endings(c, seat, "a call with retries")
    [reply] = await all_at_once(c, 1, [(
        "RPC.CALL", 2, "echo", bytes(MAX_BODY + 1), "ATTEMPT", SHORT_MS)])
    check_answer(c, reply, "TOO_LARGE", "outcome of an oversized call")
    call = await start_call(c, seat, "a call with retries")
    await refuse_twice(c, seat, call)
    await seat.answer(call.request, outcome=FAILED, text="final")
    text = short(await call.order.answer())
    c.check("final" in text and "busy" not in text, observed=text,
            expected="only the last attempt's error text, 'final'")


@step_check("9b", "B", "Cancellation ends a long pause")
async def pause_is_cancelled(c: Cluster) -> None:
    """Calls are cancelled after their seventh attempt."""
    [seat] = await around(c, 1, 2)
    await _check_prompt_ends(c, seat, "a call with retries")


@step_check("9c", "B", "A session continues however its previous call ended")
async def sessions_continue(c: Cluster) -> None:
    """The test reads a client number. Then calls in sessions fail, time out
    and are cancelled."""
    [seat] = await around(c, 1, 2)
    call = await start_call(c, seat, "a call in a session")
    check_answer(c, call.request.msg["client"] >> 56, 2,
                 "the highest byte of a client number of node 1",
                 hint="Shift node_id() + 1 left by 56 bits.")
    await seat.answer(call.request, body=b"")
    await check_endings(c, seat, "a call in a session")


@step_check("10a", "B", "The table has one record per client",
            hint="Look up the whole 64-bit client number, unless the sequence "
                 "number is 0. Then call await_next_server.")
async def clients_recorded(c: Cluster) -> None:
    """Three clients send requests, and a fourth uses sequence number 0."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "INTERCEPT", "server-inner", "MARK")
    for client, sequence, count in ((7, 1, 1), (8, 1, 2), (7, 2, 2), (9, 0, 2),
                                    (MANY + 7, 1, 3), (8, 2, 3)):
        reply = await seat.call(Service.ECHO, client=client, sequence=sequence)
        check_answer(c, reply, {"outcome": 0, "body": b"server-inner()"},
                     "reply from the rest of the chain")
        check_answer(c, await c.cmd(1, "ONCE.COUNT"), count,
                     f"once_count after client {client}, sequence {sequence}")


@step_check("10b", "B", "A finished request is answered from the table",
            hint="Save the result and only the bytes that the rest of the "
                 "chain appends. Only a higher sequence number changes the "
                 "record.")
async def replies_saved(c: Cluster) -> None:
    """Requests succeed and fail behind an interceptor that wraps their
    replies. Each is followed by an older request, and is then repeated."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "INTERCEPT", "server-outer", "MARK")
    for sequence, method, text in ((2, Service.ECHO, "one"),
                                   (3, Service.FAIL, "no"),
                                   (9, Service.ECHO, ""),
                                   (MANY + 2, Service.ECHO, "x" * 70_000)):
        wrapped = f"server-outer({text})"
        wanted = {"outcome": FAILED, "text": wrapped} \
            if method == Service.FAIL \
            else {"outcome": 0, "body": wrapped.encode()}
        for what, body in (("new", text.encode()),
                           ("repeated", b"executed again")):
            reply = await seat.call(method, client=7, sequence=sequence,
                                    body=body)
            check_answer(c, reply, wanted,
                         f"reply to the {what} sequence number {sequence}")
            reply = await seat.call(method, client=7, sequence=sequence - 1)
            c.check(reply["outcome"] == REFUSED, observed=short(reply),
                    expected="a lower sequence number gets RPC_REFUSED")


@step_check("10e", "B", "A record is freed only after once_keep_ms",
            config={**CALM, "once_max": 1, "once_keep_ms": KEEP_MS},
            wraps_ms=KEEP_MS // 2,
            hint="once_keep_ms is in milliseconds, unlike node_now_us().")
async def eviction_on_time(c: Cluster) -> None:
    """New clients replace one another in a table with one record."""
    [seat] = await around(c, 1, 2)
    await check_keep_time(c, seat)
    clients = itertools.count(100)

    async def replace() -> None:
        await c.sleep(2 * KEEP_MS)
        await seat.call(Service.ECHO, client=next(clients), sequence=1,
                        body=b"x")

    await check_freed(c, "an evicted client", replace,
                      "Free the record and its saved reply.")


@step_check("11b", "C", "Exactly the methods below METHOD_SERVICES are exempt",
            config={**CALM, "serve_max": 1},
            hint="Compare the 16-bit method with METHOD_SERVICES, which is "
                 "32.")
async def exempt_methods(c: Cluster) -> None:
    """Requests for several methods arrive at the serve_max limit."""
    [seat] = await around(c, 1, 2)
    await seat.ask(Service.SLEEP, delay_ms=LONG_MS)
    await until_served(c, 1, "sleep", [1, 0, 0], "one handler starts")
    for method in 0, 31, 32, 256:
        reply = await seat.call(method)
        c.check((reply["outcome"] == REFUSED) == (method >= 32),
                expected=f"method {method} is "
                         f"{'refused' if method >= 32 else 'admitted'}",
                observed=short(reply))


@step_check("12a", "C", "A group lists each healthy member once, in order",
            ids=range(MAX_NODES),
            hint="Look at the group only after the health check has "
                 "succeeded. Keep the order when you remove a member.")
async def members_listed(c: Cluster) -> None:
    """A node is silent, one is added twice at once, and one is unknown. Then
    all nodes join, and some are removed."""
    seats = await around(c, 1, *PEERS)
    await join_late(c, seats.pop(1))
    await all_at_once(c, 1, [("GROUP.ADD", 1)] * 2)
    check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), [2, 1],
                 "the members after node 1 was added twice concurrently")
    check_answer(c, await c.cmd(1, "GROUP.ADD", 99), "BAD_BYTES",
                 "result of adding a node that is not in the configuration")
    await check_freed(c, "a health check", lambda: c.cmd(1, "GROUP.ADD", 1),
                      "Free the buffer of the reply.")
    await join(c, 1, seats)
    members = [2, 1, *(seat.id for seat in seats)]
    for node in 1, 1, 15, 2, 0:
        await c.cmd(1, "GROUP.REMOVE", node)
        members = [one for one in members if one != node]
        check_answer(c, await c.cmd(1, "GROUP.MEMBERS"), members,
                     f"the members after removing node {node}")


@step_check("12b", "C", "A group call collects every member's answer",
            ids=[1, 2, 5],
            hint="Copy the members before the first call, and continue after "
                 "a failure.")
async def answers_collected(c: Cluster) -> None:
    """In the first call, all members reply. In the second, node 5 fails, and
    node 2 is removed meanwhile."""
    five, two = await around(c, 1, 5, 2)
    result_of(c, await c.cmd(1, "GROUP.ALL", "echo", "x"))
    await join(c, 1, [five, two])
    for fails in False, True:
        order = await begin(c, 1, "GROUP.ALL", "echo", "one")
        request = await five.asked()
        if fails:
            await c.cmd(1, "GROUP.REMOVE", 2)
            await five.answer(request, outcome=FAILED, text="five")
        else:
            await five.answer(request, body=b"five")
        await c.sleep(SLACK_MS)
        with expecting("node 2 is called too"):
            await two.answer(await two.asked(), body=b"two")
        verdict, agreed, answers = result_of(c, await order.answer())
        check_answer(c, list(answers.items()),
                     [(1, (b"OK", b"one")),
                      (5, (b"RPC_FAILED" if fails else b"OK", b"five")),
                      (2, (b"OK", b"two"))], "each member's outcome and reply")
        check_answer(c, [verdict, agreed],
                     [b"NO", 2] if fails else [b"YES", 3],
                     "the verdict, and the number that agreed")


@step_check("12c", "C",
            "A group call runs concurrently, under its caller's token",
            ids=[1, 2, 3],
            hint="Spawn all calls under one scope before you wait, and join "
                 "them before you return.")
async def members_overlap(c: Cluster) -> None:
    """Two members are silent, and the call is cancelled. Further calls fail
    and time out."""
    seats = await around(c, 1, 2, 3)
    await join(c, 1, seats)
    await c.cmd(1, "INTERCEPT", "client-inner", "LINGER")
    order = await begin(c, 1, "GROUP.ALL", "echo", "x", "NAME", "x")
    for seat in seats:
        with expecting(f"node {seat.id} is called before any peer has "
                       "replied"):
            await seat.asked_on.recv_of("REQUEST", 1)
    start_ms = c.now_ms()
    await c.cmd(1, "RPC.CANCEL", "x")
    check_answer(c, await order.answer(), "RPC_CANCELLED",
                 "result of a group call that is cancelled")
    took_ms = c.now_ms() - start_ms
    if await c.cmd(1, "INTERCEPT.SEEN", "client-inner"):
        c.check(took_ms >= 199, observed=f"it returned after {took_ms:.0f} ms",
                expected="the group call waits for its cancelled calls, which "
                         "an interceptor delays by 200 ms")
    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")
    for node in 1, 3:
        await c.cmd(1, "GROUP.REMOVE", node)
    await check_endings(c, seats[0], "a call to all members")


@step_check("12d", "C", "A quorum call reports timeouts and cancellation",
            hint="Every failed call votes no. A cancelled wait is not a "
                 "verdict.")
async def quorum_interrupted(c: Cluster) -> None:
    """Calls to a group of one member fail, time out and are cancelled."""
    [seat] = await around(c, 1, 2)
    await join_late(c, seat)
    await check_endings(c, seat, "a call to a quorum")


@step_check("13a", "C", "Only a missing PONG closes a stream",
            hint="Match a PONG to a pending PING by its call id. Close the "
                 "PING's own link only after a timeout.")
async def ping_outcomes(c: Cluster) -> None:
    """One PING is answered, and one loses its stream. The third gets only a
    reply, while a call gets only a PONG."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.PING", 2, SHORT_MS)
    with expecting("node 1 sends a PING"):
        ping = await seat.asked_on.recv_of("PING", 1)
    await seat.asked_on.send("PONG", 0, ping.call_id)
    check_answer(c, await order.answer(), b"OK", "outcome of an answered PING")
    await break_stream(c, seat, "reset")
    call = await start_call(c, seat, "a call")
    start_ms, order = c.now_ms(), await begin(c, 1, "RPC.PING", 2, SHORT_MS)
    ping = await seat.asked_on.recv_of("PING", 1)
    await seat.answer((await start_call(c, seat, "a call")).request, body=b"")
    await seat.asked_on.send("PONG", 0, call.request.call_id)
    await seat.asked_on.send("REPLY", 0, ping.call_id, bytes(5))
    check_answer(c, await order.answer(), "RPC_TIMEOUT",
                 "outcome of a PING that gets no matching PONG")
    check_duration(c, start_ms, SHORT_MS, "that PING", CALLS)
    await seat.asked_on.closed(1)
    check_answer(c, await call.order.answer(), "RPC_UNREACHABLE",
                 "outcome of a call that got only a PONG before its link "
                 "closed")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "rpc_pending")
    check_answer(c, await c.cmd(1, "RPC.PING", 9, SHORT_MS), "RPC_UNREACHABLE",
                 "outcome of a PING to a node without a link")


@step_check("13c", "C", "A busy node drains for drain_ms",
            config={**CALM, "drain_ms": DRAIN_MS},
            hint="Wait in one scope with a limit of drain_ms.")
async def drain_on_time(c: Cluster) -> None:
    """Node 1 is told to exit while a request runs for a minute."""
    [seat] = await around(c, 1, 2)
    await _check_drain_time(c, seat)
