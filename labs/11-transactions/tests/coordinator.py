"""Transactions, part B: a coordinator that lives."""

from __future__ import annotations

import asyncio
import itertools

from conclave import test
from conclave_lab_10_sharding.words import (ALONE, ask, key_in, says,
                                            word_of)

from .messages import PREPARE
from .words import (CUT_MS, FIVE, HELD, HIGH, LAST, SHARD, SPREAD, WHOLE, abort, asked,
                    at_rest, becomes, gets, sent, spread, transact, transacting,
                    until_sent, votes_yes)


@test("Keys of three groups are written together, or not at all", part="B",
      points=1, groups=FIVE, config={**ALONE, "lock_ms": 2000}, needs="done",
      rule=WHOLE)
async def all_or_nothing(c):
    """The last of three commands is refused, and then it is not."""
    keys = await spread(c)
    for key in keys:
        await says(c, 1 + keys.index(key), b"OK", "SET", key, "1")
    version = (await ask(c, 3, "GETM", keys[2]))[1]
    await becomes(c, transacting(c, 4, ["INCR", keys[0]], ["INCR", keys[1]],
                                 ["CAS", keys[2], version + 1, "2"]), None)
    await says(c, 4, [b"1", b"1", b"1"], "MGET", *keys, rule=WHOLE)
    version = (await ask(c, 3, "GETM", keys[2]))[1]
    reply = await transact(c, 4, ["INCR", keys[0]], ["INCR", keys[1]],
                           ["CAS", keys[2], version, "2"])
    c.check(isinstance(reply, list) and reply[:2] == [2, 2], rule=WHOLE,
            expected="[2, 2, the new version]", observed=repr(reply))
    await says(c, 5, [b"2", b"2", b"2"], "MGET", *keys, rule=WHOLE)


@test("Home is prepared first, and decides before anybody hears of it",
      part="B", points=2, groups=FIVE, config={**ALONE, "lock_ms": 50},
      worlds=("sim",), needs="all_or_nothing", about="one_by_one", rule=WHOLE,
      hint="Whoever meets a lock asks home. What does home know by then?")
async def home_first(c):
    """What the coordinator sends to home takes 300 ms. Meanwhile a client meets a
    lock at another group. Then home cannot be reached once all have said yes; and
    then the next group cannot, for long, which keeps no client waiting, refused or not."""
    home, other, last = await spread(c)
    await c.link(4, 1, delay_ms=300)
    task = transacting(c, 4, ["INCR", home], ["INCR", other])
    for _ in range(10):
        await ask(c, 2, "GET", other)
        await c.sleep(60)
    await becomes(c, task, [1, 1])
    await says(c, 5, [b"1", b"1"], "MGET", home, other, rule=WHOLE)
    await c.link(4, 1, delay_ms=0)
    await c.link(2, 4, delay_ms=100)

    async def cut_off_when_prepared(node, *more):
        """A transaction whose coordinator then reaches that node no more."""
        await at_rest(c, home, other)
        count = len(sent(c, 4, PREPARE, SPREAD[1]))
        task = transacting(c, 4, ["INCR", home], ["INCR", other], *more)
        await until_sent(c, 4, PREPARE, SPREAD[1], count)
        await c.cut_one_way(4, node)
        return task

    task = await cut_off_when_prepared(1)
    await c.sleep(1000)
    c.check(not task.done(), rule=WHOLE,
            expected="no answer before home has decided",
            observed="EXEC was answered while home could not be reached")
    await c.heal()
    await becomes(c, task, [2, 2])
    await c.link(2, 4, delay_ms=100)
    await becomes(c, await cut_off_when_prepared(2, ["INCR", last]), [3, 3, 1])
    await c.sleep(CUT_MS)
    await c.heal()
    await c.link(2, 4, delay_ms=100)
    await becomes(c, await cut_off_when_prepared(2, ["CAS", last, 0, "no"]), None)


@test("A coordinator that gives up unlocks what it has locked, and begins above",
      part="B", points=1, groups=FIVE, config=HELD, worlds=("sim",),
      needs="all_or_nothing", rule=WHOLE,
      hint="All that have said Yes are told of an abort, too. VOTE_OLD says how high "
           "the next stamp has to be.")
async def begins_again(c):
    """Nobody ends another's transaction for an hour. The last of three shards refuses
    a command, after writes and after reads; then the second of a shard's commands is
    refused. Seven shards each know a higher stamp than the one before.
    Then a shard is locked for six seconds, by a transaction with a high stamp.
    Then somebody has home abort while the second of two shards prepares."""
    keys = await spread(c)
    await c.link("*", "*", delay_ms=5)
    for words in (["SET", "0"], ["GET"]):
        await becomes(c, transacting(c, 4, *([words[0], key, *words[1:]] for key in keys[:2]),
                                     ["CAS", keys[2], 1, "0"]), None)
        for group, key in enumerate(keys, 1):
            await gets(c, asked(c, group, "DEL", key),
                       f"DEL {key}, when EXEC has been refused,", 0, WHOLE)
    word = key_in(SPREAD[1], "word")
    await says(c, 2, b"OK", "SET", word, "word")
    reply = await transact(c, 4, ["INCR", keys[0]], ["SET", keys[1], "x"], ["INCR", word])
    c.check(word_of(reply) == "ERR", rule=WHOLE,
            expected="the answer of the command that was refused: it is no number",
            observed=repr(reply))
    for shard in range(1, SPREAD[1]):
        await abort(c, shard, shard * 10**14)
    await becomes(c, transacting(c, 4, *(["INCR", key_in(shard)]
                                         for shard in range(1, SPREAD[1]))), [1] * 7)
    await votes_yes(c, SPREAD[2], HIGH, ["SET", keys[2], "undone"], writer=LAST)
    task = transacting(c, 4, *(["APPEND", key, "a" * size]
                               for size, key in enumerate(keys, 1)))
    await c.sleep(6000)
    c.check(not task.done(), rule="labs/11-transactions/README.md, Task 7: if the vote is "
            "VOTE_LOCKED, call await_lock", observed="it has been answered",
            expected="the transaction waits for that lock: lock_ms is an hour",
            hint="Who holds locks may wait for more: see Task 8.")
    await abort(c, SPREAD[2], HIGH, writer=LAST)
    await becomes(c, task, [1, 2, 3])
    await at_rest(c, *keys)
    await c.link(2, 4, delay_ms=100)
    count = len(sent(c, 4, PREPARE, SPREAD[1]))
    task = transacting(c, 4, *(["APPEND", key, "b"] for key in keys[:2]))
    await until_sent(c, 4, PREPARE, SPREAD[1], count)
    stamp = sent(c, 4, PREPARE, SPREAD[1])[-1].stamp
    await says(c, 1, b"ABORTED", "TXN", "END", SPREAD[0], *stamp, "ABORT")
    await becomes(c, task, [2, 3])


@test("Those who lock the same keys in other orders all get on", part="B",
      points=2, groups=FIVE, config=HELD, worlds=("sim",), seeds=4,
      needs="all_or_nothing", about=("one_stamp", "one_by_one"), rule=WHOLE,
      hint="Nobody can wait in a circle if all lock in one order, whatever the "
           "client named first.")
async def both_ways(c):
    """Nobody ends another's transaction for an hour. Three clients, two of them at one
    node, add 1, 2 or 3 to three keys, each in another order. Messages overtake each other."""
    keys = await spread(c)
    await c.link("*", "*", delay_ms=1, jitter_ms=c.rng.randint(0, 8),
                 reorder="0.3,50")

    async def repeat(node, amount, *keys):
        for _ in range(6):
            reply = await transact(c, node, *(["INCRBY", key, amount]
                                              for key in keys))
            c.check(isinstance(reply, list) and len(set(reply)) == 1, rule=WHOLE,
                    expected="three equal numbers", observed=repr(reply))

    tasks = [asyncio.ensure_future(repeat(node, turn + 1, *keys[turn:], *keys[:turn]))
             for turn, node in enumerate((4, 4, 5))]
    await c.until(lambda: all(task.done() for task in tasks), rule=WHOLE,
                  what="all clients have done six transactions")
    for task in tasks:
        task.result()
    await says(c, 4, [b"36"] * 3, "MGET", *keys, rule=WHOLE)


@test("A transaction sees one moment", part="B", points=3, groups=FIVE,
      config={**ALONE, "lock_ms": 100}, worlds=("sim",), needs="all_or_nothing",
      rule=WHOLE, hint="What it has read, or has found unchanged, may change before it "
      "reads the rest: unless that is locked, and home has not aborted it meanwhile.")
async def one_moment(c):
    """It reads three keys, or watches two and reads the third. Its last Prepare is held
    back, while a client writes one of the first two, as soon as it has lost its
    patience, and then the third. At last a key that it watches is locked by a write that
    will be undone."""
    await spread(c)
    for turn, (watched, early) in enumerate(itertools.product((0, 2), (0, 1))):
        keys = [key_in(shard, f"{turn}-") for shard in SPREAD]
        await c.link(4, 3, delay_ms=0)
        await transact(c, 5, *(["SET", key, "old"] for key in keys))
        await at_rest(c, *keys)
        await c.link(4, 3, delay_ms=300)
        count = len(sent(c, 4, PREPARE, SPREAD[2]))
        reader = transacting(c, 4, *(["GET", key] for key in keys[watched:]),
                             watches=keys[:watched])
        await until_sent(c, 4, PREPARE, SPREAD[2], count)
        for at in (early, 2):
            await says(c, at + 1, b"OK", "SET", keys[at], "new")
        await c.until(reader.done, what="the reader is answered", rule=WHOLE)
        seen = reader.result()
        c.check(seen in (None, [b"old"]) if watched
                else seen[2] == b"old" or seen[early] == b"new", rule=WHOLE,
                expected="no third value that is newer than what was read, or found "
                "unchanged, before", observed=repr(seen))
    client = await c.client(4)
    for words in (["WATCH", keys[1]], ["MULTI"], ["SET", keys[0], "last"]):
        await client.cmd(*words)
    await votes_yes(c, SPREAD[1], HIGH, ["SET", keys[1], "undone"])
    await gets(c, asyncio.ensure_future(client.cmd("EXEC", timeout_s=600)), "EXEC", [b"OK"],
               SHARD, hint="The watched key has never changed. A Prepare that only "
               "compares a key meets its lock like any other.")
