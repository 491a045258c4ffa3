"""Long runs, in which a simulated node's heap must not grow."""

from __future__ import annotations

from typing import NamedTuple

from conclave import Cluster, Failure, coroutines

from ._journal import order

_SPARE_BLOCKS = 25
_SPARE_BYTES = 300_000
_ROUND_ITEMS = 4000
_MAX_FRAMES = 8000
_MAX_MS = 60_000


class Heap(NamedTuple):
    blocks: int
    peak_bytes: int
    coroutines: int


async def _taken(c: Cluster, node: int) -> int:
    (*_, taken, _), = await c.cmd(node, "QUEUES", quiet=True)
    return int(taken)


async def _check_nothing_lost(c: Cluster, producer: int,
                              consumer: int) -> None:
    """After a stall, a close shows whether the missing items are lost."""
    with c.story.quiet():
        await order(c, producer, "HALT")
        await order(c, producer, "PRODUCE", 0, 0, close=0)
        await order(c, consumer, "CONSUME", 0, _ROUND_ITEMS)
        await c.sleep(2000)
        (*_, sent, _, _, _), = await c.cmd(producer, "QUEUES")
        (*_, taken, outcome), = await c.cmd(consumer, "QUEUES")
    c.check(outcome != b"CLOSED" or taken >= sent,
            "a receive returns CLOSED only after all items",
            f"no item arrived after item {taken}, and after a close, a "
            f"receive returned CLOSED although {sent} were sent",
            node=consumer, violates="clean_end")


async def fast_forward(c: Cluster, producer: int, consumer: int) -> int:
    """Moves up to 64,000 items through the nodes' only queue, which is at
    rest. That brings a count near 2^16. They are not recorded, and a design
    that needs much time or many messages gets fewer. Returns their number."""
    before = await _taken(c, consumer)
    began_ms, frames = c.now_ms(), len(c.frames)
    count = 0
    for node in producer, consumer:
        await order(c, node, "NOEVENTS", quiet=True)
    while count < 64_000 and c.now_ms() < began_ms + _MAX_MS \
            and len(c.frames) < frames + _MAX_FRAMES:
        await order(c, producer, "PRODUCE", 0, _ROUND_ITEMS, quiet=True,
                    bytes=1)
        await order(c, consumer, "CONSUME", 0, _ROUND_ITEMS, quiet=True)
        count += _ROUND_ITEMS
        while (taken := await _taken(c, consumer)) < before + count:
            async def has_advanced() -> bool:
                return await _taken(c, consumer) > taken

            try:
                with c.story.quiet():
                    await c.until(has_advanced,
                                  f"node {consumer} takes item {taken + 1}")
            except Failure as failure:
                if failure.waited:
                    await _check_nothing_lost(c, producer, consumer)
                raise
    c.note(f"node {consumer} takes {count:,} more items, which the table "
           "omits")
    return count


async def _heap(c: Cluster, node: int) -> Heap:
    blocks, peak_bytes = await c.cmd(node, "SIM.HEAP", quiet=True)
    return Heap(blocks, peak_bytes, await coroutines(c, node))


async def heaps(c: Cluster) -> dict[int, Heap]:
    """The lowest of a few samples, because calls in flight hold blocks too."""
    samples = []
    for _ in range(4):
        await c.sleep(370)
        samples.append([await _heap(c, node) for node in c.ids])
    return dict(zip(c.ids, map(min, zip(*samples))))


async def check_no_growth(c: Cluster, before: dict[int, Heap],
                          what: str) -> None:
    for node, heap in (await heaps(c)).items():
        blocks = heap.blocks - before[node].blocks
        stacks = heap.coroutines - before[node].coroutines
        size = heap.peak_bytes - before[node].peak_bytes
        c.check(max(blocks, stacks) <= _SPARE_BLOCKS and size <= _SPARE_BYTES,
                f"node {node}'s memory does not grow with {what}",
                f"it has {blocks} more heap blocks and {stacks} more "
                f"coroutines, and its peak has risen by {size:,} bytes",
                node=node,
                hint="Check that each item and each buffer is freed or used "
                "again, on every path.")
