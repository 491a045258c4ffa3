"""Lab 5, part B: writes go through the log."""

from __future__ import annotations

import asyncio
from typing import Any, List

from conclave import RESTORE, Failure, RespError, follow, leads, test

from .stalls import RESTARTED, SILENT, STALLED, Ask, stalled
from .words import (ANSWERS, BRISK, COMPACT, EXPIRY, REFUSALS, SLOW,
                    STATE, WRITES, Lead, equal_states, leader, others,
                    restart_all, same_place, says, word_of)

SLOT_OF_X = 16287   # as Redis says: CLUSTER KEYSLOT x


@test("Three nodes keep one store", part="B", points=2, nodes=3, config=BRISK,
      needs="sets_and_gets", rule=WRITES)
async def store_agrees(c):
    """One client writes; then whoever led is killed, twice, and the next has
    all of it. Then all lose their power."""
    kv = c.kv.client()
    await leader(c)
    for step in range(12):
        await kv.set(f"key {step % 5}", f"value {step}")
    for life in range(2):
        await kv.set("lives", f"{life}")
        one = kv.found
        await c.kill(one)
        for step in range(7, 12):
            value = await kv.get(f"key {step % 5}")
            c.check(value == f"value {step}".encode(),
                    expected=f"key {step % 5} holds value {step}, which was "
                             "written there last", observed=repr(value))
        await c.start(one)
    await restart_all(c)
    value = await kv.get("lives")
    c.check(value == b"1", expected="lives is 1, which was written last",
            observed=repr(value))
    await equal_states(c)


@test("Followers name the leader, the new one too", part="B", points=2,
      nodes=3, config=BRISK, needs="sets_and_gets", rule=ANSWERS,
      hint="Who does not lead answers by what raft.leader says now.")
async def redirects(c):
    """Reads and writes are asked of followers; then the leader is cut off, and
    comes back. In the end all nodes name the new leader: who follows them
    arrives."""
    old = await all_name_it(c, ("GET", "x"), ("SET", "x", "1"),
                            ("MGET", "x", "y"))
    await c.isolate(old)
    await leader(c, among=others(c, old))
    await c.heal()
    await all_name_it(c, ("SET", "x", "2"), ("GET", "x"))


async def all_name_it(c, *commands):
    """In the end all who do not lead say MOVED, and to whom: the leader."""
    lead = Lead(c)
    last = ""

    async def so():
        nonlocal last
        await lead.find()
        for node in others(c, lead.node):
            for words in commands:
                reply = await c.cmd(node, *words)
                last = f"node {node} answered {' '.join(words)} by {reply!r}"
                if not isinstance(reply, RespError):
                    await lead.was_deposed(Failure(
                        f"node {node}, which does not lead, refuses", last,
                        rule=ANSWERS, node=node))
                if str(reply) != f"MOVED {SLOT_OF_X} {c.address(lead.node)}":
                    return False
        return True

    try:
        await c.until(so, what="all who do not lead answer by MOVED, the key's slot and the "
                      "address of who does", rule=ANSWERS)
    except Failure as failure:
        if last not in failure.observed:
            failure.observed += "; " + last
        raise
    return lead.node


@test("A minority executes nothing, the majority goes on", part="B", points=2,
      nodes=5, config=BRISK, needs="sets_and_gets", rule=WRITES)
async def minority(c):
    """The leader and one more are cut off; clients are on both sides. What the
    minority was asked is never answered as done."""
    old = await leader(c)
    near = [old, others(c, old)[0]]
    far = others(c, *near)
    await c.partition(near, far)
    stuck = [asyncio.ensure_future(
        c.kv.client().ask(node, "SET", "x", f"stuck {node}", timeout_s=60))
        for node in near]
    kv = c.kv.client(far)
    for step in range(10):
        await kv.set("x", f"far {step}")
    early = [task.result() for task in stuck if task.done()]
    c.check(all(word_of(one) in REFUSALS for one in early),
            expected="the side of two of five nodes writes nothing",
            observed=f"it answered {early!r}")
    await c.heal()
    for node, reply in zip(near, await asyncio.gather(*stuck)):
        c.check(word_of(reply) in REFUSALS,
                expected="in the end it says MOVED, CLUSTERDOWN or LOST",
                observed=f"node {node} answered {reply!r}", node=node)
    value = await kv.get("x")
    c.check(value == b"far 9", expected="x is 'far 9'", observed=repr(value))
    await equal_states(c)


@test("A write whose leader is deposed is answered, and not as done",
      part="B", points=2, nodes=3, config=BRISK, needs="sets_and_gets",
      rule=ANSWERS,
      hint="await_propose says PROPOSED_LOST; so does its caller.")
async def lost_answered(c):
    """A leader that is cut off is asked for twenty writes at once. When it
    returns, others have overwritten them: each is answered with LOST."""
    kv = c.kv.client()
    old = await leader(c)
    await c.isolate(old)
    asked = [asyncio.ensure_future(
        c.kv.client().ask(old, "SET", f"lost {step}", "x", timeout_s=60))
        for step in range(20)]
    await c.sleep(20)
    new = await leader(c, among=others(c, old))
    await c.heal()
    for reply in await asyncio.gather(*asked):
        c.check(word_of(reply) in REFUSALS, expected="LOST, or MOVED",
                observed=f"node {old} answered {reply!r}", node=old)
    c.note(f"now node {new} leads")
    for step in range(20):
        value = await kv.get(f"lost {step}")
        c.check(value is None, expected="what never left the old leader is "
                "not there", observed=f"'lost {step}' is {value!r}")


async def any_writes(c: Any, turn: int) -> List[Ask]:
    """Writes of every kind, to keys that are there and are not: some change
    nothing, some are refused, some come with a read."""
    asks, pairs = [], []
    for value, wanted, *commands in (
            ("1", 1, ("DEL",)), (None, 0, ("DEL",)),
            ("1", 1, ("EXPIRE", 9000)), (None, 0, ("EXPIRE", 9000)),
            ("1", 2, ("INCR",)), ("word", "ERR", ("INCR",)),
            ("1", b"OK", ("SET", "1")), ("1", 1, ("APPEND", "")),
            ("1", "VERSION", ("CAS", 0, "2")), ("1", 0, ("MSETNX", "2")),
            ("1", b"OK", ("SET", "2", "XX")), (None, None, ("SET", "2", "XX")),
            ("1", 2, ("GET",), ("INCR",)), ("1", b"2", ("INCR",), ("GET",))):
        key = f"key {turn}.{len(asks):02}"
        pairs += [key, value] if value else []
        asks.append(Ask([(word, key, *rest) for word, *rest in commands],
                        wanted, key))
    await says(c, 1, b"OK", "MSET", *pairs)
    return asks


@test("A write that may yet take effect is called LOST", part="B", points=1,
      nodes=5, peers=[2, 3, 4, 5], config=STALLED, needs="sets_and_gets",
      worlds=("sim",), rule=WRITES,
      hint="MOVED says that nothing was done: who reads it asks the next node, "
           "and the write is done twice.")
async def lost_is_open(c):
    """The followers are sent writes; before the leader hears that they are
    stored, it is deposed; the second time they are replaced in its log, too.
    When it leads again, the writes come again. Others come before it has
    applied its log, and others alone. In the simulated world, where followers
    may keep quiet without being given up."""
    stalls = await stalled(c, any_writes)
    for _ in range(2):
        await stalls.run(SILENT, is_deposed=True)
    await stalls.run(RESTARTED)
    await stalls.one_by_one()


@test("Without a majority clients are told so", part="B", points=2, nodes=3,
      config=BRISK, needs="sets_and_gets", rule=ANSWERS)
async def cluster_down(c):
    """The leader and one more of three nodes are killed: the last one comes to
    answer CLUSTERDOWN, reads and writes alike. One returns, and all is well."""
    kv = c.kv.client()
    await kv.set("x", "1")
    one, other = others(c, kv.found)
    rest = [kv.found, other]
    for node in rest:
        await c.kill(node)

    asked = []  # pairs of a read and a write; an answer may take its time

    async def down():
        asked.append([asyncio.ensure_future(c.cmd(one, *words, timeout_s=60))
                      for words in (("GET", "x"), ("SET", "y", "2"))])
        await asyncio.wait(asked[-1], timeout=0.5)
        return any(all(task.done() and word_of(task.result()) == "CLUSTERDOWN"
                       for task in pair) for pair in asked)

    await c.until(down, what="the last node of three answers CLUSTERDOWN",
                  rule=ANSWERS)
    await c.start(rest[0])
    c.check(await kv.get("x") == b"1", expected="x is as it was",
            observed="it is not")


@test("What is queued is bounded, and what was refused is not done", part="B",
      points=2, peers=[2, 3], config=dict(SLOW, proposals_max=8),
      needs="sets_and_gets", worlds=("sim",), rule=ANSWERS)
async def busy(c):
    """Thirty writes come while the followers store nothing: eight entries wait
    at most, and who finds no place in them is refused. A key expires
    meanwhile: it is not seen, though there is no place for the time either. In
    the simulated world, where followers may store nothing without being given
    up."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three, limit_s=10)
    await leader(c)
    await says(c, 1, b"OK", "SET", "mortal", "x", "PX", 100)
    await c.sleep(50)
    count = max(len(two.log), len(three.log))
    two.most, three.most = len(two.log), len(three.log)
    asked = [asyncio.ensure_future(c.cmd(1, "SET", f"key {step}", "x"))
             for step in range(30)]
    await c.sleep(200)
    early = [task.result() for task in asked if task.done()]
    c.check(all(word_of(one) == "BUSY" for one in early),
            expected="with proposals_max (8) under way, more are refused with "
                     "BUSY", observed=f"{len(early)} of 30 are answered: "
                     f"{early[:2]!r}")
    read = asyncio.ensure_future(c.cmd(1, "GET", "mortal"))
    await c.sleep(1500)
    two.most = three.most = None
    c.check(await read != b"x", expected="GET mortal is answered by BUSY or "
            "nil, for its time is over", observed="by its value", node=1,
            rule=EXPIRY)
    replies = await asyncio.gather(*asked)
    done = sum(one == b"OK" for one in replies)
    c.check(done >= 1 and done + len(early) == 30,
            expected="all others are done",
            observed=f"{done} of {30 - len(early)}")
    log = max(two.log, three.log, key=len)
    count = sum(b"key " in data for _, data in log[count:])
    c.check(count <= 8, expected="8 entries at most waited (proposals_max)",
            observed=f"{count} did")
    await says(c, 1, done + 1, "DBSIZE", rule=ANSWERS)


@test("Replicas hold the same state, also one that was sent a snapshot",
      part="B", points=3, nodes=3, needs="sets_and_gets", rule=STATE,
      config=dict(BRISK, snapshot_log_bytes=40_000, segment_bytes=16384,
                  sessions_max=3),
      about="snapshot-equal")
async def replicas_equal(c):
    """A follower is cut off while keys are written, changed and deleted, and
    sessions come and go, all that it has seen among them, until the log was
    compacted; it is sent a snapshot. Then all take one after the same entry: byte
    for byte the same. Then it misses that all keys are deleted."""
    kv = c.kv.client()
    late = others(c, await leader(c))[0]
    for _ in range(2):      # the first of them will be forgotten
        await kv.open_session()
    for step in range(5):
        await kv.set(f"early {step}", "x")
    await kv.run("SET", "mortal", "x", "EX", 5000)
    await same_place(c)
    await c.isolate(late)
    for step in range(5):
        await kv.delete(f"early {step}")
    await kv.run("SET", "mortal", "stays")
    for step in range(160):
        await kv.set(f"key {c.rng.randrange(60)}", bytes([step]) * 700)
        if step % 4 == 0:
            await kv.delete(f"key {c.rng.randrange(60)}")
            await kv.incr(f"n {step % 3}")
        if step in (50, 100):
            await c.kv.client().open_session()
    await c.heal()
    await same_place(c)
    c.check(any(act.kind == RESTORE for act in c.log.acts(late)),
            expected=f"node {late} is sent a snapshot, since the log behind it "
                     "is gone", observed="it was sent entries only",
            rule=COMPACT)
    await equal_states(c)
    await c.isolate(late)
    kv = c.kv.client(others(c, late))
    for _ in range(4):      # the log behind the follower goes again
        await kv.set("mortal", bytes(20_000))
    await kv.run("DEL", "who leads", "mortal", *(
        f"{name} {step}" for step in range(60) for name in ("key", "n")))
    await equal_states(c, others(c, late))
    await c.heal()
    await leader(c)     # an entry behind the snapshot: each takes its own
    await equal_states(c)


@test("The log stays small however much is written", part="B", points=1,
      nodes=3, needs="sets_and_gets", worlds=("sim",), rule=COMPACT,
      config=dict(BRISK, snapshot_log_bytes=100_000, segment_bytes=32768))
async def log_is_bounded(c):
    """700 kB are written to ten keys. In the simulated world, where a disk
    is as fast as the rest."""
    kv = c.kv.client()
    await leader(c)
    for step in range(175):
        await kv.set(f"key {step % 10}", b"%d" % step + bytes(4000))
        if step % 25 == 24:
            sizes = {node: await c.disk.size_bytes(node) for node in c.nodes}
            c.check(max(sizes.values()) < 600_000,
                    expected="at most twice snapshot_log_bytes of log, and two "
                             "snapshots of 40 kB: far below 600 kB",
                    observed=f"bytes on disk: {sizes}")
    await equal_states(c)
