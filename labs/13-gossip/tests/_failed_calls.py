"""Fails the calls between two nodes in every way. No third node can make up
for what a failed call leaves behind."""

from __future__ import annotations

from typing import Awaitable, Callable

from conclave import Cluster

from ._model import Model

_DELAY_MS = 200
_HINT = ("Check what a failed call leaves behind, such as a flag, a cursor or "
         "a longer pause.")


async def check_failed_calls(c: Cluster, model: Model,
                             write: Callable[[int], Awaitable[None]]) -> None:
    """The first two nodes write during each fault, and after the last."""
    pair = list(c.ids[:2])

    async def write_at_both() -> None:
        for node in pair:
            await write(node)

    await c.partition(pair, *([node] for node in c.ids if node not in pair))
    links = [(pair[0], pair[1]), (pair[1], pair[0])]
    with c.hint(_HINT):
        for link in links:
            await c.cut_one_way(*link)
            await write_at_both()
            await model.sleep(5000)
            await c.link(*link, cut=0)
            await model.converged(pair)

        await c.link("*", "*", loss=0.4, delay_ms=_DELAY_MS)
        await write_at_both()
        await model.sleep(20_000)
        await c.link("*", "*", loss=0)
        await model.converged(pair)

        await write_at_both()
        for _ in range(4):
            await model.sleep(c.rng.randint(100, 1000))
            for link in links:
                await c.reset(*link)
        await model.converged(pair)

        await write_at_both()
        await model.converged(pair)
        await c.heal()
        await model.converged()
