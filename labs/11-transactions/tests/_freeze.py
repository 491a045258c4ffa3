"""Each step of a transaction races with the Freeze of its shard."""

from __future__ import annotations

import asyncio
import itertools
from typing import Any

from conclave import Cluster
from conclave_lab_10_sharding.words import (ask, delete, freeze, install,
                                            key_in, says)

from .words import SHARD, WRITER, abort, commit, end, votes, votes_yes

_SHARD = 5
_SYNC_MS = 50


async def _race(c: Cluster, step: Any, is_first: bool, number: int) -> None:
    """Puts a step, which is a coroutine, next to a Freeze in node 1's log. The
    shard then moves to node 2, and returns before node 1 has got its Delete. A
    step behind the Freeze is resent until then. The map never changes."""
    await c.disk.set(1, sync_us=1000 * _SYNC_MS)
    racers = {"step": step, "freeze": freeze(c, 1, _SHARD, number)}
    tasks = {}
    for name in ("step", "freeze") if is_first else ("freeze", "step"):
        tasks[name] = asyncio.ensure_future(racers[name])
        await c.sleep(_SYNC_MS / 5)
    contents = await tasks["freeze"]
    await c.disk.set(1, sync_us=0)
    await install(c, 2, _SHARD, number, contents)
    contents = await freeze(c, 2, _SHARD, number + 1)
    await install(c, 1, _SHARD, number + 1, contents)
    await delete(c, 1, _SHARD, number)
    await delete(c, 2, _SHARD, number + 1)
    await tasks["step"]


async def steps_race_with_freeze(c: Cluster) -> None:
    """Whether a step comes just before or just after a Freeze, it takes effect
    once. No controller may move a shard afterwards."""
    key = key_in(_SHARD)
    numbers = itertools.count(1000, 2)
    for turn, is_first in enumerate((True, False)):
        kept, undone = 2 * turn + 1, 2 * turn + 2    # counters
        value = b"%d" % (turn + 1)
        await _race(c, votes_yes(c, _SHARD, kept, ["INCR", key]), is_first,
                    next(numbers))
        await votes(c, f"LOCKED {kept} {WRITER}", _SHARD, undone, ["GET", key])
        await _race(c, commit(c, _SHARD, kept), is_first, next(numbers))
        await says(c, 1, value, "GET", key, rule=SHARD)
        await end(c, _SHARD, kept, "ABORT", "COMMITTED")
        await _race(c, ask(c, 1, "TXN", "FORGET", _SHARD, kept, WRITER),
                    is_first, next(numbers))
        await votes_yes(c, _SHARD, undone, ["INCR", key])
        await _race(c, abort(c, _SHARD, undone), is_first, next(numbers))
        await says(c, 1, value, "GET", key, rule=SHARD)
