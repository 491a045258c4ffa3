"""Step checks, for steps whose graded tests need later code."""

from __future__ import annotations

import asyncio
from typing import Any, Callable, Sequence

from conclave import Cluster, check_prompt, describe, harm, test
from conclave_lab_5_kv.store_model import SESSIONS_MAX

from .controller import FIVE, all_is_done
from .moves import _return_empty
from .orders import Shard, asked, latest
from .rules import newest
from .words import (ALONE, HOUR_MS, ONES, all_have_left, ask, ask_together,
                    carry, delete, freeze, _harm_of, install, key_in, map_of,
                    move, refuses, says, word_of)

_AWAY = "a redirect"
_PHASES = {0: "SHARD_ABSENT", 1: "SHARD_SERVING", 2: "SHARD_FROZEN"}


def _step(task: str, part: str, title: str,
          **spec: Any) -> Callable[[Any], Any]:
    return test(title, part=part, points=0, graded=False, worlds=("sim",),
                rule=f"labs/10-sharding/README.md, Task {task}",
                **{"groups": ONES, "config": ALONE, **spec})


async def _batch(c: Cluster, node: int, commands: Sequence[Sequence[Any]],
                 wanted: list[Any]) -> None:
    """Pipelines commands, and compares their replies."""
    replies = await ask_together(c, node, commands)
    for words, reply, one in zip(commands, replies, wanted):
        seen = _AWAY if word_of(reply) in ("MOVED", "TRYAGAIN") \
            else word_of(reply) or reply
        c.check(seen == one, node=node, observed=f"it returned {reply!r}",
                expected=f"{describe(words)}, in a batch of {len(commands)}, "
                f"returns {one if isinstance(one, str) else repr(one)}",
                violates=_harm_of(words[0], one, reply))


@_step("1", "A", "Each command of a batch gets its own reply")
async def mixed_batches(c: Cluster) -> None:
    """Both groups get batches of reads, and batches with writes. Group 2 has
    no shard, but DBSIZE has no key. Then group 2 replays its log."""
    one, other = key_in(0), key_in(15)
    await _batch(c, 1, [("SET", one, "1"), ("SET", other, "2")], [b"OK"] * 2)
    reads = [("MGET", one, other), ("DBSIZE",), ("GET", other)]
    await _batch(c, 1, reads, [[b"1", b"2"], 2, b"2"])
    await _batch(c, 2, reads, [_AWAY, 0, _AWAY])
    await _batch(c, 2, [("SET", one, "x"), ("DBSIZE",), ("GET", one),
                        ("SET", other, "x", "NX"), ("DBSIZE",)],
                 [_AWAY, 0, _AWAY, _AWAY, 0])
    await c.restart(2)
    await says(c, 2, 0, "DBSIZE", hint="Check ownership whenever an entry is "
               "applied, even if no client waits for its replies.")


@_step("2", "B", "A shard's keys move, and its old copy goes")
async def keys_move(c: Cluster) -> None:
    """A shard has an empty key, a key of 1024 bytes and a long value. It
    moves to group 2, loses a key there, and returns before its Delete. Then it
    moves to group 3. Another shard returns without any key."""
    rule, stays = c.spec.rule, key_in(4)
    tag = f"{{{key_in(0)}}}"
    pairs = {"": b"", tag.ljust(1024, "k"): b"a\0b", tag: b"x" * 70_000}
    for key, value in (*pairs.items(), (stays, b"1"), (f"{tag}gone", b"1")):
        await says(c, 1, b"OK", "SET", key, value)
    with c.story.quiet():
        before = {key: await ask(c, 1, "GETM", key) for key in pairs}
    contents = await freeze(c, 1, 0, 2)
    await _batch(c, 1, [("GET", tag), ("GET", stays)], [_AWAY, b"1"])
    await _batch(c, 1, [("DEL", tag), ("INCR", stays)], [_AWAY, 2])
    await install(c, 2, 0, 2, contents)
    await says(c, 2, 1, "DEL", f"{tag}gone", rule=rule)
    await carry(c, 0, 2, 1, 3)
    await says(c, 1, None, "GET", f"{tag}gone", rule=rule,
               hint="Install must discard what is left of the shard.")
    await carry(c, 0, 1, 3, 4)
    for node, count in ((1, 1), (2, 0), (3, len(pairs))):
        await says(c, node, count, "DBSIZE", rule=rule)
    await refuses(c, 1, "GET", tag, rule=rule)
    for key, (value, version, *_) in before.items():
        found = await ask(c, 3, "GETM", key)
        c.check(isinstance(found, list) and found[:2] == [value, version],
                expected=f"the key of {len(key)} bytes has its value of "
                f"{len(value)} bytes, and version {version}", node=3,
                observed=f"GETM returned {found!r:.100}",
                violates=_harm_of("GETM", [value, version], found))
    await _return_empty(c, 5)


@_step("2", "B", "Each step of a move sets the shard's phase")
async def phases_change(c: Cluster) -> None:
    """A shard with 300 keys moves. SHARD PHASES shows a node's phases."""
    async def check_phase(node: int, wanted: int, step: str) -> None:
        phase = (await ask(c, node, "SHARD", "PHASES"))[3]
        c.check(phase == wanted, node=node,
                expected=f"after {step}, shard 3 is {_PHASES[wanted]} "
                         f"in group {node}",
                observed=f"its phase is {_PHASES.get(phase, phase)}")

    tag = f"{{{key_in(3)}}}"
    await says(c, 1, b"OK", "MSET",
               *(f"{tag}{number}" for number in range(600)))
    contents = await freeze(c, 1, 3, 2)
    await check_phase(1, 2, "Freeze")
    await install(c, 2, 3, 2, contents)
    await check_phase(2, 1, "Install")
    await delete(c, 1, 3, 2)
    await check_phase(1, 0, "Delete")
    await says(c, 2, 300, "DBSIZE", rule=c.spec.rule,
               hint="A shard can have thousands of keys, and all of "
                    "them move.")


@_step("4", "B", "A retry gets its first reply, unless that was a redirect")
async def retried_writes(c: Cluster) -> None:
    """A write is the second command of its batch, and the next write reaches a
    frozen shard. Both are retried at the new group."""
    key, other = key_in(3), key_in(3, "other")
    session = await ask(c, 1, "SESSION", key)
    first, second = (("REQ", session, one, "INCR", key) for one in (1, 2))
    await _batch(c, 1, [("INCRBY", other, 7), first], [7, 1])
    await freeze(c, 1, 3, 2)
    await refuses(c, 1, *second)
    await install(c, 2, 3, 2, await freeze(c, 1, 3, 2))
    await delete(c, 1, 3, 2)
    for words, wanted in ((first, 1), (second, 2), (second, 2),
                          (("REQ", 10**6, 1, "INCR", key), "NOSESSION"),
                          (("GET", key), b"2")):
        await _batch(c, 2, [words], [wanted])
    await _batch(c, 2, [first], ["OLDSEQUENCE"])
    await says(c, 2, b"2", "GET", key, rule=c.spec.rule,
               hint="A request with an old sequence number must not execute.")
    await _batch(c, 2, [second], [2])


@_step("4", "B", "Sessions that are opened in one batch all work")
async def opened_in_a_batch(c: Cluster) -> None:
    """One entry has a write and two KV_OPEN commands."""
    key = key_in(3)
    await ask(c, 1, "DBSIZE")
    _, *sessions = await ask_together(
        c, 1, [("INCRBY", key, 100), ("SESSION", key), ("SESSION", key)])
    for value, session in enumerate(sessions, 101):
        with c.hint("The buffer of replies already holds those of the "
                    "entry's earlier commands."):
            await _batch(c, 1, [("REQ", session, 1, "INCR", key)], [value])


@_step("5b", "B", "Each key keeps its own TTL")
async def each_keeps_its_ttl(c: Cluster) -> None:
    """Keys with a TTL of an hour or four months, or with none, move."""
    lives_ms = dict(zip((f"{{{key_in(3)}}}{one}" for one in "abcd"),
                        (HOUR_MS, 0, 3000 * HOUR_MS, 0)))
    for key, life_ms in lives_ms.items():
        await says(c, 1, b"OK", "SET", key, "x",
                   *(("PX", life_ms) if life_ms else ()))
    await carry(c, 3, 1, 2, 2)
    for key, life_ms in lives_ms.items():
        left_ms = await ask(c, 2, "PTTL", key)
        c.check(0 <= life_ms - left_ms < 10_000 if life_ms else left_ms == -1,
                expected=f"{key} has " + (f"a TTL of nearly {life_ms} ms"
                                          if life_ms else "no TTL (-1)"),
                observed=f"PTTL returned {left_ms}", node=2,
                violates=harm.if_value(left_ms))


@_step("6", "B", "Repeated and late steps do no harm", seeds=3,
       config={**ALONE, "sessions_max": SESSIONS_MAX})
async def late_steps(c: Cluster) -> None:
    """An Install is repeated when its shard has become empty. Then two shards
    move between groups. Two controllers carry out each map, and repeat their
    steps long after later moves. No node restarts."""
    key = key_in(5)
    await says(c, 1, b"OK", "SET", key, "x")
    contents = await carry(c, 5, 1, 2, 2)
    await says(c, 2, 1, "DEL", key)
    await install(c, 2, 5, 2, contents)
    await says(c, 2, None, "GET", key, rule=c.spec.rule,
               hint="A repeated Install must not undo a client's DEL.")
    shards = [Shard(c, number) for number in (3, 4)]
    for _ in range(130):
        one = c.rng.choice(shards)
        one.wants_map(latest(shards))
        if c.rng.random() < 0.75:
            await one.step(*one.draw())
            if one.phases[one.at] == "served":
                await one.look(one.at)
        else:
            await asked(c, c.rng.choice((one.at, 1, 2, 3)), shards)


@_step("7", "B", "A snapshot covers all shards",
       hint="Save and restore every shard below SHARDS, whatever its phase.")
async def all_shards_saved(c: Cluster) -> None:
    """The first and the last shard move, each with a session. Both groups
    restart from snapshots."""
    requests = []
    for shard in 0, 15:
        key = key_in(shard)
        requests.append(("REQ", await ask(c, 1, "SESSION", key), 1, "INCR",
                         key))
        await says(c, 1, 1, *requests[-1])
        await carry(c, shard, 1, 2, 2)
    for node in 1, 2:
        await says(c, node, b"OK", "SNAPSHOT")
        await c.restart(node)
    for request in requests:
        await refuses(c, 1, "GET", request[-1], rule=c.spec.rule)
        await says(c, 2, 1, *request, rule=c.spec.rule)


@_step("8", "C", "A move sends all three steps, and finishes its map",
       groups=FIVE)
async def map_is_finished(c: Cluster) -> None:
    """Two shards move, and the same move is requested again. Then one of them
    is requested together with a third shard. Replies take 50 ms. A client
    writes a key of the map's group before each move."""
    await c.link("*", 4, delay_ms=50)
    number = 1
    for shards, is_new in (((3, 15), True), ((3, 15), False), ((3, 9), True)):
        await says(c, 1, b"OK", "SET", key_in(0), "x")
        await move(c, 4, 2, *shards)
        await all_is_done(c)
        all_have_left(c)
        before, number = number, (await map_of(c, 5))[0]
        c.check((number > before) == is_new,
                expected="the map's number rises exactly if a shard moves",
                observed=f"it was {before}, and is now {number}")
        c.check(number == newest(c), observed=f"it has the number {number}",
                expected="the finished map has the number of its steps, "
                f"{newest(c)}")


@_step("8", "C", "A cancelled move returns at once", groups=FIVE, seeds=7)
async def move_is_cancelled(c: Cluster) -> None:
    """The controller's token fires during one of its waits, depending on the
    seed. Each of its requests takes 200 ms."""
    await move(c, 4, 2, 3)
    await c.link(4, "*", delay_ms=200)
    within_ms = 100 + 200 * (c.seed % 7)
    fired_ms = c.now_ms() + within_ms
    reply = await ask(c, 4, "SHARD", "MOVE", 2, 9, "WITHIN", within_ms)
    check_prompt(c, fired_ms, "await_shards_move")
    is_finished = (await map_of(c, 5))[1 + 2 * 9] == 2
    c.check(word_of(reply) == "LOST" or reply == b"OK" and is_finished, node=4,
            expected="await_shards_move returns CANCELLED, because its token "
                     "fired before the map was finished",
            observed=f"SHARD MOVE returned {reply!r}",
            hint="Check the result of every await_ call.")


@_step("8", "C", "The map announces a move before its first step", groups=FIVE)
async def map_comes_first(c: Cluster) -> None:
    """The controller's requests take 100 ms. The test reads the map as soon as
    a group has applied a step."""
    await c.link(4, "*", delay_ms=100)
    moving = asyncio.ensure_future(move(c, 4, 2, 3))
    await c.until(lambda: newest(c) > 1 or moving.done(),
                  what="a step is applied")
    number = (await map_of(c, 5))[0]
    c.check(number >= newest(c),
            observed=f"the map still has the number {number}",
            expected=f"map {newest(c)} is written before any of its "
                     "steps is sent")
    await moving
    c.check(number == 2, expected="the map after map 1 has the number 2",
            observed=f"it has the number {number}")
