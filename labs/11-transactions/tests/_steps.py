"""Step checks, for the steps of the participant."""

from __future__ import annotations

import asyncio
import struct
from typing import Any, Callable

from conclave import (WIDTH_HINT, Cluster, harm, long_durations_ms, suspend,
                      test)
from conclave_lab_10_sharding.cluster import CALM
from conclave_lab_10_sharding.words import HOUR_MS, ask, _harm_of, key_in, says

from .messages import _FORMAT, PREPARE
from .words import (FIVE, GIVEN, HELD, WRITER, _blocked, abort, asked, commit,
                    end, gets, prepare, vote_text, votes, votes_yes)

_NOT_A_NUMBER = 6   # kv.h, enum kv_kind
_KV_CHECK = 22      # kv.h, enum kv_op
_VOTES = dict(enumerate(("VOTE_YES", "VOTE_REFUSED", "VOTE_LOCKED",
                         "VOTE_OLD")))


def check(task: str, title: str, lock_ms: int = HOUR_MS, **options: Any
          ) -> Callable[[Any], Any]:
    number = int(task.rstrip("abcde"))
    part = "A" if number < 7 else "B" if number < 9 else "C"
    options.setdefault("groups", {1: [1]} if part == "A" else FIVE)
    options.setdefault("config", {**HELD, "lock_ms": lock_ms})
    return test(title, part=part, points=0, graded=False, worlds=("sim",),
                rule=f"labs/11-transactions/README.md, Task {task}", **options)


async def _replies(c: Cluster, wanted: list[Any], counter: int,
                   *commands: list[Any], home: int = 3) -> None:
    reply = await prepare(c, 3, counter, *commands, home=home)
    c.check(reply == wanted, observed=f"it returned {vote_text(reply)}",
            expected=f"the Prepare of transaction {counter} returns Yes with "
            f"the replies {wanted!r}",
            violates=harm.if_wrong(wanted, reply))


@check("1", "A Yes carries the replies, and its transaction can commit")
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


@check("2a", "An abort restores each key's value, version and expiry")
async def abort_restores(c: Cluster) -> None:
    """A transaction changes keys that are missing, empty, long or about to
    expire, and one key twice. Another key is written before it aborts."""
    rule = c.spec.rule
    name = f"{{{key_in(3)}}}".__add__
    life_ms = 3000 * HOUR_MS    # more than 32 bits
    old: dict[str, tuple[bytes, int | None]] = {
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
                if isinstance(after, list) else f"GETM returned {after!r}",
                violates=_harm_of("GETM", before[key], after))
        left_ms = await ask(c, 1, "PTTL", name(key))
        c.check(2000 <= ttl_ms - left_ms < 10_000 if ttl_ms else left_ms == -1,
                expected=f"{name(key)} expires " + (
                    f"in at most {ttl_ms - 2000} ms, and not much earlier"
                    if ttl_ms else "never (-1)"),
                observed=f"PTTL returned {left_ms}",
                violates=harm.if_value(left_ms))
    await says(c, 1, b"OK", "SET", key_in(4), "y")
    version = (await ask(c, 1, "GETM", key_in(4)))[1]
    c.check(version > highest, observed=f"it got version {version}",
            expected=f"the next write gets a version above {highest}",
            hint="An abort restores the versions of its keys, but not "
            "last_version.",
            violates="one-store")


@check("2a", "An aborted transaction's memory is freed")
async def abort_frees(c: Cluster) -> None:
    """Transactions overwrite one key and abort. For comparison, plain writes
    add as many entries to the log."""
    key, count = key_in(3), 40

    async def heap_blocks() -> int:
        await c.cmd(1, "SNAPSHOT")  # The log holds memory too.
        await c.sleep(1000)
        return (await c.cmd(1, "SIM.HEAP"))[0]

    growths = []
    for first in 1, 1 + count:
        with c.story.quiet():
            before = await heap_blocks()
            for _ in range(2 * count):
                await says(c, 1, b"OK", "SET", key, "old")
            between = await heap_blocks()
            for counter in range(first, first + count):
                await votes_yes(c, 3, counter, ["SET", key, "new"])
                await abort(c, 3, counter)
            growths.append(await heap_blocks() - between
                           - max(0, between - before))
        c.note(f"{count} transactions are prepared and aborted")
    c.check(min(growths) < count // 2, node=1,
            expected="an aborted transaction leaves no memory allocated",
            observed=f"{count} transactions left {growths[-1]} more heap "
                     "blocks than plain writes did",
            hint="Call forget after an abort, and free your fields there.")


@check("2a", "An abort restores keys that differ only after a zero byte")
async def binary_keys(c: Cluster) -> None:
    """A transaction creates two such keys, and aborts."""
    keys = [f"{{{key_in(3)}}}\0{letter}" for letter in "ab"]
    await votes_yes(c, 3, 1, *(["SET", key, "new"] for key in keys))
    await abort(c, 3, 1)
    for key in keys:
        await says(c, 1, None, "GET", key, rule=c.spec.rule,
                   hint="Keys are not C strings. Copy them with their length, "
                   "and compare them with bytes_equal.")


@check("2a", "A key expires during a transaction of an hour")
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


def _pair_text(pair: list[Any]) -> str:
    value, version = pair[:2]
    shown = repr(value) if len(value) < 20 else f"of {len(value)} bytes"
    return f"value {shown} and version {version}"


@check("2b", "A refusal carries only the refused command's reply")
async def refusal_alone(c: Cluster) -> None:
    """The second of three commands increments a word."""
    first, word, last = (key_in(3, one) for one in ("first", "word", "last"))
    await says(c, 1, b"OK", "SET", word, "word")
    reply = await prepare(c, 3, 1, ["SET", first, "new"], ["INCR", word],
                          ["SET", last, "new"])
    c.check(str(reply).startswith(f"REFUSED {_NOT_A_NUMBER} "),
            expected="the vote is VOTE_REFUSED, followed by INCR's reply, "
            "whose kind is KV_NOT_A_NUMBER",
            observed=f"the Prepare returned {vote_text(reply)}",
            violates=harm.if_value(reply))
    await gets(c, asked(c, 1, "MGET", first, last), "a read of the other keys",
               [None, None], c.spec.rule)


@check("3", "A transaction locks exactly the keys that it names",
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
    with c.hint("Several transactions can hold locks in one shard."):
        await votes(c, "LOCKED 5 7 3 3", 3, 6, ["GET", name("abc")])
        await votes(c, "LOCKED 1 7 3 2", 3, 7, ["GET", name("c")])
    await abort(c, 3, 1)
    with c.hint("An End releases its transaction's locks."):
        await votes_yes(c, 3, 8, ["GET", name("ab")], ["GET", name("c")])


async def _watches(c: Cluster, counter: int, key: str, wanted: str) -> None:
    """Prepares a KV_CHECK that the key is missing. TXN PREPARE has no word for
    that command, so this function encodes the entry (txn_entry.c)."""
    GIVEN.add((counter, WRITER))
    entry = struct.pack("<BQBBQQB", _FORMAT, 0, PREPARE, 3, counter, WRITER, 3)
    entry += struct.pack("<BBHH", _KV_CHECK, 0, 1, len(key)) + key.encode()
    with c.story.quiet():
        answer = await ask(c, 1, "SHARD", "AGAIN", entry)
    c.note(f"shard 3 applies Prepare {counter}.{WRITER}: KV_CHECK of {key}")
    has_voted = isinstance(answer, bytes) and len(answer) > 1
    vote = _VOTES.get(answer[1]) if has_voted else None
    c.check(vote == wanted, observed=f"it returned {vote or repr(answer)}",
            expected=f"shard 3 answers that Prepare with {wanted}",
            violates="one-store" if vote == "VOTE_YES" else "")


@check("3", "A key that is only compared is locked too")
async def watched_keys(c: Cluster) -> None:
    """WATCH becomes the command KV_CHECK. One transaction watches a key that a
    second one then writes, and a third watches a locked key."""
    key = key_in(3)
    await _watches(c, 1, key, "VOTE_YES")
    with c.hint("Every command takes and respects the locks of its keys, "
                "including KV_CHECK, which only compares a version."):
        await votes(c, "LOCKED 1 7 3 3", 3, 2, ["SET", key, "new"])
        await _watches(c, 3, key, "VOTE_LOCKED")


@check("3", "A new leader knows the locks", groups={1: [1, 2, 3]},
       config={**CALM, "lock_ms": HOUR_MS, "snapshot_log_bytes": 0})
async def locks_on_followers(c: Cluster) -> None:
    """The leader dies after all nodes have applied a Prepare."""
    key = key_in(3)
    leader, _ = await c.wait_for_leader()
    await votes_yes(c, 3, 1, ["SET", key, "new"], node=leader)
    await c.sleep(500)
    await c.kill(leader)
    leader, _ = await c.wait_for_leader(unlike=leader)
    with c.hint("Every node keeps the same records, whatever its role."):
        await votes(c, "LOCKED 1 7 3 3", 3, 2, ["GET", key], node=leader)


@check("3", "A read that overlaps an abort does not return the aborted write",
       groups={1: [1, 2, 3]}, config={**CALM, "lock_ms": HOUR_MS})
async def read_during_abort(c: Cluster) -> None:
    """The leader's links are slow. A read arrives while an End is being
    replicated, so the lock is gone when the leadership is confirmed."""
    key = key_in(3)
    leader, _ = await c.wait_for_leader()
    await says(c, leader, b"OK", "SET", key, "old")
    await votes_yes(c, 3, 1, ["SET", key, "new"], node=leader)
    await c.link(leader, "*", delay_ms=30)
    ending = asyncio.ensure_future(abort(c, 3, 1, node=leader))
    await c.sleep(25)
    read = _blocked(c, leader, "GET", key)
    await ending
    await gets(c, read, "the read", b"old", rule=c.spec.rule, hint=c._if_own(
        "5-kv", "In lab 5, call state_read only after a read's last wait."))


@check("4", "Repeated steps get the first result")
async def repeated_steps(c: Cluster) -> None:
    """Prepares, Ends and Forgets arrive twice at the home shard, and Ends ask
    for both outcomes. Two transactions have the same counter, and one is
    prepared again after two minutes. The last has another home shard."""
    key = key_in(3)
    for counter, writer, value in ((1, 7, 1), (1, 8, 2), (2, 7, 3)):
        for _ in range(2):
            reply = await prepare(c, 3, counter, ["INCR", key], writer=writer)
            c.check(reply == [value], observed=vote_text(reply),
                    expected=f"each copy of the Prepare returns Yes with "
                    f"{value}",
                    violates=harm.if_wrong([value], reply))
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
    with c.hint("Every shard repeats its reply, not only the home shard."):
        for _ in range(2):
            await _replies(c, [4], 5, ["INCR", key], home=2)
