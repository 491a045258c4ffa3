"""Requests to a node whose disk has failed. Later labs use these too."""

from __future__ import annotations

from typing import Any

from conclave import BUDGET_MS, Cluster, Failure, Seat

LEFT_BEHIND = ("Check what a failed sync leaves behind, such as a flag, a "
               "lock, a saved error, or callers that still wait.")
_ATTEMPTS = 10
_PAUSE_MS = 500


async def reply_or_exit(c: Cluster, seat: Seat, method: int, **fields: Any
                        ) -> dict[str, Any] | None:
    """Returns node 1's reply, which may be an error, or None if the node has
    exited. Silence is a failure, and no deadline ends the handler's waits."""
    if not c.alive(1):
        return None
    try:
        return await seat.outcome_of(
            await seat.send(method, budget_ms=BUDGET_MS, **fields))
    except Failure as failure:
        if await c.ended(1, 0.1):
            return None
        failure.expected = ("node 1 replies or exits, because its disk works "
                            "again")
        failure.hint = LEFT_BEHIND
        raise


async def success_or_exit(c: Cluster, seat: Seat, method: int, **fields: Any
                          ) -> dict[str, Any] | None:
    """The same, but repeats the request until its outcome is OK."""
    for _ in range(_ATTEMPTS):
        reply = await reply_or_exit(c, seat, method, **fields)
        if reply is None or reply["outcome"] == 0:
            return reply
        await c.sleep(_PAUSE_MS)
    raise Failure("node 1 serves the repeated request, because its disk "
                  "works again",
                  f"it replied with an error {_ATTEMPTS} times in "
                  f"{_ATTEMPTS * _PAUSE_MS // 1000} s",
                  node=1, hint=LEFT_BEHIND)
