"""Checks without points, for steps whose graded tests need later code."""

from __future__ import annotations

from typing import Any, Callable, Dict, List, Optional, Tuple

from conclave import Cluster, test
from conclave.language._durations import (WIDTH_HINT, check_prompt,
                                          long_durations_ms, suspend)
from conclave_lab_10_sharding.words import HOUR_MS, ask, key_in, says, word_of

from .messages import END, PREPARE
from .words import (CUT_MS, FIVE, HELD, SPREAD, WRITER, abort, asked, at_rest,
                    becomes, commit, end, gets, prepare, sent, spread,
                    transacting, until_sent, vote_text, votes, votes_yes)

_NOT_A_NUMBER = 6   # kv.h, enum kv_kind


def _step(task: str, title: str, **config: int) -> Callable[[Any], Any]:
    is_participant = task < "7"
    return test(title, part="A" if is_participant else "B", points=0,
                graded=False, groups={1: [1]} if is_participant else FIVE,
                config={**HELD, **config}, worlds=("sim",),
                rule=f"labs/11-transactions/README.md, Task {task}")


async def _replies(c: Cluster, wanted: List[Any], counter: int,
                   *commands: List[Any], home: int = 3) -> None:
    reply = await prepare(c, 3, counter, *commands, home=home)
    c.check(reply == wanted, observed=f"it returned {vote_text(reply)}",
            expected=f"the Prepare of transaction {counter} returns Yes with "
            f"the replies {wanted!r}")


@_step("1", "A Yes carries the replies, and its transaction can commit")
async def yes_with_replies(c: Cluster) -> None:
    """Two transactions on different keys are prepared, and commit in the
    opposite order. A key that the second one compared expires before its
    End."""
    count, brief, other = (key_in(3, name) for name in ("n", "brief", "other"))
    await says(c, 1, b"OK", "SET", brief, "old", "PX", 2000)
    version = (await ask(c, 1, "GETM", brief))[1]
    await _replies(c, [1, 2, b"2"], 1, ["INCR", count], ["INCR", count],
                   ["GET", count])
    await votes_yes(c, 3, 2, ["CAS", brief, version, "new"],
                    ["SET", other, "new"])
    await c.sleep(3000)
    with c.hint("Check every condition before the vote, and none at the End."):
        await commit(c, 3, 2)
        await says(c, 1, b"new", "GET", other, rule=c.spec.rule)
    await commit(c, 3, 1)
    await says(c, 1, b"2", "GET", count, rule=c.spec.rule)


@_step("2a", "An abort restores each key's value, version and expiry")
async def abort_restores(c: Cluster) -> None:
    """A transaction changes keys that are missing, empty, long or about to
    expire, and one key twice. Another key is written before it aborts."""
    rule = c.spec.rule
    name = f"{{{key_in(3)}}}".__add__
    life_ms = 3000 * HOUR_MS    # more than 32 bits
    old: Dict[str, Tuple[bytes, Optional[int]]] = {
        "twice": (b"a\0b", None), "twice-too": (b"", None),
        "long": (b"x" * 70_000, None), "deleted": (b"old", None),
        "lasting": (b"old", life_ms), "brief": (b"old", 1500)}
    before = {}
    with c.story.quiet():
        for key, (value, ttl_ms) in old.items():
            await ask(c, 1, "SET", name(key), value,
                      *(("PX", ttl_ms) if ttl_ms else ()))
            before[key] = (await ask(c, 1, "GETM", name(key)))[:2]
    c.note("these keys exist: " + ", ".join(map(name, old)))
    await votes_yes(
        c, 3, 1, ["APPEND", name("twice"), "1"],
        ["APPEND", name("twice"), "2"], ["DEL", name("long"), name("deleted")],
        ["SET", name("twice-too"), "new", "PX", HOUR_MS],
        *(["SET", name(key), "new"]
          for key in ("missing", "lasting", "brief")))
    await c.sleep(2000)
    await says(c, 1, b"OK", "SET", key_in(4), "x")
    highest = (await ask(c, 1, "GETM", key_in(4)))[1]
    await abort(c, 3, 1)
    await says(c, 1, None, "GET", name("missing"), rule=rule,
               hint="Delete a key that did not exist before the transaction.")
    await says(c, 1, None, "GET", name("brief"), rule=rule,
               hint="This key's expiry passed before the abort.")
    del old["brief"]
    for key, (_, ttl_ms) in old.items():
        after = await ask(c, 1, "GETM", name(key))
        c.check(isinstance(after, list) and after[:2] == before[key],
                expected=f"{name(key)} has its old {_pair_text(before[key])}",
                observed=f"it has the {_pair_text(after)}"
                if isinstance(after, list) else f"GETM returned {after!r}")
        left_ms = await ask(c, 1, "PTTL", name(key))
        c.check(2000 <= ttl_ms - left_ms < 10_000 if ttl_ms else left_ms == -1,
                expected=f"{name(key)} expires " + (
                    f"in at most {ttl_ms - 2000} ms, and not much earlier"
                    if ttl_ms else "never (-1)"),
                observed=f"PTTL returned {left_ms}")
    await says(c, 1, b"OK", "SET", key_in(4), "y")
    version = (await ask(c, 1, "GETM", key_in(4)))[1]
    c.check(version > highest, observed=f"it got version {version}",
            expected=f"the next write gets a version above {highest}",
            hint="An abort restores the versions of its keys, but not "
            "last_version.")


@_step("2a", "A key expires during a transaction of an hour")
async def late_abort(c: Cluster) -> None:
    """A transaction overwrites a key that has a minute left."""
    key = key_in(3)
    for counter, duration_ms in enumerate(long_durations_ms(c), 1):
        await says(c, 1, b"OK", "SET", key, "old", "EX", 60)
        await votes_yes(c, 3, counter, ["SET", key, "new"])
        await suspend(c, 1, duration_ms)
        await says(c, 1, b"OK", "SET", key_in(4), "x")
        await abort(c, 3, counter)
        await says(c, 1, None, "GET", key, rule=c.spec.rule, hint=WIDTH_HINT)


def _pair_text(pair: List[Any]) -> str:
    value, version = pair[:2]
    shown = repr(value) if len(value) < 20 else f"of {len(value)} bytes"
    return f"value {shown} and version {version}"


@_step("2b", "A refusal carries only the refused command's reply")
async def refusal_alone(c: Cluster) -> None:
    """The second of three commands increments a word."""
    first, word, last = (key_in(3, one) for one in ("first", "word", "last"))
    await says(c, 1, b"OK", "SET", word, "word")
    reply = await prepare(c, 3, 1, ["SET", first, "new"], ["INCR", word],
                          ["SET", last, "new"])
    c.check(str(reply).startswith(f"REFUSED {_NOT_A_NUMBER} "),
            expected="the vote is VOTE_REFUSED, followed by INCR's reply, "
            f"whose kind is KV_NOT_A_NUMBER ({_NOT_A_NUMBER})",
            observed="the vote is followed by a reply of kind "
            + str(reply).split()[1] if word_of(reply) == "REFUSED"
            else f"the Prepare returned {vote_text(reply)}")
    await gets(c, asked(c, 1, "MGET", first, last), "a read of the other keys",
               [None, None], c.spec.rule)


@_step("3", "A transaction locks exactly the keys that it names",
       lock_ms=100)
async def exact_locks(c: Cluster) -> None:
    """A transaction reads one missing key and writes another. The node
    restarts, and two seconds pass. Other transactions then use those keys, and
    keys that begin in the same way."""
    name = f"{{{key_in(3)}}}".__add__
    await votes_yes(c, 3, 1, ["GET", name("ab")], ["SETNX", name("c"), "x"],
                    home=2)
    await c.restart(1)
    await ask(c, 1, "DBSIZE")
    await c.sleep(2000)
    with c.hint("A lock lasts until its End. The vote gives the holder's ID, "
                "shard and home shard."):
        for counter, command in enumerate((
                ["SET", name("ab"), "x"], ["SETNX", name("c"), "y"],
                ["MGET", name("free"), name("ab")]), 2):
            await votes(c, "LOCKED 1 7 3 2", 3, counter, ["GET", name("free")],
                        command)
    with c.hint("Compare whole keys, and lock nothing after VOTE_LOCKED."):
        await votes_yes(c, 3, 5, *(["SET", name(key), "x"]
                                   for key in ("a", "abc", "free")))
    await abort(c, 3, 1)
    with c.hint("An End releases its transaction's locks."):
        await votes_yes(c, 3, 6, ["GET", name("ab")], ["GET", name("c")])


@_step("4", "Repeated steps get the first result")
async def repeated_steps(c: Cluster) -> None:
    """Prepares, Ends and Forgets arrive twice at the home shard, and Ends ask
    for both outcomes. Two transactions have the same counter, and one is
    prepared again after two minutes."""
    key = key_in(3)
    for counter, writer, value in ((1, 7, 1), (1, 8, 2), (2, 7, 3)):
        for _ in range(2):
            reply = await prepare(c, 3, counter, ["INCR", key], writer=writer)
            c.check(reply == [value], observed=vote_text(reply),
                    expected=f"each copy of the Prepare returns Yes with "
                    f"{value}")
        await commit(c, 3, counter, writer=writer)
        for wish in ("ABORT", "COMMIT", "ABORT"):
            await end(c, 3, counter, wish, "COMMITTED", writer=writer)
    brief = key_in(3, "brief")
    await says(c, 1, b"OK", "SET", brief, "x", "PX", 60_000)
    await votes_yes(c, 3, 3, ["INCR", key], ["DEL", brief])
    await c.sleep(120_000)
    await votes_yes(c, 3, 3, ["INCR", key], ["DEL", brief])
    await abort(c, 3, 3)
    await end(c, 3, 3, "COMMIT", "ABORTED")
    await says(c, 1, None, "GET", brief, rule=c.spec.rule,
               hint="This key expired before the abort. A repeated Prepare "
               "must not change the transaction's record.")
    await votes_yes(c, 3, 4, ["GET", key])
    await commit(c, 3, 4)
    await gets(c, asked(c, 1, "GET", key), "a read of the key", b"3",
               c.spec.rule)
    for counter, writer in ((1, 8), (1, 8), (2, 7)):
        await says(c, 1, b"OK", "TXN", "FORGET", 3, counter, writer)
    with c.hint("A commit is remembered until the Forget with its ID."):
        await end(c, 3, 1, "ABORT", "COMMITTED")
        await abort(c, 3, 1, writer=8)


@_step("7a", "A transaction in one shard commits before its client is told")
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
            expected="EXEC waits, because its End has not reached the shard")
    await c.heal()
    await becomes(c, task, [1, 2], c.spec.rule)
    await gets(c, asked(c, 1, "MGET", *keys), "a read of the keys",
               [b"1", b"2", b"2"], c.spec.rule)


@_step("7a", "Two coordinators use different IDs, and can be cancelled")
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
            expected="nodes 4 and 5 send Prepares with different IDs")


@_step("7b", "A coordinator waits only for the home shard's End")
async def several_shards(c: Cluster) -> None:
    """The client lists the highest shard first. In a second transaction, the
    middle shard is unreachable for a long time after its Yes."""
    rule = c.spec.rule
    home, middle, last = keys = await spread(c)
    await becomes(c, transacting(
        c, 4, ["INCRBY", last, 30], ["INCRBY", home, 10],
        ["INCRBY", middle, 20], ["INCR", last]), [30, 10, 20, 31], rule)
    await _hold(c, keys, b"10", b"20", b"31")
    await c.link(2, 4, delay_ms=100)
    count = len(sent(c, 4, PREPARE, SPREAD[1]))
    task = transacting(c, 4, *(["INCR", key] for key in keys))
    await until_sent(c, 4, PREPARE, SPREAD[1], count)
    await c.cut_one_way(4, 2)
    await c.sleep(CUT_MS)
    c.check(task.done(), observed=f"it has not returned after {CUT_MS} ms",
            expected="EXEC returns although the middle shard is unreachable",
            hint="Tell the other shards in a separate coroutine.")
    await becomes(c, task, [11, 21, 32], rule)
    await c.heal()
    await _hold(c, keys, b"11", b"21", b"32")


async def _hold(c: Cluster, keys: List[str], *values: Optional[bytes]) -> None:
    """Checks that the keys of groups 1 to 3 are free and have these values."""
    for group, (key, value) in enumerate(zip(keys, values), 1):
        with c.hint("A key stays locked until its shard gets the outcome."):
            await gets(c, asked(c, group, "GET", key),
                       f"GET {key} in shard {SPREAD[group - 1]}", value,
                       c.spec.rule)


@_step("7c", "A refusal by any shard aborts the transaction in all shards")
async def refused_anywhere(c: Cluster) -> None:
    """Each of three shards in turn refuses a command, first after writes in
    all shards and then after reads. The home shard's replies are slow."""
    keys = await spread(c)
    words = [key_in(shard, "word") for shard in SPREAD]
    for group, word in enumerate(words, 1):
        await says(c, group, b"OK", "SET", word, "word")
    await c.link(1, 4, delay_ms=100)
    for other, word in ((a, b) for a in ("INCR", "GET") for b in words):
        ends = len(sent(c, 4, END, SPREAD[0]))
        task = transacting(c, 4, *([other, key] for key in keys),
                           ["INCR", word])
        await c.until(task.done, what="EXEC returns")
        c.check(word_of(task.result()) == "ERR", observed=repr(task.result()),
                expected="EXEC returns the error of INCR on a word")
        c.check(word == words[0] or len(sent(c, 4, END, SPREAD[0])) > ends,
                expected="EXEC returns after the home shard has decided",
                observed="it returned before an End was sent to that shard")
        await _hold(c, keys, None, None, None)


@_step("7d", "A transaction waits for a lock, and keeps its ID")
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
    stamps = {one.stamp for one in later}
    c.check(len(stamps) == 1, expected="the waiting transaction keeps its ID",
            observed=f"the locked shard got Prepares with {len(stamps)} IDs")
    free = key_in(SPREAD[0] + 1)
    await becomes(c, transacting(c, 4, ["INCR", free], ["INCR", free]), [1, 2],
                  c.spec.rule)
    await commit(c, SPREAD[2], counter, writer=writer + 1)
    await becomes(c, task, [2, 2, 3], c.spec.rule)


@test("A resolved lock gets the home shard's outcome", part="C", points=0,
      graded=False, groups=FIVE, config={**HELD, "lock_ms": 100},
      worlds=("sim",), rule="labs/11-transactions/README.md, Task 9")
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


@test("Nodes with high and low ids never share a transaction ID", part="C",
      points=0, graded=False, groups={1: [1], 2: [5], 3: [15]}, config=HELD,
      worlds=("sim",), about="one_stamp",
      rule="labs/11-transactions/README.md, Task 10")
async def distinct_writers(c: Cluster) -> None:
    """Node 15 runs a transaction. Node 5 then runs one in each of three
    incarnations, all in the same shard."""
    for turn, node in enumerate((15, 5, 5, 5)):
        if turn > 1:
            await c.restart(node)
        key = key_in(0, f"{turn}-")
        await becomes(c, transacting(c, node, ["INCR", key], ["INCR", key]),
                      [1, 2], c.spec.rule)
