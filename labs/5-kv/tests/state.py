"""Lab 5, part A: what one node's state machine makes of commands."""

from __future__ import annotations

import asyncio

from conclave import RESTORE, test
from conclave.common.resp import encode_command
from conclave.language.client import describe

from .words import (ALONE, COMMANDS, HOUR_MS, STATE, VERSIONS, leader, number,
                    says, version_of)

KIB = 1024
PIECES = "handout/raft/machine.h, struct machine: snapshot"


@test("What is set can be read", part="A", points=1, nodes=1, config=ALONE,
      rule=COMMANDS)
async def sets_and_gets(c):
    """The simplest case: one node, one key."""
    one = await leader(c)
    await says(c, one, b"OK", "SET", "a", "1")
    await says(c, one, b"1", "GET", "a")


@test("Keys are set, read and deleted", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def keys(c):
    """One node, one client: SET, GET, DEL, EXISTS, MGET, DBSIZE."""
    one = await leader(c)
    await says(c, one, 1, "DBSIZE")
    await says(c, one, None, "GET", "a")
    await says(c, one, b"OK", "SET", "a", "1")
    await says(c, one, b"OK", "SET", "b", "")
    await says(c, one, b"1", "GET", "a")
    await says(c, one, b"", "GET", "b")
    await says(c, one, b"OK", "SET", "a", "another")
    await says(c, one, [b"another", None, b"", b"another"],
               "MGET", "a", "no", "b", "a")
    await says(c, one, 3, "EXISTS", "a", "b", "no", "a")
    await says(c, one, 3, "DBSIZE")
    await says(c, one, 2, "DEL", "a", "no", "b", "a")
    await says(c, one, [None, None], "MGET", "a", "b")
    await says(c, one, 0, "DEL", "a")
    await says(c, one, 1, "DBSIZE")


@test("Counters count, and refuse what is no number", part="A", points=2,
      nodes=1, config=ALONE, needs="sets_and_gets", rule=COMMANDS,
      hint="A refused command changes nothing, and makes no key.")
async def counters(c):
    """INCR, INCRBY, up to where a number of 64 bits ends."""
    one = await leader(c)
    await says(c, one, 1, "INCR", "n")
    await says(c, one, -9, "INCRBY", "n", "-10")
    await says(c, one, b"-9", "GET", "n")
    await says(c, one, b"OK", "SET", "most", str(2 ** 63 - 2))
    await says(c, one, 2 ** 63 - 1, "INCR", "most")
    await says(c, one, "-ERR", "INCR", "most")
    await says(c, one, b"%d" % (2 ** 63 - 1), "GET", "most")
    await says(c, one, b"OK", "SET", "least", str(-2 ** 63))
    await says(c, one, "-ERR", "INCRBY", "least", "-1")
    for text in ("word", "", " 1", "1.0", "9" * 30):
        await says(c, one, b"OK", "SET", "text", text)
        await says(c, one, "-ERR", "INCR", "text")
        await says(c, one, text.encode(), "GET", "text")
    await says(c, one, "-ERR", "INCRBY", "fresh", "word")
    await says(c, one, None, "GET", "fresh")


@test("APPEND appends, up to the longest value", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def appends(c):
    """Also to a key that is not there, and past 512 KiB."""
    one = await leader(c)
    await says(c, one, 0, "APPEND", "nothing", "")
    await says(c, one, 1, "EXISTS", "nothing")
    await says(c, one, 2, "APPEND", "a", "xy")
    await says(c, one, 2, "APPEND", "a", "")
    await says(c, one, 5, "APPEND", "a", "zzz")
    await says(c, one, b"xyzzz", "GET", "a")
    large = b"v" * (512 * KIB)
    await says(c, one, b"OK", "SET", "large", large[1:])
    await says(c, one, 512 * KIB, "APPEND", "large", "v")
    last = await number(c, one, "CAS", "before", 0, "x")
    await says(c, one, "-ERR", "APPEND", "large", "v")
    await says(c, one, large, "GET", "large")
    await says(c, one, last + 1, "CAS", "after", 0, "x", rule=VERSIONS)


@test("Keys and values hold any bytes", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def any_bytes(c):
    """All 256 of them, and what ends a line or a text in C."""
    one = await leader(c)
    every = bytes(range(256))
    for number_, key in enumerate((every, b"\0", b"\0\0", b"a\r\nb", b"")):
        await says(c, one, b"OK", "SET", key, every + b"%d" % number_)
    for number_, key in enumerate((every, b"\0", b"\0\0", b"a\r\nb", b"")):
        await says(c, one, every + b"%d" % number_, "GET", key)
    await says(c, one, 6, "DBSIZE")


@test("Versions rise with every write", part="A", points=2, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=VERSIONS)
async def versions(c):
    """SET, INCRBY, APPEND, CAS and EXPIRE each give a key a higher version than
    any write before, to whatever key; reads and refused writes take none."""
    one = await leader(c)
    seen = 0
    for words, value in ((("SET", "k", "1"), b"1"), (("SET", "k", "1"), b"1"),
                         (("INCR", "k"), b"2"), (("APPEND", "k", "0"), b"20"),
                         (("SET", "other", "x"), None),
                         (("SET", "k", "text"), b"text")):
        reply = await c.cmd(one, *words)
        c.note(f"{words} is answered by {reply!r}")
        version = await version_of(c, one, "k" if value is not None else
                                   "other", value or b"x")
        c.check(version > seen, expected=f"a version above {seen} after "
                f"{' '.join(words)}", observed=f"version {version}")
        seen = version
    before = await version_of(c, one, "k", b"text")
    await says(c, one, "-ERR", "INCR", "k")
    await says(c, one, b"text", "GET", "k")
    await says(c, one, "-VERSION", "CAS", "k", before + 1, "other")
    after = await version_of(c, one, "k", b"text")
    c.check(after == before, expected=f"still version {before}: nothing was "
            "written", observed=f"version {after}")
    for wanted, words in enumerate((("EXPIRE", "k", 5000), ("PERSIST", "k")),
                                   before + 1):
        await says(c, one, 1, *words)
        after = await version_of(c, one, "k", b"text")
        c.check(after == wanted, observed=f"version {after}",
                expected=f"version {wanted}: {words[0]} is the next write, "
                "and what was refused takes no version")
    await says(c, one, 2, "DEL", "k", "other")
    await says(c, one, None, "GETM", "k")
    await says(c, one, b"OK", "SET", "k", "back")
    again = await version_of(c, one, "k", b"back")
    c.check(again > after + 2, expected=f"a version above {after + 2}: each "
            "key that DEL removes takes one, though nothing shows it",
            observed=f"version {again}")


@test("CAS compares versions, not values", part="A", points=3, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=VERSIONS,
      hint="A value that has gone and come back has another version.")
async def compare_and_set(c):
    """A, B, A again: a CAS with the version of the first A must fail. Version
    0 stands for a key that is not there. Of MSETNX all is done, or nothing,
    however much it is. A SET whose time is over removes the key if it may be
    set."""
    one = await leader(c)
    fresh = await number(c, one, "CAS", "k", 0, "A", rule=VERSIONS)
    c.check(await version_of(c, one, "k", b"A") == fresh,
            expected="CAS is answered by the new version",
            observed=f"it answered {fresh}, and GETM says otherwise")
    await says(c, one, "-VERSION", "CAS", "k", 0, "B")
    await says(c, one, b"OK", "SET", "k", "B")
    await says(c, one, b"OK", "SET", "k", "A")
    await says(c, one, "-VERSION", "CAS", "k", fresh, "C", rule=VERSIONS)
    await says(c, one, b"A", "GET", "k")
    latest = await version_of(c, one, "k", b"A")
    refusal = await says(c, one, "-VERSION", "CAS", "k", latest + 1, "C")
    c.check(str(refusal).endswith(f" {latest}"), observed=str(refusal),
            expected=f"the refusal names the key's version, {latest}")
    written = await number(c, one, "CAS", "k", latest, "C", rule=VERSIONS)
    c.check(written > latest, expected=f"a version above {latest}",
            observed=f"{written}")
    await says(c, one, b"C", "GET", "k")
    many = [word for step in range(200) for word in (f"new {step}", "x")]
    await says(c, one, 0, "MSETNX", "k", "D", *many)
    await says(c, one, 1, "EXISTS", "k", *many[::2])
    await says(c, one, b"OK", "SET", "k", "D", "XX", "EXAT", 1)
    await says(c, one, None, "GET", "k")
    refusal = await says(c, one, "-VERSION", "CAS", "k", written, "D")
    c.check(str(refusal).endswith(" 0"), observed=str(refusal),
            expected="the refusal names version 0: there is no such key")
    for more in ((), ("EXAT", 1)):
        await says(c, one, None, "SET", "k", "D", "XX", *more)
    await says(c, one, None, "GET", "k")
    again = await number(c, one, "CAS", "k", 0, "A", rule=VERSIONS)
    c.check(again > written, expected=f"a version above {written}",
            observed=f"{again}: a client that still holds {fresh} would take "
                     "this key for that of before")


@test("A snapshot holds all of the state", part="A", points=2, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=STATE,
      hint="Value, version, expiry, the last version given: what is missing?")
async def snapshot(c):
    """Keys are written, the first of them 70 kB long, some deleted, the newest
    last; then a snapshot, a few more writes, and the power fails. All is there
    again, versions and expiry as well."""
    one = await leader(c)
    await says(c, one, b"OK", "MSET", "large", bytes(70_000), "", "x",
               b"\0", "x")
    for step in range(40):
        await says(c, one, b"OK", "SET", f"key {step}", bytes([step]) * step)
    for step in range(0, 40, 3):
        await says(c, one, 1, "DEL", f"key {step}")
    await says(c, one, b"OK", "SET", "mortal", "x", "EX", 5000)
    before = [await c.cmd(one, "GETM", f"key {step}") for step in range(40)]
    await says(c, one, b"OK", "SET", "newest", "x")
    await says(c, one, 1, "DEL", "newest")
    await says(c, one, b"OK", "SNAPSHOT", rule=STATE)
    await says(c, one, b"OK", "SET", "later", "y")
    newest = await version_of(c, one, "later", b"y")
    for life in range(2):
        await c.restart(one)
        await leader(c)
        c.check(any(act.kind == RESTORE for act in c.log.acts(one)),
                expected="the node starts from its snapshot",
                observed="it restored none")
        after = [await c.cmd(one, "GETM", f"key {step}") for step in range(40)]
        wrong = [step for step in range(40) if before[step] != after[step]]
        c.check(not wrong, expected="every key has its value and its version",
                observed=f"of {len(wrong)} keys not; GETM key "
                         f"{wrong[0] if wrong else 0} was {before[wrong[0]]!r}"
                         f" and is {after[wrong[0]]!r}" if wrong else "")
        version = await version_of(c, one, "later", b"y")
        c.check(version == newest, expected="what was written after the "
                f"snapshot has version {newest}, as before",
                observed=f"version {version}", rule=VERSIONS)
        left = await number(c, one, "TTL", "mortal")
        c.check(0 < left <= 5000, expected="mortal has an expiry still",
                observed=f"TTL {left}", rule=STATE)
        await says(c, one, 40 - 14 + 6, "DBSIZE")
        if life == 0:
            await says(c, one, b"OK", "SNAPSHOT", rule=STATE)


# Each kind of write changes a key of its own.
_CHANGES = (("EXPIRE", "a", HOUR_MS), ("SET", "b", 1), ("SET", "c", 1, "XX"),
            ("APPEND", "d", 1), ("INCR", "e"))
_WATCHED = [words[1] for words in _CHANGES]


async def _change(c, client, turn):
    """A transaction that hangs on the versions of keys, and their changes."""
    commands = (("MULTI",), ("SET", "turn", turn), ("EXEC",), *_CHANGES)
    await client.send(b"".join(encode_command(*words) for words in commands))
    replies = [await client.reply() for _ in commands]
    c.note(f"WATCH {' '.join(_WATCHED)}, MULTI, SET turn {turn}, EXEC -> "
           f"{replies[2]}; then {', '.join(map(describe, _CHANGES))}")


async def _persist(c, node):
    """Just after a snapshot has begun: whether the key was still there."""
    await c.sleep(1)
    return await c.cmd(node, "PERSIST", "brief")


@test("A snapshot shows one moment, though commands go on", part="A", points=1,
      nodes=1, config=ALONE, needs="sets_and_gets", rule=STATE,
      hint="Between two pieces of a snapshot entries are applied. The first "
           "piece holds all that is not read as it was then (pairs_freeze), "
           "and what changes a pair asks pair_change for it.")
async def snapshot_of_one_moment(c):
    """A session counts up while a snapshot of 4 MB is taken, a transaction
    hangs on keys that are changed behind it, and a key that would expire
    meanwhile is made to stay; and the power fails. What the log holds behind
    the snapshot is applied again: whatever the snapshot has of that already is
    wrong."""
    one = await leader(c)
    await c.disk.set(one, sync_us=0)    # entries commit while a piece is written
    for step in range(64):
        await says(c, one, b"OK", "SET", f"large {step}", bytes([step]) * 65000)
    session = await number(c, one, "SESSION")
    await says(c, one, b"OK", "SET", "lock", "me", "PX", HOUR_MS)
    for key in _WATCHED:
        await says(c, one, b"OK", "SET", key, 1)
    count, ends_ms = 0, c.now_ms() + HOUR_MS
    for turn, slow in enumerate(("0,0", "0,0", "1,30", "1,300")):
        client, changed = await c.client(one), None
        await client.cmd("WATCH", *_WATCHED)
        await says(c, one, b"OK", "SET", "brief", "x", "PX", 5)
        await c.disk.set(one, slow=slow)
        taken = asyncio.ensure_future(c.cmd(one, "SNAPSHOT"))
        stays = asyncio.ensure_future(_persist(c, one))
        while not taken.done():
            count += 1
            await says(c, one, count, "REQ", session, count, "INCR", "count")
            changed = changed or asyncio.ensure_future(
                _change(c, client, turn))
        await asyncio.gather(stays, changed)
        c.check(await taken == b"OK", expected="SNAPSHOT is answered by OK",
                observed=f"{taken.result()!r}")
        await c.disk.set(one, slow="0,0")
        for _ in range(2):      # the first may have to wait for the disk
            await says(c, one, b"OK", "SET", "what time it is", "?")
        await c.restart(one)
        await leader(c)
        for key, last in (("count", count), ("turn", turn)):
            await says(c, one, b"%d" % last, "GET", key, rule=STATE)
        if stays.result() == 1:
            await says(c, one, b"x", "GET", "brief", rule=STATE)
        left_ms = await number(c, one, "PTTL", "lock", rule=STATE)
        least_ms = int(ends_ms - c.now_ms()) - 20
        c.check(left_ms >= least_ms, observed=f"PTTL lock is {left_ms}",
                expected="a key lives as long as it was given, also over a "
                f"snapshot: the lock has {least_ms} ms left at least")
    return f"{count} commands"


# In the simulated world only: a machine's disk is not full on demand.
@test("A snapshot that was given up leaves nothing to the next one", part="A",
      points=1, nodes=1, config=ALONE, needs="sets_and_gets", worlds=("sim",),
      rule=PIECES,
      hint="The first piece begins anew, whatever was left of a former "
           "snapshot.")
async def snapshot_given_up(c):
    """The disk has no room for all of a snapshot. When it has, keys are
    deleted, another snapshot is taken, and the node starts from that."""
    one = await leader(c)
    keys_ = [f"large {step}" for step in range(16)]
    for key in keys_:
        await says(c, one, b"OK", "SET", key, bytes(65000))
    await c.disk.set(one, room=400_000)
    await c.cmd(one, "SNAPSHOT")
    await c.disk.set(one, full=1 << 30)
    await says(c, one, 15, "DEL", *keys_[1:])
    await says(c, one, b"OK", "SNAPSHOT")
    await c.restart(one)
    await leader(c)
    await says(c, one, 1, "EXISTS", *keys_, rule=PIECES)
