"""Lab 1: step checks for single sentences of parts B and C."""

from __future__ import annotations

from typing import Any

from conclave import Cluster

from ._step import step_check
from .endings import SHORT_MS, SLACK_MS, refuse_twice, start_call
from .limits import check_duration
from .many import join
from .messages import Service
from .words import (CALM, GROUPS, LONG_MS, REFUSED, all_at_once, around, begin,
                    check_answer, cluster_test, fields, linked, result_of,
                    short, until_served)

_HEALTH = 16
_TIMEOUT = -1
_DELAY_MS = 200  # of an interceptor in the modes DELAY and LINGER


@cluster_test("Each request and call has its own place in the chain",
              part="A", points=0, graded=False, needs=(), nodes=2,
              worlds=("sim",), rule="labs/1-rpc/README.md, Task 8a",
              hint="Follow one call through the chain. Its position must be "
                   "only in the argument `rest`.")
async def chains_overlap(c: Cluster) -> None:
    """Three calls of node 1 to node 2 wait in the outer interceptor at the
    same time, first on the server's side and then also on the client's. Then
    each interceptor wraps a reply in its name."""
    await linked(c, 1, 2)
    sides = (2, "server"), (1, "client")
    for node, side in sides:
        await c.cmd(node, "INTERCEPT", f"{side}-outer", "DELAY")
        await c.cmd(node, "INTERCEPT", f"{side}-inner", "MARK")
        c.note(f"the outer {side} interceptor now waits before it continues")
        await all_at_once(c, 1, [("RPC.CALL", 2, "echo", "x")] * 3)
        check_answer(c, await c.cmd(node, "INTERCEPT.SEEN", f"{side}-inner"),
                     3, f"calls that reached the inner {side} interceptor")
    for node, side in sides:
        await c.cmd(node, "INTERCEPT", f"{side}-outer", "MARK")
    check_answer(
        c, await c.cmd(1, "RPC.CALL", 2, "echo", "x"),
        b"client-outer(client-inner(server-outer(server-inner(x))))",
        "reply after passing through all four interceptors in order")


@step_check("8b", "B", "An expired request has the outcome RPC_TIMEOUT")
async def expired_outcome(c: Cluster) -> None:
    """A request has a budget of 0 ms. The server need not send its reply."""
    [seat] = await around(c, 1, 2)
    expired = await seat.ask(Service.ECHO, budget_ms=0)
    await c.sleep(SLACK_MS)
    await seat.call(Service.ECHO)
    if expired in seat.replies:
        reply = await seat.answered(expired)
        c.check(reply["outcome"] == _TIMEOUT, observed=short(reply),
                expected="await_serve returns RPC_TIMEOUT for a request with "
                         "a budget of 0 ms")


@step_check("9a", "B", "A call pauses between its attempts",
            hint="Sleep for RETRY_BASE_MS before each retry.")
async def attempts_pause(c: Cluster) -> None:
    """Node 2 refuses twelve attempts at once."""
    [seat] = await around(c, 1, 2)
    call = await start_call(c, seat, "a call with retries")
    start_ms = c.now_ms()
    for _ in range(6):
        await refuse_twice(c, seat, call)
    took_ms = c.now_ms() - start_ms
    # The random pauses of the next step average 300 ms each.
    c.check(took_ms >= 60, expected="twelve pauses take 120 ms or more",
            observed=f"the twelve retries took {took_ms:.0f} ms")


@step_check("9c", "B", "Each session has its own numbers")
async def sessions_numbered(c: Cluster) -> None:
    """Two sessions take turns. Then node 1 opens more than 2^16 sessions."""
    [seat] = await around(c, 1, 2)
    for session, sequence in zip("abab", (1, 1, 2, 2)):
        call = await start_call(c, seat, "a call in a session",
                                session=session)
        check_answer(c, fields(c, call.request)["sequence"], sequence,
                     f"the sequence number in session {session}",
                     hint="Count in the session's own field.")
        await seat.answer(call.request, body=b"")
        await call.order.answer()
    distance = 1 << 16
    is_same, sequence = await c.cmd(1, "RPC.SESSIONS", distance + 1)
    c.check(not is_same, expected="each session has a new client number",
            observed=f"a number was repeated {distance:,} sessions later",
            hint="Give the counter enough bits for millions of sessions.")
    check_answer(c, sequence, 0, "the sequence of a session that was just "
                 "opened", hint="The struct arrives uninitialized.")


@step_check("10c", "B", "A waiting request that is cancelled never runs")
async def waiter_gives_up(c: Cluster) -> None:
    """A client's second add is cancelled while its first still runs."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    await seat.ask(Service.ADD, client=7, sequence=1, amount=1)
    await until_served(c, 1, "add", [1, 0, 0], "the first add starts")
    second = await seat.ask(Service.ADD, client=7, sequence=2, amount=10)
    await c.sleep(SLACK_MS)
    await seat.ask_on.send("CANCEL", 0, second)
    c.note("the same client sends an add of 10, and cancels it")
    await c.sleep(SLACK_MS)
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    await c.sleep(SHORT_MS)
    check_answer(c, await c.cmd(1, "SERVICE.COUNTER"), 1,
                 "the sum, which has only the first add")


@step_check("11b", "C", "Methods below METHOD_SERVICES are not counted",
            config={**CALM, "serve_max": 1},
            hint="Pass these methods on before you raise the count.")
async def exempt_not_counted(c: Cluster) -> None:
    """serve_max is 1. An echo arrives while a request for a lower method waits
    in a later interceptor."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "INTERCEPT", "server-outer", "DELAY")
    for method in _HEALTH, 31:
        await seat.ask(method)
        await c.sleep(SLACK_MS)
        if method == _HEALTH:  # service.h leaves the other methods open.
            check_answer(c, await c.cmd(1, "SERVICE.BUSY"), 0,
                         "service_busy during a health check")
        check_answer(c, await seat.call(Service.ECHO, body=b"x"),
                     {"outcome": 0, "body": b"x"},
                     f"reply to an echo while only method {method} is served")


@step_check("11c", "C", "Methods below METHOD_SERVICES take no token",
            config={**CALM, "serve_rate": 1},
            hint="Pass these methods on before you look at the bucket.")
async def exempt_take_no_token(c: Cluster) -> None:
    """The bucket holds one token. An echo follows two lower methods."""
    [seat] = await around(c, 1, 2)
    await c.sleep(2000)
    for method in _HEALTH, 31:
        await seat.call(method)
    check_answer(c, await seat.call(Service.ECHO, body=b"x"),
                 {"outcome": 0, "body": b"x"},
                 "reply to the first request that needs a token")


@step_check("12a", "C", "A health check has the caller's timeout and result",
            hint="Make one call with timeout_ms, and return its error.")
async def health_error_returned(c: Cluster) -> None:
    """Node 2 refuses one health check, and ignores the next."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "GROUP.ADD", 2, "TIMEOUT", SHORT_MS)
    await seat.answer(await seat.asked(), outcome=REFUSED, text="busy")
    check_answer(c, await order.answer(), "RPC_REFUSED",
                 "result of adding a node that refuses its health check")
    start_ms = c.now_ms()
    await c.cmd(1, "GROUP.ADD", 2, "TIMEOUT", SHORT_MS)
    check_duration(c, start_ms, SHORT_MS, "an unanswered health check", GROUPS)


async def _check_result_filled(c: Cluster, *command: Any) -> None:
    await around(c, 1, 2)
    await c.cmd(1, "GROUP.ADD", 1)
    await c.cmd(1, "INTERCEPT", "client-inner", "MARK")
    check_answer(c, result_of(c, await c.cmd(1, *command, "FILL", 1)),
                 (b"YES", 1, {1: (b"OK", b"client-inner(x)")}),
                 "the verdict, the number that agreed, and the answers")


@step_check("12b", "C", "A group call fills in an uninitialized result",
            hint="Zero *result first. Call the members with await_call, so "
                 "that the interceptors run.")
async def result_filled(c: Cluster) -> None:
    """The result holds garbage, and a client interceptor wraps the reply."""
    await _check_result_filled(c, "GROUP.ALL", "echo", "x")


@step_check("12d", "C", "A quorum call passes each member's id to agrees",
            hint="Zero *result first, and use await_call. Pass agrees the "
                 "member's id, not its position.")
async def agrees_gets_member(c: Cluster) -> None:
    """The result holds garbage, and agrees is true only for node 1."""
    await _check_result_filled(c, "GROUP.QUORUM", 1, "echo", "x", "VOTER", 1)


async def _check_joined(c: Cluster, *command: Any) -> None:
    await join(c, 1, await around(c, 1, 2))
    await c.cmd(1, "GROUP.REMOVE", 1)
    await c.cmd(1, "INTERCEPT", "client-inner", "LINGER")
    start_ms = c.now_ms()
    check_answer(c, await c.cmd(1, *command, "echo", "x", "WITHIN", SHORT_MS),
                 "RPC_TIMEOUT", "result of a group call whose token expires",
                 hint="Return the result of the cancelled wait.")
    took_ms = c.now_ms() - start_ms
    c.check(took_ms >= SHORT_MS + _DELAY_MS - SLACK_MS,
            expected="the group call waits for its member's call, which an "
                     f"interceptor delays until {SHORT_MS + _DELAY_MS} ms",
            observed=f"it returned after {took_ms:.0f} ms",
            hint="Cancel and join the calls before you return.")


@step_check("12c", "C", "A group call reports its caller's deadline")
async def group_deadline(c: Cluster) -> None:
    """The only member is silent, and its cancelled call ends slowly."""
    await _check_joined(c, "GROUP.ALL")


@step_check("12d", "C", "A quorum call waits for its cancelled calls")
async def quorum_joined(c: Cluster) -> None:
    """The only member is silent, and its cancelled call ends slowly."""
    await _check_joined(c, "GROUP.QUORUM", 1)


@step_check("13a", "C", "A PING is empty, and ends with its stream",
            hint="Fail a pending PING like a call, and return that outcome.")
async def ping_loses_stream(c: Cluster) -> None:
    """Node 2 resets the stream instead of answering."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.PING", 2, SHORT_MS)
    ping = await seat.asked_on.recv_of("PING", 1)
    check_answer(c, ping.size, 0, "bytes in the payload of the PING",
                 hint="Send only the header.")
    seat.asked_on.reset()
    check_answer(c, await order.answer(), "RPC_UNREACHABLE",
                 "outcome of a PING whose stream is reset")


@step_check("13c", "C", "A drain reports whether its requests finished",
            config={**CALM, "drain_ms": 1000},
            hint="Return OK if no request is left, and otherwise TIMED_OUT "
                 "(shown as RPC_TIMEOUT).")
async def drain_outcomes(c: Cluster) -> None:
    """One request ends within drain_ms. After a restart, another does not.
    After a second restart, there is no request."""
    peer = await c.peer(2)
    for delay_ms, wanted in (SHORT_MS, b"OK"), (LONG_MS, b"RPC_TIMEOUT"):
        await c.start()
        stream = await peer.dial(1)
        await stream.request(Service.HOLD, 1, budget_ms=LONG_MS,
                             delay_ms=delay_ms)
        await c.sleep(SLACK_MS)
        check_answer(c, await c.cmd(1, "SERVICE.DRAIN"), wanted,
                     f"result of a drain during a request of {delay_ms} ms")
        await c.kill(1)
    await c.start()
    start_ms = c.now_ms()
    await c.cmd(1, "SERVICE.DRAIN")
    took_ms = c.now_ms() - start_ms
    c.check(took_ms <= SLACK_MS, expected="an idle node's drain ends at once",
            observed=f"it took {took_ms:.0f} ms",
            hint="Look at the number of requests before you wait.")
