"""Lab 1, part B: interceptors, deadlines, calls tried again."""

from __future__ import annotations

from typing import Any, Dict, List, Set, Tuple

from conclave import Frame

from .messages import Service
from .words import (FAILED, INTERCEPTORS, MANY_MS, REFUSED, RETRIES,
                    Seat, around, begin, begin_all, check_answer,
                    cluster_test, fields, linked, peer_test, short,
                    timed_out)


@cluster_test("Interceptors are asked in order and may answer themselves",
              part="B", points=2, nodes=2, rule=INTERCEPTORS,
              hint="await_next_server(rest) asks interceptor rest.next with "
                   "{rest.next + 1}, and behind the last one the handler.")
async def interceptors(c):
    """Two interceptors on each side put brackets around what the rest answers;
    then one of the server's refuses, and one of the client's answers. They see
    the attempts of a retry, too, and a node's calls to itself."""
    await linked(c, 1, 2)
    for node, name in (1, "client-outer"), (1, "client-inner"), \
            (2, "server-outer"), (2, "server-inner"):
        await c.cmd(node, "INTERCEPT", name, "MARK")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    check_answer(c, reply, b"client-outer(client-inner(server-outer("
                           b"server-inner(hi))))", "all asked, in order")
    await c.cmd(1, "INTERCEPT", "client-outer", "OFF")
    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")

    await c.cmd(2, "INTERCEPT", "server-outer", "REFUSE")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    c.check(reply == "RPC_REFUSED server-outer", observed=short(reply),
            expected="the outer interceptor's refusal: "
                     "RPC_REFUSED server-outer")
    seen = await c.cmd(2, "INTERCEPT.SEEN", "server-inner")
    check_answer(c, seen, 1, "requests that the inner interceptor saw")

    await c.cmd(1, "INTERCEPT", "client-inner", "ANSWER")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    check_answer(c, reply, b"client-inner", "the interceptor's own answer")
    await c.settle()
    asked = [one for one in c.frames if one.type == "REQUEST"]
    c.check(len(asked) == 2, observed=f"{len(asked)}", expected="2 requests on "
            "the wire: the third call was answered before it")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi", "SESSION", "a")
    check_answer(c, reply, b"client-inner", "the interceptor's own answer to "
                 "an attempt of await_call_retry")
    await c.cmd(2, "INTERCEPT", "server-outer", "OFF")
    await c.cmd(2, "INTERCEPT", "client-outer", "MARK")
    for more in (), ("SESSION", "a"):
        reply = await c.cmd(2, "RPC.CALL", 2, "echo", "me", *more)
        check_answer(c, reply, b"client-outer(server-inner(me))",
                     "a node's call to itself passes the interceptors"
                     + ", in a session" * bool(more))


@peer_test("A request whose time is over is not run", part="B", points=1,
           ids=[1, 2], peers=[2],
           rule="labs/1-rpc/retry.h, await_serve",
           hint="Compare the deadline with the clock before anything else.")
async def expired(c):
    """Adds with a budget of 0 ms, with and without a sequence. One of them
    comes again with 25 days; then one with the longest budget there is."""
    [seat] = await around(c, 1, 2)
    for client, sequence, amount in (0, 0, 1000), (7, 1, 1000), (8, 1, 5):
        await seat.ask(Service.ADD, client=client, sequence=sequence,
                       amount=amount, budget_ms=0)
    for before, budget_ms, client in (0, MANY_MS, 8), (5, (1 << 32) - 1, 9):
        reply = await seat.call(Service.ADD, client=client, sequence=1,
                                amount=5, budget_ms=budget_ms)
        c.check(reply.get("previous") == before, observed=short(reply),
                expected=f"an add with a budget of {budget_ms} ms is executed, "
                         f"those of 0 ms are not: it finds {before}",
                hint=None if reply.get("outcome") == 0 else "budget_ms is a "
                     "u32. In microseconds it needs 64 bits. A request that "
                     "is not run meets no interceptor, and is not remembered.")
    count = await c.cmd(1, "SERVICE.COUNTER")
    check_answer(c, count, 10, "the counter after two adds of 5")


def operation(c: Any, frame: Frame) -> Tuple[int, int]:
    """Whose request it is, and its how-manieth."""
    values = fields(c, frame)
    return values["client"], values["sequence"]


@peer_test("Every attempt names the same operation", part="B", points=2,
           ids=[1, 2], peers=[2], rule=RETRIES,
           hint="Choose client and sequence before the first attempt.")
async def same_operation(c):
    """Node 2 refuses the first attempt, is silent at the second and answers the
    third. The session's next call times out, and the one after it fails; then
    come another session and a call without one. At last a call is refused
    until its time is up, after one attempt that has no answer."""
    [seat] = await around(c, 1, 2)
    attempts: List[Frame] = []
    first: Set[Tuple[int, int]] = set()  # the first call's operation

    async def third_time_lucky(number: int, request: Frame) -> None:
        attempts.append(request)
        if number == 1:
            await seat.answer(request, outcome=REFUSED, text="try again")
        elif number > 2:
            await seat.answer(request, body=b"third time lucky")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", 1, "ATTEMPT", 200,
                        "SESSION", "a")
    reply = await seat.answers(order, third_time_lucky)
    check_answer(c, reply, b"third time lucky", "the third attempt's reply",
                 hint="RPC_REFUSED and RPC_TIMEOUT are followed by another "
                      "attempt. Take out of reply what a failed one has left.")
    first.update(operation(c, one) for one in attempts)
    c.check(len(first) == 1 and min(first)[1] > 0,
            expected="all attempts of a call carry one client and one "
                     "sequence above 0", observed=f"{sorted(first)}")
    c.check(len({one.call_id for one in attempts}) == len(attempts),
            expected="each attempt is a call with an id of its own",
            observed=f"call ids {[one.call_id for one in attempts]}")
    await later_calls(c, seat, first)
    await refused_at_last(c, seat)


async def later_calls(c: Any, seat: Seat, first: Set[Tuple[int, int]]) -> None:
    """Each is another operation than those in `first`, and ends with the first
    answer that is final."""
    attempts: List[Frame] = []

    async def fail(_: int, request: Frame) -> None:
        if operation(c, request) not in first:  # a straggler may be
            attempts.append(request)
            await seat.answer(request, outcome=FAILED, text="never again")

    last = await timed_out(c, 1, seat, "x", "TIMEOUT", 100, "SESSION", "a")
    first.add(operation(c, last))
    call = ("RPC.CALL", 2, "add", 1, "ATTEMPT", 10000)
    reply = await seat.answers(await begin(c, 1, *call, "SESSION", "a"), fail)
    c.check(reply == "RPC_FAILED never again" and len(attempts) == 1,
            expected="RPC_FAILED never again: a final answer, one attempt",
            observed=f"{short(reply)} after {len(attempts)} attempts",
            hint="Another attempt follows RPC_TIMEOUT, RPC_UNREACHABLE and "
                 "RPC_REFUSED, and nothing else.")
    client, sequence = max(first)
    c.check(operation(c, attempts[0]) > (client, sequence)
            and operation(c, attempts[0])[0] == client,
            expected=f"the session's next call has client {client} and a "
                     f"sequence above {sequence}",
            observed=f"client and sequence {operation(c, attempts[0])}",
            hint="A call that has timed out may have been executed: whatever "
                 "became of it, the next one is another operation.")

    await seat.answers(await begin(c, 1, *call, "SESSION", "b"), fail)
    await seat.answers(await begin(c, 1, *call), fail)
    c.check(len(attempts) == 3, expected="one attempt each",
            observed=f"{len(attempts) - 1} attempts of two calls")
    c.check(operation(c, attempts[1])[0] not in (0, client),
            expected="another session is another client",
            observed=f"client {operation(c, attempts[1])[0]} again")
    c.check(operation(c, attempts[2])[1] == 0,
            expected="a call without a session has sequence 0",
            observed=f"sequence {operation(c, attempts[2])[1]}")
    order = await begin(c, 1, *call)
    await seat.answer(await seat.asked(), outcome=REFUSED, text="try again")
    reply = await seat.answers(order, fail)
    c.check(reply == "RPC_FAILED never again", observed=short(reply),
            expected="RPC_FAILED never again: the last attempt's text alone",
            hint="Take out of reply what a failed attempt has left.")


async def refused_at_last(c: Any, seat: Seat) -> None:
    """A refusal says nothing of the attempts before it."""
    methods: Dict[Tuple[int, int], Set[int]] = {}    # of each operation

    async def refuse(number: int, request: Frame) -> None:
        methods.setdefault(operation(c, request), set()).add(request.method)
        if number > 1:
            await seat.answer(request, outcome=REFUSED, text="try again")

    for method in "add", "echo":
        await seat.answers(await begin(
            c, 1, "RPC.CALL", 2, method, 1, "ATTEMPT", 20, "TIMEOUT", 150,
            "SESSION", "c"), refuse)
    twice = [one for one, seen in methods.items() if len(seen) > 1]
    c.check(not twice, expected="each call of a session has its own sequence",
            observed=f"two calls have client and sequence {twice[:1]}",
            hint="The last attempt was refused, but the first one may have been "
                 "executed: its sequence is used up.")


@peer_test("Retries back off, but not for ever", part="B", points=1,
           ids=[1, 2], peers=[2], clocks={1: 10.0}, rule=RETRIES,
           hint="The pause is random between 0 and a bound; the bound doubles "
                "from RETRY_BASE_MS to RETRY_CAP_MS and stays there.")
async def backoff(c):
    """Node 2 refuses 30 attempts at once and answers the next. Without pauses
    that takes no time; without a cap on them it takes years. Another call is
    cancelled in a pause. Node 1's clock runs ten times as fast, so that we
    need not wait for the pauses."""
    [seat] = await around(c, 1, 2)
    times_us: List[int] = []

    async def refuse_30(number: int, request: Frame) -> None:
        if number <= 30:
            await seat.answer(request, outcome=REFUSED, text="busy")
        else:
            await seat.answer(request, body=b"at last")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", "x", "TIMEOUT", 600000,
                        "ATTEMPT", 100000)
    check_answer(c, await seat.answers(order, refuse_30), b"at last",
                 "the reply to attempt 31, within 600 s of node 1's time")
    await c.settle()
    times_us = [one.time_us for one in c.frames if one.type == "REQUEST"]
    # 24 pauses are random up to 500 ms: together under 1.7 s of node 1's time
    # once in 10^11 tests. A slow machine only makes them longer.
    took_ms = (times_us[-1] - times_us[0]) / 1000 * 10
    c.check(took_ms >= 1700, observed=f"{took_ms:.0f} ms",
            expected="30 pauses take at least 1700 ms of node 1's time")

    async def refuse_and_cancel(number: int, request: Frame) -> None:
        await seat.answer(request, outcome=REFUSED, text="busy")
        if number == 9:  # the pause behind it is some 250 ms long
            await c.sleep(1)
            await c.cmd(1, "RPC.CANCEL", "x")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", "x", "TIMEOUT", 20000,
                        "ATTEMPT", 10000, "NAME", "x")
    check_answer(c, await seat.answers(order, refuse_and_cancel),
                 "RPC_CANCELLED", "a call that is cancelled in a pause",
                 hint="A pause that is cut short says why: return that.")


async def measure_pauses(c: Any, seat: Seat, silent: range) -> List[float]:
    """Fifty attempts fail: those with some numbers time out, the others are
    refused. The pauses after them, in ms."""
    async def fail_50(number: int, request: Frame) -> None:
        if number > 50:
            await seat.answer(request, body=b"at last")
        elif number not in silent:
            await seat.answer(request, outcome=REFUSED, text="busy")

    before = len(c.frames)
    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")  # it counts from now on
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "x", "TIMEOUT", 600000,
                        "ATTEMPT", 40)
    check_answer(c, await seat.answers(order, fail_50), b"at last",
                 "the reply to attempt 51")
    check_answer(c, await c.cmd(1, "INTERCEPT.SEEN", "client-inner"), 51,
                 "attempts that have passed the client's interceptors",
                 hint="Every attempt is made by await_call.")
    asked = [one for one in c.frames[before:] if one.type == "REQUEST"]
    return [(later.time_us - one.time_us) / 1000
            - (number in silent) * fields(c, one)["budget_ms"]
            for number, (one, later) in enumerate(zip(asked, asked[1:]), 1)]


def check_pauses(c: Any, pauses_ms: List[float], how: str) -> None:
    """The pauses of one call are spread from 0 to their bounds."""
    for number, pause_ms in enumerate(pauses_ms):
        bound_ms = min(10 * 2 ** number, 500)
        c.check(pause_ms <= bound_ms + 5, observed=f"{pause_ms:.0f} ms",
                expected=f"pause {number + 1} is at most {bound_ms} ms "
                         f"({how})")
    c.check(min(pauses_ms[6:]) < 200, observed="the shortest of "
            f"{len(pauses_ms[6:])} has {min(pauses_ms[6:]):.0f} ms",
            expected="pauses with a bound of 500 ms begin at 0, not at half "
                     "of it")
    for first in (8, 30):
        some = sorted(pauses_ms[first:first + 20])
        c.check(sum(some) > 1500 and some[15] - some[5] > 25,
                expected=f"pauses {first + 1} to {first + 20} are anywhere "
                         "between 0 and 500 ms: some 250 ms in the mean "
                         f"({how})",
                observed=f"from {some[0]:.0f} to {some[-1]:.0f} ms, together "
                         f"{sum(some):.0f} ms")


# In the simulated world only: it measures pauses.
@peer_test("A pause is a random time up to its bound", part="B", points=1,
           ids=[1, 2, 3], peers=[2, 3], worlds=("sim",), rule=RETRIES,
           hint="Draw each pause between 0 and the bound. The bound doubles "
                "up to RETRY_CAP_MS, and no further: after thirty doublings "
                "32 bits are full, and it becomes 0.")
async def pauses_differ(c):
    """Fifty attempts of a call fail, and of another: node 2 refuses, or is
    silent. Node 3 is not there. Pauses stay below their bounds, differ, and do
    not end, whatever the attempts have failed by."""
    [seat] = await around(c, 1, 2)
    longest_ms = 0.0
    for silent, how in (
            (range(30, 51), "29 attempts are refused, then they time out"),
            (range(2, 51, 2), "attempts are refused and time out by turns")):
        pauses_ms = await measure_pauses(c, seat, silent)
        check_pauses(c, pauses_ms, how)
        longest_ms = max(longest_ms, *pauses_ms[6:22])
    # By chance once in 10^10 tests.
    c.check(longest_ms > 240, observed=f"the longest has {longest_ms:.0f} ms",
            expected="pauses 7 to 22 are anywhere up to 500 ms: six doublings "
                     "bring the bound there")

    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")  # it counts from now on
    await c.cmd(1, "RPC.CALL", 3, "echo", "x", "ATTEMPT", 1000)
    seen = await c.cmd(1, "INTERCEPT.SEEN", "client-inner")
    c.check(seen < 200, observed=f"{seen}", expected="some 90 attempts in 20 s "
            "to reach node 3, which is not there")


@peer_test("A retry ends at the overall deadline", part="B", points=2,
           ids=[1, 2], peers=[2], rule=RETRIES,
           hint="One scope with the overall deadline around all attempts and "
                "pauses: then no attempt can outlive it.",
           about="requests_have_a_head")
async def retry_deadline(c):
    """Node 2 never answers. 400 ms are given to attempts of 120 ms, which each wait
    for as long as their budget: together for no longer than that. Then 200 ms to an
    attempt of 5 s. At last it refuses a hundred calls of 3 ms, whose time runs out
    in a pause."""
    [seat] = await around(c, 1, 2)
    await timed_out(c, 1, seat, "x", "TIMEOUT", 400, "ATTEMPT", 120)
    budgets = budgets_ms(c)
    # (What is left at the very end is sent as 1 ms.)
    c.check(all(1 <= one <= 120 for one in budgets) and sum(budgets) <= 401,
            expected="budgets of at most 120 ms, and of 400 ms together",
            observed=f"budgets of {budgets} ms")
    await timed_out(c, 1, seat, "x", "TIMEOUT", 200, "ATTEMPT", 5000)
    await c.sleep(50)
    await c.settle()
    late = budgets_ms(c)[len(budgets):]
    c.check(len(late) == 1 and 1 <= late[0] <= 200,
            expected="one attempt with a budget of at most 200 ms",
            observed=f"attempts with budgets of {late} ms")

    async def refuse(_: int, request: Frame) -> None:
        await seat.answer(request, outcome=REFUSED, text="busy")

    order = await begin_all(c, 1, [("RPC.CALL", 2, "echo", "x", "TIMEOUT", 3,
                                    "ATTEMPT", 3)] * 100)
    for _ in range(100):
        check_answer(c, await seat.answers(order, refuse), "RPC_TIMEOUT",
                     "a call that is refused until its time is up")


def budgets_ms(c: Any) -> List[int]:
    """The budgets of all requests so far."""
    return [fields(c, one)["budget_ms"] for one in c.frames
            if one.type == "REQUEST"]
