"""Lab 1, part A: tasks 1 and 2, which come before the first complete call."""

from __future__ import annotations

from typing import Any, Sequence

from conclave import TYPES, Cluster, encode_frame, frames_text, test

from .words import (CALM, FRAMES, MANY, around, expecting, linked, peer_test,
                    short)

HEADER_BYTES = 16
MAX_PAYLOAD = 1 << 20
BAD_HEADERS = {
    "a length of 11": (11).to_bytes(4, "little") + encode_frame("PING")[4:],
    "a length one byte above the limit":
        (13 + MAX_PAYLOAD).to_bytes(4, "little") + encode_frame("PING")[4:],
    "the wrong magic byte": encode_frame("PING").replace(b"\xc5", b"\xc4"),
    "the unknown type 0": encode_frame(0),
    "the unknown type 6 and a payload that has not arrived":
        encode_frame(6, payload=bytes(1000))[:HEADER_BYTES],
}


def _named(results: Any) -> str:
    """Shows the results of frame_next, with the names of the frames' types."""
    return frames_text(results) if isinstance(results, list) \
        else short(results)


async def check_read(c: Cluster, chunks: Sequence[bytes], wanted: list[Any],
                     what: str, hint: str | None = None) -> None:
    """Passes chunks to frame_next, and compares the results."""
    found = await c.cmd(1, "FRAME.READ", *chunks)
    c.check(found == wanted, observed=f"frame_next returned {_named(found)}",
            expected=f"for {what}, frame_next returns {_named(wanted)}",
            hint=hint)


async def _check_header(c: Cluster, kind: int, method: int, call_id: int,
                        payload: bytes) -> None:
    wanted = encode_frame(kind, method, call_id, payload)[:HEADER_BYTES]
    found = await c.cmd(1, "FRAME.HEADER", kind, method, call_id,
                        len(payload))
    shown = found.hex(" ") if isinstance(found, bytes) else short(found)
    c.check(found == wanted, observed="frame_put_header appended "
                                      f"{shown or 'nothing'}",
            expected=f"for FRAME_{TYPES[kind]}, method {method}, call id "
                     f"{call_id} and a payload of {len(payload)} bytes, "
                     f"frame_put_header appends {wanted.hex(' ')}")


@test("frame_put_header and frame_next encode and decode frames", part="A",
      points=1, nodes=1, config=CALM, rule=FRAMES,
      hint="Integers are little-endian, and the length field does not count "
           "its own 4 bytes. Keep an incomplete frame in the reader.")
async def frame_codec(c: Cluster) -> None:
    """The test calls frame_put_header and frame_next directly, without a
    network. Three frames are decoded from chunks of several sizes, and invalid
    headers are rejected."""
    frames: list[Any] = [
        [1, 32, MANY + c.rng.randint(1, 99), b"hello"],
        [4, 0, c.rng.randint(1, 99), b""],
        [2, c.rng.randint(256, 999), 7, b"bye" * c.rng.randint(1, 3)]]
    for frame in frames:
        await _check_header(c, *frame)

    stream = b"".join(encode_frame(*frame) for frame in frames)
    for size in len(stream), 1, 7, 19:
        await check_read(
            c, [stream[at:at + size] for at in range(0, len(stream), size)],
            frames, f"three frames in chunks of {size} bytes")
    # Here, no later byte can flush out a frame that is held back.
    for frame in frames:
        data = encode_frame(*frame)
        for at in 1, HEADER_BYTES - 1, len(data) - 1:
            await check_read(
                c, [data[:at], data[at:]], [frame],
                f"a frame with {len(frame[3])} bytes of payload that is split "
                f"after byte {at} of {len(data)}",
                "Return a frame as soon as its last byte has arrived, even if "
                "no input remains.")
    for what, header in BAD_HEADERS.items():
        for chunks in [header], [header[:5], header[5:]]:
            await check_read(c, chunks, [b"BAD_BYTES"],
                             f"a header with {what}")


@peer_test("A node dials its peers, answers PING, and redials", part="A",
           points=1, ids=[1, 2, 3], peers=[2, 3], needs=(),
           rule="labs/1-rpc/link.h",
           hint="Keep one struct link per stream. Pass the bytes from "
                "rpc_stream_bytes to frame_next, and answer a PING on the "
                "link that the PING arrived on.")
async def dials_peers(c: Cluster) -> None:
    """Node 1 must dial nodes 2 and 3 and answer their PINGs. The test then
    resets each stream that node 1 dialled, and node 1 must dial again."""
    for seat in await around(c, 1, 2, 3):
        for _ in range(2):
            call_id = c.rng.randint(1, 999)
            await seat.ask_on.send("PING", 0, call_id)
            with expecting(f"node 1 answers node {seat.id}'s PING"):
                frame = await seat.ask_on.recv(10)
            c.check((frame.type, frame.call_id) == ("PONG", call_id),
                    expected=f"a PONG with call id {call_id}",
                    observed=f"{frame.type} with call id {frame.call_id}")
        seat.asked_on.reset()
        seat.asked_on = await seat.peer.accept(1, 10)
        await linked(c, 1, seat.id)
