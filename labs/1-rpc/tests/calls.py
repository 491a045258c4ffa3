"""Lab 1, part A: calls that end, whatever becomes of the peer."""

from __future__ import annotations

from conclave import RespError, test

from .messages import Service
from .words import (CALLS, CALM, FAILED, FRAMES, HANDLERS, LONG_MS, MANY,
                    MAX_BODY, MAX_ERROR, NO_METHOD, all_at_once, around,
                    begin, begin_all, calls_again, check_answer,
                    cluster_test, expecting, failed, fields, linked,
                    peer_test, served, short, timed_out, until_served)


@cluster_test("Ten thousand timeouts leave nothing behind", part="A", points=2,
              nodes=2, rule=CALLS,
              hint="Take a call out of the table on every way out of "
                   "await_rpc_call, not only when its reply comes.")
async def ten_thousand_timeouts(c):
    """10,000 calls over a link that drops everything; then it heals."""
    await linked(c, 1, 2)
    await c.cut_one_way(1, 2)
    reply = await c.cmd(1, "RPC.MANY", 2, "echo", "x", 10000, "TIMEOUT", 10,
                        "WINDOW", 2500, timeout_s=40)
    check_answer(c, reply, [b"RPC_TIMEOUT", 10000], "what came of 10,000 calls")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")
    await c.heal()
    await calls_again(c, 1, 2)


@peer_test("A caller that gives up says so", part="A", points=2, ids=[1, 2],
           peers=[2], rule=CALLS,
           hint="When the caller's token fires, send CANCEL with the call's "
                "id, and leave the table.")
async def cancel_is_told(c):
    """A call is cancelled while node 2 keeps it waiting; node 2 then answers it
    all the same."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "never mind", "NAME", "x")
    request = await seat.asked()
    check_answer(c, await c.cmd(1, "RPC.CANCEL", "x"), 1, "calls cancelled")
    check_answer(c, await order.answer(), "RPC_CANCELLED", "a cancelled call")
    frame = await seat.asked_on.recv(10)
    c.check((frame.type, frame.call_id) == ("CANCEL", request.call_id),
            rule=FRAMES, observed=f"{frame.type} with id {frame.call_id}",
            expected=f"a CANCEL with the call's id, {request.call_id}")
    await seat.answer(request, body=b"too late")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "next")
    await seat.answer(await seat.asked(), body=b"next")
    check_answer(c, await order.answer(), b"next", "the next call's reply")


@peer_test("Work that nobody waits for is stopped", part="A", points=3,
           ids=[1, 2], peers=[2], rule=HANDLERS,
           hint="Serve each request in a coroutine under a token of its own; "
                "fire it on CANCEL, at the deadline, and when the stream ends.")
async def cancel_stops_work(c):
    """Node 2 asks node 1 to sleep for a minute. One request is cancelled, some
    have a budget of 100 ms, two are on a stream that breaks, and two on one
    that brings garbage; meanwhile other calls are served. At last a request
    and its CANCEL come together."""
    [seat] = await around(c, 1, 2)
    stream, spoiled = await seat.peer.dial(1), await seat.peer.dial(1)
    first = await seat.ask(Service.SLEEP, delay_ms=LONG_MS)
    for one in 2 * [stream, spoiled]:
        await seat.ask(Service.SLEEP, one, delay_ms=LONG_MS)
    await until_served(c, 1, "sleep", [5, 0, 0], "five requests are served "
                       "at the same time",
                       "A handler that waits must not hold up other requests.")
    await seat.ask_on.send("CANCEL", Service.SLEEP, first)
    await until_served(c, 1, "sleep", [5, 1, 1], "a CANCEL stops one of them")
    await spoiled.send_raw(bytes(16))
    await until_served(c, 1, "sleep", [5, 3, 3], "a stream that is closed for "
                       "its garbage stops the two requests that came on it",
                       "A link also ends by link_close: rpc_stream_down does "
                       "not follow then.")

    async def deadline_stops_it() -> bool:
        await seat.ask(Service.SLEEP, delay_ms=LONG_MS, budget_ms=100)
        return (await served(c, 1, "sleep"))[2] > 3
    await c.until(deadline_stops_it, "a request with a budget of 100 ms is "
                  "stopped by its deadline", rule=HANDLERS, limit_s=10)
    reply = await seat.call(Service.ECHO, body=b"and else?")
    c.check(reply.get("body") == b"and else?", observed=short(reply),
            expected="other requests are served meanwhile")
    stream.reset()

    async def all_stopped() -> bool:
        begun, ended, cut_short = await served(c, 1, "sleep")
        return begun == ended == cut_short
    await c.until(all_stopped, "the end of a stream stops the requests that "
                  "came on it", rule=HANDLERS, limit_s=10)

    await c.pause(1)  # it finds both at once
    last = await seat.ask(Service.SLEEP, delay_ms=LONG_MS)
    await seat.ask_on.send("CANCEL", Service.SLEEP, last)
    await c.sleep(50)
    await c.resume(1)
    await seat.call(Service.ECHO, body=b"both have come")
    await c.until(all_stopped, "a CANCEL that comes together with its request "
                  "stops it", rule=HANDLERS, limit_s=10,
                  hint="Its coroutine has not begun yet: the token must be "
                       "there before it.")


@peer_test("Each stream has call ids of its own", part="A", points=1,
           ids=[1, 2], peers=[2], rule=f"{FRAMES}, CANCEL",
           hint="Two peers count their calls alike. Look for a request among "
                "those of the stream that a CANCEL came on.")
async def same_ids(c):
    """Three requests wait at the gate, with the same call id on three streams.
    The second is cancelled, and its stream ends; the other two are answered. So
    is a call that node 1 has made on its own stream."""
    [seat] = await around(c, 1, 2)
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "mine", "TIMEOUT", LONG_MS)
    request = await seat.asked()
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    streams = [seat.ask_on, await seat.peer.dial(1), await seat.peer.dial(1)]
    for place, stream in enumerate(streams, 1):
        seat.calls = 6
        await seat.ask(Service.ECHO, stream, body=b"stream %d" % place)
        await until_served(c, 1, "echo", [place, 0, 0], "a request waits")
    await streams[0].send("CANCEL", Service.ECHO, MANY + 7)  # nobody's
    await streams[1].send("CANCEL", Service.ECHO, 7)
    await until_served(c, 1, "echo", [3, 1, 1], "a CANCEL stops one request")
    streams[1].reset()
    await c.sleep(50)
    await seat.answer(request, body=b"mine")
    check_answer(c, await order.answer(), b"mine",
                 "a call whose own stream is up")
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    await until_served(c, 1, "echo", [3, 3, 1], "the other two are served to "
                       "their end")
    await c.settle()
    told = [fields(c, one)["body"] for one in c.frames if one.type == "REPLY"
            and one.frm == 1 and fields(c, one)["outcome"] == 0]
    c.check(sorted(told) == [b"stream 1", b"stream 3"], observed=short(told),
            expected="replies to the requests of streams 1 and 3, which nobody "
                     "has cancelled")


@peer_test("A deadline travels with the work", part="A", points=3,
           ids=[1, 2, 3], peers=[1, 3],
           rule="docs/protocol.md, budget_ms; labs/1-rpc/rpc.h, await_rpc_call",
           hint="A handler runs under its request's deadline, and a call "
                "sends what is left of the nearest one, whoever set it.")
async def deadline_travels(c):
    """Node 2's echo asks node 3 first, 100 ms after node 1 asked it with a
    budget of 60 s: it may pass on no more than is left. Then node 1 cancels,
    and node 3 must be told. Then a call under a deadline of its caller's."""
    one, three = await around(c, 2, 1, 3)
    await c.cmd(2, "SERVICE.FORWARD", 3, 100)
    call = await one.ask(Service.ECHO, body=b"pass it on")
    nested = await three.asked()
    budget_ms = fields(c, nested)["budget_ms"]
    c.check(1 <= budget_ms <= LONG_MS - 100,
            expected=f"a budget of at most {LONG_MS - 100} ms is left for the "
                     "nested call", observed=f"budget_ms {budget_ms}")
    await three.answer(nested, body=b"passed")
    reply = await one.answered(call)
    c.check(reply.get("body") == b"passed", expected="the nested call's reply "
            "comes back", observed=short(reply))

    call = await one.ask(Service.ECHO, body=b"and again")
    nested = await three.asked()
    await one.ask_on.send("CANCEL", Service.ECHO, call)
    frame = await three.asked_on.recv(10)
    c.check((frame.type, frame.call_id) == ("CANCEL", nested.call_id),
            expected="a handler that is cancelled cancels its own call",
            observed=f"{frame.type} with id {frame.call_id}",
            hint="A handler's calls are made under its request's token.")

    last = await timed_out(c, 2, three, "x", "TIMEOUT", LONG_MS, "WITHIN", 150)
    budget_ms = fields(c, last)["budget_ms"]
    c.check(1 <= budget_ms <= 150, observed=f"budget_ms {budget_ms}",
            expected="the budget is what is left of the caller's 150 ms")


@cluster_test("Errors come back as what they are", part="A", points=2, nodes=2,
              rule="docs/protocol.md, Frames (outcomes)",
              hint="A reply carries the handler's outcome, and behind it the "
                   "error's text instead of a body.",
              about="replies_have_an_outcome")
async def errors(c):
    """An unknown method; a service that fails, with a text, with a long one,
    with none; and then a call that succeeds."""
    await linked(c, 1, 2)
    reply = await c.cmd(1, "RPC.CALL", 2, 999, "")
    check_answer(c, reply, "RPC_NO_METHOD", "a call of method 999")
    text = "disk 3 ist voll: 0 \u00b5B frei"
    reply = await c.cmd(1, "RPC.CALL", 2, "fail", text)
    c.check(reply == f"RPC_FAILED {text}" and isinstance(reply, RespError),
            expected=f"RPC_FAILED {text}", observed=short(reply))
    reply = await c.cmd(1, "RPC.CALL", 2, "fail", "a" * 600)
    c.check(reply == "RPC_FAILED " + "a" * MAX_ERROR, observed=short(reply),
            expected=f"RPC_FAILED and the first {MAX_ERROR} bytes of a long "
                     "text")
    reply = await c.cmd(1, "RPC.CALL", 2, "fail", "a" + "\u00b5" * 300)
    c.check(reply == "RPC_FAILED a" + "\u00b5" * 255, observed=short(reply),
            expected="a long text is cut between two characters of UTF-8")
    reply = await c.cmd(1, "RPC.CALL", 2, "fail", "")
    check_answer(c, reply, "RPC_FAILED", "a failure without a text")
    await c.settle()
    outcomes = [fields(c, one)["outcome"] for one in c.frames
                if one.type == "REPLY"]
    c.check(outcomes == [NO_METHOD] + 4 * [FAILED], rule=FRAMES,
            expected="outcomes -4, -6, -6, -6, -6 on the wire",
            observed=short(outcomes))
    check_answer(c, await c.cmd(1, "RPC.CALL", 2, "echo", "ok"), b"ok",
                 "a call after the errors")


@cluster_test("A body may be a megabyte, and not a byte more", part="A",
              points=2, nodes=2, rule="labs/1-rpc/rpc.h, RPC_MAX_BODY_BYTES")
async def large_bodies(c):
    """An echo of the largest body and a shorter one at once, cut into pieces;
    and one that is one byte too long: it must not leave the node. Nor must a
    reply to which an interceptor has added a few."""
    await linked(c, 1, 2)
    await c.link("*", "*", chunk=60000)
    body = c.rng.randbytes(MAX_BODY)
    bodies = body, body[-100_000:]
    replies = await all_at_once(c, 1, [("RPC.CALL", 2, "echo", one)
                                       for one in bodies])
    for sent, reply in zip(bodies, replies):
        c.check(reply == sent, expected=f"the echo of {len(sent)} bytes",
                observed=f"{len(reply)} other bytes"
                if isinstance(reply, bytes) else short(reply))
    for peer in 2, 1:
        [reply] = await all_at_once(c, 1, [("RPC.CALL", peer, "echo",
                                            body + b"!")])
        check_answer(c, reply, "TOO_LARGE",
                     f"a body of one byte too many, from node 1 to node {peer}")
    await c.settle()
    asked = [one for one in c.frames if one.type == "REQUEST"]
    c.check(len(asked) == 2, expected="2 requests on the wire",
            observed=f"{len(asked)}")
    await c.cmd(2, "INTERCEPT", "server-outer", "MARK")
    [reply] = await all_at_once(c, 1, [("RPC.CALL", 2, "echo", body)])
    check_answer(c, reply, "RPC_FAILED", "a call whose reply grows too large")


@cluster_test("A node calls itself without the network", part="A", points=1,
              nodes=2, rule=CALLS,
              hint="link_to(node_id()) is a link too: hand its frames over "
                   "instead of writing them to a stream.")
async def calls_itself(c):
    """With every link cut, node 1 calls its own services: a success, an unknown
    method, a call that is cancelled and one that times out, which both stop
    the handler, and one whose handler goes on. No frame is seen."""
    await c.isolate(1)
    reply = await c.cmd(1, "RPC.CALL", 1, "echo", "me")
    check_answer(c, reply, b"me", "an echo of one's own")
    check_answer(c, await c.cmd(1, "RPC.UP", 1), 1, "rpc_is_up, to itself")
    reply = await c.cmd(1, "RPC.CALL", 1, 999, "")
    check_answer(c, reply, "RPC_NO_METHOD", "one's own method 999")

    order = await begin(c, 1, "RPC.CALL", 1, "sleep", LONG_MS, "NAME", "x",
                        "TIMEOUT", LONG_MS)
    await until_served(c, 1, "sleep", [1, 0, 0], "one's own sleep begins")
    await c.cmd(1, "RPC.CANCEL", "x")
    check_answer(c, await order.answer(), "RPC_CANCELLED", "a cancelled call")
    await until_served(c, 1, "sleep", [1, 1, 1], "a cancelled call stops "
                       "one's own handler",
                       "CANCEL goes to this node like any other frame.")

    async def deadline_stops_it() -> bool:
        reply = await c.cmd(1, "RPC.CALL", 1, "sleep", LONG_MS, "TIMEOUT", 100)
        check_answer(c, reply, "RPC_TIMEOUT", "a sleep that takes too long")
        begun, ended, cut_short = await served(c, 1, "sleep")
        return begun == ended == cut_short > 1
    await c.until(deadline_stops_it, "its deadline stops one's own handler",
                  limit_s=10)
    reply = await c.cmd(1, "RPC.CALL", 1, "hold", 1000, "TIMEOUT", 50)
    check_answer(c, reply, "RPC_TIMEOUT", "a call of 50 ms to a handler that "
                 "takes 1000 ms and no notice of its deadline",
                 hint="Its own requests, too, a node serves in coroutines of "
                      "their own: the caller does not wait for their end.")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")
    await c.settle()
    c.check(not [one for one in c.frames if one.type == "REQUEST"],
            expected="no request on the network", observed="there are some")


@cluster_test("Calls fail when their stream breaks, and go on anew", part="A",
              points=2, nodes=2, rule=CALLS,
              hint="rpc_stream_down answers every call of that stream with "
                   "RPC_UNREACHABLE; forget the stream, open another. A "
                   "stream that is down must never count as up again.")
async def resets(c):
    """Ten calls wait when their stream is reset. Then streams are reset fifteen
    times in quick succession, some while they are being dialled."""
    await linked(c, 1, 2)
    await c.cmd(2, "SERVICE.GATE", "CLOSED")
    order = await begin_all(c, 1, 10 * [
        ("RPC.CALL", 2, "echo", "x", "TIMEOUT", LONG_MS)])
    await until_served(c, 2, "echo", [10, 0, 0], "ten requests are served")
    await c.reset(1, 2)
    for _ in range(10):
        check_answer(c, await order.answer(), "RPC_UNREACHABLE",
                     "a call whose stream was reset")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")
    await c.cmd(2, "SERVICE.GATE", "OPEN")
    await calls_again(c, 1, 2)
    for _ in range(15):
        await c.reset("*", "*")
        reply = await c.cmd(1, "RPC.CALL", 2, "echo", "x", "TIMEOUT", LONG_MS)
        c.check(reply == b"x" or failed(reply, "RPC_UNREACHABLE"),
                expected="x or RPC_UNREACHABLE", observed=short(reply))
    await calls_again(c, 1, 2)
    await calls_again(c, 2, 1)
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")


@test("Nodes start in any order, die and come back", part="A", points=2,
      nodes=2, start=False, config=CALM, needs="echo", rule=CALLS)
async def comes_back(c):
    """Node 1 calls node 2 before that has started, after it has, when it has
    been killed, and when it is back. Node 9 does not exist."""
    async def is_unreachable() -> bool:
        reply = await c.cmd(1, "RPC.CALL", 2, "echo", "?", "TIMEOUT", LONG_MS)
        return failed(reply, "RPC_UNREACHABLE")
    await c.start(1)
    await c.until(is_unreachable, "a call to a node that has not started "
                  "fails with RPC_UNREACHABLE, without waiting", limit_s=10)
    check_answer(c, await c.cmd(1, "RPC.CALL", 9, "echo", "?"),
                 "RPC_UNREACHABLE", "a call to node 9, which does not exist")
    await c.start(2)
    await calls_again(c, 1, 2)
    await calls_again(c, 2, 1)
    await c.kill(2)
    await c.until(is_unreachable, "a call to a dead node fails with "
                  "RPC_UNREACHABLE, without waiting", limit_s=10)
    await c.start(2)
    await calls_again(c, 1, 2)
    await calls_again(c, 2, 1)


@peer_test("A PING is answered at once", part="A", points=1, ids=[1, 2],
           peers=[2], rule="docs/protocol.md, PING",
           about="answers_name_their_call")
async def pings(c):
    """Node 2 pings on both streams while its request waits at the gate."""
    [seat] = await around(c, 1, 2)
    await c.cmd(1, "SERVICE.GATE", "CLOSED")
    seat.calls = MANY  # a call id has 64 bits
    call = await seat.ask(Service.ECHO, body=b"later")
    for dialler, stream in (2, seat.ask_on), (1, seat.asked_on):
        await stream.send("PING", 0, MANY + 7)
        with expecting(f"a PONG, on the stream that node {dialler} dialled"):
            frame = await stream.recv(10)
        c.check((frame.type, frame.call_id, frame.size)
                == ("PONG", MANY + 7, 0),
                expected=f"an empty PONG with call id {MANY + 7}, before the "
                         "echo",
                observed=f"{frame.type} with call id {frame.call_id}")
    await c.cmd(1, "SERVICE.GATE", "OPEN")
    reply = await seat.answered(call)
    c.check(reply.get("body") == b"later", expected="then the echo",
            observed=short(reply))
