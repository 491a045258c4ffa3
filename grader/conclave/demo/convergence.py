"""Checks the demo's load on an eventually consistent store, in which one
node's reply proves nothing about the other nodes."""

from __future__ import annotations

import asyncio
from typing import Mapping, Sequence

from ..common.patience import Patience
from ..observed.history import listed
from .client import BROKEN, Line

_LIMIT_S = 10.0
_REPLY_S = 2.0
_POLL_S = 0.5


async def audit(addresses: Sequence[str], command: Sequence[str],
                writes: set[bytes]) -> str:
    """Waits for the writes to reach all nodes, which are numbered from 1."""
    patience = Patience(_LIMIT_S, _REPLY_S)
    missing: dict[int, set[bytes]] = {}

    async def ask(node: int, line: Line) -> None:
        try:
            missing[node] = writes - set(await line.ask(_REPLY_S, *command))
        except BROKEN:
            missing.pop(node, None)
        line.close()

    while True:
        await asyncio.gather(*(ask(node, Line(address)) for node, address
                               in enumerate(addresses, 1)))
        if not any(missing.values()) or patience.over():
            return summary(len(writes), len(addresses), missing)
        await asyncio.sleep(_POLL_S)


def summary(write_count: int, node_count: int,
            missing: Mapping[int, set[bytes]]) -> str:
    """`missing` has an item for each node that answered."""
    complete = [node for node in sorted(missing) if not missing[node]]
    silent = [node for node in range(1, node_count + 1) if node not in missing]
    parts = [f"{write_count:,} writes were acknowledged"]
    if complete:
        parts.append(f"all of them are at {listed('node', complete)}")
    if len(complete) < len(missing):
        parts.append(f"after {_LIMIT_S:g} s, " + ", ".join(
            f"node {node} lacks {len(missing[node]):,}"
            for node in sorted(missing) if missing[node]))
        nowhere = set.intersection(*missing.values())
        parts.append(f"no node that answers has {len(nowhere):,} of them (a "
                     "crash loses writes that have not spread)" if nowhere
                     else "none was lost")
    if silent:
        parts.append(f"{listed('node', silent)} did not answer")
    return "; ".join(parts)
