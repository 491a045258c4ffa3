"""Step checks, for the steps of the coordinator."""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import Cluster, check_prompt, harm
from conclave_lab_10_sharding.words import ask, key_in, says, word_of

from . import rules
from ._steps import check
from .messages import END, INQUIRE, PREPARE
from .words import (CUT_MS, SPREAD, WRITER, asked, at_rest, becomes, commit,
                    _entries, gets, _if_committed, sent, spread, transacting,
                    until_sent, votes_yes)

DEAD = 9901    # the writer of a coordinator that the test plays
_PLACE_MS = 700     # txn_queue.c: HOLD_MS + PLACE_MS
_MAY_WAIT = 1 << 63     # txn_entry.c: marks a claimed Prepare


@check("7a", "A transaction in one shard commits before its client is told")
async def one_shard(c: Cluster) -> None:
    """Node 4 runs two transactions at once. Then a transaction's End cannot
    reach its shard for a second."""
    keys = [key_in(SPREAD[0], name) for name in "abc"]
    await c.link(1, 4, delay_ms=100)
    await ask(c, 1, "DBSIZE")
    await c.sleep(1000)
    tasks = [transacting(c, 4, ["INCRBY", key, amount], ["GET", key])
             for amount, key in enumerate(keys[:2], 1)]
    for amount, task in enumerate(tasks, 1):
        await becomes(c, task, [amount, b"%d" % amount], c.spec.rule)
    count = len(sent(c, 4, PREPARE, SPREAD[0]))
    task = transacting(c, 4, ["INCR", keys[2]], ["INCR", keys[2]])
    await until_sent(c, 4, PREPARE, SPREAD[0], count)
    await c.cut_one_way(4, 1)
    await c.sleep(1000)
    c.check(not task.done(), observed="it has returned",
            expected="EXEC waits, because its End has not reached the shard",
            violates=harm.if_answered(task))
    await c.heal()
    await becomes(c, task, [1, 2], c.spec.rule)
    await gets(c, asked(c, 1, "MGET", *keys), "a read of the keys",
               [b"1", b"2", b"2"], c.spec.rule)


@check("7a", "Two coordinators use different IDs, and can be cancelled")
async def two_coordinators(c: Cluster) -> None:
    """Nodes 4 and 5 each start their first transaction. The votes are slow,
    and the coordinators' tokens fire before they arrive."""
    await ask(c, 1, "DBSIZE")
    await c.sleep(1000)
    await c.link(1, "*", delay_ms=400)
    stamps = []
    for node in 4, 5:
        keys = [key_in(SPREAD[0], f"{name}{node}-") for name in "ab"]
        fired_ms = c.now_ms() + 100
        reply = await ask(c, node, "TXN", "TRANSFER", 1, *keys, "WITHIN", 100)
        c.check(word_of(reply) == "LOST", observed=repr(reply), node=node,
                expected="a cancelled transaction returns LOST")
        check_prompt(c, fired_ms, "await_transaction")
        stamps += [step.stamp
                   for step in sent(c, node, PREPARE, SPREAD[0])[:1]]
    c.check(len(set(stamps)) == 2, observed=f"the IDs are {stamps}",
            expected="nodes 4 and 5 send Prepares with different IDs",
            violates="one_stamp" if len(stamps) == 2 else "")
    c.check(min(stamps)[0] >= 1, observed=f"the IDs are {stamps}",
            expected="the counter of each ID is at least 1")


async def _aborted_after_yes(c: Cluster, key: str) -> asyncio.Task[Any]:
    """Node 4 increments a key of group 2 twice. The test aborts that
    transaction while the Yes is in flight."""
    shard = SPREAD[1]
    await c.link(2, 4, delay_ms=200)
    task = transacting(c, 4, ["INCR", key], ["INCR", key])
    await until_sent(c, 4, PREPARE, shard)
    step = sent(c, 4, PREPARE, shard)[0]
    c.check(step.rest[0] == shard, observed=f"its `home` is {step.rest[0]}",
            expected=f"the Prepare names its only shard, {shard}, as `home`")
    await c.sleep(100)
    await says(c, 2, b"ABORTED", "TXN", "END", shard, *step.stamp, "ABORT",
               rule=c.spec.rule)
    return task


@check("7a", "A transaction succeeds only if its home shard reports a commit")
async def reads_the_outcome(c: Cluster) -> None:
    """Another node's End aborts the transaction first. For now, the
    coordinator may return TRANSACTED_LOST."""
    key = (await spread(c))[1]
    task = await _aborted_after_yes(c, key)
    await c.until(task.done, what="EXEC returns")
    value = await ask(c, 2, "TXN", "STORED", key)
    c.check(task.result() != [1, 2] or value == b"2", node=4,
            expected="EXEC succeeds only if the transaction has committed",
            observed=f"it returned [1, 2], but {key} is {value!r}",
            hint="The reply to an End is the outcome, whatever you asked for.",
            violates="one-store")


@check("7b", "A coordinator waits only for the home shard's End")
async def several_shards(c: Cluster) -> None:
    """The client lists the highest shard first. In a second transaction, the
    middle shard is unreachable for a long time after its Yes."""
    rule = c.spec.rule
    home, middle, last = keys = await spread(c)
    await becomes(c, transacting(
        c, 4, ["INCRBY", last, 30], ["INCRBY", home, 10],
        ["INCRBY", middle, 20], ["INCR", last]), [30, 10, 20, 31], rule)
    await _hold(c, keys, b"10", b"20", b"31")
    for shard in SPREAD:
        for entry in _entries(c, 4, PREPARE, shard):
            c.check(int.from_bytes(entry[1:9], "little") & _MAY_WAIT, node=4,
                    expected="the coroutine that called await_transaction "
                    "sends every Prepare",
                    observed=f"another coroutine prepared shard {shard}")
    await _without_middle(c, [["INCR", key] for key in keys], [11, 21, 32])
    await _hold(c, keys, b"11", b"21", b"32")


async def _without_middle(c: Cluster, commands: list[list[Any]], wanted: Any
                          ) -> None:
    """Runs a transaction whose middle shard is unreachable after its Yes."""
    await c.link(2, 4, delay_ms=100)
    count = len(sent(c, 4, PREPARE, SPREAD[1]))
    task = transacting(c, 4, *commands)
    await until_sent(c, 4, PREPARE, SPREAD[1], count)
    await c.cut_one_way(4, 2)
    await c.sleep(CUT_MS)
    c.check(task.done(), observed=f"it has not returned after {CUT_MS} ms",
            expected="EXEC returns although the middle shard is unreachable",
            hint="Tell the other shards in a separate coroutine.")
    await becomes(c, task, wanted, c.spec.rule)
    await c.heal()


async def _hold(c: Cluster, keys: list[str], *values: bytes | None) -> None:
    """Checks that the keys of groups 1 to 3 are free and have these values."""
    for group, (key, value) in enumerate(zip(keys, values), 1):
        with c.hint("A key stays locked until its shard gets the outcome."):
            await gets(c, asked(c, group, "GET", key),
                       f"GET {key} in shard {SPREAD[group - 1]}", value,
                       c.spec.rule)


@check("7c", "A refusal by any shard aborts the transaction in all shards")
async def refused_anywhere(c: Cluster) -> None:
    """Each of three shards in turn refuses a command, first after writes in
    all shards and then after reads. The home shard's replies are slow.
    Finally, the middle shard is unreachable when the last one refuses."""
    keys = await spread(c)
    words = [key_in(shard, "word") for shard in SPREAD]
    for group, word in enumerate(words, 1):
        await says(c, group, b"OK", "SET", word, "word")
    await c.link(1, 4, delay_ms=100)
    for other, word in ((a, b) for a in ("INCR", "GET") for b in words):
        task = transacting(c, 4, *([other, key] for key in keys),
                           ["INCR", word])
        await c.until(task.done, what="EXEC returns")
        c.check(word_of(task.result()) == "ERR", observed=repr(task.result()),
                expected="EXEC returns the error of INCR on a word",
                violates=_if_committed(task.result()))
        await _hold(c, keys, None, None, None)
    await _without_middle(c, [["INCR", keys[0]], ["INCR", keys[1]],
                              ["CAS", words[2], 0, "new"]], None)
    await _hold(c, keys, None, None, None)


@check("7d", "A transaction waits for a lock, and keeps its ID")
async def waits_for_locks(c: Cluster) -> None:
    """Another transaction holds a key in the last of three shards for six
    seconds, and commits. Meanwhile, the coordinator runs a third transaction.
    lock_ms is one hour."""
    keys = await spread(c)
    await becomes(c, transacting(c, 4, *(["INCR", key] for key in keys)),
                  [1, 1, 1], c.spec.rule)
    await at_rest(c, *keys)
    earlier = sent(c, 4, PREPARE, SPREAD[2])
    # This ID is just above the last one, and so below the node's next one.
    counter, writer = earlier[-1].stamp
    await votes_yes(c, SPREAD[2], counter, ["INCR", keys[2]],
                    writer=writer + 1)
    task = transacting(c, 4, *(["INCR", key] for key in keys))
    await c.sleep(6000)
    c.check(not task.done(), expected="EXEC waits for the lock",
            observed=f"it returned {task.done() and task.result()!r}")
    later = sent(c, 4, PREPARE, SPREAD[2])[len(earlier):]
    stamps = {step.stamp for step in later}
    c.check(len(stamps) == 1, expected="the waiting transaction keeps its ID",
            observed=f"the locked shard got Prepares with {len(stamps)} IDs")
    times_ms = [frame.time_us / 1000 for frame, step, _ in rules.sent(c)
                if step == later[0]] + [c.now_ms()]
    gap_ms = max(end - start for start, end in zip(times_ms, times_ms[1:]))
    c.check(gap_ms < _PLACE_MS, node=4,
            expected="the Prepare is sent again when await_lock returns",
            observed=f"node 4 did not send it for {gap_ms:.0f} ms",
            hint="Leave all waiting to await_lock. A transaction that sleeps "
            "loses its place in the shard's queue.")
    free = key_in(SPREAD[0] + 1)
    await becomes(c, transacting(c, 4, ["INCR", free], ["INCR", free]), [1, 2],
                  c.spec.rule)
    await c.sleep(_PLACE_MS)
    await commit(c, SPREAD[2], counter, writer=writer + 1)
    with c.hint("Another transaction ran on node 4 during the wait. Check "
                "that transactions share no buffer."):
        await becomes(c, task, [2, 2, 3], c.spec.rule)


@check("7d", "Each transaction waits in await_lock", lock_ms=1000)
async def in_await_lock(c: Cluster) -> None:
    """Three transactions at node 4 find different locks; two of them hold
    locks themselves. After lock_ms, await_lock sends Inquire, to ask whether a
    lock's holder is still claimed."""
    await spread(c)
    for turn, first in enumerate((SPREAD[0], SPREAD[0], SPREAD[1])):
        key = key_in(SPREAD[1], f"locked{turn}-")
        await votes_yes(c, SPREAD[1], 1, ["GET", key], writer=DEAD + turn)
        transacting(c, 4, ["GET", key_in(first, f"{turn}-")], ["INCR", key])
    await c.sleep(4000)
    holders = {frame.msg["writer"] for frame in c.frames if frame.msg and (
        frame.frm, frame.type, frame.method) == (4, "REQUEST", INQUIRE)}
    c.check(len(holders) >= 3, node=4,
            expected="await_lock asks about all 3 lock holders after lock_ms",
            observed=f"in four times lock_ms, it asked about {len(holders)}",
            hint="Call await_lock after every VOTE_LOCKED. Each transaction "
            "needs its own struct waiting, and keeps it between the calls.")


@check("7e", "Aborted reads and single-shard transactions are retried too")
async def every_abort_retried(c: Cluster) -> None:
    """A transaction in one shard is aborted after its Yes. Then a read of two
    shards is aborted between its Prepares, and both keys are written."""
    rule = c.spec.rule
    home, middle, last = await spread(c)
    with c.hint("Every transaction needs the home shard's commit, even if it "
                "has one shard or only reads. After an abort, start over."):
        await becomes(c, await _aborted_after_yes(c, middle), [1, 2], rule)
        await says(c, 2, b"2", "GET", middle, rule=rule)
        await c.cut_one_way(4, 3)
        task = transacting(c, 4, ["GET", home], ["GET", last])
        await until_sent(c, 4, PREPARE, SPREAD[2])
        await says(c, 1, b"ABORTED", "TXN", "END", SPREAD[0],
                   *sent(c, 4, PREPARE, SPREAD[2])[0].stamp, "ABORT")
        await says(c, 1, b"OK", "SET", home, "new")
        await says(c, 3, b"OK", "SET", last, "new")
        await c.heal()
        await becomes(c, task, [b"new", b"new"], rule)


@check("9", "A resolved lock gets the home shard's outcome", lock_ms=100)
async def follows_home(c: Cluster) -> None:
    """Two coordinators die with a lock in the home shard and in one other.
    The first transaction is undecided, and the second has committed at its
    home shard. A client finds each lock in the other shard."""
    await spread(c)
    home, other = SPREAD[:2]
    for counter, has_committed in (1, False), (2, True):
        keys = [key_in(shard, f"dead{counter}-") for shard in (home, other)]
        for shard, key in zip((home, other), keys):
            await votes_yes(c, shard, counter, ["SET", key, "new"], home=home)
        if has_committed:
            await commit(c, home, counter)
        fate = "committed" if has_committed else "undecided"
        c.note(f"the coordinator of {counter}.{WRITER} is dead; the "
               f"transaction is {fate} at its home shard, {home}")
        with c.hint("Ask the home shard to abort. Its reply is the outcome, "
                    "which may be a commit. Send that to the lock's shard."):
            for group, key in (2, keys[1]), (1, keys[0]):
                await gets(c, asked(c, group, "GET", key),
                           f"GET {key}, which the {fate} transaction "
                           f"{counter}.{WRITER} has set,",
                           b"new" if has_committed else None, c.spec.rule)


@check("10", "Nodes with high and low ids never share a transaction ID",
       groups={1: [1], 2: [5], 3: [15]}, about="one_stamp")
async def distinct_writers(c: Cluster) -> None:
    """Node 15 runs a transaction. Node 5 then runs one in each of three
    incarnations, all in the same shard."""
    for turn, node in enumerate((15, 5, 5, 5)):
        if turn > 1:
            await c.restart(node)
        key = key_in(0, f"{turn}-")
        await becomes(c, transacting(c, node, ["INCR", key], ["INCR", key]),
                      [1, 2], c.spec.rule)


@check("11", "The client does not wait for the Forget")
async def forget_not_awaited(c: Cluster) -> None:
    """A transaction's only shard becomes unreachable after it gets the End."""
    key = (await spread(c))[0]
    await c.link(1, 4, delay_ms=100)
    task = transacting(c, 4, ["INCR", key], ["INCR", key])
    await until_sent(c, 4, END, SPREAD[0])
    await c.cut_one_way(4, 1)
    await c.until(task.done, limit_s=5,
                  what="EXEC returns once the home shard has decided",
                  rule="labs/11-transactions/README.md, Task 7b",
                  hint="Send the Forget from a separate coroutine.")
    await becomes(c, task, [1, 2], c.spec.rule)
