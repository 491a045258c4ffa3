"""Lab 5, part A: what one node's state machine makes of commands."""

from __future__ import annotations

import asyncio

from conclave import (RESTORE, TOLERANCE_MS, Cluster, describe, encode_command,
                      test)

from . import _harm
from .words import (ALONE, COMMANDS, HOUR_MS, STATE, VERSIONS, leader, number,
                    _retried, says, version_of, word_of)

KIB = 1024
MAX_KEYS = 1023  # a request has up to 1024 words, and one is its name
PIECES = "handout/raft/machine.h, struct machine: snapshot"


@test("A key that was set can be read",
      part="A", points=1, nodes=1, config=ALONE,
      rule=COMMANDS)
async def sets_and_gets(c):
    """The simplest case: one node and one key."""
    one = await leader(c)
    await says(c, one, b"OK", "SET", "a", "1")
    await says(c, one, b"1", "GET", "a")


@test("Keys can be set, read and deleted", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def keys(c):
    """One client sends SET, GET, DEL, EXISTS, MGET and DBSIZE to one node."""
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
    many = [f"key {number}" for number in range(MAX_KEYS)]
    with c.hint("A command can have up to KV_MAX_KEYS keys."):
        await says(c, one, b"OK", "SET", many[-1], "last")
        await says(c, one, [None] * (MAX_KEYS - 1) + [b"last"], "MGET", *many)
        await says(c, one, MAX_KEYS, "EXISTS", *many[-1:] * MAX_KEYS)
        await says(c, one, 1, "DEL", *many)
    await says(c, one, 1, "DBSIZE")


@test("Counters add correctly and refuse values that are not numbers",
      part="A", points=2,
      nodes=1, config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def counters(c):
    """The test uses INCR and INCRBY, up to the limits of a 64-bit integer."""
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


@test("APPEND works up to the maximum value size", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def appends(c):
    """The test also appends to a missing key, and tries to exceed 512 KiB."""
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


@test("Keys and values can contain any bytes", part="A", points=1, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def any_bytes(c):
    """The test uses all 256 byte values, including line endings and NUL."""
    one = await leader(c)
    every = bytes(range(256))
    for number_, key in enumerate((every, b"\0", b"\0\0", b"a\r\nb", b"")):
        await says(c, one, b"OK", "SET", key, every + b"%d" % number_)
    for number_, key in enumerate((every, b"\0", b"\0\0", b"a\r\nb", b"")):
        await says(c, one, every + b"%d" % number_, "GET", key)
    await says(c, one, 6, "DBSIZE")


@test("Every write gets a higher version", part="A", points=2, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=VERSIONS)
async def versions(c):
    """SET, INCRBY, APPEND, CAS and EXPIRE each give the key a higher version
    than any earlier write to any key. Reads and refused writes use no
    version."""
    one = await leader(c)
    seen = 0
    for words, value in ((("SET", "k", "1"), b"1"), (("SET", "k", "1"), b"1"),
                         (("INCR", "k"), b"2"), (("APPEND", "k", "0"), b"20"),
                         (("SET", "other", "x"), None),
                         (("SET", "k", "text"), b"text")):
        await c.cmd(one, *words)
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
    c.check(after == before, expected=f"the version is still {before}, "
                                      "because nothing was written",
            observed=f"version {after}")
    for wanted, words in enumerate((("EXPIRE", "k", 5000), ("PERSIST", "k")),
                                   before + 1):
        await says(c, one, 1, *words)
        after = await version_of(c, one, "k", b"text")
        c.check(after == wanted, observed=f"version {after}",
                expected=f"version {wanted}, because {words[0]} is the next "
                         "write and refused commands use no version")
    await says(c, one, 2, "DEL", "k", "other")
    await says(c, one, None, "GETM", "k")
    await says(c, one, b"OK", "SET", "k", "back")
    again = await version_of(c, one, "k", b"back")
    c.check(again > after + 2, expected=f"a version above {after + 2}, "
                                        "because each key that DEL removes "
                                        "uses a version",
            observed=f"version {again}")


async def _check_stale_cas(c: Cluster, node: int, version: int) -> None:
    """The key 'k' has been written since it had this version."""
    reply = await c.cmd(node, "CAS", "k", version, "C")
    is_overwritten = isinstance(reply, int) and await c.cmd(node, "GET", "k") == b"C"
    c.check(word_of(reply) == "VERSION", node=node,
            violates=_harm.unsafe_if(c, is_overwritten),
            expected=f"CAS k {version} C returns -VERSION",
            observed=f"node {node} returned {reply!r}")


@test("CAS compares versions, not values", part="A", points=2, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=VERSIONS)
async def compare_and_set(c):
    """A value changes from A to B and back to A. A CAS with the version of the
    first A must fail. Version 0 means that the key does not exist. MSETNX must
    set all of its keys or none, however many keys it has. A conditional SET
    with an expiry in the past removes the key if its condition holds."""
    one = await leader(c)
    fresh = await number(c, one, "CAS", "k", 0, "A", rule=VERSIONS)
    c.check(await version_of(c, one, "k", b"A") == fresh,
            expected="CAS returns the new version",
            observed=f"CAS returned {fresh}, but GETM reports a different "
                     "version")
    await says(c, one, "-VERSION", "CAS", "k", 0, "B")
    await says(c, one, b"OK", "SET", "k", "B")
    await says(c, one, b"OK", "SET", "k", "A")
    with c.hint("If a key's value is changed and then changed back, the key "
                "still gets a new version."):
        await _check_stale_cas(c, one, fresh)
    await says(c, one, b"A", "GET", "k")
    latest = await version_of(c, one, "k", b"A")
    refusal = await says(c, one, "-VERSION", "CAS", "k", latest + 1, "C")
    with c.aside():
        c.check(str(refusal).endswith(f" {latest}"), observed=str(refusal),
                expected=f"the refusal reports the key's version, {latest}")
    written = await number(c, one, "CAS", "k", latest, "C", rule=VERSIONS)
    c.check(written > latest, expected=f"a version above {latest}",
            observed=f"{written}")
    await says(c, one, b"C", "GET", "k")
    many = [word for step in range(200) for word in (f"new {step}", "x")]
    await says(c, one, 0, "MSETNX", "k", "D", *many)
    await says(c, one, None, "GET", many[-2])
    await says(c, one, 1, "EXISTS", "k", *many[::2])
    await says(c, one, b"OK", "SET", "k", "D", "XX", "EXAT", 1)
    await says(c, one, None, "GET", "k")
    refusal = await says(c, one, "-VERSION", "CAS", "k", written, "D")
    with c.aside():
        c.check(str(refusal).endswith(" 0"), observed=str(refusal),
                expected="the refusal reports version 0, because the key does "
                         "not exist")
    for more in ((), ("EXAT", 1)):
        await says(c, one, None, "SET", "k", "D", "XX", *more)
    await says(c, one, None, "GET", "k")
    again = await number(c, one, "CAS", "k", 0, "A", rule=VERSIONS)
    c.check(again > written, expected=f"a version above {written}",
            violates=_harm.unsafe_if(c, again in (fresh, latest, written)),
            observed=f"version {again}; a client that still holds version "
                     f"{fresh} would mistake the new key for the old one")


async def _reports_life(c: Cluster, node: int, key: str, life_ms: int) -> bool:
    """Whether PTTL is about right for a key that was just set. Otherwise, it
    says nothing about what a snapshot has kept."""
    left_ms = await number(c, node, "PTTL", key)
    return life_ms / 2 < left_ms <= life_ms


async def _save_many_expiries(c: Cluster, node: int) -> None:
    """No two of the keys have the same TTL."""
    lives_ms = {f"hours {hours}": hours * HOUR_MS for hours in range(1, 301)}
    c.note("300 keys get TTLs of 1 to 300 hours")
    client = await c.client(node)
    await client.send(b"".join(encode_command("SET", key, "x", "PX", life_ms)
                               for key, life_ms in lives_ms.items()))
    written = [key for key in lives_ms if await client.reply() == b"OK"]
    await says(c, node, b"OK", "SNAPSHOT", rule=STATE)
    await c.restart(node)
    await leader(c)
    client = await c.client(node)
    await client.send(b"".join(encode_command("PTTL", key) for key in written))
    left_ms = {key: await client.reply() for key in written}
    with c.aside(unless=-1 in left_ms.values() or -2 in left_ms.values()):
        for key, reply in left_ms.items():
            c.check(isinstance(reply, int) and abs(lives_ms[key] - reply) < HOUR_MS / 2,
                    expected=f"'{key}' has a TTL of nearly {lives_ms[key]} ms",
                    observed=f"PTTL returned {reply!r}", node=node,
                    hint="The snapshot must hold the expiry of every key.")


@test("A snapshot contains the whole state", part="A", points=2, nodes=1,
      config=ALONE, needs="sets_and_gets", rule=STATE, safety=True,
      explains=("snapshot-equal", "state"))
async def snapshot(c):
    """The client writes several keys; the first key has a 70 kB value. The
    client then deletes some keys, and deletes the newest key last. The node
    takes a snapshot, executes a few more writes, and loses power. The node
    must recover everything, including versions and expiries. A last snapshot
    has 300 keys that expire."""
    one = await leader(c)
    await says(c, one, b"OK", "MSET", "large", bytes(70_000), "", "x",
               b"\0", "x")
    for step in range(40):
        await says(c, one, b"OK", "SET", f"key {step}", bytes([step]) * step)
    for step in range(0, 40, 3):
        await says(c, one, 1, "DEL", f"key {step}")
    await says(c, one, b"OK", "SET", "mortal", "x", "EX", 5000)
    has_ttl = await _reports_life(c, one, "mortal", 5_000_000)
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
                observed="the node restored no snapshot")
        after = [await c.cmd(one, "GETM", f"key {step}") for step in range(40)]
        wrong = [step for step in range(40) if before[step] != after[step]]
        if wrong:  # The report shows the history of the last key that was read.
            await c.cmd(one, "GETM", f"key {wrong[0]}")
        c.check(not wrong, expected="every key has the same value and version "
                                    "as before the restart",
                observed=f"{len(wrong)} keys differ; GETM key "
                         f"{wrong[0] if wrong else 0} returned "
                         f"{before[wrong[0]]!r} before and returns "
                         f"{after[wrong[0]]!r} now" if wrong else "",
                hint="The snapshot must hold the value and the version of "
                     "every key.",
                violates="state")
        version = await version_of(c, one, "later", b"y")
        c.check(version == newest, expected="the key written after the "
                                            "snapshot still has version "
                                            f"{newest}",
                observed=f"version {version}", rule=VERSIONS,
                hint="The snapshot must hold last_version, which can be higher "
                     "than the version of every key.")
        left = await number(c, one, "TTL", "mortal")
        with c.aside(unless=has_ttl or left < 0):
            c.check(0 < left <= 5000, observed=f"TTL {left}", rule=STATE,
                    expected="the key 'mortal' still has an expiry",
                    hint="The snapshot must hold the expiry of every key.")
        await says(c, one, 40 - 14 + 6, "DBSIZE")
        if life == 0:
            await says(c, one, b"OK", "SNAPSHOT", rule=STATE)
    await _save_many_expiries(c, one)


# Each kind of write changes a key of its own.
_CHANGES = (("EXPIRE", "a", HOUR_MS), ("SET", "b", 1), ("SET", "c", 1, "XX"),
            ("APPEND", "d", 1), ("INCR", "e"))
_WATCHED = [words[1] for words in _CHANGES]


async def _change(c, client, turn):
    """A transaction that hangs on the versions of keys, and their changes.
    Returns whether the transaction was refused."""
    commands = (("MULTI",), ("SET", "turn", turn), ("EXEC",), *_CHANGES)
    await client.send(b"".join(encode_command(*words) for words in commands))
    replies = [await client.reply() for _ in commands]
    c.note(f"WATCH {' '.join(_WATCHED)}, MULTI, SET turn {turn}, EXEC -> "
           f"{replies[2]}; then {', '.join(map(describe, _CHANGES))}")
    is_refused = word_of(replies[2]) in _harm.TRY_AGAIN
    if is_refused:
        _harm.charge_refusal(c, c.ids[0], "EXEC", replies[2])
    return is_refused


async def _increment(c, node, count, words, taken):
    """A store with a timeout cannot reply while the disk is slow, so a refused
    request is repeated after the snapshot is `taken`."""
    reply = await c.cmd(node, *words)
    if _harm.can_retry(words, reply):
        _harm.charge_refusal(c, node, describe(words), reply)
        await taken
        await c.disk.set(node, slow="0,0")
        reply = await _retried(c, node, *words)
    c.check(reply == count, expected=f"{describe(words)} returns {count}",
            observed=f"node {node} returned {reply!r}", rule=COMMANDS, node=node)


async def _persist(c, node):
    """Just after a snapshot has begun: whether the key was still there."""
    await c.sleep(1)
    return await c.cmd(node, "PERSIST", "brief")


@test("A snapshot shows a single moment while commands continue",
      part="D", points=1,
      nodes=1, config=ALONE, needs="sets_and_gets", rule=STATE, safety=True)
async def snapshot_of_one_moment(c):
    """Three things happen while the node is taking a 4 MB snapshot. A session
    increments a counter. A transaction watches keys, and those keys change
    after the transaction. A key that is about to expire is made persistent.
    Then the power fails. The entries after the snapshot are applied again, so
    the result is wrong if the snapshot already includes any of those
    entries."""
    return await _check_one_moment(c, has_session=True)


async def _check_one_moment(c, has_session):
    one = await leader(c)
    await c.disk.set(one, sync_us=0)    # entries commit while a piece is written
    for step in range(64):
        await says(c, one, b"OK", "SET", f"large {step}", bytes([step]) * 65000)
    session = await number(c, one, "SESSION")
    count, ends_ms = 0, c.now_ms() + HOUR_MS
    await says(c, one, b"OK", "SET", "lock", "me", "PX", HOUR_MS)
    has_ttl = await _reports_life(c, one, "lock", HOUR_MS)
    await says(c, one, b"OK", "SET", "count", 0)
    for key in _WATCHED:
        await says(c, one, b"OK", "SET", key, 1)
    for turn, slow in enumerate(("0,0", "0,0", "1,30", "1,300")):
        client, changed = await c.client(one), None
        await client.cmd("WATCH", *_WATCHED)
        await says(c, one, b"OK", "SET", "brief", "x", "PX", 5)
        # Time must also pass in a snapshot that has no sync between pieces.
        await c.disk.set(one, slow=slow, op_us=1000 if turn == 1 else 0)
        taken = asyncio.ensure_future(c.cmd(one, "SNAPSHOT"))
        stays = asyncio.ensure_future(_persist(c, one))
        while not taken.done():
            count += 1
            prefix = ("REQ", session, count) if has_session else ()
            await _increment(c, one, count, (*prefix, "INCR", "count"), taken)
            changed = changed or asyncio.ensure_future(
                _change(c, client, turn))
        await asyncio.gather(stays, changed)
        c.check(await taken == b"OK", expected="SNAPSHOT returns OK",
                observed=f"{taken.result()!r}")
        await c.disk.set(one, slow="0,0", op_us=0)
        for _ in range(2):      # the first may have to wait for the disk
            await says(c, one, b"OK", "SET", "what time it is", "?")
        await c.restart(one)
        await leader(c)
        acknowledged = {"count": count}
        if not changed.result():
            acknowledged["turn"] = turn
        for key, last in acknowledged.items():
            with c.hint("Entries are applied between the chunks of a snapshot. "
                        "Put everything that pairs_freeze does not preserve "
                        "into the first chunk, and call pair_change before you "
                        "modify a pair."):
                await says(c, one, b"%d" % last, "GET", key, rule=STATE)
        if stays.result() == 1:
            await says(c, one, b"x", "GET", "brief", rule=STATE)
        left_ms = await number(c, one, "PTTL", "lock", rule=STATE)
        least_ms = int(ends_ms - c.now_ms()) - TOLERANCE_MS
        with c.aside(unless=has_ttl):
            c.check(left_ms >= least_ms, observed=f"'PTTL lock' returned {left_ms}",
                    expected=f"the lock has at least {least_ms} ms left, because "
                             "a snapshot preserves each key's time to live")
    return f"{count} commands"


# In the simulated world only: a machine's disk is not full on demand.
@test("An abandoned snapshot does not affect the next one", part="A",
      points=1, nodes=1, config=ALONE, needs="sets_and_gets", worlds=("sim",),
      rule=PIECES, safety=True)
async def snapshot_given_up(c):
    """The disk has no space for a whole snapshot. After space is freed, keys
    are deleted, another snapshot is taken, and the node restarts from that
    snapshot."""
    one = await leader(c)
    keys_ = [f"large {step}" for step in range(16)]
    for key in keys_:
        await says(c, one, b"OK", "SET", key, bytes(65000))
    await c.disk.set(one, room=400_000)
    await c.cmd(one, "SNAPSHOT")
    await c.disk.set(one, full=1 << 30)
    with c.aside():
        await says(c, one, 15, "DEL", *keys_[1:])
    await says(c, one, b"OK", "SNAPSHOT")
    await c.restart(one)
    await leader(c)
    with c.hint("The first chunk must start a new snapshot, and discard any "
                "state left by the previous snapshot."):
        await says(c, one, 1, "EXISTS", *keys_, rule=PIECES)
