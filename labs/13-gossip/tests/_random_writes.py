"""Generates overwrites and faults. The model in _cells.py is the oracle."""

from __future__ import annotations

import itertools
import math
from functools import partial
from typing import Awaitable, Callable, Sequence

from conclave import Cluster

from ._cells import CELLS, Cells

HOUR_MS = 3_600_000
_EDGE_VALUES = (0, 0, 0, 1, -1, 2**32, 2**63 - 1, -2**63)
_BURST = 140  # two of them overflow a counter of eight bits
_ROUNDS_END_MS = 120_000  # leaves a slow design the time for the storm


class RandomWrites:
    def __init__(self, c: Cluster, is_wide: bool):
        """With `is_wide`, a write may name several cells."""
        self._c, self._rng, self._is_wide = c, c.rng, is_wide
        self._cells = Cells(c)
        self._offsets_ms: dict[int, int] = {}
        self._values: list[int] = []

    async def run(self) -> None:
        """Later writes hide a wrong result, so the nodes have to agree after
        each short round. A long storm follows."""
        for node in self._c.ids:
            await self._start(node)
        rounds: list[Callable[[], Awaitable[None]]] = [self._conflict] * 6
        for faults in itertools.product((False, True), repeat=2):
            rounds += [partial(self._rewrite, *faults)] * 2
        for count in 1, (2 if self._is_wide else _BURST):
            rounds.append(partial(self._relay, count))
        self._rng.shuffle(rounds)
        while rounds and self._c.now_ms() < _ROUNDS_END_MS:
            await rounds.pop()()
            await self._c.heal()
            await self._cells.agree_on_whole_writes()
        await self._storm()

    async def _start(self, node: int) -> None:
        self._offsets_ms[node] = self._rng.randint(-9, 9) * HOUR_MS
        await self._c.start(node, wall_offset_ms=self._offsets_ms[node])

    async def _restart(self, node: int) -> None:
        await self._cells.kill(node)
        await self._start(node)

    def _wall_ms(self, node: int) -> float:
        return self._c.now_ms() + self._offsets_ms[node]

    async def _set_clock(self, node: int, wall_ms: float) -> None:
        """A clock jumps by whole milliseconds, so the test waits for the rest.
        It misses `wall_ms` by some microseconds, as a real clock would."""
        jump_ms = math.floor(wall_ms - self._wall_ms(node))
        self._offsets_ms[node] += jump_ms
        await self._c.jump_wall(node, jump_ms)
        await self._c.sleep(wall_ms - self._wall_ms(node) + 0.02)

    def _draw_cells(self, pool: Sequence[int]) -> list[int]:
        count = self._rng.randint(1, len(pool)) if self._is_wide else 1
        return sorted(self._rng.sample(pool, count))

    async def _put(self, node: int, chosen: Sequence[int]) -> None:
        """The value is new, at an edge, already in a cell, or a recent one."""
        rng, shown = self._rng, await self._cells.show(node)
        value = rng.choice((
            None, None, None, rng.choice(_EDGE_VALUES),
            shown[rng.choice(chosen)], shown[rng.choice(chosen)],
            rng.choice(self._values[-3:] or [0])))
        self._values.append(await self._cells.put(node, *chosen, value=value))

    async def _rewrite(self, restarts: bool, repeats_time: bool) -> None:
        """A node writes twice, and each write reaches other nodes."""
        c, cells = self._c, self._cells
        author, witness, *rest = self._rng.sample(c.ids, len(c.ids))
        chosen = self._draw_cells(CELLS)
        if repeats_time and self._rng.random() < 0.7:
            await self._set_clock(author,
                                  max(map(self._wall_ms, c.ids)) + 9 * HOUR_MS)
        await c.partition([author, witness], rest)
        wall_ms = self._wall_ms(author)
        await cells.put(author, *chosen)
        await cells.agree([author, witness])
        await c.partition([author, *rest], [witness])
        if restarts:
            await self._restart(author)
            if self._rng.random() < 0.8:
                await cells.agree([author, *rest])
        if repeats_time:
            await self._set_clock(author, wall_ms)
        await self._put(author, chosen)

    async def _conflict(self) -> None:
        """Isolated nodes write the same cells. The cells form two pools, so
        that one round tries two conflicts."""
        c, rng = self._c, self._rng
        await c.partition(*([node] for node in c.ids))
        order = rng.sample(CELLS, len(CELLS))
        for pool in order[:2], order[2:5]:
            for node in rng.sample(c.ids, rng.randint(2, 3)):
                for _ in range(rng.choice((0, 0, 1, 2))):
                    await self._put(node, self._draw_cells(pool))
                await self._put(node,
                                sorted(pool) if self._is_wide else pool[:1])

    async def _relay(self, count: int) -> None:
        """Three nodes in turn write `count` times, and pass that on."""
        c, cells = self._c, self._cells
        chosen = self._draw_cells(CELLS)
        order = self._rng.sample(c.ids, len(c.ids))
        for author, reader in zip(order, order[1:]):
            await c.partition([author, reader], *(
                [node] for node in order if node not in (author, reader)))
            with c.story.quiet():
                for _ in range(count - 1):
                    await cells.put(author, chosen[0])
            if count > 1:
                c.note(f"node {author} writes cell {chosen[0]} {count - 1} "
                       "times")
            await self._put(author, chosen)
            await cells.agree([author, reader])

    async def _storm(self) -> None:
        """Clients use three cells, so that their writes often conflict."""
        c, rng = self._c, self._rng
        pool = rng.sample(CELLS, 3)
        for _ in range(6):
            order, cut = rng.sample(c.ids, len(c.ids)), rng.randint(1, 3)
            await c.partition(sorted(order[:cut]), sorted(order[cut:]))
            await c.link("*", "*", loss=rng.choice([0, 0.2]), dup=0.1,
                         reorder=(0.3, 300))
            for node in rng.choices(c.ids, k=4):
                await self._put(node, self._draw_cells(pool))
                await self._cells.sleep(rng.choice([1, 100, 1500]))
            if rng.random() < 0.4:
                await self._restart(order[0])
        await c.heal()
        await self._cells.settle()
