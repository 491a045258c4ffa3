"""Lab 5, part B: clocks that differ, and keys that expire."""

from __future__ import annotations

from conclave import test

from .words import (BRISK, EXPIRY, HOUR_MS, STATE, Lead, equal_states,
                    lead_of, leader, others, same_place, says)

NO_WALL_CLOCK = ("A wall clock can be wrong and can jump. Take every timestamp "
                 "from kv_now_ms().")

# A node whose clock is three times too fast still waits as long as in BRISK.
TRIPLED = {**BRISK, **{name: 3 * BRISK[name] for name in (
    "heartbeat_ms", "election_min_ms", "election_max_ms", "rpc_timeout_ms")}}


@test("An expired key never comes back after a change of leader",
      part="B", points=1,
      nodes=3, config=TRIPLED, worlds=("sim",), clocks={1: 3.0},
      needs="sets_and_gets", rule=EXPIRY, safety=True)
async def never_comes_back(c):
    """Node 1 becomes the leader because its clock runs three times as fast as
    the other clocks, and a key expires early. Then another node becomes the
    leader. By the new leader's clock, the key would not have expired yet.
    Later, node 1 is down for 20 s, receives a snapshot, and immediately
    becomes the leader."""
    lead = await lead_of(c)
    await says(c, lead, b"OK", "SET", "mortal", "x", "PX", 5400)
    await c.sleep(2100)
    await says(c, lead, None, "GET", "mortal", rule=EXPIRY)
    first = lead.node
    await c.kill(first)
    second = await lead_of(c)
    with c.hint("A read may report a key as expired only after a KV_TICK has "
                "put that time into the log."):
        await says(c, second, None, "GET", "mortal", rule=EXPIRY)
    await says(c, second, 0, "DEL", "mortal", rule=EXPIRY)
    await c.start(first)
    await equal_states(c)
    await c.kill(first)
    await c.sleep(20_000)
    await says(c, second, b"OK", "SET", "mortal", "x", "PX", 3000)
    rest = others(c, first)
    await same_place(c, rest)
    for node in rest:
        await says(c, node, b"OK", "SNAPSHOT", rule=STATE)
    await c.start(first)
    await same_place(c)
    for node in rest:
        await c.restart(node)
    await c.sleep(4000)
    with c.hint("A node that restores a snapshot must also take the snapshot's "
                "time."):
        await says(c, second, None, "GET", "mortal", rule=EXPIRY)


@test("A lock is held for its full time to live", part="B", points=1, nodes=3,
      config=BRISK, worlds=("sim",), needs="sets_and_gets", rule=EXPIRY,
      safety=True)
async def lock_holds(c):
    """The followers' wall clocks are a minute slow, and the leader crashes.
    Later the new leader's wall clock jumps forward and backward."""
    lead = await lead_of(c)
    first = lead.node
    for other in c.ids:
        if other != first:
            await c.jump_wall(other, -60_000)
    await says(c, lead, b"OK", "SET", "lock", "me", "PX", 3000)
    await c.kill(first)
    second = await lead_of(c)
    await says(c, second, b"me", "GET", "lock", rule=EXPIRY)
    await c.sleep(3000)
    with c.hint(NO_WALL_CLOCK):
        await says(c, second, None, "GET", "lock", rule=EXPIRY)
    for jump_ms in (HOUR_MS, -HOUR_MS):
        await says(c, second, b"OK", "SET", "lock", "me", "PX", 3000)
        await c.jump_wall(second.node, jump_ms)
        with c.hint(NO_WALL_CLOCK):
            await says(c, second, b"me", "GET", "lock", rule=EXPIRY)
        await c.sleep(3500)
        with c.hint(NO_WALL_CLOCK):
            await says(c, second, None, "GET", "lock", rule=EXPIRY)


@test("Replicas with different clocks have the same state", part="B", points=1,
      nodes=3, config=BRISK, start=False, needs="sets_and_gets", rule=STATE,
      about="snapshot-equal", safety=True)
async def clocks_differ(c):
    """One node's clock is an hour fast, and another node's clock is an hour
    slow. Keys with an expiry are written while the leader changes. Then all
    nodes take a snapshot at the same entry, and the snapshots must be
    identical."""
    for node, offset in zip(c.ids, (0, HOUR_MS, -HOUR_MS)):
        await c.start(node, wall_offset_ms=offset)
    led = set()
    lead = Lead(c)
    for turn in range(4):
        await lead.find()
        for count, seconds in enumerate((1, 60, 1800, 3500, 7000, 90000)):
            await says(c, lead, b"OK", "SET", f"{turn} {count}", "x", "EX",
                       seconds)
        await says(c, lead, b"OK", "SET", f"{turn}", "stays")
        one = lead.node
        await c.kill(one)
        await says(c, lead, b"stays", "GET", f"{turn}", rule=EXPIRY)
        led |= {one, lead.node}
        await c.start(one, wall_offset_ms=c.rng.choice([0, HOUR_MS, -HOUR_MS]))
    c.note(f"nodes {sorted(led)} have been the leader")
    await leader(c)
    await equal_states(c)
