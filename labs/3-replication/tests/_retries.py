"""Clients and leaders that retry, for safety tests and their prerequisites.

A refusal harms nobody if a retry succeeds. The assignment forbids it, so it
fails an incidental check. It fails the test's own check only if the retries
fail too, because a feature is then missing.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Any, AsyncIterator, Awaitable, Callable, Sequence

from conclave import FAILED, Cluster, ErrorReply, Failure, Proposal, Seat

from .words import SOON_S, until_applied

_RETRIES = 3
_KEEP_WAITING = ("While the node leads, a caller waits for its result or for "
                 "its own cancel token. Do not end the wait after a failed "
                 "call or with a timer.")
_Entry = tuple[int, bytes]
_Retry = Callable[[], Awaitable[object]]  # It fails with False or a Failure.


async def _pause(c: Cluster) -> None:
    await c.sleep(2 * (c.config["heartbeat_ms"] + c.config["store_sync_ms"]))


async def _retry_succeeds(c: Cluster, retry: _Retry) -> bool:
    for number in range(_RETRIES):
        if number > 0:
            await _pause(c)
        with contextlib.suppress(Failure), c.story.quiet():
            if await retry() is not False:
                return True
    return False


@contextlib.asynccontextmanager
async def _or_retry(c: Cluster, retry: _Retry) -> AsyncIterator[None]:
    """A failure of the block is incidental if `retry` then succeeds."""
    try:
        yield
    except Failure as failure:
        if failure.status != FAILED or not await _retry_succeeds(c, retry):
            raise
        c.note("the test tries again, and succeeds")
        with c.aside():
            raise


# Clients

def _outcome(asked: asyncio.Future[Any]) -> str:
    """What a PROPOSE or a CONFIRM has returned, or "" if it has no reply."""
    if not asked.done() or asked.exception():
        return ""
    reply = asked.result()
    return reply.outcome if isinstance(reply, Proposal) else reply


def _check_waits(c: Cluster, asked: asyncio.Future[Any], expected: str,
                 hint: str, rule: str | None = None) -> None:
    """The hint is for OK, which is unsafe. A refusal is incidental."""
    outcome = _outcome(asked)
    with c.aside(unless=outcome == "OK"):
        c.check(not outcome, expected, f"it returned {outcome}", rule=rule,
                hint=hint if outcome == "OK" else _KEEP_WAITING)


async def _until_committed(c: Cluster, made: Proposal, expected: str
                           ) -> Proposal:
    """Returns where node 1 has applied the command, or a retry of it."""
    if made.ok:
        return made
    with c.aside():
        c.check(False, expected, f"node 1 replied {made.text or made.outcome}")
    if made.outcome != "LOST":
        await _pause(c)
        made = await c.log.propose(1, made.data + b" again")
    entry, *_ = await c.until(
        lambda: [act for act in c.log.applied(1) if act.head == made.data],
        what=f"node 1 applies {made.shown}", limit_s=SOON_S)
    return Proposal(made.data, 1, "OK", entry.index, entry.term)


async def _check_confirmed(c: Cluster, reply: str, expected: str) -> None:
    """A CONFIRM has returned `reply`, and a majority is replying now."""
    async def retry() -> bool:
        return await c.log.confirm(1) == "OK"

    async with _or_retry(c, retry):
        c.check(reply == "OK", expected, f"CONFIRM returned {reply}")


# Leaders

async def _give(seat: Seat, term: int, prev: int = 0, prev_term: int = 0,
                entries: Sequence[_Entry] = (), commit: int = 0) -> None:
    """Like Seat.give, but resends a request that node 1 refuses."""
    def attempt() -> Awaitable[None]:
        return seat.give(term, prev, prev_term, entries, commit)

    async with _or_retry(seat.c, attempt):
        await attempt()


async def _offer(seat: Seat, term: int, prev: int = 0, prev_term: int = 0,
                 entries: Sequence[_Entry] = (), commit: int = 0
                 ) -> dict[str, Any]:
    """Like Seat.append, but an error counts as a rejection."""
    try:
        return await seat.append(term, prev, prev_term, entries, commit)
    except ErrorReply:
        with seat.c.aside():
            raise
    return {"term": term, "success": False, "match_index": 0}


async def _until_follower_applies(seat: Seat, term: int, last: int,
                                  last_term: int = 0) -> None:
    """The leader of `term` has committed its log, which ends at `last`, by
    default with an entry of that term. If node 1 does not apply it, the leader
    continues with heartbeats and an uncommitted entry."""
    async def keep_leading() -> None:
        await seat.give(term, last, last_term or term, [(term, b"next")], last)
        for _ in range(last):
            await _pause(seat.c)
            await seat.append(term, last + 1, term, commit=last)
        await until_applied(seat.c, 1, last)

    async with _or_retry(seat.c, keep_leading):
        await until_applied(seat.c, 1, last)
