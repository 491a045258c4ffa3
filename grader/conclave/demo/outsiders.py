"""Warns about slow motion when a client other than the demo uses the cluster.

Such a client shows as bytes that a node has received and the demo has not
sent, so this works with every lab's commands.
"""

from __future__ import annotations

import asyncio
import math
from typing import Callable, Mapping

from .client import Line
from .loading import LoadProcess
from .pace import Pace

_REPEAT_S = 60.0  # between two warnings
_BACKLOG_S = 2.0  # for a node to read what the load has left in its sockets


class Outsiders:
    def __init__(self, addresses: Mapping[int, str], pace: Pace,
                 load: LoadProcess, say: Callable[[str], None]):
        self._addresses = addresses
        self._pace = pace
        self._load = load
        self._say = say
        # The highest so far. Bytes in transit lower a surplus for a while.
        self._surpluses: dict[int, int] = dict.fromkeys(addresses, 0)
        self._resumed_s = self._warned_s = -math.inf

    def _surplus(self, node: int) -> int:
        sent = Line.sent_bytes[self._addresses[node]]
        return self._pace.client_bytes(node) - sent

    def take_life(self, node: int, kind: str) -> None:
        if kind == "start":  # Its previous process may have left bytes unread.
            self._surpluses[node] = self._surplus(node)
        elif kind == "resume":
            self._resumed_s = asyncio.get_running_loop().time()

    def check(self) -> None:
        now_s = asyncio.get_running_loop().time()
        has_grown = False
        for node, highest in self._surpluses.items():
            self._surpluses[node] = max(highest, self._surplus(node))
            has_grown |= self._surpluses[node] > highest
        may_be_load = self._load.is_running or \
            now_s < max(self._load.ended_s, self._resumed_s) + _BACKLOG_S
        may_warn = now_s > self._warned_s + _REPEAT_S
        if self._pace.slow() == 1:
            self._warned_s = -math.inf
        elif has_grown and not may_be_load and may_warn:
            self._warned_s = now_s
            self._say("another client is using the cluster, which runs at "
                      f"{self._pace.speed_text()}: replies are slow, and keys "
                      "expire later. `speed full` ends slow motion")
