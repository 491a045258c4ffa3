"""Checks that a simulated node's heap does not grow."""

from __future__ import annotations

from typing import Dict, NamedTuple

from conclave import Cluster

_SPARE_BLOCKS = 25
_SPARE_BYTES = 300_000


class Heap(NamedTuple):
    blocks: int
    peak_bytes: int


async def heaps(c: Cluster) -> Dict[int, Heap]:
    """The lowest of a few samples, because calls in flight hold blocks too."""
    samples = []
    for _ in range(4):
        await c.sleep(370)
        samples.append([Heap(*await c.cmd(node, "SIM.HEAP", quiet=True))
                        for node in c.ids])
    return dict(zip(c.ids, map(min, zip(*samples))))


async def check_no_growth(c: Cluster, before: Dict[int, Heap], what: str) -> None:
    for node, heap in (await heaps(c)).items():
        blocks = heap.blocks - before[node].blocks
        size = heap.peak_bytes - before[node].peak_bytes
        c.check(blocks <= _SPARE_BLOCKS and size <= _SPARE_BYTES,
                f"node {node}'s memory does not grow with {what}",
                f"its heap has {blocks} more blocks, and its peak has risen "
                f"by {size:,} bytes", node=node,
                hint="Check that each item and each buffer is freed or used "
                "again, on every path.")
