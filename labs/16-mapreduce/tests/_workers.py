"""Disturbs the workers, gives them their input, and keeps their journals
across crashes."""

from __future__ import annotations

import math

from conclave import Cluster, Word

from ._chart import CUT_OFF, DOWN, PAUSED, Outage
from ._protocol import Work, work_in

STALLED = 1_000_000  # a lag with which no work ends


class Workers:
    def __init__(self, c: Cluster):
        self._c = c
        self.ids = sorted(c.ids)[1:] or list(c.ids)
        self.outages: list[Outage] = []
        # by node and incarnation
        self._journals: dict[tuple[int, int], list[Work]] = {}
        # the commands for all jobs so far
        self._input: list[tuple[Word, ...]] = []
        # how many of them each node has got
        self._copied = dict.fromkeys(self.ids, 0)

    def outage_of(self, node: int) -> Outage | None:
        return next(
            (
                outage
                for outage in self.outages
                if outage.node == node and outage.ended_ms == math.inf
            ),
            None,
        )

    def healthy(self) -> list[int]:
        return [node for node in self.ids if self.outage_of(node) is None]

    def _running(self) -> list[int]:
        return [
            node
            for node in self.ids
            if (outage := self.outage_of(node)) is None
            or outage.symbol == CUT_OFF
        ]

    async def copy_input(self, *commands: tuple[Word, ...]) -> None:
        """Also catches up on what a worker has missed or lost."""
        self._input += commands
        for node in self._running():
            for command in self._input[self._copied[node]:]:
                await self._c.cmd(node, *command, quiet=True)
            self._copied[node] = len(self._input)

    async def read_journals(self, *nodes: int) -> None:
        c = self._c
        for node in nodes or self._running():
            journal = self._journals.setdefault((node, c.node(node).lives), [])
            # The last entry may have changed.
            first = max(0, len(journal) - 1)
            lines = await c.cmd(node, "WORK", first, quiet=True)
            journal[first:] = work_in(node, lines, c.now_ms())

    def journal(self) -> list[Work]:
        """In the order in which the work began."""
        return sorted(
            (work for journal in self._journals.values() for work in journal),
            key=lambda work: work.began_ms,
        )

    async def _begin_outage(self, node: int, symbol: str) -> None:
        await self.read_journals(node)
        self.outages.append(Outage(node, symbol, self._c.now_ms()))

    async def kill(self, node: int) -> None:
        await self._begin_outage(node, DOWN)
        self._copied[node] = 0
        await self._c.kill(node)

    async def pause(self, node: int) -> None:
        await self._begin_outage(node, PAUSED)
        await self._c.pause(node)

    async def cut_off(self, node: int) -> None:
        await self._begin_outage(node, CUT_OFF)
        with self._c.story.quiet():
            await self._c.cut(node, "*")
        self._c.note(
            f"node {node} is cut off from all other nodes", "partition"
        )

    async def revive(self, node: int) -> None:
        """Ends the node's outage. If it was cut off, the whole network
        heals."""
        outage = self.outage_of(node)
        if outage is None:
            return
        if outage.symbol == CUT_OFF:
            await self.heal()
            return
        outage.ended_ms = self._c.now_ms()
        await (
            self._c.start(node)
            if outage.symbol == DOWN
            else self._c.resume(node)
        )
        await self.copy_input()

    async def heal(self) -> None:
        for outage in self.outages:
            if outage.symbol == CUT_OFF:
                outage.ended_ms = min(outage.ended_ms, self._c.now_ms())
        await self._c.heal()

    async def restart(self, node: int) -> None:
        await self.kill(node)
        await self.revive(node)

    async def lag(self, node: int, factor: int) -> None:
        await self._c.cmd(node, "LAG", factor, quiet=True)
        speeds = {
            1: "computes at its normal speed",
            STALLED: "almost stops computing",
        }
        speed = speeds.get(factor, f"computes {factor} times more slowly")
        self._c.note(f"node {node} {speed}", "lag")
