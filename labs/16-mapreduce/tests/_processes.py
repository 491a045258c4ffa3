"""Runs the job of `make mapreduce` on real processes, which connect
directly."""

from __future__ import annotations

import asyncio
import contextlib
import os
import pathlib
import signal
import sys
import time
from typing import Any, Sequence

from conclave import Failure, Patience, RespError, Table
from conclave.common import ports
from conclave.common.resp import Word
from conclave.language.client import Client
from conclave.worlds import watch
from conclave.worlds.real_node import RealNode

from ._chart import DOWN, Outage, chart
from ._logs import Printed, logged_waits
from ._protocol import Pair, Work, input_commands, job_number, work_in

COORDINATOR = 1
IDLE_LIMIT_S = 60
_KEEPALIVE_MS = 3_600_000
_POLL_MS = 50
_MAP_MS_WITH_KILL = 100
_MEMORY_PER_INPUT_BYTE = 64  # Counting words of one letter takes about 16.


class Processes:
    def __init__(
        self, program: pathlib.Path, directory: pathlib.Path, count: int
    ):
        self._program, self._directory = program, directory
        self._ids = list(range(COORDINATOR, COORDINATOR + count))
        self._workers = self._ids[1:] or self._ids
        self._is_sanitized = os.environ.get("FLAVOUR") == "asan"
        self._nodes: dict[int, RealNode] = {}
        self._clients: dict[int, Client] = {}
        self._journals: dict[int, list[Work]] = {}
        self._crashes: list[Failure] = []
        self._printed: list[Printed] = []
        self._job = 0
        self._began_s = 0.0
        self.took_ms = 0.0
        self.outages: list[Outage] = []

    async def run(
        self,
        kind: int,
        splits: Sequence[Sequence[Pair]],
        victim: int | None,
    ) -> bytes:
        """Returns the job's output. Raises Failure."""
        self._job = job_number(1, kind, len(splits))
        map_ms = [_MAP_MS_WITH_KILL if victim else 0] * len(splits)
        with contextlib.closing(ports.claim(2 * len(self._ids))) as block:
            memory_watch = asyncio.ensure_future(
                watch.limit_memory(self._nodes, self._memory_bytes(splits))
            )
            try:
                await self._start(block.ports)
                for command in input_commands(self._job, splits, map_ms, 0):
                    for node in self._workers:
                        await self._ask(node, *command)
                size = await self._watch(victim)
                output = bytearray()
                while len(output) < size:
                    output += await self._ask(
                        COORDINATOR, "OUTPUT", len(output)
                    )
                return bytes(output)
            except Failure as failure:
                raise (
                    self._crashes[0] if self._crashes else failure
                ) from None
            finally:
                memory_watch.cancel()
                for client in self._clients.values():
                    client.close()
                for process in self._nodes.values():
                    await process.kill()
                self._show_printed()
                self._show_waits()

    def _memory_bytes(self, splits: Sequence[Sequence[Pair]]) -> int:
        """The grader's limit, and room for the job's pairs."""
        input_bytes = sum(len(text) for split in splits for _, text in split)
        return (
            watch.memory_limit(self._is_sanitized)
            + _MEMORY_PER_INPUT_BYTE * input_bytes
        )

    def _show_printed(self) -> None:
        for printed in self._printed:
            for line in printed.new_lines():
                print(line, file=sys.stderr)

    def _show_waits(self) -> None:
        for node, process in self._nodes.items():
            for line in logged_waits(process.log, _KEEPALIVE_MS):
                print(f"node {node}: {line}", file=sys.stderr)

    async def _start(self, free_ports: Sequence[int]) -> None:
        """A large map blocks its node, so lab 1's keepalive would close its
        connections."""
        config = self._directory / "cluster.conf"
        lines = [f"cluster {os.getpid()}", f"keepalive_ms {_KEEPALIVE_MS}"]
        addresses = map(ports.address, free_ports)
        for node in self._ids:
            listen, client = next(addresses), next(addresses)
            lines.append(f"node {node} listen={listen} client={client}")
            self._nodes[node] = RealNode(
                node,
                self._program,
                config,
                self._directory / f"node-{node}",
                client,
                self._is_sanitized,
                self._crashes.append,
                acts=False,
            )
        config.write_text("\n".join(lines) + "\n")
        for node, process in self._nodes.items():
            self._printed.append(Printed(node, process.log))
            process.is_graded = False
            process.launch(0, 1.0)
        for node, process in self._nodes.items():
            await process.came_up()
            process.serves = True
            self._clients[node] = await Client.open(process)
        for node in self._ids:  # The first steps' code does not retry a call.
            await self._ask(node, "CONNECTED")

    async def _ask(self, node: int, *words: Word) -> Any:
        reply = await self._clients[node].cmd(*words, timeout_s=IDLE_LIMIT_S)
        if isinstance(reply, RespError):
            raise Failure(
                "the node accepts the command", f"node {node} replied: {reply}"
            )
        return reply

    def _now_ms(self) -> float:
        return (time.monotonic() - self._began_s) * 1000

    async def _watch(self, victim: int | None) -> int:
        """Runs the job, and returns the size of its output."""
        self._began_s = time.monotonic()
        await self._ask(COORDINATOR, "RUN", self._job)
        patience, running = Patience(IDLE_LIMIT_S, 1), list(self._workers)
        while not patience.over():
            result = await self._ask(COORDINATOR, "RESULT", _POLL_MS)
            for node in running:
                lines = await self._ask(node, "WORK")
                if len(lines) > len(self._journals.get(node, ())):
                    patience = Patience(IDLE_LIMIT_S, 1)
                self._journals[node] = work_in(node, lines, self._now_ms())
            self.took_ms = self._now_ms()
            self._show_printed()
            if result:
                return int(result[1])
            if victim in running and any(
                work.state == "done" for work in self._journals[victim]
            ):
                running.remove(victim)
                self.outages.append(Outage(victim, DOWN, self._now_ms()))
                await self._nodes[victim].kill()
        for node in {COORDINATOR, *running}:
            self._nodes[node].running().signal(signal.SIGUSR1)
            for _ in range(2):  # The first reply can precede the handler.
                await self._ask(node, "PING")
        raise Failure(
            "the job ends",
            "the job has not ended, and no worker has computed anything for"
            f" {IDLE_LIMIT_S} s; `grader/grade mapreduce` may show why",
        )

    def timeline(self) -> Table | None:
        journal = [
            work for entries in self._journals.values() for work in entries
        ]
        if not journal:
            return None
        return chart(
            self._workers, self._job, journal, self.outages, 0, self.took_ms
        )
