"""The store answers as Redis does: the same random commands to a leader and to a
real Redis beside it, by two connections each, and no difference but those that
docs/running.md names.

    make test ARGS=redis_same                          3,000 commands
    COMMANDS=100000 SEED=7 make test ARGS=redis_same   a longer run
"""

import contextlib
import os
import pathlib
import random
import shutil
import socket
import subprocess
import tempfile
import time
import unittest

from cluster_bench import Cluster, ask
from conclave.common import ports
from kv_systems import wait_for
from redis_words import (
    BROKEN, Commands, as_array, as_line)
from sim_world import real_node

LIMIT_S = 600
COUNT = int(os.environ.get("COMMANDS", 1500))
SEEDS = (int(os.environ["SEED"]),) if "SEED" in os.environ else (1, 2)
OURS_SAYS = {   # docs/running.md names these
    b"ERR increment or decrement would overflow":
        b"ERR value is not an integer or out of range",
}
LONGEST_S = 2 ** 61 // 1000   # ours; that is 73 million years
TIMES = (b"ttl", b"pttl", b"expiretime", b"pexpiretime")


class Connection:
    """A client that keeps of each reply what kind it has."""

    def __init__(self, port):
        self.port = port
        self.open()

    def open(self):
        self.socket = socket.create_connection((ports.HOST, self.port), LIMIT_S)
        self.replies = self.socket.makefile("rb")

    def close(self):
        self.replies.close()
        self.socket.close()

    def reply(self):
        """(kind, what it holds)."""
        line = self.replies.readline()
        if not line:
            return "closed", None
        kind, rest = line[:1].decode(), line[1:-2]
        if kind in "$=" and rest != b"-1":
            return kind, self.replies.read(int(rest) + 2)[:-2]
        if kind in "*~%" and rest != b"-1":
            count = int(rest) * (2 if kind == "%" else 1)
            return kind, [self.reply() for _ in range(count)]
        return kind, int(rest) if kind == ":" else rest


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
        return kind, OURS_SAYS.get(value, value)
    return reply


def same(words, ours, theirs, elapsed_s):
    """Whether two replies to a command say the same. What is left of a key's time
    may differ by as much as the test has taken."""
    ours, theirs = plain(words, ours), plain(words, theirs)
    if words[0].lower() == b"dbsize" and theirs[0] == ":":
        return ours[1] <= theirs[1]   # it counts some whose time is over
    if words[0].lower() in TIMES and ours[0] == theirs[0] == ":" \
            and min(ours[1], theirs[1]) > 0:
        unit = 1000 if words[0].lower()[:1] == b"p" else 1
        return abs(ours[1] - theirs[1]) <= (elapsed_s + 1) * unit \
            or min(ours[1], theirs[1]) > LONGEST_S * unit
    return ours == theirs


class Pair:
    """A connection to each store; they are told the same."""

    def __init__(self, our_port, their_port):
        self.both = [Connection(our_port), Connection(their_port)]
        self.began_s = time.monotonic()
        self.queued = []       # commands since MULTI

    def tell(self, requests):
        """Sends (words, bytes) to both; yields (words, our reply, theirs) of those
        that differ."""
        data = b"".join(data for _, data in requests)
        for one in self.both:
            one.socket.sendall(data)
        for words, _ in requests:
            ours, theirs = (one.reply() for one in self.both)
            yield from self._compare(words, ours, theirs)

    def _compare(self, words, ours, theirs):
        elapsed_s = time.monotonic() - self.began_s
        name = words[0].lower()
        if name == b"exec" and ours[0] == theirs[0] == "*" \
                and ours[1:] != (b"-1",) and theirs[1:] != (b"-1",) \
                and len(ours[1]) == len(theirs[1]) == len(self.queued):
            for inner in zip(self.queued, ours[1], theirs[1]):
                if not same(*inner, elapsed_s):
                    yield inner
        elif not same(words, ours, theirs, elapsed_s):
            yield words, ours, theirs
        if theirs == ("+", b"QUEUED"):
            self.queued.append(words)
        elif name in (b"exec", b"discard", b"reset") \
                and theirs[1][:4] != b"ERR ":
            self.queued = []

    def tell_broken(self, data):
        """Sends what ends the connection to both, and connects again."""
        for one in self.both:
            one.socket.sendall(data)
        replies = [[one.reply(), one.reply()] for one in self.both]
        if replies[0] != replies[1]:
            yield (data,), *replies
        for one in self.both:
            one.close()
            one.open()
        self.queued = []

    def close(self):
        for one in self.both:
            one.close()


def differences(seed, count, known, *addresses):
    """Asks for so many commands; yields what is answered otherwise."""
    rng = random.Random(seed)
    commands = Commands(rng, known)
    with contextlib.ExitStack() as stack:
        pairs = [stack.enter_context(contextlib.closing(Pair(*addresses)))
                 for _ in range(2)]
        while count > 0:
            pair = rng.choice(pairs)
            if rng.random() < 0.02:
                yield from pair.tell_broken(rng.choice(BROKEN))
            batch = [words for _ in range(rng.choice((1, 3, 40)))
                     for words in commands.next()] + commands.next_alone()
            yield from pair.tell([
                (words, as_line(words, rng) if rng.random() < 0.1
                 else as_array(words)) for words in batch])
            count -= len(batch)


@contextlib.contextmanager
def redis(where, port):
    """A real one that keeps nothing and has one database, as the store has."""
    server = subprocess.Popen(
        ["redis-server", "--bind", ports.HOST, "--port", str(port), "--save", "",
         "--databases", "1", "--dir", str(where)], stdout=subprocess.DEVNULL)
    try:
        wait_for(server, port)
        yield
    finally:
        server.kill()
        server.wait()


@contextlib.contextmanager
def stores():
    """A leader by itself and a Redis: their ports."""
    node = real_node()
    with tempfile.TemporaryDirectory() as folder, ports.claim(3) as block:
        where = pathlib.Path(folder)
        with redis(where, block.ports[2]), \
                Cluster(node, where, block.ports, 1) as ours:
            yield ours.clients[1], block.ports[2]


class Same(unittest.TestCase):
    def test_random_commands(self):
        if not shutil.which("redis-server"):
            self.skipTest("redis-server is not installed")
        with stores() as (our_port, their_port):
            known = {word.lower() for word in ask(our_port, "COMMAND LIST")}
            for seed in SEEDS:
                for words, ours, theirs in differences(seed, COUNT, known,
                                                       our_port, their_port):
                    self.fail(f"seed {seed}: {words}: Conclave {ours}, Redis "
                              f"{theirs}")
