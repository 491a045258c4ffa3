"""Lab 3: checks that a follower's success survives a crash."""

from __future__ import annotations

from typing import Sequence

from conclave import Cluster, Seat, sit

from .words import entries


async def _check_reply_survives(c: Cluster, leader: Seat, call: int,
                                log: Sequence[tuple[int, bytes]], hint: str
                                ) -> None:
    """Crashes node 1 as soon as it has replied to the leader of `log`."""
    reply = await leader.answer_to(call)
    index = reply["match_index"] if reply["success"] else 0
    c.check(index <= len(log), observed=f"match_index {index}",
            expected=f"match_index is at most {len(log)}, where the "
                     "leader's log ends")
    await c.restart(1)
    (leader,) = await sit(c, leader.id)
    if index > 0:
        c.check(await leader.has(reply["term"], index, log[index - 1][0]),
                expected=f"node 1 keeps entry {index}, which it has "
                         "acknowledged",
                observed="it lacks that entry after a crash", hint=hint,
                violates="durable")


async def _replace_during_sync(c: Cluster) -> None:
    """It needs five nodes, so that the replaced entry has no majority."""
    two, three = await sit(c, 2, 3)
    log = entries(2, "b")
    await two.give(1, entries=entries(1, "a"))
    first = await three.send_append(2)
    await c.sleep(100)
    await three.send_append(2, entries=log)
    await three.answer_to(first)
    await _check_reply_survives(
        c, three, await three.send_append(2, 1, 2), log,
        "A sync that started before a truncation does not cover the new "
        "entries at the same indexes.")
