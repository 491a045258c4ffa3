"""Lab 5, part B: clocks that differ, and keys that expire."""

from __future__ import annotations

from conclave import test

from .words import (BRISK, EXPIRY, HOUR_MS, STATE, Lead, equal_states,
                    lead_of, leader, others, same_place, says)


@test("What has expired never comes back, whoever leads", part="B", points=1,
      nodes=3, config=BRISK, worlds=("sim",), clocks={1: 3.0},
      needs="sets_and_gets", rule=EXPIRY,
      hint="Nobody's clock is asked when an entry is applied, nor when a state "
           "is read: the time is that of the latest entry.")
async def never_comes_back(c):
    """Node 1 leads, for its clock runs three times as fast as the others': a key
    goes early. Then another node leads, by whose clock it should still be there.
    Later node 1 has been away for 20 s, is sent a snapshot, and leads at once."""
    first = await leader(c)
    await says(c, first, b"OK", "SET", "mortal", "x", "PX", 1800)
    await c.sleep(700)
    await says(c, first, None, "GET", "mortal", rule=EXPIRY)
    await c.kill(first)
    second = await lead_of(c)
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
    await says(c, second, None, "GET", "mortal", rule=EXPIRY)


@test("A lock holds for as long as it was given", part="B", points=1, nodes=3,
      config=BRISK, worlds=("sim",), needs="sets_and_gets", rule=EXPIRY,
      hint="A clock on the wall may be wrong, and may jump. What has passed since "
           "the last entry, kv_now_ms() knows.")
async def lock_holds(c):
    """The wall clocks of all but the leader are a minute slow, and the leader dies.
    Later the next one's jumps, ahead and back."""
    first = await leader(c)
    for other in c.ids:
        if other != first:
            await c.jump_wall(other, -60_000)
    await says(c, first, b"OK", "SET", "lock", "me", "PX", 3000)
    await c.kill(first)
    second = await lead_of(c)
    await says(c, second, b"me", "GET", "lock", rule=EXPIRY)
    await c.sleep(3000)
    await says(c, second, None, "GET", "lock", rule=EXPIRY)
    for jump_ms in (HOUR_MS, -HOUR_MS):
        await says(c, second, b"OK", "SET", "lock", "me", "PX", 3000)
        await c.jump_wall(second.node, jump_ms)
        await says(c, second, b"me", "GET", "lock", rule=EXPIRY)
        await c.sleep(3500)
        await says(c, second, None, "GET", "lock", rule=EXPIRY)


@test("Replicas whose clocks differ hold the same", part="B", points=2,
      nodes=3, config=BRISK, start=False, needs="sets_and_gets", rule=STATE,
      hint="When a key goes is decided once, by the leader's stamp in the "
           "entry.", about="snapshot-equal")
async def clocks_differ(c):
    """One node's clock is an hour ahead, one an hour behind. Keys with an
    expiry are written while the leaders change; then all take a snapshot after
    the same entry, byte for byte the same."""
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
    c.note(f"nodes {sorted(led)} have led")
    await leader(c)
    await equal_states(c)
