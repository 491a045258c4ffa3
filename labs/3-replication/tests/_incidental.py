"""Keeps a missing no-op, or a waiting client, from failing other tests."""

from __future__ import annotations

import asyncio
from typing import Any, Sequence

from conclave import Cluster, Follower

from ._refusals import check_refused_unsent

_Entry = tuple[int, bytes]
_STAND_IN = b"in place of a no-op"
_WITHOUT_STAND_IN = ("sends_heartbeats", "commits", "begins_with_no_op")


def _has_begun(seat: Follower, term: int) -> bool:
    """Whether a request has shown an entry of this term."""
    return any(term in (request["prev_log_term"], *dict(request["entries"]))
               for request in seat.sent_since(0, term))


def _is_level(seat: Follower, term: int) -> bool:
    """Whether the leader has nothing more to send to a peer."""
    return any(not request["entries"]
               and request["prev_log_index"] == len(seat.log)
               for request in seat.sent_since(0, term)[-1:])


async def _supply_no_op(c: Cluster, seats: Sequence[Follower], term: int
                        ) -> None:
    """Proposes a command if the new leader appends no entry by itself. Only
    the simulator can tell a missing entry from a late one."""
    answering = [seat for seat in seats if not (seat.holding or seat.failing)]
    if c.proxy.name != "sim" or not answering or not c.spec.graded \
            or c.spec.name in _WITHOUT_STAND_IN:
        return

    async def begins() -> bool:
        end_ms = c.now_ms() + 5 * c.config["heartbeat_ms"] \
            + 3 * c.config["store_sync_ms"]
        while not any(_has_begun(seat, term) for seat in seats):
            if c.now_ms() > end_ms:
                return False
            await c.sleep(20)
        return True

    if not await begins() and any(_is_level(seat, term) for seat in answering):
        c.note(f"node 1 has sent no no-op in term {term}, so a command takes "
               "its place")
        asyncio.ensure_future(c.cmd(1, "PROPOSE", _STAND_IN))
        await begins()


def _as_no_ops(log: Sequence[_Entry]) -> list[_Entry]:
    """The log that a leader with no-ops would have."""
    return [(term, b"" if data == _STAND_IN else data) for term, data in log]


async def _check_lost(c: Cluster, asked: "asyncio.Future[Any]", expected: str,
                      hint: str | None = None) -> None:
    """A deposed leader must not acknowledge a proposal. It must not deny an
    entry that it has sent either. What else it tells the client, and when, is
    incidental. The hint is for an acknowledgement."""
    await asyncio.wait([asked])
    check_refused_unsent(c)
    is_ok = not asked.exception() and asked.result().ok
    with c.aside(unless=is_ok):
        with c.hint("When the leader steps down, proposals that wait for an "
                    "uncommitted entry must return PROPOSED_LOST."):
            made = asked.result()
        c.check(made.outcome == "LOST", expected=expected, node=1,
                observed=f"it returned {made.text or [made.index, made.term]}",
                hint=hint if is_ok else None)
