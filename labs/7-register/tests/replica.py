"""Registers, part A: one replica, and the test in a coordinator's place.

After every test the rules of rules.py are judged, too.
"""

from __future__ import annotations

import asyncio

from conclave import power_cut, test

from .words import (NEWER, REPLICA, SLOW_DISK, SYNC_MS, Cell, check_copy,
                    replicas)


@test("A replica shows what it was given, byte for byte", part="A", points=1,
      nodes=2, peers=[2], rule=REPLICA,
      hint="register_msg.h decodes requests and encodes replies; cells.h keeps "
           "the copies.")
async def stores(c):
    """A register that was never written; values of every length and byte; keys
    that differ in one byte."""
    two, = await replicas(c, 2)
    await check_copy(c, two, "x", Cell())
    values = {"x": bytes(range(256)), "x ": b"", "": b"of the empty key",
              "y": b"long" * 25_000}
    for number, (key, value) in enumerate(values.items(), 1):
        await two.write(key, number, 7, value)
    for number, (key, value) in enumerate(values.items(), 1):
        await check_copy(c, two, key, Cell((number, 7), value))
    await check_copy(c, two, "z", Cell())


@test("A late write is confirmed, and changes nothing", part="A", points=2,
      nodes=2, peers=[2], needs="stores", rule=REPLICA,
      hint="Its coordinator wants to hear that this replica has a value as new "
           "as that, and it has. Without an answer it asks for ever.",
      about="replica_keeps")
async def late_write(c):
    """The newer value has arrived first; then the older one comes, and the
    newer one a second time. Then both come in the same moment."""
    two, = await replicas(c, 2)
    await two.write("x", 5, 7, b"new")
    await two.write("x", 3, 9, b"old")
    await check_copy(c, two, "x", Cell((5, 7), b"new"))
    await two.write("x", 5, 7, b"new")
    await check_copy(c, two, "x", Cell((5, 7), b"new"))
    calls = [await two.send_write(key, counter, 7, b"%d" % counter)
             for key, counter in (("a", 1), ("y", 9), ("y", 5))]
    for call in calls:
        await two.confirmed(call)
    await check_copy(c, two, "y", Cell((9, 7), b"9"))


@test("Of two values with one counter the higher writer's stays", part="A",
      points=1, nodes=2, peers=[2], needs="stores", rule=NEWER,
      about="replica_keeps")
async def ties(c):
    """Two Sets at the same moment have the same counter. Their values arrive in
    both orders, and one replica must end like the other."""
    two, = await replicas(c, 2)
    for key, order in (("x", (2, 1)), ("y", (1, 2)), ("z", (3, 2**64 - 1)),
                       ("w", (2**64 - 1, 3))):
        for writer in order:
            await two.write(key, 5, writer, b"writer %d" % writer)
        last = max(order)
        await check_copy(c, two, key, Cell((5, last), b"writer %d" % last),
                         NEWER)


@test("What was confirmed outlives a power cut", part="A", points=3, nodes=2,
      peers=[2], config={"store_sync_ms": 100}, needs="stores", rule=REPLICA,
      hint="await_cells_sync, before the answer.", about="replica_keeps")
async def survives(c):
    """Three times the node loses its power just after it has confirmed a
    write. Its disk takes 100 ms for a sync."""
    two, = await replicas(c, 2)
    for counter in (1, 2, 3):
        value = b"value %d" % counter
        await two.write("x", counter, 7, value)
        await power_cut(c, two)
        await check_copy(c, two, "x", Cell((counter, 7), value))


# The next two look at what a disk has not written yet: in the simulated world,
# where a sync takes as long as the test says.

@test("A late write is confirmed only when the newer value is durable",
      part="A", points=3, nodes=2, peers=[2], config=SLOW_DISK,
      worlds=("sim",), needs="survives", rule=REPLICA,
      hint="The late write has changed nothing here; but what makes it late may "
           "be in memory only. If that is lost, the node has neither.",
      about="replica_keeps")
async def late_waits(c):
    """The newer value is on its way to a slow disk when the older one comes. As
    soon as that is confirmed, the power fails. Then the same request comes twice."""
    two, = await replicas(c, 2)
    await two.write("x", 2, 7, b"oldest")
    for newer, late in ((5, 3), (9, 9)):
        await two.send_write("x", newer, 7, b"new")
        await c.sleep(50)
        await two.write("x", late, 7, b"new" if late == newer else b"old")
        await power_cut(c, two)
        cell = await two.read("x")
        c.check(cell.stamp >= (late, 7), expected="the copy is as new as what was "
                f"confirmed: counter {late}, writer 7, or newer",
                observed=f"its stamp is {cell.stamp}", node=1)


async def writes_on(c, seat, counter):
    """Newer values come, one at least during each of the next five syncs."""
    for writer in range(8, 15):
        await seat.send_write("x", counter, writer, b"of writer %d" % writer)
        await c.sleep(0.8 * SYNC_MS)


@test("What was shown outlives a power cut", part="A", points=3, nodes=2,
      peers=[2], config=SLOW_DISK, worlds=("sim",), needs="survives",
      rule=REPLICA,
      hint="A Get that finds a majority agreed ends there. If what these have "
           "shown can be lost, the next Get finds an older value.",
      about="replica_keeps")
async def shown_stays(c):
    """A value is on its way to a slow disk when LocalRead comes, and while that
    waits other values come. As soon as it is answered, the power fails. The last
    time another register's value has just become durable."""
    two, = await replicas(c, 2)
    for turn in range(4):
        if turn == 3:
            await two.send_write("y", 1, 7, b"before")
            await c.sleep(SYNC_MS / 2)
        await two.send_write("x", 2 * turn + 1, 7, b"first")
        await c.sleep(0.6 * SYNC_MS if turn == 3 else 0.4 * SYNC_MS * turn)
        call = await two.send_read("x")
        await c.sleep(100)
        more = asyncio.ensure_future(writes_on(c, two, 2 * turn + 1 + turn % 2))
        before = await two.shown_by(call)
        more.cancel()
        await power_cut(c, two)
        after = await two.read("x")
        c.check(after.stamp >= before.stamp, expected="the copy is as new as "
                f"what was shown: stamp {before.stamp}, or newer",
                observed=f"its stamp is {after.stamp}", node=1)
