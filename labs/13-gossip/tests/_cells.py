"""Sends overwrites, and checks the cells that the nodes show.

The model records what happened before what. It never predicts which of two
concurrent writes wins. Values can repeat, so a cell may be showing any of
several writes, its *candidates*. The model concludes only what holds for all.
"""

from __future__ import annotations

import itertools
from dataclasses import dataclass
from typing import Sequence

from conclave import Cluster, Failure, listed

from ._model import AVAILABLE, LIMIT_S, Model

CELLS = range(8)
AGREE = ("connected nodes show the same cells within 20 s, and keep written "
         "cells (labs/13-gossip/README.md, Task 12)")
REPLACES = ("a write replaces every write that happened before it "
            "(labs/13-gossip/README.md, Task 13)")
WHOLE = ("a write of several cells stays whole, and takes the same order in "
         "each (labs/13-gossip/README.md, Task 14)")


@dataclass(eq=False)
class Overwrite:
    node: int
    value: int
    # By cell, the writes to it that happened before this one.
    replaced: dict[int, frozenset[Overwrite]]

    def __str__(self) -> str:
        return (f"node {self.node}'s write of {self.value} to "
                f"{listed('cell', sorted(self.replaced))}")


# The cells' initial state, as a write that happened before all others.
_UNWRITTEN = Overwrite(-1, 0, dict.fromkeys(CELLS, frozenset()))


class Cells(Model):
    """Without `is_causal`, any write may win against any other."""

    def __init__(self, c: Cluster, is_causal: bool = True):
        super().__init__(c, base=4)
        self._is_causal = is_causal
        self._writes = {0: [_UNWRITTEN]}  # by value
        self._unused = c.rng.sample(range(1000, 10_000), 1000)
        self._showing: dict[int, list[int]] = {}
        # For each node and cell, the writes that the node has shown in this
        # run, and the replaced writes with a write that replaced them.
        self._seen: dict[int, list[set[Overwrite]]] = {}
        self._outdated: dict[int, list[dict[Overwrite, Overwrite]]] = {}
        for node in c.ids:
            self._forget(node)

    def _forget(self, node: int) -> None:
        self._seen[node] = [{_UNWRITTEN} for _ in CELLS]
        self._outdated[node] = [{} for _ in CELLS]

    async def kill(self, node: int) -> None:
        await super().kill(node)
        self._forget(node)

    async def put(self, node: int, *cells: int, value: int | None = None
                  ) -> int:
        """Returns the value. The values are in no order."""
        value = self._unused.pop() if value is None else value
        replaced = {cell: frozenset({*self._seen[node][cell],
                                     *self._outdated[node][cell]})
                    for cell in cells}
        write = Overwrite(node, value, replaced)
        self._writes.setdefault(value, []).append(write)
        shown = await self._ask(node, "PUT", value, *cells)
        for cell in cells:
            if shown[cell] != value:
                raise Failure(
                    f"node {node} shows its own write of {value} at once",
                    f"cell {cell} shows {shown[cell]}", rule=AVAILABLE,
                    node=node)
            self._learn(node, cell, [write])
        self._check_reply(node, shown)
        return value

    async def show(self, node: int) -> list[int]:
        """Reads a node's cells, and checks what must hold at any time."""
        with self._c.story.quiet():
            shown: list[int] = await self._ask(node, "CELLS")
        self._check_reply(node, shown)
        return shown

    def _writes_of(self, cell: int, value: int) -> list[Overwrite]:
        return [write for write in self._writes.get(value, ())
                if cell in write.replaced]

    def _candidates(self, node: int, cell: int) -> list[Overwrite]:
        writes = self._writes_of(cell, self._showing[node][cell])
        return [write for write in writes
                if write not in self._outdated[node][cell]]

    def _learn(self, node: int, cell: int,
               candidates: list[Overwrite]) -> None:
        first, *others = candidates
        if self._seen[node][cell].intersection(candidates):
            return
        if not others:
            self._seen[node][cell].add(first)
        older = first.replaced[cell].intersection(
            *(other.replaced[cell] for other in others))
        if not self._is_causal:
            older &= {_UNWRITTEN}
        self._outdated[node][cell].update(dict.fromkeys(older, first))

    def _check_reply(self, node: int, shown: list[int]) -> None:
        self._showing[node] = shown
        for cell, value in enumerate(shown):
            candidates = self._candidates(node, cell)
            if not candidates:
                raise self._wrong_value(node, cell, value)
            self._learn(node, cell, candidates)

    def _wrong_value(self, node: int, cell: int, value: int) -> Failure:
        writes = self._writes_of(cell, value)
        if not writes:
            return Failure(
                f"cell {cell} shows a value that a client wrote to it",
                f"node {node} shows {value}", rule=AGREE, node=node)
        later = self._outdated[node][cell][writes[-1]]
        if writes[-1] is _UNWRITTEN:
            return Failure(
                f"node {node} keeps a write in cell {cell}, because it has "
                f"shown {later}", "the cell shows 0 again", rule=AGREE,
                node=node)
        return Failure(
            f"{later} replaces {writes[-1]}, which happened before it",
            f"node {node} has shown {later.value} in cell {cell}, and now "
            f"shows {value}", rule=REPLACES, node=node,
            hint="Compare what your messages say about these two writes. Why "
                 "does the earlier one win?")

    async def agree(self, nodes: Sequence[int] | None = None) -> None:
        """Waits until these connected nodes show the same cells."""
        c, nodes = self._c, sorted(nodes or self.running())
        end_ms, pause_ms = c.now_ms() + LIMIT_S * 1000, 50
        while True:
            is_over = c.now_ms() >= end_ms
            shown = [await self.show(node) for node in nodes]
            if shown.count(shown[0]) == len(shown):
                break
            if is_over:
                raise self._disagreement(nodes)
            await self.sleep(pause_ms)
            pause_ms = min(pause_ms + 50, 1000)
        c.note(f"{listed('node', nodes)} show the cells "
               + " ".join(map(str, shown[0])))

    def _disagreement(self, nodes: Sequence[int]) -> Failure:
        cell = next(cell for cell in CELLS if len(
            {self._showing[node][cell] for node in nodes}) > 1)
        holders: dict[int, list[int]] = {}
        for node in nodes:
            holders.setdefault(self._showing[node][cell], []).append(node)
        states = [f"{value} at {listed('node', found)}"
                  for value, found in holders.items()]
        return Failure(
            f"{listed('node', nodes)} show the same value in cell {cell}",
            f"after {LIMIT_S} s, it is {'; '.join(states)}", rule=AGREE,
            node=nodes[0],
            hint="Check that every write reaches every node, and that all "
                 "nodes choose the same one of any two writes.")

    async def settle(self) -> None:
        """Checks the cells at the end of the time that the nodes have to
        converge. Until then, a write may still be on its way."""
        for _ in range(LIMIT_S):
            await self.sleep(1000)
            for node in self.running():
                await self.show(node)
        nodes = self.running()
        if any(self._showing[node] != self._showing[nodes[0]]
               for node in nodes):
            raise self._disagreement(nodes)
        await self.agree()
        failure = self._broken_write(nodes[0])
        if failure:
            raise failure

    async def agree_on_whole_writes(self) -> None:
        """Like settle, but waits that long only if a write looks broken."""
        await self.agree()
        if self._broken_write(self.running()[0]):
            await self.settle()

    def _broken_write(self, node: int) -> Failure | None:
        for cell, other in itertools.combinations(CELLS, 2):
            pairs = itertools.product(self._candidates(node, cell),
                                      self._candidates(node, other))
            failures = [_mismatch(node, cell, write, other, rival)
                        or _mismatch(node, other, rival, cell, write)
                        for write, rival in pairs]
            if all(failures):
                return failures[-1]
        return None


def _mismatch(node: int, cell: int, write: Overwrite, other: int,
              rival: Overwrite) -> Failure | None:
    """Why `cell` cannot end with `write` while `other` ends with `rival`."""
    if write in (_UNWRITTEN, rival) or other not in write.replaced:
        return None
    observed = (f"in the end, cell {cell} shows {write.value}, and cell "
                f"{other} shows {rival.value}")
    if rival in write.replaced[other]:
        return Failure(f"{write} takes effect in all of its cells or in none",
                       observed, rule=WHOLE, node=node)
    if cell in rival.replaced:
        return Failure(
            f"cells {cell} and {other} agree on the order of {write} and "
            f"{rival}", observed, rule=WHOLE, node=node,
            hint="Compare what decides the order of these two writes in one "
                 "cell and in the other.")
    return None
