"""Slow motion. Every node's clock runs slower, and the proxy really holds each
message, so that the picture can show it in flight."""

from __future__ import annotations

from dataclasses import dataclass

MOST_SLOW = 10
# By the nodes' clocks. A round trip must fit into an RPC timeout.
_LINK_MS = 120


@dataclass(frozen=True)
class Pace:
    slow: int = 1  # how many times slower than real time

    @property
    def link_ms(self) -> int:
        """The real delay of a link without faults."""
        return _LINK_MS * self.slow if self.slow > 1 else 0
