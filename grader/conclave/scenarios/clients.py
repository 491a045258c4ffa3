"""A scenario's clients. Each waits for its reply during later moves."""

from __future__ import annotations

import asyncio
from typing import Any, Coroutine, List, NamedTuple, Tuple

from ..common.failure import Failure
from ..common.patience import SIM_TEST_LIMIT_S
from ..language.cluster import Cluster

_TURNS = 8  # of the event loop, in which a client sends or reads
_REFUSALS = {"MOVED": "redirected to another node",
             "CLUSTERDOWN": "refused: no leader is known",
             "BUSY": "refused: the node is busy",
             "LOST": "LOST: the outcome is unknown",
             "GONE": "no reply: the node crashed"}


class Request(NamedTuple):
    node: int
    text: str
    task: asyncio.Task[str]

    @property
    def reply(self) -> str:
        """It is empty while the client waits."""
        has_reply = self.task.done() and not self.task.cancelled() \
            and not self.task.exception()
        return self.task.result() if has_reply else ""


async def let_tasks_run() -> None:
    """Lets other tasks run while no simulated time passes."""
    for _ in range(_TURNS):
        await asyncio.sleep(0)


class Clients:
    """`write`, `read` and `snapshot` return the reply in words."""

    def __init__(self, c: Cluster):
        self._c = c
        self.requests: List[Request] = []
        self.acked: List[Tuple[int, str]] = []  # node and value

    async def send(self, node: int, text: str,
                   command: Coroutine[Any, Any, str]) -> None:
        self.requests.append(Request(node, text, asyncio.create_task(command)))
        await let_tasks_run()

    async def collect(self) -> None:
        """Reads the replies that have arrived. An invalid one is a Failure."""
        waiting = [one.task for one in self.requests if not one.reply]
        if waiting:
            await let_tasks_run()
        for task in waiting:
            if task.done():
                task.result()

    async def write(self, node: int, value: str, size: int) -> str:
        # The checks tell commands apart by their bytes.
        data = f"{value} ({len(self.requests)})".encode().ljust(size)
        done = await self._c.log.propose(node, data, SIM_TEST_LIMIT_S)
        if not done.ok:
            return _REFUSALS[done.outcome]
        self.acked.append((node, value))
        return f"committed at index {done.index}"

    async def read(self, node: int) -> str:
        outcome = await self._c.log.confirm(node, SIM_TEST_LIMIT_S)
        return _REFUSALS.get(outcome, "answered")

    async def snapshot(self, node: int) -> str:
        life = self._c.node(node).running()
        try:
            reply = await self._c.cmd(node, "SNAPSHOT",
                                      timeout_s=SIM_TEST_LIMIT_S)
        except Failure:
            if not life.ending:
                raise
            return _REFUSALS["GONE"]
        return "done" if reply in ("OK", b"OK") else "failed"
