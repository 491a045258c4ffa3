"""Shards, hidden: steps of moves that are drawn, judged by a model."""

from __future__ import annotations

from conclave import test
from conclave_lab_10_sharding.words import (ALONE, ONES, STEPS, ask, key_in,
                                            refuses, says)


@test("Repeated steps leave one group with the shard and all of its writes",
      points=10, part="B", groups=ONES, config=ALONE, seeds=2, rule=STEPS)
async def drawn_steps(c):
    """A shard moves fifteen times. Up to two controllers send the steps of each
    move, and random earlier steps are repeated after each one. Clients write in
    between."""
    key, said = key_in(7), "0"
    holder, past = 1, []

    async def take(node, *words):
        past.append((node, *words))
        return await ask(c, node, "SHARD", *words)

    async def some_again():
        for node, *words in c.rng.sample(past, min(len(past), 2)):
            await ask(c, node, "SHARD", *words)

    await says(c, 1, b"OK", "SET", key, said)
    for number in range(2, 17):
        target = c.rng.choice([node for node in ONES if node != holder])
        for _ in range(c.rng.choice([1, 2])):
            contents = await take(holder, "FREEZE", 7, number)
            await some_again()
            if isinstance(contents, bytes):
                await take(target, "INSTALL", 7, number, contents)
                said += f" {number}"
                await says(c, target, len(said), "APPEND", key, f" {number}",
                           rule=STEPS)
                await some_again()
                if c.rng.random() < 0.5:     # or it dies before
                    await take(holder, "DELETE", 7, number)
            await says(c, target, said.encode(), "GET", key, rule=STEPS)
        await take(holder, "DELETE", 7, number)
        await some_again()
        if c.rng.random() < 0.2:
            await c.restart(target)
            # A node may redirect a read until it has applied its log. It has
            # done so when it answers this entry, which changes nothing.
            await ask(c, target, "SHARD", "DELETE", 0, 0)
        holder = target
        await says(c, holder, said.encode(), "GET", key, rule=STEPS)
    for node in set(ONES) - {holder}:
        await refuses(c, node, "GET", key, rule=STEPS)
    return f"{len(past)} steps"
