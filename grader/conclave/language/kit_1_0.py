"""The names that `c` had in kit 1.0. Tests written for that kit still run.

New tests use c.log, c.kv and c.disk.
"""

from __future__ import annotations

import collections
import operator
from typing import Any

from . import start

_DiskCounts = collections.namedtuple("_DiskCounts", "writes bytes syncs")


def _alias(path: str) -> Any:
    return property(operator.attrgetter(path), doc=f"The same as c.{path}.")


class Kit10Names:
    """A base class of Cluster."""

    propose = _alias("log.propose")
    proposals = _alias("log.proposals")
    confirm = _alias("log.confirm")
    commit = _alias("log.commit")
    acts = _alias("log.acts")
    applied = _alias("log.applied")
    all_applied = _alias("log.all_applied")
    check_applied = _alias("log.check_applied")
    book = _alias("log.commands")

    kv_client = _alias("kv.client")
    history = _alias("kv.history")
    mortal = _alias("kv.mortal")
    check_history = _alias("kv.check_history")

    disk_files = _alias("disk.files")
    disk_bytes = _alias("disk.size_bytes")
    disk_image = _alias("disk.image")
    disk_restore = _alias("disk.restore")
    disk_flip = _alias("disk.flip")

    async def disk_erase(self: Any, node: int) -> None:
        await self.disk.restore(node, {})
        self.note(f"node {node} gets an empty disk")

    async def disk_counts(self: Any, node: int) -> tuple[int, int, int]:
        counts = await self.disk.counts(node)
        return _DiskCounts(counts.writes, counts.bytes, counts.syncs)

    async def try_start(self: Any, node: int) -> str:
        return await start.try_start(self, node)

    async def start_crashing(
        self: Any, node: int, point: str, count: int
    ) -> bool:
        return await start.start_crashing(self, node, point, count)
