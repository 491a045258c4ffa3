"""Lab 1, part B: interceptors, deadlines, calls tried again."""

from __future__ import annotations

from typing import Any, Collection, Dict, List, Set, Tuple

from conclave import Frame

from .jitter import SLACK_MS, check_every_bound
from .messages import Service
from .words import (FAILED, INTERCEPTORS, MANY_MS, REFUSED, RETRIES, TIMEOUT,
                    UNREACHABLE, Seat, around, begin, begin_all, check_answer,
                    cluster_test, fields, linked, peer_test, short,
                    timed_out)


@cluster_test("Interceptors run in order and can reply without the handler",
              part="A", points=2, nodes=2, rule=INTERCEPTORS,
              hint="await_next_server(rest) calls interceptor rest.next and "
                   "passes {rest.next + 1} to that interceptor. After the "
                   "last interceptor, await_next_server calls the handler.")
async def interceptors(c):
    """Two interceptors on each side wrap the reply in their names. Then a
    server interceptor refuses a request, and a client interceptor answers a
    call without sending a request. Interceptors must also see the attempts of
    await_call_retry and a node's calls to itself."""
    await linked(c, 1, 2)
    for node, name in (1, "client-outer"), (1, "client-inner"), \
            (2, "server-outer"), (2, "server-inner"):
        await c.cmd(node, "INTERCEPT", name, "MARK")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    check_answer(c, reply, b"client-outer(client-inner(server-outer("
                           b"server-inner(hi))))",
                 "reply after passing through all four interceptors in order")
    await c.cmd(1, "INTERCEPT", "client-outer", "OFF")
    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")

    await c.cmd(2, "INTERCEPT", "server-outer", "REFUSE")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    c.check(reply == "RPC_REFUSED server-outer", observed=short(reply),
            expected="RPC_REFUSED with the text 'server-outer', from the outer "
                     "interceptor")
    seen = await c.cmd(2, "INTERCEPT.SEEN", "server-inner")
    check_answer(c, seen, 1,
                 "number of requests that reached the inner interceptor")

    await c.cmd(1, "INTERCEPT", "client-inner", "ANSWER")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi")
    check_answer(c, reply, b"client-inner",
                 "reply that the client interceptor produced")
    await c.settle()
    asked = [one for one in c.frames if one.type == "REQUEST"]
    c.check(len(asked) == 2, observed=f"{len(asked)}", expected="2 requests "
                                                                "are sent, "
                                                                "because a "
                                                                "client "
                                                                "interceptor "
                                                                "answered the "
                                                                "third call")
    reply = await c.cmd(1, "RPC.CALL", 2, "echo", "hi", "SESSION", "a")
    check_answer(c, reply, b"client-inner",
                 "reply that the client interceptor produced for an attempt of "
                 "await_call_retry")
    await c.cmd(2, "INTERCEPT", "server-outer", "OFF")
    await c.cmd(2, "INTERCEPT", "client-outer", "MARK")
    for more in (), ("SESSION", "a"):
        reply = await c.cmd(2, "RPC.CALL", 2, "echo", "me", *more)
        check_answer(c, reply, b"client-outer(server-inner(me))",
                     "reply to a node's call to itself, through the "
                     "interceptors"
                     + ", in a session" * bool(more))


@peer_test("A request is not executed after its deadline", part="B", points=1,
           ids=[1, 2], peers=[2],
           rule="labs/1-rpc/retry.h, await_serve",
           hint="In await_serve, compare the deadline with the clock before "
                "you call any interceptor.")
async def expired(c):
    """Node 2 sends adds with a budget of 0 ms, with and without a sequence.
    Node 2 repeats one of those adds with a budget of 25 days, and then sends
    an add with the largest possible budget."""
    [seat] = await around(c, 1, 2)
    for client, sequence, amount in (0, 0, 1000), (7, 1, 1000), (8, 1, 5):
        await seat.ask(Service.ADD, client=client, sequence=sequence,
                       amount=amount, budget_ms=0)
    for before, budget_ms, client in (0, MANY_MS, 8), (5, (1 << 32) - 1, 9):
        reply = await seat.call(Service.ADD, client=client, sequence=1,
                                amount=5, budget_ms=budget_ms)
        c.check(reply.get("previous") == before, observed=short(reply),
                expected="adds with a budget of 0 ms are not executed, so "
                         f"the add with a budget of {budget_ms} ms returns "
                         f"the previous counter value {before}",
                hint=None if reply.get("outcome") == 0 else "budget_ms is a "
                                                            "u32, and needs 64 "
                                                            "bits after "
                                                            "conversion to "
                                                            "microseconds. An "
                                                            "expired request "
                                                            "must not reach "
                                                            "any interceptor "
                                                            "or be saved in "
                                                            "the client table.")
    count = await c.cmd(1, "SERVICE.COUNTER")
    check_answer(c, count, 10, "value of the counter after two adds of 5")


def operation(c: Any, frame: Frame) -> Tuple[int, int]:
    """Whose request it is, and its how-manieth."""
    values = fields(c, frame)
    return values["client"], values["sequence"]


def if_reused(numbers: Tuple[int, int], earlier: Collection[Tuple[int, int]]) -> str:
    """The rule that a call violates by taking an earlier call's numbers."""
    return "call_numbers" if all(numbers) and numbers in earlier else ""


@peer_test("All attempts of a call carry the same client and sequence",
           part="B", points=2, ids=[1, 2], peers=[2], rule=RETRIES,
           explains="call_numbers",
           hint="Choose the client and sequence once, before the first "
                "attempt.")
async def same_operation(c):
    """Node 2 refuses the first attempt, ignores the second and answers the
    third. Another call's attempts end in every way that is not final. The first
    session's next call times out, and the call after that fails. Calls in
    another session and without a session follow. Finally, a call's first
    attempt is ignored, and until the call's deadline the other attempts are
    refused, or end with RPC_UNREACHABLE."""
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
    with c.aside(unless=len(attempts) < 3):
        check_answer(c, reply, b"third time lucky", "reply to the third attempt",
                     hint="Retry after RPC_REFUSED and RPC_TIMEOUT." if len(attempts) < 3
                     else "Remove a failed attempt's error text from reply.")
    first.update(operation(c, one) for one in attempts)
    c.check(len(first) == 1 and min(first)[1] > 0,
            expected="all attempts of a call carry the same client and the "
                     "same sequence, which is above 0",
            observed=f"{sorted(first)}",
            violates="call_numbers" if len(first) > 1 else "")
    c.check(len({one.call_id for one in attempts}) == len(attempts),
            expected="each attempt has a different call id",
            observed=f"call ids {[one.call_id for one in attempts]}")
    await _check_many_attempts(c, seat)
    await later_calls(c, seat, first)
    await refused_at_last(c, seat, "c", REFUSED)
    await refused_at_last(c, seat, "e", UNREACHABLE)


async def later_calls(c: Any, seat: Seat, first: Set[Tuple[int, int]]) -> None:
    """Each is another operation than those in `first`, and ends with the first
    answer that is final."""
    attempts: List[Frame] = []

    async def fail(_: int, request: Frame) -> None:
        if request.method == Service.ADD:  # An echo is an earlier call's.
            attempts.append(request)
            await seat.answer(request, outcome=FAILED, text="never again")

    last = await timed_out(c, 1, seat, "x", "TIMEOUT", 100, "SESSION", "a")
    first.add(operation(c, last))
    call = ("RPC.CALL", 2, "add", 1, "ATTEMPT", 10000)
    reply = await seat.answers(await begin(c, 1, *call, "SESSION", "a"), fail)
    with c.aside(unless=len(attempts) != 1):
        c.check(reply == "RPC_FAILED never again" and len(attempts) == 1,
                expected="RPC_FAILED with the text 'never again' after one "
                         "attempt, because that outcome is final",
                observed=f"{short(reply)} after {len(attempts)} attempts",
                hint="Retry only after RPC_TIMEOUT, RPC_UNREACHABLE and "
                     "RPC_REFUSED.")
    client, sequence = max(first)
    c.check(operation(c, attempts[0]) > (client, sequence)
            and operation(c, attempts[0])[0] == client,
            expected=f"the session's next call has client number {client} and "
                     f"a sequence above {sequence}",
            observed="the next call has (client, sequence) = "
                     f"{operation(c, attempts[0])}",
            hint="A call that timed out may have been executed. Give the "
                 "session's next call a higher sequence, whatever the outcome "
                 "was.", violates=if_reused(operation(c, attempts[0]), first))

    await seat.answers(await begin(c, 1, *call, "SESSION", "b"), fail)
    await seat.answers(await begin(c, 1, *call), fail)
    c.check(len(attempts) == 3, expected="one attempt for each of two calls",
            observed=f"{len(attempts) - 1} attempts for the two calls")
    c.check(operation(c, attempts[1])[0] not in (0, client),
            expected="a second session has a different client number, which is "
                     "not 0",
            observed="the second session has client number "
                     f"{operation(c, attempts[1])[0]}")
    c.check(operation(c, attempts[2])[1] == 0,
            expected="a call without a session has sequence 0",
            observed=f"sequence {operation(c, attempts[2])[1]}")
    order = await begin(c, 1, *call)
    await seat.answer(await seat.asked(), outcome=REFUSED, text="try again")
    reply = await seat.answers(order, fail)
    with c.aside():
        c.check(reply == "RPC_FAILED never again", observed=short(reply),
                expected="RPC_FAILED with only the last attempt's text, "
                         "'never again'",
                hint="Remove a failed attempt's error text from reply before "
                     "the next attempt.")


async def refused_at_last(c: Any, seat: Seat, session: str = "c",
                          outcome: int = REFUSED) -> None:
    """An attempt's outcome says nothing of the attempts before it."""
    methods: Dict[Tuple[int, int], Set[int]] = {}    # of each operation

    async def refuse(number: int, request: Frame) -> None:
        methods.setdefault(operation(c, request), set()).add(request.method)
        if number > 1:
            await seat.answer(request, outcome=outcome, text="try again")

    for method in "add", "echo":
        await seat.answers(await begin(
            c, 1, "RPC.CALL", 2, method, 1, "ATTEMPT", 20, "TIMEOUT", 150,
            "SESSION", session), refuse)
    twice = [one for one, seen in methods.items() if len(seen) > 1]
    c.check(not twice, expected="each call of a session has a different "
                                "sequence",
            observed="two calls have the same (client, sequence): "
                     f"{twice[:1]}",
            hint="Do not reuse the sequence of a failed call. Even if its last "
                 "attempt was refused or not sent, an earlier attempt may have "
                 "been executed.",
            violates=if_reused(twice[0], twice) if twice else "")


async def _check_many_attempts(c: Any, seat: Seat) -> None:
    """A call keeps its numbers, however its attempts end."""
    outcomes = [UNREACHABLE, TIMEOUT, REFUSED] * 2
    numbers: List[Tuple[int, int]] = []

    async def fail(_: int, request: Frame) -> None:
        if request.method != Service.FAIL:  # an attempt of an earlier call
            return
        numbers.append(operation(c, request))
        outcome = outcomes.pop(0) if outcomes else FAILED
        await seat.answer(request, outcome=outcome, text="no")

    await seat.answers(await begin(c, 1, "RPC.CALL", 2, "fail", 1, "ATTEMPT",
                                   10000, "SESSION", "d"), fail)
    c.check(len(set(numbers)) <= 1, violates="call_numbers",
            expected="all attempts of a call carry the same client and the "
                     "same sequence, however the earlier attempts ended",
            observed=f"{numbers}",
            hint="An attempt that failed may still have been executed.")


@peer_test("Retries back off exponentially, up to a cap", part="B", points=1,
           ids=[1, 2], peers=[2], clocks={1: 10.0}, rule=RETRIES,
           hint="Pause for a random time between 0 and a bound. Start the "
                "bound at RETRY_BASE_MS and double the bound after each "
                "attempt, up to RETRY_CAP_MS.")
async def backoff(c):
    """Node 2 immediately refuses 30 attempts and answers the next. Without
    pauses, these attempts would take no time. Without a cap on the pauses,
    they would take years. Another call is cancelled during a pause. Node 1's
    clock runs ten times as fast as the test's clock, to shorten the test."""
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
                 "reply to attempt 31, within 600 s on node 1's clock")
    await c.settle()
    times_us = [one.time_us for one in c.frames if one.type == "REQUEST"]
    # 24 pauses are random up to 500 ms: together under 1.7 s of node 1's time
    # once in 10^11 tests. A slow machine only makes them longer.
    took_ms = (times_us[-1] - times_us[0]) / 1000 * 10
    c.check(took_ms >= 1700, observed=f"{took_ms:.0f} ms",
            expected="30 pauses take at least 1700 ms in total on node 1's "
                     "clock")

    async def refuse_and_cancel(number: int, request: Frame) -> None:
        await seat.answer(request, outcome=REFUSED, text="busy")
        if number == 9:  # the pause behind it is some 250 ms long
            await c.sleep(1)
            await c.cmd(1, "RPC.CANCEL", "x")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", "x", "TIMEOUT", 20000,
                        "ATTEMPT", 10000, "NAME", "x")
    check_answer(c, await seat.answers(order, refuse_and_cancel),
                 "RPC_CANCELLED",
                 "outcome of a call that is cancelled during a pause",
                 hint="If the sleep between attempts is interrupted, return "
                      "the outcome of the sleep.")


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
                 "reply to attempt 51")
    with c.aside():
        check_answer(c, await c.cmd(1, "INTERCEPT.SEEN", "client-inner"), 51,
                     "number of attempts that passed through the client "
                     "interceptors",
                     hint="Make every attempt with await_call.")
    asked = [one for one in c.frames[before:] if one.type == "REQUEST"]
    return [(later.time_us - one.time_us) / 1000
            - (number in silent) * fields(c, one)["budget_ms"]
            for number, (one, later) in enumerate(zip(asked, asked[1:]), 1)]


def check_pauses(c: Any, pauses_ms: List[float], how: str) -> None:
    """The pauses of one call are spread from 0 to their bounds."""
    for number, pause_ms in enumerate(pauses_ms):
        bound_ms = min(10 * 2 ** number, 500)
        c.check(pause_ms <= bound_ms + SLACK_MS, observed=f"{pause_ms:.0f} ms",
                expected=f"pause {number + 1} is at most {bound_ms} ms "
                         f"({how})")
    c.check(min(pauses_ms[6:]) < 245,
            observed=f"the shortest of {len(pauses_ms[6:])} pauses is "
                     f"{min(pauses_ms[6:]):.0f} ms",
            expected="pauses with a bound of 500 ms range down to 0 ms, not "
                     "only to half of the bound")
    for first in (8, 30):
        some = sorted(pauses_ms[first:first + 20])
        c.check(sum(some) > 1500 and some[15] - some[5] > 25,
                expected=f"pauses {first + 1} to {first + 20} are spread "
                         "between 0 and 500 ms, with a mean of about 250 ms "
                         f"({how})",
                observed=f"the pauses range from {some[0]:.0f} to "
                         f"{some[-1]:.0f} ms, and total {sum(some):.0f} ms")


# In the simulated world only: it measures pauses.
@peer_test("Each retry pause is random between 0 and its bound",
           part="B", points=1,
           ids=[1, 2, 3], peers=[2, 3], worlds=("sim",), rule=RETRIES,
           hint="Choose each pause at random between 0 and the bound. Stop "
                "doubling the bound at RETRY_CAP_MS; otherwise a 32-bit bound "
                "overflows to 0 after about 30 attempts.")
async def pauses_differ(c):
    """Fifty attempts fail in each of two calls, because node 2 refuses or
    ignores them. A third call goes to node 3, which is not running. Whatever
    the failure, the pauses must stay below their bounds, vary, and not shrink
    to zero. Finally, forty concurrent calls are refused, and their pauses must
    cover the range up to each bound."""
    [seat] = await around(c, 1, 2)
    longest_ms = 0.0
    for silent, how in (
            (range(30, 51), "29 attempts are refused, and the rest time out"),
            (range(2, 51, 2),
             "attempts are alternately refused and timed out")):
        pauses_ms = await measure_pauses(c, seat, silent)
        check_pauses(c, pauses_ms, how)
        longest_ms = max(longest_ms, *pauses_ms[6:22])
    # By chance once in 10^10 tests.
    c.check(longest_ms > 240, observed=f"the longest pause is {longest_ms:.0f} "
                                       "ms",
            expected="pauses 7 to 22 range up to 500 ms, because the bound "
                     "reaches the cap after six doublings")

    await c.cmd(1, "INTERCEPT", "client-inner", "OFF")  # it counts from now on
    await c.cmd(1, "RPC.CALL", 3, "echo", "x", "ATTEMPT", 1000)
    seen = await c.cmd(1, "INTERCEPT.SEEN", "client-inner")
    c.check(seen < 200, observed=f"{seen}", expected="node 1 makes about 90 "
                                                     "attempts in 20 s to "
                                                     "call node 3, which is "
                                                     "not running")
    c.check(seen >= 40, observed=f"it made {seen} attempts",
            expected="node 1 tries to call node 3 for 20 s, at least once "
                     "per RETRY_CAP_MS",
            hint="Only the deadline limits the number of attempts.")
    await check_every_bound(c, seat)


@peer_test("Retries stop at the overall deadline", part="B", points=2,
           ids=[1, 2], peers=[2], rule=RETRIES,
           about="requests_have_a_head")
async def retry_deadline(c):
    """Node 2 never replies. A call with a timeout of 400 ms makes attempts of
    120 ms, whose budgets must total at most 400 ms. A second call has a
    timeout of 200 ms, but a limit of 5 s per attempt. Finally, node 2 refuses
    200 calls that each have a timeout of 3 ms, so their deadlines pass during
    a pause."""
    [seat] = await around(c, 1, 2)
    await timed_out(c, 1, seat, "x", "TIMEOUT", 400, "ATTEMPT", 120)
    budgets = budgets_ms(c)
    # (What is left at the very end is sent as 1 ms.)
    c.check(all(1 <= one <= 120 for one in budgets) and sum(budgets) <= 401,
            expected="each attempt has a budget of at most 120 ms, and the "
                     "budgets total at most 400 ms",
            observed=f"budgets of {budgets} ms",
            hint="Open one cancel scope with the overall deadline around all attempts.")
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
                                    "ATTEMPT", 3)] * 200)
    for _ in range(200):
        check_answer(c, await seat.answers(order, refuse), "RPC_TIMEOUT",
                     "outcome of a call that is refused until its deadline")


def budgets_ms(c: Any) -> List[int]:
    """The budgets of all requests so far."""
    return [fields(c, one)["budget_ms"] for one in c.frames
            if one.type == "REQUEST"]
