"""Lab 1, part C: a server that lasts."""

from __future__ import annotations

from typing import Any, List

from conclave import Method

from .messages import Service
from .words import (CALM, FAILED, LONG_MS, REFUSED, SERVICE, Seat,
                    around, begin_all, calls_again, check_answer,
                    cluster_test, expecting, linked, peer_test, served,
                    short, until_served)

# Never refused. Kit 1.0 said so of these and of health, and of no others.
VITAL = (Method.REQUEST_VOTE, Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT)


async def ask_vital(seat: Seat) -> List[int]:
    """Sends a request of each method that is never refused: the call ids."""
    return [await seat.ask(method) for method in VITAL]


async def check_vital(c: Any, seat: Seat, calls: List[int], when: str) -> None:
    """These requests were not refused."""
    for method, call in zip(VITAL, calls):
        reply = await seat.answered(call)
        c.check(reply["outcome"] != REFUSED, observed=short(reply),
                expected=f"{method.name}, whose method is below "
                         f"METHOD_SERVICES, is not refused {when} (here "
                         "nobody serves it)")


def check_refused(c: Any, reply: Any, when: str) -> None:
    """A request was refused, and told why."""
    c.check(reply["outcome"] == REFUSED and reply.get("text"),
            observed=short(reply),
            expected=f"RPC_REFUSED {when}, and a text that says why")


@cluster_test("A node says that it is well", part="C", points=1, nodes=2,
              rule=f"{SERVICE}, METHOD_HEALTH")
async def health(c):
    """The health method, asked by a peer and by the node itself."""
    await linked(c, 1, 2)
    for node in 2, 1:
        reply = await c.cmd(1, "RPC.CALL", node, "health", "")
        check_answer(c, reply, 1, "HEALTH_SERVING")


@peer_test("Who was cancelled makes room for others", part="C", points=1,
           ids=[1, 2], peers=[2], config={**CALM, "serve_max": 4},
           rule=f"{SERVICE}, service_busy",
           hint="What is counted when a request is admitted is given back on "
                "every way out, whatever the handler returned.")
async def cancelled_makes_room(c):
    """Three times four requests, as many as may be served at once, are
    cancelled while they are being served, or lose their stream. Others fail,
    or come too late. Then there is room again."""
    [seat] = await around(c, 1, 2)
    for turn in range(1, 4):
        stream = await seat.peer.dial(1)
        calls = [await seat.ask(Service.SLEEP, stream, delay_ms=LONG_MS)
                 for _ in range(4)]
        before = 4 * turn - 4
        await until_served(c, 1, "sleep", [before + 4, before, before],
                           "four requests are served")
        if turn == 2:
            stream.reset()
        for call in (calls[1::2] + calls[::2]) * (turn != 2):  # not in order
            await stream.send("CANCEL", Service.SLEEP, call)
        await until_served(c, 1, "sleep", 3 * [4 * turn], "all are stopped")
        check_answer(c, await c.cmd(1, "SERVICE.BUSY"), 0,
                     "requests being served")
    await seat.ask(Service.ECHO, budget_ms=0)
    await seat.ask(Service.SLEEP, delay_ms=LONG_MS, budget_ms=50)
    for method in Service.FAIL, 999:
        await seat.call(method)

    async def is_idle() -> bool:
        return await c.cmd(1, "SERVICE.BUSY") == 0
    await c.until(is_idle, "requests that have failed, found no method or run "
                  "out of time are not counted as being served", limit_s=10)
    reply = await seat.call(Service.ECHO, body=b"in")
    c.check(reply.get("body") == b"in", observed=short(reply),
            expected="a new request is served")


@peer_test("Too much at once is refused", part="C", points=1, ids=[1, 2],
           peers=[2], needs="health", config={**CALM, "serve_max": 4},
           rule=f"{SERVICE}, admission")
async def overload(c):
    """Four requests wait at the gate, as many as may be served at once. Five
    more are refused, with a text; health is not, nor is what later labs call.
    When the gate opens, the four are answered and a new one is served."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    calls = [await seat.ask(Service.ECHO, body=b"in")
             for _ in range(4)]
    await until_served(c, 1, "echo", [4, 0, 0], "four requests are served")
    for sequence in range(5):
        when = f"at serve_max, with sequence {sequence}"
        with expecting(f"RPC_REFUSED {when}"):
            reply = await seat.call(Service.ECHO, client=7, sequence=sequence)
        check_refused(c, reply, when)
    reply = await seat.call(Method.HEALTH)
    c.check(reply.get("status") == 1, observed=short(reply),
            expected="health is answered: serving")
    await check_vital(c, seat, await ask_vital(seat), "at serve_max")
    check_answer(c, await c.cmd(1, "RPC.CALL", 1, "add", 1), "RPC_REFUSED",
                 "a call of node 1 to itself, at serve_max")
    check_answer(c, await c.cmd(1, "SERVICE.BUSY"), 4, "requests being served")
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    for call in calls:
        reply = await seat.answered(call)
        c.check(reply.get("body") == b"in", expected="the four are answered",
                observed=short(reply))
    reply = await seat.call(Service.ECHO, body=b"in again")
    c.check(reply.get("body") == b"in again", observed=short(reply),
            expected="there is room again")
    check_answer(c, await c.cmd(1, "SERVICE.BUSY"), 0, "requests being served")


async def burst(c: Any, seat: Seat) -> int:
    """Forty requests of a seat and twenty of node 1 itself: how many of them
    were served."""
    calls = [await seat.ask(Service.ECHO, body=b"x") for _ in range(40)]
    vital = await ask_vital(seat)
    own = await c.cmd(1, "RPC.MANY", 1, "echo", "x", 20)
    replies = [await seat.answered(call) for call in calls]
    refused = [reply for reply in replies if reply["outcome"] != 0]
    for reply in refused:
        check_refused(c, reply, "beyond the rate")
    await check_vital(c, seat, vital, "beyond the rate")
    return 40 - len(refused) + dict(zip(own[::2], own[1::2])).get(b"OK", 0)


@peer_test("No more than the rate is served", part="C", points=1, ids=[1, 2],
           peers=[2], needs="health", config={**CALM, "serve_rate": 20},
           clocks={1: 10.0}, rule=f"{SERVICE}, admission",
           hint="A bucket of serve_rate tokens, refilled by the clock: work "
                "out how many have come since the last request.")
async def rate(c):
    """A burst of 60 requests, from two nodes, meets a full bucket of 20, and
    another one half a second later; node 1's clock runs ten times as fast as
    ours. Refused ones are not run, health is always served, and tokens come
    again, however often somebody asks."""
    [seat] = await around(c, 1, 2)
    await c.sleep(150)  # over a second for node 1: the bucket is full
    began_ms = c.now_ms()
    good = 0
    for pause_ms, least, when in (0, 20, "first"), (50, 8, "second"):
        await c.sleep(pause_ms)
        more = await burst(c, seat)
        most = 20 + int((c.now_ms() - began_ms) / 1000 * 10 * 20) + 1 - good
        c.check(least <= more <= most, observed=f"{more} were served",
                expected=f"{least} to {most} of the {when} burst's 60 "
                         "requests are served",
                hint="One bucket serves all callers. It holds serve_rate "
                     "tokens, and half a second brings half of them back.")
        good += more
    check_answer(c, await c.cmd(1, "SERVICE.BUSY"), 0,
                 "requests being served, when all are answered or refused")
    reply = await seat.call(Method.HEALTH)
    c.check(reply.get("status") == 1, observed=short(reply),
            expected="health is answered: serving")
    check_answer(c, await served(c, 1, "echo"), [good, good, 0],
                 "echoes that were run")
    outcomes = []
    while outcomes.count(0) < 5 and len(outcomes) < 2000:
        await c.sleep(1)  # a fifth of a token
        outcomes.append((await seat.call(Service.ECHO, body=b"y"))["outcome"])
    c.check(outcomes.count(0) == 5, expected="tokens come while somebody asks",
            observed=f"{outcomes.count(0)} of {len(outcomes)} were served",
            hint="A part of a token, too, is kept for the next request.")


@peer_test("A node that leaves finishes what it began", part="C", points=2,
           ids=[1, 2, 3], peers=[1, 3], needs="health",
           config={**CALM, "drain_ms": LONG_MS},
           rule=f"{SERVICE}, await_service_drain",
           hint="Refuse what is new, go on with what is under way, and wait "
                "until nothing is being served.")
async def drain(c):
    """Node 2 serves two echoes, for whose answers it has asked node 3, when it
    is told to stop (SIGTERM). It says that it drains, refuses new requests,
    answers the two when node 3 has, one after the other, and ends with status
    0. In further lives its last request does not end well, or there is none.
    """
    one, three = await around(c, 2, 1, 3)
    await c.cmd(2, "SERVICE.FORWARD", 3)
    calls, asked = [], []
    for _ in range(2):  # one by one: either may be served first
        calls.append(await one.ask(Service.ECHO, body=b"slow"))
        asked.append(await three.asked())
    await begin_drain(c, one)
    for sequence, method in enumerate((Service.ECHO, Service.ADD)):
        reply = await one.call(method, client=7, sequence=sequence)
        check_refused(c, reply, f"while draining, with sequence {sequence}")
    await check_vital(c, one, await ask_vital(one), "while draining")
    c.check(c.alive(2), expected="node 2 waits for what is under way",
            observed="it has ended")
    for call, request in zip(calls, asked):
        await three.answer(request, body=b"at last")
        reply = await one.answered(call)
        c.check(reply.get("body") == b"at last", observed=short(reply),
                expected="both requests under way are answered")
        await c.sleep(50)
    status = await c.exited(2)
    c.check(status == 0, expected="node 2 ends with status 0",
            observed=f"status {status}")
    for how in "is cancelled", "loses its stream", "fails":
        await drain_ends(c, one, three, how)
    await c.start(2)
    await c.terminate(2)
    c.check(await c.ended(2), observed="it goes on waiting",
            expected="node 2, which serves nothing, ends when it is told to",
            hint="Look whether anything is being served before you wait.")
    await c.exited(2)


async def begin_drain(c: Any, one: Seat) -> None:
    """Tells node 2 to stop, and waits until it says so."""
    async def is_draining() -> bool:
        return (await one.call(Method.HEALTH)).get("status") == 2
    await c.terminate(2)
    await c.until(is_draining, "health says draining", limit_s=10)


async def drain_ends(c: Any, one: Seat, three: Seat, how: str) -> None:
    """Node 2 starts again, and leaves when its only request has ended."""
    await c.start(2)
    for seat in one, three:
        await seat.link()
    await linked(c, 2, 3)
    await c.cmd(2, "SERVICE.FORWARD", 3)
    call = await one.ask(Service.ECHO, body=b"the last")
    request = await three.asked()
    await begin_drain(c, one)
    if how == "fails":
        await three.answer(request, outcome=FAILED, text="no")
    elif how == "is cancelled":
        await one.ask_on.send("CANCEL", Service.ECHO, call)
    else:
        one.ask_on.reset()
    c.check(await c.ended(2), observed="it goes on waiting",
            expected=f"node 2 ends when its last request {how}: nothing is "
                     "being served",
            hint="However a request ends, the drain looks again.")
    await c.exited(2)


@cluster_test("A node that leaves waits no longer than drain_ms", part="C",
              points=1, nodes=2, needs="health",
              config={**CALM, "drain_ms": 300},
              rule=f"{SERVICE}, await_service_drain",
              hint="drain_ms is a deadline for the whole wait.")
async def leaves_in_time(c):
    """Node 2 is told to stop while it serves two hundred requests that take no
    notice of a cancel. Every 250 ms another one ends."""
    await linked(c, 1, 2)
    await begin_all(c, 1, [("RPC.CALL", 2, "hold", 250 * number + 250,
                            "TIMEOUT", LONG_MS) for number in range(200)])

    async def has_all() -> bool:
        return (await served(c, 2, "hold"))[0] == 200
    await c.until(has_all, "node 2 has begun to serve them all")
    await c.terminate(2)
    await c.exited(2)


async def until_pinged(c: Any, when: str) -> None:
    """Waits until node 2 has answered two more PINGs of node 1."""
    await linked(c, 1, 2)
    since = len(c.frames)

    def two_pongs() -> bool:
        pongs = [one.stream for one in c.frames[since:] if one.type == "PONG"
                 and one.to == 1 and one.dialler == 1]
        return any(pongs.count(stream) >= 2 for stream in pongs)
    await c.until(two_pongs, "two PINGs of node 1 are answered on one stream"
                  + when, limit_s=10)


@cluster_test("A silent peer is noticed", part="C", points=1, nodes=2,
              needs="health", config={"keepalive_ms": 150},
              rule=f"{SERVICE}, keepalive",
              hint="One coroutine a peer: sleep, and await_rpc_ping if the "
                   "peer is up. No PONG: close the stream, which fails its "
                   "calls and dials anew.")
async def keepalive(c):
    """Two nodes ping each other. Then all that node 2 sends stays under way:
    its stream is up and silent. Node 1's call must not wait for its deadline.
    When the network has healed, calls go through again; and all that once
    more, after node 2 has been dead for a while."""
    for time in "first", "second":
        await until_pinged(c, "" if time == "first" else
                           ", after node 2 was dead and has come back")
        await c.link(2, 1, clog=1)
        reply = await c.cmd(1, "RPC.CALL", 2, "echo", "?")
        check_answer(c, reply, "RPC_UNREACHABLE",
                     f"a call to a peer that is silent for the {time} time")
        await c.heal()
        await calls_again(c, 1, 2)
        if time == "first":
            await c.kill(2)
            await c.sleep(450)
            await c.start(2)
