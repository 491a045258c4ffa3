"""Runs a real Redis, and compares its replies with those of the store."""

import contextlib
import subprocess

from conclave.common import ports
from kv_systems import wait_for

OURS_SAYS = {   # docs/running.md names these
    b"ERR increment or decrement would overflow":
        b"ERR value is not an integer or out of range",
}
LONGEST_S = 2 ** 61 // 1000   # ours; that is 73 million years
TIMES = (b"ttl", b"pttl", b"expiretime", b"pexpiretime")


def plain(words, reply):
    """A reply without what is each store's own affair."""
    name, (kind, value) = words[0].lower(), reply
    if name == b"keys" and kind == "*":
        return kind, sorted(value)
    if name == b"scan" and kind == "*":
        return kind, [value[0], sorted(value[1][1])]
    if name in (b"randomkey", b"object") and kind == "$":
        return kind, value is None
    if name == b"hello" and kind in "*%":
        return kind, value[4:6]
    if kind == "-":
        return kind, OURS_SAYS.get(value, value)[:200]   # we quote less
    return reply


def same(words, ours, theirs, elapsed_s):
    """Whether two replies to a command say the same. A TTL may differ by as
    much as the test has taken."""
    ours, theirs = plain(words, ours), plain(words, theirs)
    if words[0].lower() == b"dbsize" and theirs[0] == ":":
        return ours[1] <= theirs[1]   # it counts some whose time is over
    if words[0].lower() in TIMES and ours[0] == theirs[0] == ":" \
            and min(ours[1], theirs[1]) > 0:
        unit = 1000 if words[0].lower()[:1] == b"p" else 1
        return abs(ours[1] - theirs[1]) <= (elapsed_s + 1) * unit \
            or min(ours[1], theirs[1]) > LONGEST_S * unit
    return ours == theirs


@contextlib.contextmanager
def redis(where, port):
    """A real one that keeps nothing and has one database, as the store has."""
    server = subprocess.Popen(
        ["redis-server", "--bind", ports.HOST, "--port", str(port),
         "--save", "", "--databases", "1", "--dir", str(where)],
        stdout=subprocess.DEVNULL)
    try:
        wait_for(server, port)
        yield
    finally:
        server.kill()
        server.wait()
