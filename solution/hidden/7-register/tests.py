"""Registers, hidden: a replica's life that is drawn, judged by a model of it."""

from __future__ import annotations

from conclave import power_cut, test
from conclave_lab_7_register.words import (NEVER, REPLICA, Cell,
                                           check_copy, replicas)


@test("A replica keeps the newest acknowledged value under random writes",
      points=5, part="A", nodes=2, peers=[2], config={"store_sync_ms": 20},
      worlds=("sim",), seeds=6, needs="late_waits", rule=REPLICA)
async def drawn_writes(c):
    """Concurrent writes with a few different timestamps go to three registers, with
    power failures in between."""
    two, = await replicas(c, 2)
    model = {key: Cell() for key in ("x", "y", "z")}
    for _ in range(25):
        calls = []
        for _ in range(c.rng.randint(1, 6)):
            key = c.rng.choice(sorted(model))
            stamp = (c.rng.randint(1, 9), c.rng.choice([1, 7, 2**60]))
            value = f"{key} {stamp}".encode()
            calls.append(await two.send_write(key, *stamp, value))
            if stamp > model[key].stamp:
                model[key] = Cell(stamp, value)
            await c.sleep(c.rng.choice([0, 0, 5]))
        for call in calls:
            await two.confirmed(call)
        if c.rng.random() < 0.3:
            await power_cut(c, two)
        key = c.rng.choice(sorted(model))
        await check_copy(c, two, key, model[key])
    return f"{sum(one.stamp != NEVER for one in model.values())} registers"
