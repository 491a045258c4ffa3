"""The requests of test_any_command.py, with the same variables, in harder
circumstances: 100,000 small keys and a full shard, three nodes per group, and
leader changes. With an odd seed, the nodes start with the previous kit and are
upgraded in a random order. A request that is refused must be refused by the
previous kit too.

    CPU_S=1200 make test ARGS=any_state
"""

import contextlib
import hashlib
import os

import test_any_command
from command_table import TAGS, shard_of
from full_run import IS_FULL
from previous_kit import previous_node
from store_nodes import SHARD_BYTES, Nodes, pipeline, size_of
from store_run import RECORD_BYTES, Run, as_writes, is_error, short

SLOW = 51

SPREAD_KEYS = 100_000
TAGGED_KEYS = 30_000   # more than fit in one shard
OK = "+", b"OK"


class LargeRun(Run):
    def __init__(self, *arguments, current, previous):
        super().__init__(*arguments)
        self.current = current     # this kit's program
        self.previous = previous   # a store of the previous kit
        self.old = [node for node, binary in self.nodes.binaries.items()
                    if binary != current]
        self.rng.shuffle(self.old)
        self.bulk = [[] for _ in range(16)]   # the loaded keys, by shard

    def play(self, steps):
        self.load_small_keys()
        super().play(steps)

    def load_small_keys(self):
        value = b"v" * self.rng.randrange(12)
        self.load(b"bulk", SPREAD_KEYS, value)
        self.load(self.rng.choice(TAGS) + b"bulk", TAGGED_KEYS, value)

    def load(self, prefix, count, value):
        """A new key is refused exactly if its shard has no space for it."""
        nodes = self.nodes
        slack = RECORD_BYTES if self.lab == "transactions" else 0
        by_shard = [[] for _ in range(16)]
        for key in (b"%s%05d" % (prefix, n) for n in range(count)):
            by_shard[shard_of(key)].append(key)
        size = size_of(key, value)
        for shard, keys in enumerate(by_shard):
            free = SHARD_BYTES - nodes.shard_sizes[shard] \
                if nodes.is_sharded else count * size + slack
            replies = pipeline(nodes.connection(nodes.owners[shard]),
                               [(b"set", key, value) for key in keys])
            stored = [key for key, one in zip(keys, replies) if one == OK]
            self.test.assertLessEqual({text[:3] for _, text in replies},
                                      {b"OK", b"OOM"})
            self.test.assertTrue(
                min(len(keys), (free - slack) // size) <= len(stored)
                <= free // size, f"{len(stored)} keys in {free} free bytes")
            self.bulk[shard] += stored
            nodes.shard_sizes[shard] += size * len(stored)

    def ask_bulk(self, name):
        for shard, keys in enumerate(self.bulk):
            yield from pipeline(
                self.nodes.connection(self.nodes.owners[shard]),
                [(name, *keys[at:at + 1000])
                 for at in range(0, len(keys), 1000)])

    def whole_state(self):
        replies = repr(list(self.ask_bulk(b"mget"))).encode()
        return {**super().whole_state(),
                "bulk": hashlib.sha1(replies).hexdigest()}

    def step(self):
        chance = self.rng.random()
        if chance < 0.01:
            self.step_elect()
        elif chance < 0.075 and self.old:
            self.step_upgrade()
        elif chance < 0.15 and self.nodes.is_sharded:
            self.step_at_the_limit()
        else:
            super().step()

    def step_elect(self):
        nodes, state = self.nodes, self.whole_state()
        node = self.rng.choice([one for one in nodes.binaries
                                if one not in nodes.leaders.values()])
        if self.rng.random() < 0.3:
            nodes.ask(nodes.group_of(node), b"snapshot")
        self.recent.append(f"node {node} is elected")
        nodes.elect(node)
        self.test.assertEqual(self.whole_state(), state, "a new leader")

    def step_upgrade(self):
        nodes, node = self.nodes, self.old.pop()
        self.recent.append(f"node {node} is upgraded")
        self.test.assertEqual(nodes.exits(), [])
        nodes.restart(node, self.current)

    def step_at_the_limit(self):
        """Sends usual requests to a shard that has a few bytes left."""
        nodes, tag = self.nodes, self.rng.choice(TAGS)
        for key in tag + b"fill0", tag + b"fill1":
            free = SHARD_BYTES - nodes.shard_sizes[shard_of(tag)] \
                - self.rng.randrange(70)
            self.execute(nodes.owner(tag), [self.request(
                b"append", key, bytes(max(0, min(free, 450_000))))])
        for _ in range(10):
            self.generator.tag = tag
            request = self.generator.draw(
                self.rng.choice(self.generator.keyed), 0.1)
            self.execute(nodes.owner(tag), [request])

    def check_refusal(self, node, requests, reply, before):
        super().check_refusal(node, requests, reply, before)
        if not is_error(reply) or reply[1].startswith(b"OOM") or not all(
                self.is_comparable(one) and not one.breaks_protocol
                for one in requests):
            return
        old = self.previous
        for shard, group in enumerate(self.nodes.owners):
            if old.owners[shard] != group:
                old.move(group, [shard])
        is_loaded = all(old.ask(old.owner(words[1]), *words) == OK
                        for words in as_writes(before))
        commands = [one.words for one in requests]
        if len(requests) > 1 or reply[1].startswith(b"EXECABORT"):
            commands = [[b"multi"], *commands, [b"exec"]]
        theirs = pipeline(old.connection(node), commands)[-1]
        parts = theirs[1] if isinstance(theirs[1], list) else [theirs]
        self.test.assertTrue(
            not is_loaded or theirs == ("*", b"-1")
            or any(map(is_error, parts)),
            f"the store replied {reply}, the previous kit {short(theirs)}")
        for key in old.read([*before, *(key for one in requests
                                        for key in one.keys)]):
            old.ask(old.owner(key), b"del", key)

    def check_keys_survive(self):
        while self.old:
            self.step_upgrade()
        super().check_keys_survive()

    def check_keys_can_be_deleted(self):
        self.test.assertEqual({kind for kind, _ in self.ask_bulk(b"del")},
                              {":"})
        super().check_keys_can_be_deleted()


class AnyState(test_any_command.AnyCommand):
    group_size = 3
    if not (IS_FULL or "CPU_S" in os.environ):
        labs = ["transactions"]  # Its node contains the other two.

    def setUp(self):
        self.previous = {lab: previous_node(lab) for lab in self.labs}

    @contextlib.contextmanager
    def started_run(self, lab, seed, nodes, oracle):
        current = nodes.binaries[1]
        if seed % 2:
            nodes.binaries = dict.fromkeys(nodes.binaries, self.previous[lab])
        with Nodes(self.previous[lab], nodes.where / "previous",
                   len(nodes.leaders)) as previous:
            nodes.start()
            previous.start()
            yield LargeRun(self, lab, seed, nodes, oracle, current=current,
                           previous=previous)
