"""Lab 5, part A: time, which is in the log."""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import test

from .words import (ALONE, COMMANDS, EXPIRY, HOUR_MS, STATE, leader,
                    number, says, version_of)


async def read_when_gone(c: Any, node: int, key: str, wait_ms: int) -> None:
    """GET of a key, when its time has come."""
    await c.sleep(wait_ms)
    reply = await c.cmd(node, "GET", key)
    c.check(reply is None, expected=f"GET {key} is answered by nil: it has expired",
            observed=f"{reply!r}, while other clients read too", node=node,
            hint="Each read waits until the state's time is the one that it has "
                 "found, whoever proposes it. An entry under way may have an "
                 "earlier one.")


async def readers_at_once(c: Any, node: int) -> None:
    """Keys expire one after the other, faster than the disk stores the time. Two
    clients ask for each soon after."""
    keys = {f"mortal {life_ms}": life_ms for life_ms in range(200, 440, 40)}
    for key, life_ms in keys.items():
        await says(c, node, b"OK", "SET", key, "1", "PX", life_ms)
    await c.disk.set(node, sync_us=50_000)
    await asyncio.gather(*(read_when_gone(c, node, key, life_ms + 20)
                           for key, life_ms in keys.items() for _ in range(2)))


@test("A key with an expiry goes when its time has come", part="A", points=3,
      nodes=1, config=ALONE, needs="sets_and_gets", rule=EXPIRY,
      hint="A read that finds the time come by its own clock, but not yet by "
           "the state's, puts the time into the log first.")
async def expires(c):
    """SET with EX and PX, and TTL; nothing is written while time passes. At last,
    in the simulated world, many clients read at once.
    """
    one = await leader(c)
    await says(c, one, b"OK", "SET", "long", "1", "EX", 1000)
    await c.sleep(200)
    left = await number(c, one, "PTTL", "long")
    c.check(0 < left <= 999_800, expected="PTTL long falls while nothing is written",
            observed=f"{left} ms of 1,000,000 are left after 200")
    await says(c, one, b"OK", "SET", "short", "1", "PX", 300)
    await says(c, one, b"OK", "SET", "stays", "1")
    left = await number(c, one, "TTL", "long")
    c.check(0 < left <= 1000, expected="TTL long: up to 1000 s",
            observed=str(left))
    await says(c, one, -1, "TTL", "stays")
    await says(c, one, -2, "TTL", "no")
    await says(c, one, 0, "EXPIRE", "no", 1000)
    await c.sleep(500)
    await says(c, one, None, "GET", "short", rule=EXPIRY)
    await says(c, one, -2, "TTL", "short", rule=EXPIRY)
    await says(c, one, [b"1", None, b"1"], "MGET", "long", "short", "stays")
    await says(c, one, 2, "EXISTS", "long", "short", "stays")
    await says(c, one, 3, "DBSIZE", rule=EXPIRY)
    await says(c, one, 0, "DEL", "short", rule=EXPIRY)
    await says(c, one, b"OK", "SET", "short", "2")
    await says(c, one, -1, "TTL", "short", rule=EXPIRY)
    if c.proxy.name == "sim":   # a machine that stalls lets keys live longer
        await readers_at_once(c, one)


@test("The state's time never goes back, not over a snapshot either", part="A",
      points=1, nodes=1, config=ALONE, start=False,
      needs="sets_and_gets", rule=EXPIRY,
      hint="The state's time is part of the state, and so of a snapshot.")
async def time_kept(c):
    """The node's clock is an hour ahead, and so is the time of the log. It
    starts again with a clock that is right, and is given a lock before it has
    applied its log. Then it starts from a snapshot: a key that had 200 ms left
    has an hour, by this clock."""
    await c.start(1, wall_offset_ms=HOUR_MS)
    one = await leader(c)
    await c.disk.set(one, sync_us=25_000)
    await c.kill(one)
    await c.start(one)
    await c.kv.client().run("SET", "lock", "me", "PX", 60_000)
    await c.disk.set(one, sync_us=0)
    await says(c, one, b"me", "GET", "lock", rule=EXPIRY)
    await says(c, one, b"OK", "SET", "mortal", "x", "PX", 200)
    await says(c, one, b"OK", "SNAPSHOT", rule=STATE)
    await c.kill(one)
    await c.start(one)
    await leader(c)
    await c.sleep(300)
    await says(c, one, None, "GET", "mortal", rule=EXPIRY)


@test("A value replaced loses its expiry, a value changed keeps it", part="A",
      points=2, nodes=1, config=ALONE, needs="sets_and_gets", rule=COMMANDS)
async def expiry_kept(c):
    """SET without EX, INCRBY, APPEND, CAS, and KEEPTTL with both; PERSIST; a counter
    that has expired; and expiries that make no sense."""
    one = await leader(c)
    await says(c, one, b"OK", "SET", "gone", "5", "PX", 50)
    for key in ("set", "incr", "append", "cas", "kept", "kept if there"):
        await says(c, one, b"OK", "SET", key, "1", "EX", 1000)
    await says(c, one, b"OK", "SET", "set", "2")
    await says(c, one, 2, "INCR", "incr")
    await says(c, one, 2, "APPEND", "append", "0")
    version = await version_of(c, one, "cas", b"1")
    await number(c, one, "CAS", "cas", version, "2")
    await says(c, one, b"OK", "SET", "kept", "2", "KEEPTTL")
    await says(c, one, b"OK", "SET", "kept if there", "2", "XX", "KEEPTTL")
    for key, is_kept in (("set", False), ("incr", True), ("append", True),
                         ("cas", False), ("kept", True),
                         ("kept if there", True)):
        left = await number(c, one, "TTL", key)
        c.check(left > 0 if is_kept else left == -1,
                expected=f"the key '{key}' " + ("goes when it was to go" if
                                                is_kept else "stays for ever"),
                observed=f"TTL {left}")
    await says(c, one, 1, "PERSIST", "kept")
    await says(c, one, -1, "TTL", "kept")
    await c.sleep(100)
    await says(c, one, 1, "INCR", "gone", rule=EXPIRY)
    await says(c, one, -1, "TTL", "gone", rule=EXPIRY)
    for wrong in (("EX", 0), ("EX", -1), ("PX", "soon"), ("EX", 2 ** 62),
                  ("ZZ", 1)):
        await says(c, one, "-ERR", "SET", "set", "3", *wrong)
    await says(c, one, "-ERR", "SET", "set", "3", "EX")
    await says(c, one, b"2", "GET", "set")
