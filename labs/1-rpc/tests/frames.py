"""Lab 1, part A: frames, and replies that find their callers."""

from __future__ import annotations

from itertools import product
from typing import Any

from conclave import Failure, test
from conclave.observed.frames import MAX_LENGTH, encode_frame, encode_request

from .messages import Service
from .words import (CALLS, CALM, FRAMES, MANY, MANY_MS, Seat,
                    all_at_once, around, begin, begin_all, check_answer,
                    cluster_test, expecting, fields, linked, peer_test,
                    short, timed_out)


@test("A call is answered by the node that it names", part="A", points=2,
      nodes=2, config=CALM, rule=CALLS,
      hint="Begin with frame_put_header and link_send; then read the frames "
           "in rpc_stream_bytes. `--replay` shows every frame.")
async def echo(c):
    """Echoes in both directions, no faults."""
    await linked(c, 1, 2)
    await linked(c, 2, 1)
    for caller, callee, text in (1, 2, "hello"), (2, 1, "and back"), (1, 2, ""):
        reply = await c.cmd(caller, "RPC.CALL", callee, "echo", text)
        check_answer(c, reply, text.encode(), "the echo of what was sent")


@cluster_test("Requests and replies carry what docs/protocol.md says", part="A",
              points=1, nodes=2, rule=FRAMES,
              hint="budget_ms is what is left of the call's time, in "
                   "milliseconds; the reply goes back on the request's stream.",
              about=("answers_name_their_call", "replies_have_an_outcome",
                     "requests_have_a_head"))
async def frames_as_drawn(c):
    """Three echoes, the last with 25 days' time, and a look at their frames."""
    await linked(c, 1, 2)
    await linked(c, 2, 1)
    times_ms = 20000, 20000, MANY_MS
    for caller, callee, time_ms in zip((1, 2, 1), (2, 1, 2), times_ms):
        await c.cmd(caller, "RPC.CALL", callee, "echo", "hello", "TIMEOUT",
                    time_ms)
    await c.settle()
    requests = [one for one in c.frames if one.type == "REQUEST"]
    c.check(len(requests) == 3, rule=FRAMES, expected="3 requests, one a call",
            observed=f"{len(requests)} requests")
    for request, time_ms in zip(requests, times_ms):
        c.check(request.method == Service.ECHO, rule=FRAMES,
                expected=f"an echo is method {int(Service.ECHO)}, u16, "
                         "little-endian", observed=f"method {request.method}")
        budget_ms = fields(c, request)["budget_ms"]
        least_ms = max(1, time_ms - HOUR_MS)
        c.check(least_ms <= budget_ms <= time_ms, rule=FRAMES,
                expected="budget_ms is the time that is left: "
                         f"{least_ms} to {time_ms}",
                observed=f"budget_ms {budget_ms}")
    replies = [one for one in c.frames if one.type == "REPLY"]
    c.check(len(replies) == 3, rule=FRAMES, expected="3 replies",
            observed=f"{len(replies)} replies")


@cluster_test("Frames survive being cut anywhere", part="A", points=3, nodes=2,
              rule=FRAMES,
              hint="What rpc_stream_bytes gets may be a piece of a frame, or "
                   "three frames and a half. Keep the rest for next time.")
async def split_anywhere(c):
    """Echoes of many sizes, several at once, while the network cuts all bytes
    into pieces of 1 byte, up to 3, up to 64: a piece is not a frame."""
    await linked(c, 1, 2)
    for size, chunk in (40, 1), (400, 3), (3000, 64):
        await c.link("*", "*", chunk=chunk)
        bodies = [c.rng.randbytes(c.rng.randrange(size)) for _ in range(12)]
        replies = await all_at_once(
            c, 1, [("RPC.CALL", 2, "echo", body) for body in bodies])
        for body, reply in zip(bodies, replies):
            check_answer(c, reply, body, f"an echo in pieces of {chunk} bytes")
    await c.settle()
    c.check(not c.proxy.record.garbage, rule=FRAMES,
            expected="every byte on the wire belongs to a frame",
            observed="bytes that do not decode")


HOUR_MS = 3_600_000  # no test takes so long
BAD_HEADS = (
    ("a length of 0xFFFFFFFF", 0xFFFFFFFF, 0xC5, 1),
    ("a length one above the limit", MAX_LENGTH + 1, 0xC5, 1),
    ("a length of 0", 0, 0xC5, 1),
    ("a length of 11, shorter than a header", 11, 0xC5, 1),
    ("the wrong magic", 12, 0xC4, 1),
    ("the wrong magic, and a length of 1000", 1000, 0xC4, 1),
    ("the unknown type 6, and a length of 1000", 1000, 0xC5, 6),
    ("the unknown type 0", 12, 0xC5, 0),
    ("the unknown type 6", 12, 0xC5, 6),
)


@peer_test("A stream with bytes that are no frame is closed", part="A",
           points=4, ids=[1, 2], peers=[2], rule=FRAMES,
           hint="Check length, magic and type of a header before you wait for "
                "what follows it or make room for it; then link_close.")
async def garbage(c):
    """Node 2's streams send headers that cannot be true, the first announcing
    4 GiB, followed by a good request; whole, and in pieces. The stream is
    closed at once, what came after is not believed, and another stream goes on
    working. The stream that node 1 has dialled sends such a header, too, and is
    dialled anew. Then a stream of each direction ends within a frame."""
    [seat] = await around(c, 1, 2)
    late = encode_frame("REQUEST", Service.ADD, 99,
                        encode_request(Service.ADD, amount=1000))
    for chunk, (what, length, magic, kind) in product((5, 0), BAD_HEADS):
        await c.link(2, 1, chunk=chunk)
        stream = await seat.peer.dial(1)
        await seat.call(Service.ECHO, stream, body=b"all is well")
        c.note(f"a stream of node 2 sends a header with {what}"
               + ", in pieces" * bool(chunk))
        await stream.send_raw(length.to_bytes(4, "little")
                              + bytes([magic, kind, 33, 0])
                              + (7).to_bytes(8, "little") + late)
        await stream.closed(10)
        reply = await seat.call(Service.ECHO, body=b"still here")
        c.check(reply.get("body") == b"still here",
                expected="the other stream still works", observed=short(reply))
    await seat.asked_on.send_raw(bytes(16))
    await seat.asked_on.closed(10)
    seat.asked_on = await seat.peer.accept(1, 10)
    await half_frames(c, seat)
    counter = await c.cmd(1, "SERVICE.COUNTER")
    c.check(counter == 0, expected="nothing behind a bad header is believed",
            observed=f"add was executed: the counter is {short(counter)}")


async def half_frames(c: Any, seat: Seat) -> None:
    """A stream of each direction ends within a frame. The next ones begin with a
    whole one, though another stream has stopped within a header."""
    c.note("a stream of each direction ends within a frame; others follow")
    for stream in await seat.peer.dial(1), seat.asked_on:
        await stream.send_raw(encode_frame("PONG", 0, 7)[:11])
        await c.settle()
        stream.reset()
    # A bad header: of a good one the network passes no part by itself.
    await (await seat.peer.dial(1)).send_raw(bytes(11))
    await c.sleep(20)
    try:
        with expecting("a good request on a new stream is answered"):
            await seat.call(Service.ECHO, await seat.peer.dial(1))
        seat.asked_on = await seat.peer.accept(1, 10)
        await linked(c, 1, 2)
        order = await begin(c, 1, "RPC.CALL", 2, "echo", "anew")
        await seat.answer(await seat.asked(), body=b"anew")
        check_answer(c, await order.answer(), b"anew", "a call on a new stream")
    except Failure as failure:
        failure.hint = ("What has come of a frame belongs to its stream, and "
                        "goes with it: every stream has a reader of its own.")
        raise


@peer_test("Replies find their calls in any order", part="A", points=3,
           ids=[1, 2], peers=[2], rule=CALLS,
           hint="A reply belongs to the pending call with its call id, not to "
                "the oldest one.")
async def any_order(c):
    """Twenty calls at once; node 2 answers them in a random order."""
    [seat] = await around(c, 1, 2)
    order = await begin_all(c, 1, [("RPC.CALL", 2, "echo", f"call {i}")
                                   for i in range(20)])
    asked = [await seat.asked() for _ in range(20)]
    ids = {one.call_id for one in asked}
    c.check(len(ids) == 20, rule=FRAMES, observed=f"{len(ids)} different ones",
            expected="20 calls under way have 20 different call ids")
    c.rng.shuffle(asked)
    for request in asked:
        body = fields(c, request).get("body", b"")
        await seat.answer(request, body=body.upper())
    for i in range(20):
        check_answer(c, await order.answer(), f"CALL {i}".encode(),
                     f"the reply to call {i}")


@cluster_test("A hundred calls at once over a bad network", part="A", points=1,
              nodes=3, rule=CALLS)
async def many_at_once(c):
    """Two nodes call the third, 50 calls at once each, over links that delay
    and reorder frames and cut them into pieces."""
    await linked(c, 1, 3)
    await linked(c, 2, 3)
    await c.link("*", "*", jitter_ms=5, reorder=(0.3, 10), chunk=50)
    orders = [await begin_all(c, node, [
        ("RPC.CALL", 3, "echo", f"{node}/{i}") for i in range(50)])
        for node in (1, 2)]
    for node, order in zip((1, 2), orders):
        for i in range(50):
            check_answer(c, await order.answer(30), f"{node}/{i}".encode(),
                         f"the reply to call {i} of node {node}")


@peer_test("A reply that comes too late is dropped", part="A", points=3,
           ids=[1, 2], peers=[2], rule=CALLS,
           hint="When a call ends, for whatever reason, it leaves the table; "
                "a reply with an id that is not there is dropped.",
           about="call_ids_are_unique")
async def late_reply(c):
    """A call times out. While the next one waits, node 2 answers the first one,
    then a call that never was, then the second, twice: node 1 is paused, and
    finds both at once."""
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
    check_answer(c, reply, b"the answer to second",
                 "the second call gets its own reply",
                 hint=None if reply == b"the answer to first" else
                 "Compare the whole call id; a table's place may be another "
                 "call's by now. What comes behind a call's reply is dropped.")

    order = await begin(c, 1, "RPC.CALL", 2, "echo", "third")
    await seat.answer(await seat.asked(), body=b"the answer to third")
    check_answer(c, await order.answer(), b"the answer to third",
                 "the third call gets its own reply")
    check_answer(c, await c.cmd(1, "RPC.PENDING"), 0, "calls still pending")
