"""What real nodes use, looked at while they run: memory and disk have no limit
of the system's that fits, since a node reserves far more than it ever uses. And
what they do not get: processors that others have.
"""

from __future__ import annotations

import asyncio
import os
import time
from typing import (TYPE_CHECKING, Callable, Dict, Mapping, Optional,
                    Tuple)

from ..common.failure import Failure
from ..common.patience import set_pace
from ..processes import reaper
from ..processes.sandbox import MB
from ..processes.sandbox_ports import Ports

if TYPE_CHECKING:
    from .real_node import RealNode

MEMORY_BYTES = 512 * MB   # of one node
DISK_BYTES = 1024 * MB    # in its folder
DISK_FILES = 10_000       # in it
_WITH_SANITIZER = 8       # a sanitizer takes so many times the memory
_LOOK_S = 0.05
_IDLE_LOOK_S = 0.2        # outside a test, where nodes may run for days
_LOOKS_A_DISK = 10        # looks at memory for one at the disk


def memory_limit(sanitized: bool) -> int:
    wrapped = sanitized or bool(os.environ.get("NODE_WRAPPER"))
    return MEMORY_BYTES * (_WITH_SANITIZER if wrapped else 1)


def _stop_if_above(node: "RealNode", memory_bytes: int) -> None:
    if reaper.resident_bytes(node.process.inner_pid()) > memory_bytes:
        node.process.stop_over(f"asked for more than {memory_bytes // MB} MB of memory")


async def limit_memory(nodes: "Mapping[int, RealNode]", memory_bytes: int) -> None:
    """For nodes outside a test. Runs until it is cancelled."""
    while True:
        await asyncio.sleep(_IDLE_LOOK_S)
        for node in nodes.values():
            if node.alive:
                _stop_if_above(node, memory_bytes)


class Watch:
    """Looks at the nodes of a test, and stops those that take too much."""

    def __init__(self, nodes: "Dict[int, RealNode]", sanitized: bool):
        self._nodes = nodes
        self._memory = memory_limit(sanitized)
        self._guard: Callable[[], None] = lambda: None
        self._task: "Optional[asyncio.Task[None]]" = None
        self._waited_s: Dict[int, float] = {}  # for a processor, by pid

    def start(self) -> None:
        self._task = asyncio.ensure_future(self._run())

    def guard(self, listens: Mapping[int, int], proxy_pid: Callable[[], int],
              on_fault: Callable[[Failure], None]) -> None:
        """Looks, too, whether anybody but the proxy is connected to a port
        where a node listens for peers (port -> node)."""
        watched = Ports(listens)

        def look() -> None:
            port = watched.stranger(proxy_pid())
            if port:
                on_fault(Failure(
                    "nodes communicate only through the test's proxy",
                    "stopped by the sandbox: a process bypassed the proxy and "
                    f"connected to node {listens[port]} (port {port})",
                    rule="docs/protocol.md, streams", node=listens[port], hit_barrier=True))

        self._guard = look

    def stop(self) -> None:
        if self._task is not None:
            self._task.cancel()
            set_pace(1.0)

    async def _run(self) -> None:
        looks, last_s = 0, time.monotonic()
        while True:
            await asyncio.sleep(_LOOK_S)
            looks += 1
            if looks % _LOOKS_A_DISK == 0:
                self._guard()
                now_s = time.monotonic()
                self.set_pace(now_s - last_s)
                last_s = now_s
            for node in list(self._nodes.values()):
                if node.alive:
                    self._look(node, looks % _LOOKS_A_DISK == 0)

    def set_pace(self, passed_s: float) -> None:
        """Limits do not run on while a node is kept from running: so it was in
        these last seconds."""
        before = self._waited_s
        self._waited_s = {node.process.pid:
                          reaper.kept_waiting_s(node.process.pid)
                          for node in self._nodes.values() if node.alive}
        longest_s = max((waited_s - before.get(pid, 0.0) for pid, waited_s
                         in self._waited_s.items()), default=0.0)
        set_pace(1.0 - longest_s / passed_s)

    def _look(self, node: "RealNode", at_disk: bool) -> None:
        _stop_if_above(node, self._memory)
        if not at_disk:
            return
        files, used = node.disk_use()
        if files > DISK_FILES:
            node.process.stop_over(f"made more than {DISK_FILES} files")
        elif used > DISK_BYTES:
            node.process.stop_over(f"filled more than {DISK_BYTES // MB} MB of "
                                   "disk space")


def use_of(folder: "os.PathLike[str]") -> Tuple[int, int]:
    """Files in a folder and below, and the bytes that they take."""
    files = used = 0
    for path, names, more in os.walk(folder):
        for name in names + more:
            files += 1
            if files > DISK_FILES:
                return files, used
            try:
                used += os.lstat(os.path.join(path, name)).st_blocks * 512
            except OSError:
                pass
    return files, used
