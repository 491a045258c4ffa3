"""Requests at the store's size limits, on a simulated cluster of three nodes,
with or without a second client that keeps writing."""

import hashlib

from command_table import MAX_ARGUMENTS, MAX_KEY
from redis_words import as_array
from sim_world import World

MAX_VALUE = 512 << 10
MAX_ENTRY = (1 << 20) - 32 - 40 - 12  # MAX_COMMAND_BYTES
LONG_KEYS = [(b"%d" % at).ljust(MAX_KEY, b"k")
             for at in range(MAX_ARGUMENTS - 1)]
FITTING_KEYS = (MAX_ENTRY - 13 - 4) // (2 + MAX_KEY)  # of one command
DELAY_MS = 10  # of each link, so that writes arrive while a read waits
WRITE_EVERY_MS = 2
END = b"the end"


def large_reads():
    """Reads whose keys fit into no log entry. Each has a title, and the
    requests of one connection."""
    for name in b"mget", b"exists", b"touch":
        yield f"oversized {name.decode()}", [[name, *LONG_KEYS]]


def at_size_limits():
    yield from large_reads()
    gets = [[b"get", key] for key in LONG_KEYS]
    yield "oversized watch", [[b"watch", *LONG_KEYS], [b"unwatch"]]
    yield "oversized transaction", [[b"multi"], *gets, [b"exec"]]
    yield "long pipeline", gets
    for name in b"mget", b"exists", b"del", b"unlink":
        yield f"largest {name.decode()}", [[name, *LONG_KEYS[:FITTING_KEYS]]]
    for name in b"del", b"unlink":
        yield f"refused {name.decode()}", [
            [name, *LONG_KEYS[:FITTING_KEYS + 1]]]
    # The head has 13 bytes, and each SET adds 11 to its value.
    rest = MAX_ENTRY - 13 - 2 * 11 - MAX_VALUE
    for name in b"msetnx", b"mset":
        for more in 1, 0:
            yield f"{name.decode()} of the limit + {more}", [
                [name, b"a", bytes(MAX_VALUE), b"b", bytes(rest + more)]]
    for more in 1, 0:
        for request in ([b"set", b"a", bytes(MAX_VALUE + more)],
                        [b"getset", b"a", bytes(MAX_VALUE + more)],
                        [b"append", b"a", bytes(more)],
                        [b"setrange", b"a", b"%d" % (MAX_VALUE - 1 + more),
                         b"v"],
                        [b"get", bytes(MAX_KEY + more)]):
            yield f"{request[0].decode()} of the limit + {more}", [request]
    for count in 15, 17:  # A reply has at most 8 MB.
        yield f"mget of {count} values", [[b"mget", *[b"a"] * count]]
        yield f"transaction of {count} values", [
            [b"multi"], *[[b"get", b"a"]] * count, [b"exec"]]
    yield "copy and rename", [[b"copy", b"a", b"c"], [b"rename", b"c", b"d"]]


def _exchange(world, reader, writer, requests):
    """The replies, and the bytes that the writer has received meanwhile."""
    world.run(10 * DELAY_MS)  # The writes of the last case finish.
    world("send", reader,
          b"".join(map(as_array, [*requests, [b"echo", END]])).hex())
    received = {reader: bytearray(), writer: bytearray()}
    deadline_us = world.now_us + 30_000_000
    while not received[reader].endswith(END + b"\r\n"):
        assert world.now_us < deadline_us, bytes(received[reader][:200])
        if writer:
            world("send", writer, as_array([b"set", b"other", b"1"]).hex())
        world.run(WRITE_EVERY_MS)
        for _, _, client, data in world.of("C"):
            received[client] += bytes.fromhex(data)
        world.lines.clear()
    return bytes(received[reader]), bytes(received[writer])


def replies(simulator, cases, has_writer):
    """Each title's replies: their start, and a digest of the whole."""
    world = World(*simulator, nodes=3)
    try:
        for node in 1, 2, 3:
            world("start", node)
        world("link", "*", "*", f"delay_ms={DELAY_MS}")
        world.run(5000)
        leader, = [node for node in (1, 2, 3)
                   if world.ask(node, "set", "other", 1) == "OK"]
        reader, writer = (world("connect", leader, "resp")[0] for _ in "ab")
        world.lines.clear()
        found, written = {}, b""
        for title, requests in cases:
            reply, more = _exchange(world, reader, has_writer and writer,
                                    requests)
            found[title] = reply[:60], hashlib.sha256(reply).hexdigest()
            written += more
        assert set(written.split()) == ({b"+OK"} if has_writer else set())
        return found
    finally:
        world.close()
