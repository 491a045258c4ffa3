"""Transactions, part C: coordinators die, sleep, and come back."""

from __future__ import annotations

import itertools
from typing import List

from conclave import Failure, test
from conclave_lab_10_sharding.words import ALONE, key_in, says, word_of

from .messages import END, FORGET, PREPARE
from .words import (ENDS, FIVE, GONE, HELD, HIGH, SPREAD, abort, at_rest,
                    becomes, prepare, sent, spread, transact, transacting, until_sent)

# Whoever meets a lock waits for a tenth of a second.
BRIEF = {**ALONE, "lock_ms": 100}


def look(key: str) -> List[List[str]]:
    """Commands that read a key, and have to wait for its lock even where only reads,
    or only writes, do."""
    return [["GET", key], ["APPEND", key, ""]]


async def unlocked(c, others, keys):
    """A transaction that meets a dead coordinator's locks is answered. Else the test
    names the last lock: those before it may be that transaction's own."""
    try:
        await c.until(others.done, what="a transaction that meets its locks is "
                      "answered", rule=ENDS)
    except Failure:
        for shard, key in zip(SPREAD[::-1], keys[::-1]):
            reply = await prepare(c, shard, HIGH, ["GET", key])
            c.check(word_of(reply) != "LOCKED", rule=ENDS,
                    expected="whoever meets a dead coordinator's lock has it ended",
                    observed=f"after 20 s shard {shard} still says {reply}, which "
                    "is who holds it: counter, writer, shard, home",
                    hint="Each lock stays until its own shard is told what has "
                    "become of the transaction: committed, or aborted.")
        raise


@test("Wherever a coordinator dies, all of its transaction is done, or nothing",
      part="C", points=3, groups=FIVE, config=BRIEF, worlds=("sim",),
      needs="all_or_nothing", rule=ENDS,
      hint="Who knows what was decided, and for how long? See the table in the "
           "assignment.")
async def dies_anywhere(c):
    """It dies at its first, second, third, ... message, until it gets through. Each
    time others read the keys, which are new ones, and write them."""
    await spread(c)
    for count in itertools.count(1):
        keys = [key_in(shard, f"{count}-") for shard in SPREAD]
        # So that its stamps are above all others, and its way is always the same.
        await transact(c, 4, *(["SET", key, "old"] for key in keys))
        await c.sleep(50)
        await c.crash_at(4, "send", count)
        task = transacting(c, 4, *(["SET", key, "new"] for key in keys))
        await c.until(task.done, what="the coordinator dies, or gets through",
                      rule=ENDS)
        await c.sleep(50)     # what it does after its client has the answer
        died = not c.alive(4)
        others = transacting(c, 5, *sum(([["GET", key], ["APPEND", key, "er"]]
                                         for key in keys), []))
        await unlocked(c, others, keys)
        seen = others.result()
        values = seen[::2] if isinstance(seen, list) else seen
        c.check(values in ([b"old"] * 3, [b"new"] * 3), rule=ENDS,
                expected="three old values, or three new ones",
                observed=f"death {count}: {values!r}")
        c.check(task.result() == GONE or values == [b"new"] * 3, rule=ENDS,
                expected="what a client was told to be done is done",
                observed=f"death {count}: {values!r}")
        for group, key in enumerate(keys, 1):
            await says(c, group, values[0] + b"er", "GET", key, rule=ENDS)
        await c.restart(4)
        if not died:
            return f"{count - 1} deaths"


@test("A coordinator that was slow is told what has become of its transaction",
      part="C", points=2, groups=FIVE, config=BRIEF, worlds=("sim",),
      needs="all_or_nothing", rule=ENDS,
      hint="Whoever meets a lock asks home, and asks it to abort: only then does a "
           "coordinator that merely slept not commit later.")
async def slow_not_dead(c):
    """It sleeps after the last Prepare of three transactions, one of them in a single
    shard. At one node clients meet the locks of each one's last shard. The coordinator
    wakes up, and must do all of it."""
    first = await spread(c)
    pairs = [first[:2], [key_in(shard, "more") for shard in SPREAD[:2]],
             [key_in(SPREAD[1], name) for name in ("one", "two")]]
    for pair in pairs:
        await transact(c, 4, *(["SET", key, "1"] for key in pair))
    await at_rest(c, *first)
    await c.link(2, 4, delay_ms=50)
    tasks = [transacting(c, 4, *(["INCR", key] for key in pair)) for pair in pairs]
    await c.until(lambda: len(sent(c, 4, PREPARE, SPREAD[1])) >= 6, rule=ENDS,
                  what="all are prepared")
    await c.sleep(20)
    await c.pause(4)
    seen = [transacting(c, 5, *look(other)) for _, other in pairs]
    for one in seen:
        await becomes(c, one, [b"1", 1], rule=ENDS)
    await c.resume(4)
    for task, pair in zip(tasks, pairs):
        await becomes(c, task, [2, 2], rule=ENDS)
        await becomes(c, transacting(c, 5, *(["GET", key] for key in pair)),
                      [b"2", b"2"], rule=ENDS)


@test("A transaction whose coordinator asks home again is done once", part="C",
      points=2, groups=FIVE, config=BRIEF, worlds=("sim",),
      needs="all_or_nothing", rule=ENDS,
      hint="Home has committed, and its answer was lost. What does home remember of "
           "that, and until when?")
async def asked_again(c):
    """Home's answer to the End is lost. A client meets a lock at the second
    shard, and has the transaction ended there, once it can hear home again.
    The third hears of it from the coordinator. In the end home may forget it;
    and one that has no other shard."""
    home, other, _ = keys = await spread(c)
    await transact(c, 5, *(["SET", key, "1"] for key in keys))
    await at_rest(c, *keys)
    await c.link(3, 4, delay_ms=50)
    task = transacting(c, 4, *(["INCR", key] for key in keys))
    await until_sent(c, 4, PREPARE, SPREAD[2])
    await c.cut_one_way(1, 4)
    await c.until(lambda: any(step.rest[0] for step in sent(c, 4, END, SPREAD[0])),
                  rule=ENDS, what="node 4 sends home an End that commits")
    await c.link(1, 5, cut=1)
    others = transacting(c, 5, *look(other))
    await c.sleep(3000)
    await c.link(1, 5, cut=0)
    await becomes(c, others, [b"2", 1], rule=ENDS)
    await becomes(c, transacting(c, 5, *look(home)), [b"2", 1], rule=ENDS)
    await c.heal()
    await becomes(c, task, [2, 2, 2], rule=ENDS)
    await says(c, 5, [b"2"] * 3, "MGET", *keys, rule=ENDS,
               hint="Home alone decides. What does a shard answer that has "
               "forgotten the transaction, and who goes by that?")
    await until_sent(c, 4, FORGET, SPREAD[0])
    count = len(sent(c, 4, FORGET, SPREAD[0]))
    await becomes(c, transacting(c, 4, ["INCR", home], ["INCR", home]), [3, 4])
    await c.until(lambda: len(sent(c, 4, FORGET, SPREAD[0])) > count, rule=ENDS,
                  what="home is told to forget a transaction of its own shard alone")


@test("A coordinator that comes back is not taken for the dead one", part="C",
      points=2, groups=FIVE, config=HELD, worlds=("sim",),
      needs="all_or_nothing", about="one_stamp", rule=ENDS,
      hint="Its counters and its clock begin anew, and its old locks still stand. What "
           "tells a node's lives apart?")
async def same_node_again(c):
    """It dies once both shards are prepared. In its next life it writes other keys of
    the same shards. In both lives home tells it of a high stamp, to begin above."""
    home, other, _ = await spread(c)
    await abort(c, SPREAD[0], HIGH)
    again = [key_in(shard, "again") for shard in SPREAD[:2]]
    await c.link(2, 4, delay_ms=50)
    task = transacting(c, 4, ["SET", home, "old"], ["SET", other, "old"])
    await until_sent(c, 4, PREPARE, SPREAD[1])
    await c.sleep(20)
    await c.restart(4)
    await becomes(c, task, GONE, rule=ENDS)
    await becomes(c, transacting(c, 4, *(["SET", key, "new"] for key in again)),
                  [b"OK", b"OK"], rule=ENDS)
    await says(c, 5, [b"new", b"new"], "MGET", *again, rule=ENDS)
