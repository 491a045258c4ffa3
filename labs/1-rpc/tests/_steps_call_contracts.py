"""Lab 1: step checks for single sentences of tasks 3 to 7."""

from __future__ import annotations


from conclave import Cluster, Frame

from ._step import arriving_together, check_freed, step_check
from .endings import (BEGINNINGS, SHORT_MS, SLACK_MS, cancel, start_call,
                      start_too_late)
from .messages import Service
from .words import (FAILED, LONG_MS, MAX_BODY, MAX_ERROR, REFUSED, Seat,
                    around, begin, begin_all, check_answer, expecting, fields,
                    short, until_served)

_ECHO = "RPC.CALL", 2, "echo", "x"


async def _sent(c: Cluster, kind: str) -> list[Frame]:
    """Returns the frames of one type that node 1 has sent."""
    await c.sleep(SLACK_MS)
    return [frame for frame in c.frames
            if frame.type == kind and frame.frm == 1]


async def _check_two_ids(c: Cluster, seat: Seat) -> None:
    first, second = await seat.asked(), await seat.asked()
    c.check(first.call_id != second.call_id,
            expected="the two calls have different call ids",
            observed=f"both have the id {first.call_id}")


@step_check("3a", "A", "Simultaneous calls have different ids")
async def ids_differ(c: Cluster) -> None:
    """Two calls start in the same microsecond."""
    [seat] = await around(c, 1, 2)
    await begin_all(c, 1, [_ECHO, _ECHO])
    await _check_two_ids(c, seat)


@step_check("3b", "A", "A call that has ended frees its entry, but not its id")
async def entries_released(c: Cluster) -> None:
    """One call after another ends at its caller's deadline."""
    [seat] = await around(c, 1, 2)

    async def give_up() -> None:
        check_answer(c, await c.cmd(1, *_ECHO, "WITHIN", SHORT_MS),
                     "RPC_TIMEOUT",
                     "outcome of a call whose wait returns TIMED_OUT",
                     hint="Return the result of the cancelled wait.")

    await check_freed(c, "a call that has ended", give_up,
                      "Free the entry when it leaves the table.")
    await _check_two_ids(c, seat)


@step_check("3c", "A", "A call appends to its reply buffer",
            hint="Append the body, and keep the buffer's earlier bytes.")
async def reply_appended(c: Cluster) -> None:
    """The caller's buffer already holds some bytes."""
    [seat] = await around(c, 1, 2)

    async def call() -> None:
        order = await begin(c, 1, *_ECHO, "PREFIX", "old")
        await seat.answer(await seat.asked(), body=b"new")
        check_answer(c, await order.answer(), b"oldnew",
                     "the buffer after the reply 'new'")
        order.client.close()

    await check_freed(c, "an answered call", call,
                      "Free the entry, and any copy of the reply.")


@step_check("3c", "A", "A reply is copied before the next bytes are read",
            hint="Copy the body in call_on_reply. The caller runs only after "
                 "rpc_stream_bytes has returned.")
async def reply_copied(c: Cluster) -> None:
    """Twelve replies arrive in random chunks, so that the end of one is read
    together with the start of the next."""
    [seat] = await around(c, 1, 2)
    calls = [await start_call(c, seat, "a call") for _ in range(12)]
    await c.link(2, 1, chunk=150)
    async with arriving_together(c):
        for call in calls:
            await seat.answer(call.request, body=call.name.encode() * 20)
    for call in calls:
        check_answer(c, await call.order.answer(), call.name.encode() * 20,
                     f"reply to {call.name}")


@step_check("4b", "A", "Handlers do not share a reply buffer",
            hint="Give each request its own empty buffer.")
async def replies_kept_apart(c: Cluster) -> None:
    """Two handlers call node 2, whose replies arrive together."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.FORWARD", 2)
    calls = {body: await seat.ask(Service.ECHO, body=body)
             for body in (b"one", b"two")}
    requests = [await seat.asked() for _ in calls]
    async with arriving_together(c):
        for request in requests:
            await seat.answer(request, body=(request.msg or {})["body"])
    for body, call in calls.items():
        check_answer(c, await seat.answered(call),
                     {"outcome": 0, "body": body}, "the handler's reply")


@step_check("4c", "A", "A handler whose stream ends sees RPC_CANCELLED",
            hint="A wait returns the reason that you pass to cancel_fire.")
async def handler_sees_reason(c: Cluster) -> None:
    """A stream breaks while its handler sleeps."""
    [seat] = await around(c, 1, 2)
    await seat.ask(Service.SLEEP, delay_ms=LONG_MS)
    await until_served(c, 1, "sleep", [1, 0, 0], "the handler starts")
    c.note("node 2 resets the request's stream")
    seat.ask_on.reset()
    await c.sleep(SLACK_MS)
    check_answer(c, await c.cmd(1, "SERVICE.OUTCOME"), b"RPC_CANCELLED",
                 "the result of the handler's wait")


@step_check("5b", "A", "A dropped frame gets no reply and closes no stream",
            hint="Return from the function, and do nothing else.")
async def streams_stay_open(c: Cluster) -> None:
    """A call gets two replies at once, and a request is too short."""
    [seat] = await around(c, 1, 2)
    call = await start_call(c, seat, "a call")
    async with arriving_together(c):
        for _ in range(2):
            await seat.answer(call.request, body=b"x")
        await seat.ask_on.send("REQUEST", Service.ECHO, 99, b"\x7f" * 19)
    check_answer(c, len(await _sent(c, "REPLY")), 0,
                 "replies to a request that is too short")
    for stream, what in ((seat.asked_on, "a second reply"),
                         (seat.ask_on, "a request that is too short")):
        with expecting(f"after {what}, the stream still answers a PING"):
            await stream.send("PING", 0, 100)
            await stream.recv_of("PONG", 1)


@step_check("6a", "A", "A call without time sends nothing",
            hint="Look at the token's reason and deadline before you send.")
async def late_calls_not_sent(c: Cluster) -> None:
    """Calls start after their token has fired, and at its deadline. In that
    last moment, a request with the smallest budget does no harm."""
    await around(c, 1, 2)
    for state, (when, _) in BEGINNINGS.items():
        await start_too_late(c, "a call", state)
        budgets_ms = [fields(c, request)["budget_ms"]
                      for request in await _sent(c, "REQUEST")]
        c.check(not budgets_ms or state == "DUE" and budgets_ms == [1],
                expected=f"a call that starts {when} sends no request",
                observed=f"it sent requests with budgets {budgets_ms} ms")


@step_check("6a", "A", "A call's timeout does not affect its caller",
            hint="Put the timeout on a scope of your own, and close that "
                 "scope before you return.")
async def timeout_stays_inside(c: Cluster) -> None:
    """One coroutine makes two calls. The reply to the first arrives too late,
    while the second waits."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.MANY", 2, "echo", "x", 2, "WINDOW", 1,
                        "TIMEOUT", SHORT_MS)
    first = await seat.asked()
    with expecting("the caller's next call sends a request too"):
        second = await seat.asked_on.recv_of("REQUEST", 1)
    await seat.answer(first, outcome=FAILED, text="late")
    await seat.answer(second, body=b"")
    check_answer(c, await order.answer(), [b"RPC_TIMEOUT", 1, b"OK", 1],
                 "the outcomes and their counts")


@step_check("6b", "A", "Any cancelled call sends an empty CANCEL",
            hint="The call id is in the header, so append nothing.")
async def cancel_frame(c: Cluster) -> None:
    """A call with a sequence number is cancelled."""
    [seat] = await around(c, 1, 2)
    call = await start_call(c, seat, "a call", ("CLIENT", 7, "SEQUENCE", 1))
    await cancel(c, call, "a call")
    for frame in await _sent(c, "CANCEL"):
        check_answer(c, frame.size, 0, "bytes in the payload of the CANCEL")


@step_check("6c", "A", "A handler can read its request's deadline",
            hint="Store the deadline in the request's deadline_us. The "
                 "budget is unsigned.")
async def deadline_stored(c: Cluster) -> None:
    """One request has a budget of five seconds, and one has the largest."""
    [seat] = await around(c, 1, 2)
    for budget_ms in 5000, 2**32 - 1:
        await seat.call(Service.ECHO, budget_ms=budget_ms)
        left_ms = await c.cmd(1, "SERVICE.BUDGET")
        c.check(abs(left_ms - budget_ms) <= SLACK_MS, observed=f"{left_ms} ms",
                expected="deadline_us minus the current time is about the "
                         f"budget of {budget_ms} ms")


@step_check("7b", "A", "The text of any error is cut",
            hint="Every outcome except OK is an error.")
async def all_errors_cut(c: Cluster) -> None:
    """A handler returns RPC_REFUSED with a long text."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.REFUSE")
    check_answer(c, await seat.call(Service.FAIL, body=b"x" * 2 * MAX_ERROR),
                 {"outcome": REFUSED, "text": "x" * MAX_ERROR}, "the reply")


@step_check("7c", "A", "An exceeded limit is reported at once")
async def limits_reported(c: Cluster) -> None:
    """A reply is one byte too large. Then the network delivers nothing while
    node 1 sends more requests than its stream's queue holds."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.PAD", MAX_BODY)
    reply = await seat.call(Service.ECHO, body=b"x")
    c.check(reply["outcome"] == FAILED and bool(reply["text"]),
            expected="an oversized reply becomes RPC_FAILED with a text",
            observed=short(reply), hint="Tell the caller why its call failed.")
    await c.link(1, 2, clog=1)
    await begin(c, 1, "RPC.MANY", 2, "echo", bytes(100_000), 170,
                "WINDOW", 170)
    await c.sleep(SLACK_MS)
    pending = await c.cmd(1, "RPC.PENDING")
    c.check(pending < 170, observed=f"{pending} of 170 calls are pending",
            expected="the calls that do not fit into the stream's 16 MiB "
                     "queue have returned",
            hint="A call whose request was not sent has nothing to wait for.")
