"""A leader keeps `write_rate` (handout/apps/kv/conclave_write_rate.h). The
scenarios run in the simulator, so their times are exact."""

import asyncio
import random
import unittest

from conclave import RespError, test
from conclave.common.resp import encode_command
from conclave.course import discover
from sim_world import ROOT, holds

discover.load_all(ROOT / "labs")

from conclave_lab_10_sharding.words import key_in  # noqa: E402

SLOW = 3
RATE = 40
LIMITED = {"write_rate": RATE, "pre_vote": 1}
COMMIT_MS = 150  # more than any request here takes without a limit
BUSY = "BUSY write_rate allows 40 writes per second"
COUNT = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
GROUPS = {1: [1, 2, 3], 2: [4, 5, 6]}


def is_busy(reply):
    return isinstance(reply, RespError) and reply.startswith(
        (BUSY, f"LOADING {BUSY}"))


def expect(c, is_true, expected, observed):
    c.check(is_true, expected=expected, observed=repr(observed))


async def pipeline(c, node, commands):
    """The replies, and the time until the last one."""
    client = await c.client(node)
    start = c.now_ms()
    await client.send(b"".join(encode_command(*words) for words in commands))
    replies = [await client.reply() for _ in commands]
    client.close()
    return replies, c.now_ms() - start


async def rested_leader(c, **which):
    leader, _ = await c.wait_for_leader(**which)
    await c.sleep(1500)
    return leader


async def saturate(c, leader, key):
    """Reserves the burst and the next second. For the time of one token, other
    writes are refused."""
    await c.sleep(2100)
    for _ in range(2):
        client = await c.client(leader)
        await client.send(encode_command("MSET", *[key, 1] * RATE))
    await c.sleep(1)


def random_writes(rng, key, size):
    """Commands that each add 1 to the key."""
    single = [("INCR", key), ("INCRBYFLOAT", key, 1),
              ("EVAL", COUNT, 1, key, 1)]
    if rng.random() < 0.3:
        return [("MULTI",), *[("INCR", key)] * min(size, 3), ("EXEC",)]
    return [rng.choice(single) if rng.random() < 0.1 else single[0]
            for _ in range(size)]


async def flood(c, node, key, until_ms, rng):
    """Returns how many writes were acknowledged."""
    written = 0
    while c.now_ms() < until_ms:
        commands = random_writes(rng, key, rng.choice((1, 1, 5, 60)))
        replies, took_ms = await pipeline(c, node, commands)
        expect(c, took_ms < 1000 + COMMIT_MS, "no long wait", took_ms)
        for reply in replies:
            if isinstance(reply, list):
                written += len(reply)
            elif not is_busy(reply) and reply not in (b"OK", b"QUEUED"):
                expect(c, not isinstance(reply, RespError), "a sum", reply)
                written += 1
        await c.sleep(rng.randrange(100))
    return written


async def read_promptly(c, node, key, until_ms):
    while c.now_ms() < until_ms:
        (reply,), took_ms = await pipeline(c, node, [("GET", key)])
        expect(c, not isinstance(reply, RespError) and took_ms < COMMIT_MS,
               "a prompt value", (reply, took_ms))
        await c.sleep(200)


async def check_flood(c, leader, keys):
    """A leader with a full bucket accepts its rate and its burst, no more and
    hardly less. It executes exactly the writes that it acknowledges."""
    rng, start = random.Random(c.seed), c.now_ms()
    _, *counts = await asyncio.gather(
        read_promptly(c, leader, keys[0], start + 3000),
        *(flood(c, leader, key, start + 3000, rng) for key in keys))
    most = RATE * (1 + (c.now_ms() - start) / 1000) + 3
    expect(c, RATE * 3 <= sum(counts) <= most, f"up to {most} writes", counts)
    stored = [int(await c.cmd(leader, "GET", key) or 0) for key in keys]
    expect(c, stored == counts, f"the counters {counts}", stored)


@test("Random writers share the rate", points=1, nodes=3, config=LIMITED)
async def shared(c):
    """Five clients send pipelines, scripts and transactions."""
    leader = await rested_leader(c)
    term = (await c.status(leader))["term"]
    await check_flood(c, leader, "abcde")
    expect(c, (await c.status(leader))["term"] == term, "no election", term)


@test("Pipelines take turns", points=1, nodes=3, config=LIMITED)
async def turns(c):
    """One SET arrives beside pipelines that exceed the node's limit of pending
    requests."""
    leader = await rested_leader(c)
    floods = asyncio.gather(*(
        pipeline(c, leader, [("SET", key, 1)] * 1000 + [("GET", "absent")])
        for key in "abcdefgh"))
    await read_promptly(c, leader, "a", c.now_ms() + 300)
    replies, took_ms = await pipeline(c, leader, [("SET", "single", 1)])
    expect(c, replies == [b"OK"] and took_ms < 400, "a prompt OK",
           (replies, took_ms))
    for replies, took_ms in await floods:
        expect(c, is_busy(replies[-2]) and replies[-1] is None
               and took_ms < 1000 + COMMIT_MS, "BUSY, and then nil",
               (replies[-2:], took_ms))


@test("Every kind of write is refused", points=1, nodes=3, config=LIMITED)
async def kinds(c):
    """Other clients have reserved every token of the next second."""
    leader = await rested_leader(c)
    session = await c.cmd(leader, "SESSION")
    await c.cmd(leader, "SET", "k0", 1)
    writes = [("SET", "k0", 2), ("DEL", "k0"), ("RENAME", "k0", "new"),
              ("EXPIRE", "k0", 1, "NX"), ("FLUSHALL",), ("SESSION",),
              ("REQ", session, 1, "INCR", "k0"), ("EVAL", COUNT, 1, "k0", 1)]
    for words in writes:
        await saturate(c, leader, "other")
        replies, took_ms = await pipeline(
            c, leader, [("GET", "k0"), words, ("GET", "k0")])
        expect(c, replies[::2] == [b"1", b"1"] and is_busy(replies[1])
               and took_ms < COMMIT_MS, f"only {words} is refused", replies)
    await saturate(c, leader, "other")
    replies, _ = await pipeline(c, leader, [
        ("MULTI",), ("GET", "k0"), ("EXEC",),
        ("MULTI",), ("DEL", "k0"), ("EXEC",), ("GET", "k0")])
    expect(c, replies[2] == [b"1"] and is_busy(replies[5])
           and replies[6] == b"1", "only the second EXEC is refused", replies)
    await saturate(c, leader, "other")
    line = await (await c.text(leader)).cmd("delete k0")
    expect(c, line == b"ERR_INTERNAL", "ERR_INTERNAL", line)
    moved = await c.cmd(leader % 3 + 1, "SET", "k0", 2)
    expect(c, str(moved).startswith("MOVED"), "a redirect", moved)
    await c.sleep(3000)
    retried = await c.cmd(leader, "REQ", session, 1, "INCR", "k0")
    expect(c, retried == 2, "the retry is executed once", retried)


@test("No request blocks other writers", points=1, nodes=3, config=LIMITED)
async def large(c):
    """One client repeats the largest requests, and some that are too large."""
    leader = await rested_leader(c)

    def transaction(size):
        return [("MULTI",), *[("SET", f"k{n}", 1) for n in range(size)],
                ("EXEC",)]

    for commands in transaction(RATE + 1), [("MSET", *["k0", 1] * 500)]:
        replies, took_ms = await pipeline(
            c, leader, [*commands, ("SET", "a", 1), ("GET", "k0")])
        expect(c, str(replies[-3]).startswith("TOOLARGE write_rate")
               and replies[-2:] == [b"OK", None] and took_ms < COMMIT_MS,
               "only the large request is refused", replies[-3:])

    async def repeat(commands, until_ms):
        results = []
        while c.now_ms() < until_ms:
            replies, took_ms = await pipeline(c, leader, commands)
            expect(c, took_ms < 2000 + COMMIT_MS, "no long wait", took_ms)
            results.append(not isinstance(replies[-1], RespError))
            await c.sleep(50)
        return results

    aborted = [("WATCH", "w"), ("SET", "w", 1), *transaction(RATE - 2)]
    for commands in transaction(RATE), aborted:
        until_ms = c.now_ms() + 6000
        greedy, modest = await asyncio.gather(
            repeat(commands, until_ms), repeat([("SET", "a", 1)], until_ms))
        expect(c, sum(greedy) >= 3 and sum(modest) >= 5, "both clients write",
               (greedy, modest))


@test("Small writes starve no large one", points=1, nodes=3, config=LIMITED)
async def in_order(c):
    """Thirty clients each send one SET at a time."""
    leader = await rested_leader(c)
    until_ms = c.now_ms() + 7000

    async def write():
        while c.now_ms() < until_ms:
            if is_busy(await c.cmd(leader, "SET", "a", 1, quiet=True)):
                await c.sleep(100)

    writers = asyncio.gather(*(write() for _ in range(30)))
    await c.sleep(2000)
    for _ in range(2):
        replies, took_ms = await pipeline(
            c, leader, [("MSET", *["b", 1] * (RATE // 2))])
        expect(c, replies == [b"OK"] and took_ms < 2000, "OK in its turn",
               (replies, took_ms))
        await c.sleep(500)
    await writers


@test("An election allows no burst", points=1, nodes=3, config=LIMITED)
async def election(c):
    """The leader hands over while a write waits for its token."""
    old = await rested_leader(c)
    await pipeline(c, old, [("MSET", *["a", 1] * RATE)])
    client = await c.client(old)
    await client.send(encode_command("MSET", *["a", 1] * (RATE // 2)))
    await c.sleep(1)
    waiting = asyncio.ensure_future(pipeline(c, old, [("INCR", "n")]))
    await c.sleep(50)
    start = c.now_ms()
    await c.terminate(old)
    (reply,), took_ms = await pipeline(c, old, [("GET", "a")])
    expect(c, took_ms < COMMIT_MS, "a prompt handover", (reply, took_ms))
    new, _ = await c.wait_for_leader(unlike=old)
    replies, _ = await pipeline(c, new, [("SET", "a", 2)] * 200)
    most = RATE * (c.now_ms() - start) / 1000 + 1
    expect(c, RATE <= replies.count(b"OK") <= min(most, RATE * 1.5),
           "a second of writes", replies.count(b"OK"))
    (reply,), _ = await waiting
    stored = await c.cmd(new, "GET", "n")
    expect(c, (stored == b"1") == (reply == 1), "a true reply",
           (reply, stored))
    await c.sleep(1500)
    await check_flood(c, new, "vwxyz")


async def two_groups(c):
    """The leaders. Group 2 serves shard 1, and group 1 the others."""
    first, _ = await c.wait_for_leader()
    second, _ = await c.wait_for_leader(group=2)
    moved = await c.cmd(first, "SHARD", "MOVE", 2, 1)
    expect(c, moved == b"OK", "OK", moved)
    await c.sleep(1500)
    return first, second


@test("Each group has its own rate", points=1, groups=GROUPS, config=LIMITED)
async def groups(c):
    """Both leaders are flooded, and a shard moves while one refuses writes."""
    first, second = await two_groups(c)
    keys = key_in(0), key_in(1)
    floods = await asyncio.gather(*(
        pipeline(c, leader, [("INCR", key)] * 200)
        for leader, key in zip((first, second), keys)))
    for replies, _ in floods:
        count = len([reply for reply in replies if not is_busy(reply)])
        expect(c, abs(count - 2 * RATE) <= 2, "two seconds of writes", count)
    await saturate(c, first, keys[0])
    replies, _ = await pipeline(c, first, [("INCR", key) for key in keys])
    expect(c, is_busy(replies[0]) and str(replies[1]).startswith("MOVED"),
           "BUSY and MOVED", replies)
    moved = await c.cmd(first, "SHARD", "MOVE", 2, 0)
    expect(c, moved == b"OK", "OK", moved)


@test("Transactions count where they write", points=1, groups=GROUPS,
      config=LIMITED)
async def coordinators(c):
    """Every node coordinates, and then one group has no tokens."""
    first, second = await two_groups(c)
    start = c.now_ms()

    async def write(node):
        words = "MSET", key_in(0, f"n{node}"), 1, key_in(1, f"n{node}"), 1
        count = 0
        while c.now_ms() < start + 2000:
            count += await c.cmd(node, *words) == b"OK"
        return count

    count = sum(await asyncio.gather(*map(write, c.ids)))
    most = RATE * (1 + (c.now_ms() - start) / 1000) + 1
    expect(c, 2 * RATE <= count <= most, f"up to {most} transactions", count)

    free, busy = key_in(0, "free"), key_in(1, "busy")
    for commands in ([("TXN", "TRANSFER", 1, free, busy)],
                     [("MULTI",), ("DEL", busy), ("EXEC",)],
                     [("MSET", *[free, 2] * RATE, *[busy, 2] * 20)] * 4):
        await saturate(c, second, busy)
        replies, _ = await pipeline(c, first % 3 + 1, commands)
        expect(c, all(is_busy(reply) or reply in (b"OK", b"QUEUED")
                      and words[0] in ("MULTI", "DEL")
                      for words, reply in zip(commands, replies)),
               "the writes are refused", replies)
    values = await c.cmd(first % 3 + 1, "MGET", free, busy)
    expect(c, values == [None, b"1"], "the read is served", values)
    replies, took_ms = await pipeline(c, first, [("SET", free, 3)])
    expect(c, replies == [b"OK"] and took_ms < COMMIT_MS,
           "group 1 has kept its tokens", (replies, took_ms))


class WriteRate(unittest.TestCase):
    def test_random_writers(self):
        holds(self, "kv", shared, range(1, 4))

    def test_one_group(self):
        for scenario in turns, kinds, large, in_order, election:
            holds(self, "kv", scenario, [1])

    def test_shards(self):
        holds(self, "sharding", groups, [1])

    def test_transactions(self):
        for scenario in groups, coordinators, large, in_order:
            holds(self, "transactions", scenario, [1])
