"""Lab 5: step checks, which use only the commands written so far."""

from __future__ import annotations

import asyncio
from typing import Any, Callable

from conclave import Cluster, describe, describe_reply, encode_command, test

from . import pool
from .drawn import Drawn, drawn
from .expiry import _check_long_lives
from .stalls import STALLED, Ask
from .state import _check_one_moment
from .values import _check_large_transaction
from .words import (ALONE, BRISK, HOUR_MS, applied, equal_states, leader,
                    others, restart_all, says, version_of, word_of)
from .writes import _depose_during_writes

_COMPACTING = {"nodes": 3, "config": dict(BRISK, segment_bytes=8192)}
_LOCK_MS = 60_000
# Shows how many versions the commands before it have taken.
_PROBE = ("SET", "probe", b"x"), ("GETM", "probe")


def _step(task: str, part: str, title: str, **spec: Any) -> Callable[[Any],
                                                                     Any]:
    return test(title, part=part, points=0, graded=False,
                rule=f"labs/5-kv/README.md, Task {task}",
                needs=() if task == "1a" else "sets_and_gets",
                **{"nodes": 1, "config": ALONE, **spec})


async def _no_asks(c: Cluster, turn: int) -> list[Ask]:
    return []


async def _check_logged(c: Cluster, *command: Any, error: str = "") -> None:
    """Sends a write that changes nothing. `error` is Redis's error for it."""
    await c.settle()
    before = len(applied(c, 1))
    reply = await c.cmd(1, *command)
    await c.settle()
    c.check(len(applied(c, 1)) > before, observed="no entry was applied",
            expected=f"{command[0]} becomes an entry, even if it "
                     "changes nothing",
            hint="The leader's state may be stale. Decide the reply to a "
                 "write only when its entry is applied.")
    c.check(not error or str(reply) == error, observed=describe_reply(reply),
            expected=f"{command[0]} returns the error '{error}'",
            hint="Check the kind of your refusal.")


async def _check_full_life(c: Cluster, *command: Any) -> None:
    """The command gives the key 'a' 5000 ms, and its entry commits slowly."""
    await c.disk.set(1, sync_us=10_000)
    client = await c.client(1)
    await client.send(encode_command(*command) + encode_command("PTTL", "a"))
    await client.reply()
    left_ms = await client.reply()
    c.check(left_ms == 5000, observed=f"it returned {describe_reply(left_ms)}",
            expected=f"in the same entry as {describe(command)}, PTTL a "
                     "returns 5000",
            hint="Store the command's expires_in_ms. Inside an entry, count "
                 "from the state's time, and never read a clock.")
    await c.disk.set(1, sync_us=0)


@_step("1a", "A", "Pipelined SETs become one entry with a timestamp",
       hint="Encode all commands in one entry, and execute each of them.")
async def writes_logged(c: Cluster) -> None:
    """A client sends one SET, and a second later three SETs together. Then one
    MSET sets 300 keys."""
    await leader(c)
    await c.sleep(1000)
    before = len(applied(c, 1))
    await Drawn(c, 1, 0).send([("SET", "a", bytes(size))
                               for size in (1000, 2000, 4000)])
    await c.settle()
    sizes = [one.size for one in applied(c, 1)[before:]]
    c.check(any(7000 < size < 8000 for size in sizes),
            expected="one entry holds the values of 1000, 2000 and 4000 bytes",
            observed=f"the new entries have these sizes: {sizes}")
    stamps = [int.from_bytes(one.head[1:9], "little")
              for one in applied(c, 1) if one.size]
    c.check(900 <= stamps[-1] - stamps[0] <= 2000,
            expected="the timestamps of the entries are about 1000 ms apart",
            observed=f"they are {stamps[0]} and {stamps[-1]}",
            hint="Pass kv_now_ms() to put_kv_head.")
    await says(c, 1, b"OK", "MSET", *range(600))
    await c.settle()
    most = max(int.from_bytes(act.head[9:13], "little")
               for act in applied(c, 1))
    c.check(most >= 300, expected="one entry holds all 300 commands",
            observed=f"the largest entry holds {most}")


@_step("1a", "A", "await_entry returns the result of await_propose", nodes=5,
       peers=[2, 3, 4, 5], config=dict(STALLED, proposals_max=8),
       hint="Propose once, and return the result unchanged.")
async def refusals_passed_on(c: Cluster) -> None:
    """The leader is deposed while a SET waits to commit. The second time, its
    entry is also replaced. Then more SETs arrive than can wait."""
    stalls = await _depose_during_writes(c)
    for seat in stalls.seats:
        seat.holding = True
    writes = [asyncio.ensure_future(c.cmd(1, "SET", key, "queued"))
              for key in range(30)]
    await c.sleep(200)
    early = {word_of(one.result()) for one in writes if one.done()}
    c.check(early <= {"BUSY"}, observed=f"writes returned {sorted(early)}",
            expected="a write that cannot be proposed returns BUSY")
    await stalls.release()
    await asyncio.gather(*writes)


@_step("1b", "A", "GET returns the latest value, or nil",
       hint="Read with pair_find, and write with write_pair.")
async def reads_in_order(c: Cluster) -> None:
    """Reads are sent alone, together, and between writes. GETM is a KV_GET
    that also shows the version."""
    store = await drawn(c)
    await store.send([("GET", "a")])
    await store.send([("SET", "a", b"first"), ("GET", "a"),
                      ("SET", "a", b"2\0"),
                      ("GETM", "a"), ("SET", "b", b"")])
    await store.send([("GET", key) for key in "abc"])


@_step("1b", "A", "A write that is not implemented yet changes nothing",
       hint="Reply with KV_NOTHING to every write that you do not execute, "
            "and do not use its keys. It may have none.")
async def other_writes_answered(c: Cluster) -> None:
    """Each write would change no key in a finished store either. Any reply is
    accepted."""
    await leader(c)
    await says(c, 1, b"OK", "SET", "a", "word")
    for words in (("DEL", "b"), ("INCR", "a"), ("APPEND", "a", ""),
                  ("CAS", "a", 999, "x"), ("PEXPIRE", "b", HOUR_MS),
                  ("SESSION",)):
        await c.cmd(1, *words)
        await says(c, 1, b"word", "GET", "a", rule=c.spec.rule)
        await says(c, 1, None, "GET", "b", rule=c.spec.rule)


@_step("2a", "A", "MGET, EXISTS and DBSIZE count every key",
       hint="Missing and repeated keys each get their own reply in MGET.")
async def several_keys(c: Cluster) -> None:
    """The commands name existing, missing and repeated keys, and as many keys
    as a command can have."""
    store = await drawn(c)
    await store.send([("SET", "a", b"0"), ("SET", "a", b"1"),
                      ("SET", "b", b"")])
    for words in ("MGET", *"acba"), ("EXISTS", *"acba"), ("DBSIZE",):
        await store.send([words])
    with c.hint("A command can have up to KV_MAX_KEYS keys."):
        keys = ["a"] * pool.MAX_KEYS
        await says(c, 1, [b"1"] * len(keys), "MGET", *keys)
        await says(c, 1, len(keys), "EXISTS", *keys)


@_step("2b", "A", "DEL takes one version per key that it removes")
async def deletes_take_versions(c: Cluster) -> None:
    """A SET after each DEL shows the next version."""
    store = await drawn(c)
    await store.send([("SET", key, b"1") for key in "abc"])
    for keys in "a", "a", "abcb":
        await store.send([("DEL", *keys), *_PROBE])
    await _check_logged(c, "DEL", "missing")


@_step("4a", "A", "Keys expire by the timestamps in the log",
       hint="Call pairs_advance(stamp_ms) before an entry's commands, and "
            "take the timestamps from kv_now_ms().", explains="snapshot-equal")
async def time_in_the_log(c: Cluster) -> None:
    """A key expires while the wall clock jumps. The node then restarts and
    replays its log. Finally, the kit adds a KV_TICK to a large transaction. An
    idle hour follows."""
    store = await drawn(c)
    await store.send([("SET", "brief", b"1", "PX", 1000),
                      ("SET", "stays", b"1", "PX", 1000),
                      ("SET", "stays", b"1"),
                      ("SET", "long", b"1", "PX", 60_000)])
    reads = [("PTTL", key) for key in ("stays", "brief", "long", "missing")]
    await c.sleep(300)
    await store.send(reads)  # No entry has advanced the state's time.
    for pause_ms in 300, 5000:
        await c.sleep(pause_ms)
        await c.jump_wall(1, HOUR_MS)
        await store.send([*reads, ("GET", "brief"), *_PROBE])
    await c.restart(1, wall_offset_ms=HOUR_MS)
    await leader(c)
    store.model.restarted(c.now_ms())
    await store.send(reads)
    await _check_large_transaction(c)
    await _check_full_life(c, "SET", "a", "1", "PX", 5000)
    await _check_long_lives(c)


@_step("4b", "A",
       "EXPIRE changes only the expiry and version of an existing key",
       hint="Check with pair_find before you change anything.")
async def expiry_changed(c: Cluster) -> None:
    """EXPIRE names a missing and an existing key. PERSIST is a KV_EXPIRE with
    an expiry of 0."""
    store = await drawn(c)
    await store.send([("PEXPIRE", "a", 5000), ("GET", "a"), *_PROBE])
    for life_ms in 100, 2 ** 32:
        await store.send([("SET", "a", b"1"), ("PEXPIRE", "a", life_ms),
                          ("GETM", "a")])
        await store.send([("PTTL", "a")])
    await says(c, 1, 1, "PERSIST", "a")
    await says(c, 1, -1, "PTTL", "a")
    await _check_full_life(c, "PEXPIRE", "a", 5000)
    await _check_logged(c, "PEXPIRE", "missing", 5000)


@_step("2c", "A", "INCRBY takes a version and keeps the expiry",
       hint="Keep the key's expiry, and change nothing if you refuse.")
async def sums_stored(c: Cluster) -> None:
    """The key holds numbers, and strings that are almost numbers."""
    store = await drawn(c)
    for value in b"41", *pool.STRINGS:
        await store.send([("SET", "a", value, "PX", HOUR_MS),
                          ("INCRBY", "a", 1),
                          ("GETM", "a"), ("PTTL", "a")])
    for amount in pool.NUMBERS:
        await store.send([("DEL", "a"), ("INCRBY", "a", amount),
                          ("GETM", "a")])
    for key in "a", "who leads":  # the largest number, and no number
        await _check_logged(c, "INCR", key,
                            error="ERR value is not an integer or out "
                                  "of range")


@_step("2d", "A", "APPEND takes a version, keeps the expiry and has a limit",
       hint="Keep the key's expiry, and change nothing if you refuse.")
async def values_appended(c: Cluster) -> None:
    """The test appends to missing, expiring and almost full values."""
    store = await drawn(c)
    await store.send([("SET", "b", b"x", "PX", HOUR_MS)])
    for key, value in ("a", b""), ("a", b"y\0z"), ("b", b"y"):
        await store.send([("APPEND", key, value), ("GETM", key),
                          ("PTTL", key)])
    for size in pool.MAX_VALUE_BYTES - 1, 2, 1, 1, 0:
        await store.send([("APPEND", "long", bytes(size)), *_PROBE])
    await _check_logged(c, "APPEND", "long", "x",
                        error="ERR string exceeds maximum allowed size")


@_step("3a", "A", "CAS writes only if the version is right",
       hint="A missing key has version 0. SET ... XX is a KV_CAS with "
            "KV_ANY_VERSION.")
async def versions_compared(c: Cluster) -> None:
    """CAS names wrong and right versions of a missing and an existing key."""
    store = await drawn(c)
    await store.send([("CAS", "a", 1, b"x"), ("GET", "a"),
                      ("CAS", "a", 0, b"x"),
                      ("CAS", "a", 0, b"y")])
    [version] = store.versions("a")
    for error in *pool.VERSION_ERRORS, 0:
        await store.send([("CAS", "a", version + error, b"z"), ("GETM", "a")])
    await says(c, 1, b"OK", "SET", "a", "x", "XX")
    await says(c, 1, None, "SET", "missing", "x", "XX")
    await _check_full_life(c, "SET", "a", "x", "XX", "PX", 5000)
    await _check_logged(c, "CAS", "a", 0, "x")


@_step("3b", "A", "A failed check skips exactly the commands that it guards",
       hint="Skip `amount` commands, including checks, and run the rest.")
async def checks_guard(c: Cluster) -> None:
    """Random transactions with WATCH and MSETNX are compared with a model."""
    store = await drawn(c)
    for _ in range(30):
        await store.transact()


@_step("2e", "A", "SESSION returns the next version")
async def numbers_issued(c: Cluster) -> None:
    """Two SESSION commands precede a write."""
    store = await drawn(c)
    await store.send([("SESSION",), ("SESSION",), *_PROBE])


@_step("5a", "A", "A snapshot keeps the time and the last version", nodes=3,
       config=BRISK, start=False,
       hint="Save and restore pairs_time_ms() and last_version.",
       explains="snapshot-equal")
async def counters_restored(c: Cluster) -> None:
    """All keys are deleted, and the nodes restart from snapshots with clocks
    that are an hour slower."""
    def last_stamp(node: int) -> int:
        return int.from_bytes(applied(c, node)[-1].head[1:9], "little")

    await c.start(wall_offset_ms=HOUR_MS)
    node = await leader(c)
    version = await version_of(c, node, "who leads", b"?")
    await says(c, node, 1, "DEL", "who leads")
    await equal_states(c)
    before_ms = last_stamp(node)
    await restart_all(c)
    node = await leader(c)
    found = await version_of(c, node, "who leads", b"?")
    c.check(found >= version + 2, observed=f"it has version {found}",
            expected=f"the next write has a version above {version + 1}")
    await c.settle()
    c.check(last_stamp(node) >= before_ms,
            expected="the state's time continues from the snapshot",
            observed=f"the next entry is {before_ms - last_stamp(node)} ms "
                     "earlier")


async def _miss_entries(c: Cluster, node: int, *meanwhile: Any) -> None:
    """A follower misses a command and many more, and catches up from a
    snapshot."""
    await equal_states(c)
    follower = others(c, node)[0]
    await c.kill(follower)
    await c.cmd(node, *meanwhile)
    with c.story.quiet():
        for _ in range(40):
            await says(c, node, b"OK", "SET", "filler", bytes(4000))
    await c.cmd(node, "DEL", "filler", "who leads")
    await c.cmd(node, "SNAPSHOT")
    await c.start(follower)
    await equal_states(c)


async def _send_snapshot(c: Cluster, node: int, *meanwhile: Any) -> None:
    """Also compares the replicas after the next write."""
    await _miss_entries(c, node, *meanwhile)
    await leader(c)
    await equal_states(c)


@_step("5b", "B", "A restored snapshot replaces all pairs", **_COMPACTING,
       hint="Call pairs_clear at the first chunk.", explains="snapshot-equal")
async def state_replaced(c: Cluster) -> None:
    """All keys are deleted while a follower is down."""
    node = await leader(c)
    await says(c, node, b"OK", "SET", "old", "x")
    await _send_snapshot(c, node, "DEL", "old")


@_step("5b", "A", "All pairs of a snapshot are from one moment",
       explains="snapshot-equal")
async def pairs_are_frozen(c: Cluster) -> None:
    """Keys change during a 4 MB snapshot, and the node restarts from it."""
    await _check_one_moment(c, has_session=False)
