"""Lab 1, part A: frames, and replies that find their callers."""

from __future__ import annotations

from itertools import product
from typing import Any

from conclave import (MAX_LENGTH, Failure, backlogs, encode_frame,
                      encode_request, test)

from .messages import Service
from .words import (CALLS, CALM, FRAMES, LONG_MS, MANY, MANY_MS, ROOMY,
                    TRUE_REPLIES, Seat, all_at_once, around, begin, begin_all,
                    check_answer, check_echo, cluster_test, expecting, fields,
                    linked, peer_test, short, timed_out, until_served)


@test("A call reaches the named node and returns its reply", part="A", points=2,
      nodes=2, config=CALM, rule=CALLS,
      hint="Follow one call through await_rpc_call, link_send, "
           "rpc_stream_bytes, serve_on_request and call_on_reply. The replay "
           "command shows every frame.")
async def echo(c):
    """Two nodes call each other's echo service. No faults are injected."""
    await linked(c, 1, 2)
    await linked(c, 2, 1)
    for caller, callee, text in (1, 2, "hello"), (2, 1, "and back"), (1, 2, ""):
        with c.aside(unless=text):
            reply = await c.cmd(caller, "RPC.CALL", callee, "echo", text)
            check_answer(c, reply, text.encode(), "reply to the echo call")


@cluster_test("Requests and replies have the format in docs/protocol.md",
              part="A", points=1, nodes=2, rule=FRAMES,
              hint="budget_ms is the call's remaining time in milliseconds. "
                   "Send the reply on the request's stream.",
              about=("answers_name_their_call", "replies_have_an_outcome",
                     "requests_have_a_head"))
async def frames_as_drawn(c):
    """The test makes three echo calls, the last with a timeout of 25 days, and
    checks their frames."""
    await linked(c, 1, 2)
    await linked(c, 2, 1)
    times_ms = 20000, 20000, MANY_MS
    for caller, callee, time_ms in zip((1, 2, 1), (2, 1, 2), times_ms):
        await c.cmd(caller, "RPC.CALL", callee, "echo", "hello", "TIMEOUT",
                    time_ms)
    await c.settle()
    requests = [one for one in c.frames if one.type == "REQUEST"]
    c.check(len(requests) == 3, rule=FRAMES, expected="3 requests, one per "
                                                      "call",
            observed=f"{len(requests)} requests")
    for request, time_ms in zip(requests, times_ms):
        c.check(request.method == Service.ECHO, rule=FRAMES,
                expected=f"an echo request has method {int(Service.ECHO)} "
                         "(u16, little-endian)",
                observed=f"method {request.method}")
        budget_ms = fields(c, request)["budget_ms"]
        least_ms = max(1, time_ms - HOUR_MS)
        c.check(least_ms <= budget_ms <= time_ms, rule=FRAMES,
                expected="budget_ms is the call's remaining time, from "
                         f"{least_ms} to {time_ms}",
                observed=f"budget_ms {budget_ms}")
    replies = [one for one in c.frames if one.type == "REPLY"]
    c.check(len(replies) == 3, rule=FRAMES, expected="3 replies",
            observed=f"{len(replies)} replies")


@cluster_test("Frames are reassembled wherever the stream splits them",
              part="A", points=2, nodes=2, rule=FRAMES,
              hint="rpc_stream_bytes may receive part of a frame, or several "
                   "frames and part of another. Keep an incomplete frame "
                   "until more bytes arrive.")
async def split_anywhere(c):
    """Concurrent echo calls of many sizes run while the network splits the
    stream into chunks of 1 byte, up to 3 bytes, and up to 64 bytes."""
    await linked(c, 1, 2)
    for size, chunk in (40, 1), (400, 3), (3000, 64):
        await c.link("*", "*", chunk=chunk)
        bodies = [c.rng.randbytes(c.rng.randrange(size)) for _ in range(12)]
        replies = await all_at_once(
            c, 1, [("RPC.CALL", 2, "echo", body) for body in bodies])
        for body, reply in zip(bodies, replies):
            check_echo(c, reply, body,
                       "reply to an echo call delivered in chunks of up to "
                       f"{chunk} bytes")
    await c.settle()
    c.check(not c.proxy.record.garbage, rule=FRAMES,
            expected="every byte that is sent belongs to a valid frame",
            observed="some bytes do not decode as frames")


HOUR_MS = 3_600_000  # no test takes so long
BAD_HEADS = (
    ("a length of 0xFFFFFFFF", 0xFFFFFFFF, 0xC5, 1),
    ("a length one byte above the limit", MAX_LENGTH + 1, 0xC5, 1),
    ("a length of 0", 0, 0xC5, 1),
    ("a length of 11, which is too short for a header", 11, 0xC5, 1),
    ("the wrong magic byte", 12, 0xC4, 1),
    ("the wrong magic byte and a length of 1000", 1000, 0xC4, 1),
    ("the unknown type 6 and a length of 1000", 1000, 0xC5, 6),
    ("the unknown type 0", 12, 0xC5, 0),
    ("the unknown type 6", 12, 0xC5, 6),
)


@peer_test("A stream that delivers an invalid header is closed", part="A",
           points=3, ids=[1, 2], peers=[2], rule=FRAMES,
           hint="Check a header's length, magic and type before you wait for "
                "the payload or allocate memory for the payload. If the "
                "header is invalid, call link_close.")
async def garbage(c):
    """Node 2 sends invalid headers, each followed by a valid request. The
    first header has a length of 4 GiB. The headers are sent both whole and in
    chunks. Node 1 must close the stream immediately, ignore the request, and
    keep serving other streams. The stream that node 1 dialled also delivers an
    invalid header, and must be dialled again. Finally, one stream in each
    direction ends in the middle of a frame."""
    [seat] = await around(c, 1, 2)
    late = encode_frame("REQUEST", Service.ADD, 99,
                        encode_request(Service.ADD, amount=1000))
    for chunk, (what, length, magic, kind) in product((5, 0), BAD_HEADS):
        await c.link(2, 1, chunk=chunk)
        stream = await seat.peer.dial(1)
        await seat.call(Service.ECHO, stream, body=b"all is well")
        c.note(f"node 2 sends a header with {what}"
               + ", split into chunks" * bool(chunk))
        await stream.send_raw(length.to_bytes(4, "little")
                              + bytes([magic, kind, 33, 0])
                              + (7).to_bytes(8, "little") + late)
        await stream.closed(10)
        reply = await seat.call(Service.ECHO, body=b"still here")
        c.check(reply.get("body") == b"still here",
                expected="node 2's other stream still works",
                observed=short(reply))
    await seat.asked_on.send_raw(bytes(16))
    await seat.asked_on.closed(10)
    seat.asked_on = await seat.peer.accept(1, 10)
    await half_frames(c, seat)
    counter = await c.cmd(1, "SERVICE.COUNTER")
    c.check(counter == 0, expected="a request that follows an invalid header "
                                   "is not executed",
            observed="the add request was executed: the counter is "
                     f"{short(counter)}")


async def half_frames(c: Any, seat: Seat) -> None:
    """A stream of each direction ends within a frame. The next ones begin with a
    whole one, though another stream has stopped within a header."""
    c.note("one stream in each direction ends in the middle of a frame; new "
           "streams follow")
    for stream in await seat.peer.dial(1), seat.asked_on:
        await stream.send_raw(encode_frame("PONG", 0, 7)[:11])
        await c.settle()
        stream.reset()
    # A bad header: of a good one the network passes no part by itself.
    await (await seat.peer.dial(1)).send_raw(bytes(11))
    await c.sleep(20)
    try:
        with expecting("a valid request on a new stream is answered"):
            await seat.call(Service.ECHO, await seat.peer.dial(1))
        seat.asked_on = await seat.peer.accept(1, 10)
        await linked(c, 1, 2)
        order = await begin(c, 1, "RPC.CALL", 2, "echo", "anew")
        await seat.answer(await seat.asked(), body=b"anew")
        check_answer(c, await order.answer(), b"anew",
                     "reply to a call on a new stream")
    except Failure as failure:
        failure.hint = ("Give every stream its own frame reader, and discard "
                        "an incomplete frame when its stream ends.")
        raise


@peer_test("Replies are matched to calls in any order", part="A", points=3,
           ids=[1, 2], peers=[2], needs="dials_peers",
           rule=CALLS,
           hint="Match a reply to the pending call with the same call id, not "
                "to the oldest call.")
async def any_order(c):
    """Node 1 makes twenty concurrent calls, and node 2 replies in a random
    order."""
    [seat] = await around(c, 1, 2)
    order = await begin_all(c, 1, [("RPC.CALL", 2, "echo", f"call {i}")
                                   for i in range(20)])
    asked = [await seat.asked() for _ in range(20)]
    ids = {one.call_id for one in asked}
    c.check(len(ids) == 20, rule=FRAMES, observed=f"{len(ids)} different call "
                                                  "ids",
            expected="20 calls in flight have 20 different call ids")
    c.rng.shuffle(asked)
    for request in asked:
        body = fields(c, request).get("body", b"")
        await seat.answer(request, body=body.upper())
    bodies = [b"CALL %d" % i for i in range(20)]
    for i, body in enumerate(bodies):
        reply = await order.answer()
        check_answer(c, reply, body, f"reply to call {i}",
                     violates=TRUE_REPLIES if reply in bodies else "")


@cluster_test("Many concurrent calls succeed despite delays and reordering",
              part="A", points=1, nodes=3, config=ROOMY, rule=CALLS)
async def many_at_once(c):
    """Two nodes each make 50 concurrent calls to a third, over links that delay
    and reorder frames and split them into chunks. Then node 1 has up to 300
    calls waiting at node 2, while other calls pass them."""
    await linked(c, 1, 2)
    await linked(c, 1, 3)
    await linked(c, 2, 3)
    await c.link("*", "*", jitter_ms=5, reorder=(0.3, 10), chunk=50)
    orders = [await begin_all(c, node, [
        ("RPC.CALL", 3, "echo", f"{node}/{i}") for i in range(50)])
        for node in (1, 2)]
    for node, order in zip((1, 2), orders):
        for i in range(50):
            check_echo(c, await order.answer(30), f"{node}/{i}".encode(),
                       f"reply to call {i} of node {node}")
    await c.heal()
    await c.cmd(2, "SERVICE.GATE", "CLOSED")
    waiting = []
    for count in backlogs(c.rng):
        numbers = range(len(waiting), max(count, len(waiting) + 1))
        order = await begin_all(c, 1, [
            ("RPC.CALL", 2, "echo", f"slow {i}", "TIMEOUT", LONG_MS)
            for i in numbers])
        waiting += [order] * len(numbers)
        await until_served(c, 2, "echo", [len(waiting), 0, 0],
                           f"{len(waiting)} requests are served concurrently")
        for reply in await all_at_once(c, 1, count * [
                ("RPC.CALL", 3, "echo", "quick", "TIMEOUT", LONG_MS)]):
            check_echo(c, reply, b"quick", "reply to a call to node 3")
    await c.cmd(2, "SERVICE.GATE", "OPEN")
    for i, order in enumerate(waiting):
        check_echo(c, await order.answer(30), b"slow %d" % i,
                   f"reply to call {i} to node 2")


@peer_test("A late or duplicate reply is dropped", part="A", points=3,
           ids=[1, 2], peers=[2], rule=CALLS,
           hint="Remove a call from the pending table when it ends, for any "
                "reason. Drop a reply whose call id is not in the table.",
           about="call_ids_are_unique")
async def late_reply(c):
    """A call times out. While the next call waits, node 2 replies to the first
    call, then to a call that was never made, and then twice to the second
    call. Node 1 is paused, so it receives both replies to the second call at
    once. A third call first gets replies that are too short. Finally, each of
    three waiting calls gets two replies."""
    [seat] = await around(c, 1, 2)
    first = await timed_out(c, 1, seat, "first", "TIMEOUT", 100)
    order = await begin(c, 1, "RPC.CALL", 2, "echo", "second")
    second = await seat.asked()
    await seat.answer(first, body=b"the answer to first")
    await seat.asked_on.send("REPLY", Service.ECHO,
                             (second.call_id + MANY) % (1 << 64),
                             bytes(4) + b"the answer to nothing")
    await c.settle()
    await c.pause(1)
    await seat.answer(second, body=b"the answer to second")
    await seat.answer(second, body=b", the same again")
    await c.sleep(50)
    await c.resume(1)
    reply = await order.answer()
    # Code that does not drop duplicates yet may return both replies to this call.
    is_of_another_call = reply in (b"the answer to first", b"the answer to nothing")
    check_answer(c, reply, b"the answer to second",
                 "reply to the second call",
                 violates=TRUE_REPLIES if is_of_another_call else "",
                 hint=None if reply == b"the answer to first" else
                 "Compare the full 64-bit call id, because another call may "
                 "now use the same slot of the table. After a call's first "
                 "reply, drop any further reply.")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", "third")
    third = await seat.asked()
    c.note("node 2 sends replies that are too short to hold an outcome")
    for size in range(4):
        await seat.asked_on.send("REPLY", Service.ECHO, third.call_id,
                                 bytes(size))
    await seat.answer(third, body=b"the answer to third")
    check_answer(c, await order.answer(), b"the answer to third",
                 "reply to the third call",
                 hint="Drop a reply that no call is waiting for, or that is "
                      "too short to hold an outcome.")

    orders, requests = [], []
    for number in range(3):
        orders.append(await begin(c, 1, "RPC.CALL", 2, "echo", f"call {number}"))
        requests.append(await seat.asked())
    for number in 1, 2, 0:
        await seat.answer(requests[number], body=b"answer %d" % number)
        await seat.answer(requests[number], body=b"the same again")
    for number, order in enumerate(orders):
        reply = await order.answer()
        check_answer(c, reply, b"answer %d" % number, f"first reply to call {number}")
    with c.aside():
        check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "number of pending calls")
