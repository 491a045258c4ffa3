"""Step checks, for a coordinator whose cancel token fires."""

from __future__ import annotations

import asyncio

from conclave import Cluster, check_prompt
from conclave_lab_10_sharding.words import ask, key_in, says, word_of

from ._coordinator_steps import DEAD
from ._steps import check
from .messages import END
from .words import SPREAD, _if_committed, sent, spread, votes_yes

_TOKEN_MS = 2000


async def _is_cancelled(c: Cluster, keys: list[str], why: str) -> None:
    """Runs a transfer at node 4 that cannot finish before its token fires."""
    fired_ms = c.now_ms() + _TOKEN_MS
    c.note(f"node 4 starts a transfer whose token fires in {_TOKEN_MS} ms")
    reply = await ask(c, 4, "TXN", "TRANSFER", 1, *keys, "WITHIN", _TOKEN_MS)
    c.check(c.now_ms() >= fired_ms - 1, node=4,
            expected=f"the transfer waits until its token fires: {why}",
            observed=f"it returned {reply!r} before that")
    c.check(word_of(reply) == "LOST", node=4,
            expected=f"the cancelled transfer returns LOST: {why}",
            observed=f"it returned {reply!r}",
            hint="Return TRANSACTED_LOST whenever a wait returns CANCELLED.",
            violates=_if_committed(reply))
    check_prompt(c, fired_ms, "await_transaction")


async def _loses_outcome(c: Cluster, keys: list[str]) -> None:
    """The home shard of a transfer applies the End, but its reply is lost.
    The rule one_by_one checks what the other shard is told."""
    await c.link(4, 1, delay_ms=100)
    task = asyncio.ensure_future(_is_cancelled(
        c, keys, "the home shard's decision has not arrived"))
    await c.until(lambda: task.done() or sent(c, 4, END, SPREAD[0]),
                  what="node 4 sends an End to the home shard")
    await c.cut_one_way(1, 4)
    await task
    await c.sleep(500)


@check("7a", "A transaction whose End is cancelled returns LOST")
async def end_cancelled(c: Cluster) -> None:
    """The reply to the End is lost, and the coordinator's token fires."""
    await ask(c, 1, "DBSIZE")
    await c.sleep(1000)
    await _loses_outcome(c, [key_in(SPREAD[0], name) for name in "ab"])


@check("7b", "A cancelled coordinator does not guess the outcome",
       about=("one_by_one", "in_order"))
async def outcome_unknown(c: Cluster) -> None:
    """The home shard commits, but its reply is lost, and the coordinator's
    token fires."""
    await _loses_outcome(c, (await spread(c))[:2])


@check("7b", "A cancelled Prepare is not a Yes")
async def prepare_cancelled(c: Cluster) -> None:
    """The second shard is unreachable, and the coordinator's token fires."""
    keys = await spread(c)
    await c.cut_one_way(4, 2)
    await _is_cancelled(c, keys[:2], f"shard {SPREAD[1]} has not voted")
    await c.sleep(500)
    c.check(not any(step.rest[0] for step in sent(c, 4, END, SPREAD[0])),
            expected="a transaction commits only if all its shards voted Yes",
            observed="node 4 asked the home shard to commit", node=4,
            violates="one-store")


@check("7c", "A refusal waits for the home shard's decision")
async def abort_awaited(c: Cluster) -> None:
    """The second shard refuses. The home shard's reply to the abort is lost,
    and the coordinator's token fires."""
    keys = await spread(c)
    await says(c, 2, b"OK", "SET", keys[1], "word")
    await _loses_outcome(c, keys[:2])


@check("9", "The resolution of a lock can be cancelled", lock_ms=100)
async def resolver_cancelled(c: Cluster) -> None:
    """A transfer finds an abandoned lock whose home shard is unreachable."""
    _, home, key = await spread(c)
    for shard, locked in zip(SPREAD[1:], (home, key)):
        await votes_yes(c, shard, 1, ["GET", locked], home=SPREAD[1],
                        writer=DEAD)
    await c.cut_one_way(4, 2)
    task = asyncio.ensure_future(_is_cancelled(
        c, [key, key_in(SPREAD[2], "free")], "a key is still locked"))
    await c.sleep(_TOKEN_MS + 1000)
    await c.heal()
    await task
