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
import tempfile
import time
import unittest

from cluster_bench import Cluster, Connection, ask
from conclave.common import ports
from redis_oracle import redis, same
from redis_words import (
    BROKEN, Commands, as_array, as_line)
from sim_world import real_node

COUNT = int(os.environ.get("COMMANDS", 1500))
SEEDS = (int(os.environ["SEED"]),) if "SEED" in os.environ else (1, 2)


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
def stores():
    """A leader by itself and a Redis: their ports."""
    node = real_node()
    with tempfile.TemporaryDirectory() as folder, ports.claim(3) as block:
        where = pathlib.Path(folder)
        with redis(where, block.ports[2]), \
                Cluster(node, where, block.ports, 1) as ours:
            yield ours.clients[1], block.ports[2]


class Same(unittest.TestCase):
    def test_entries_of_command_have_the_fields_of_redis_7(self):
        if not shutil.which("redis-server"):
            self.skipTest("redis-server is not installed")

        def entries(port):
            with contextlib.closing(Connection(port)) as connection:
                connection.socket.sendall(b"COMMAND\r\n")
                return {entry[0][1]: entry
                        for _, entry in connection.reply()[1]}

        def key_search(entry):
            """The first key specification, from "begin_search" on."""
            return entry[8][1][0][1][-4:]

        with stores() as (our_port, their_port):
            ours, theirs = entries(our_port), entries(their_port)
        if len(theirs[b"get"]) < 10:
            self.skipTest("needs Redis 7")
        for name, entry in ours.items():
            self.assertEqual([kind for kind, _ in entry],
                             [kind for kind, _ in theirs[b"get"]], name)
        for name in b"get", b"set", b"del", b"mget", b"mset":
            self.assertEqual(key_search(ours[name]), key_search(theirs[name]))
        self.assertIn(("$", b"client|setname"),
                      [part[0] for _, part in ours[b"client"][9][1]])

    def test_subcommands_have_their_keys_where_redis_has_them(self):
        if not shutil.which("redis-server"):
            self.skipTest("redis-server is not installed")

        def key_positions(port):
            with contextlib.closing(Connection(port)) as connection:
                connection.socket.sendall(b"COMMAND\r\n")
                entries = [entry for _, entry in connection.reply()[1]]
            if len(entries[0]) < 10:
                self.skipTest("needs Redis 7")
            positions = {}
            for entry in entries:
                for _, part in entry[9][1]:
                    positions[part[0][1]] = part[3:6]
            return positions

        with stores() as (our_port, their_port):
            ours, theirs = key_positions(our_port), key_positions(their_port)
        self.assertIn(b"memory|usage", ours)
        for name in ours.keys() & theirs.keys():
            self.assertEqual(ours[name], theirs[name], name)

    def test_client_info_has_the_numbers_that_redis_py_requires(self):
        with tempfile.TemporaryDirectory() as folder, ports.claim(2) as block:
            with Cluster(real_node(), pathlib.Path(folder), block.ports,
                         1) as ours, \
                    contextlib.closing(Connection(ours.clients[1])) as client:
                client.socket.sendall(b"CLIENT INFO\r\n")
                line = client.reply()[1].decode()
        for name in ("id age idle db sub psub multi qbuf qbuf-free argv-mem "
                     "obl oll omem tot-mem").split():
            self.assertRegex(line, rf"(^| ){name}=-?\d+ ")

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
