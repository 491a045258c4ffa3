"""Lab 5: checks without points for requirements that no reply shows."""

from __future__ import annotations

import re
from typing import Any

from conclave import Cluster, Method

from ._steps import _COMPACTING, _send_snapshot, _step
from .reads import any_reads
from .stalls import EXPIRED, RESTARTED, SILENT, STALLED, stalled
from .words import ALONE, HOUR_MS, leader, number, says

_PIECE_BYTES = 64 << 10  # MACHINE_PIECE_BYTES


async def _pair_changes(c: Cluster) -> int:
    text = await c.cmd(1, "INFO", "Memory")
    return int(re.findall(rb"pair_changes:(\d+)", text)[0])


async def _check_calls_pair_change(c: Cluster, *command: Any) -> None:
    """A snapshot would show the harm, but comes several steps later."""
    await leader(c)
    await says(c, 1, b"OK", "SET", "a", "1", "PX", HOUR_MS)
    before = await _pair_changes(c)
    await c.cmd(1, *command)
    c.check(await _pair_changes(c) > before,
            expected=f"{command[0]} gets the pair that it modifies from "
                     "pair_change",
            observed="pair_change was not called",
            rule="handout/tables/kv_pairs.h, pair_change",
            hint="The result of pair_find is only for reading, because a "
                 "snapshot in progress may share that pair.")


@_step("1a", "A", "SET modifies no shared pair")
async def set_owns_its_pair(c: Cluster) -> None:
    """The key exists."""
    await _check_calls_pair_change(c, "SET", "a", "2")


@_step("4b", "A", "EXPIRE modifies no shared pair")
async def expire_owns_its_pair(c: Cluster) -> None:
    """The key exists."""
    await _check_calls_pair_change(c, "PEXPIRE", "a", 5000)


@_step("2c", "A", "INCRBY modifies no shared pair")
async def increment_owns_its_pair(c: Cluster) -> None:
    """The key exists."""
    await _check_calls_pair_change(c, "INCRBY", "a", 1)


@_step("2d", "A", "APPEND modifies no shared pair")
async def append_owns_its_pair(c: Cluster) -> None:
    """The key exists."""
    await _check_calls_pair_change(c, "APPEND", "a", "2")


@_step("3a", "A", "CAS modifies no shared pair")
async def cas_owns_its_pair(c: Cluster) -> None:
    """The key exists. SET ... XX is a KV_CAS with KV_ANY_VERSION."""
    await _check_calls_pair_change(c, "SET", "a", "2", "XX")


@_step("5b", "A", "A snapshot's chunks are bounded", nodes=3,
       config=dict(_COMPACTING["config"], snapshot_log_bytes=0,
                   snapshot_chunk_bytes=4000))
async def chunks_are_bounded(c: Cluster) -> None:
    """A follower is sent a snapshot with 40 values of 8 KB. In that snapshot,
    the kit has put a length before each chunk."""
    node = await leader(c)
    with c.story.quiet():
        for key in range(40):
            await says(c, node, b"OK", "SET", key, bytes(8000))
    await _send_snapshot(c, node, "DBSIZE")
    state = b""
    for frame in c.frames:
        if frame.method == Method.INSTALL_SNAPSHOT and frame.msg \
                and frame.msg.get("offset") == len(state):
            state += frame.msg["data"]
    while state:
        size = int.from_bytes(state[:4], "little")
        c.check(size <= 3 * _PIECE_BYTES, observed=f"a chunk of {size} bytes",
                expected=f"chunks of about {_PIECE_BYTES} bytes",
                hint="Return from state_snapshot when the chunk has reached "
                     "MACHINE_PIECE_BYTES, and continue in the next call.")
        state = state[4 + size:]


@_step("9a", "C", "A read ends promptly with the leadership", nodes=3,
       peers=[2, 3], config=STALLED, seeds=3)
async def refused_promptly(c: Cluster) -> None:
    """A new leader appears during one of a read's waits, depending on the
    seed."""
    stalls = await stalled(c, any_reads)
    await stalls.begin((SILENT, EXPIRED, RESTARTED)[c.seed % 3])
    await stalls.seats[0].append(stalls.term + 1)
    await c.until(lambda: all(task.done() for task in stalls.tasks),
                  what="the reads return when node 1 steps down", limit_s=0.1,
                  hint="Wait on raft.progress, and check the role and the "
                       "term after every wait.")


@_step("12", "D", "Only a new write keeps a session young",
       config=dict(ALONE, sessions_max=2))
async def only_writes_count(c: Cluster) -> None:
    """The older of two sessions repeats a request, sends an old one, and
    reads. Then a third session opens."""
    await leader(c)
    older = await number(c, 1, "SESSION")
    await says(c, 1, 1, "REQ", older, 2, "INCR", "n")
    newer = await number(c, 1, "SESSION")
    for sequence, command in (2, "INCR"), (1, "INCR"), (3, "GET"):
        await c.cmd(1, "REQ", older, sequence, command, "n")
    await number(c, 1, "SESSION")
    await says(c, 1, 2, "REQ", newer, 1, "INCR", "n", rule=c.spec.rule)
