"""Transactions, part C: a coordinator's token fires during each wait."""

from __future__ import annotations

from conclave import Cluster, test
from conclave.language._durations import check_prompt
from conclave_lab_10_sharding.cancelled import DELAY_MS, deadlines
from conclave_lab_10_sharding.words import ALONE, ask, key_in, word_of

from .words import (FIVE, SPREAD, WHOLE, _harm_of_exec, _if_committed, spread,
                    transact)


@test("A cancelled transaction takes effect once or not at all", part="C",
      points=1, groups=FIVE, config={**ALONE, "lock_ms": 100},
      worlds=("sim",), needs="all_or_nothing", behind="dies_anywhere",
      rule=WHOLE)
async def cancelled_anywhere(c: Cluster) -> str:
    """The token of a transfer fires during its first message, then during its
    second, and so on until it completes. The transfer must return LOST or its
    true result. Each time, another transaction then reads both accounts."""
    await spread(c)
    await c.link("*", "*", delay_ms=DELAY_MS)
    for count, within_ms in enumerate(deadlines()):
        payer, payee = (key_in(one, f"{count}-") for one in SPREAD[1:])
        # This also raises the node's IDs above those of the other node.
        await transact(c, 4, ["SET", payer, 5], ["SET", payee, 5])
        await c.sleep(10 * DELAY_MS)
        fired_ms = c.now_ms() + within_ms
        reply = await ask(c, 4, "TXN", "TRANSFER", 1, payer, payee,
                          "WITHIN", within_ms)
        is_lost = word_of(reply) == "LOST"
        c.check(is_lost or reply == [4, 6], node=4, observed=repr(reply),
                expected="the transfer returns LOST, or the balances 4 and 6",
                hint="After a wait that returns CANCELLED, there is no vote "
                     "and no decision to read. Return TRANSACTED_LOST.",
                violates=_harm_of_exec([4, 6], reply))
        if is_lost:
            check_prompt(c, fired_ms, "a transaction that returns LOST")
        await c.sleep(c.rng.choice((0, 500)))
        seen = await transact(c, c.rng.choice((4, 5)), ["GET", payer],
                              ["GET", payee])
        c.check(seen == [b"4", b"6"] or is_lost and seen == [b"5", b"5"],
                expected="the balances are 4 and 6"
                + (", or 5 and 5" if is_lost else ""),
                observed=f"the transfer returned {reply!r}, and the balances "
                f"are {seen!r}",
                hint="A cancelled End may still reach the home shard. Send "
                "the other shards only what the home shard has decided.",
                violates=_if_committed(seen))
        if not is_lost:
            break
    c.check(not is_lost, observed="it returned LOST",
            expected=f"a transfer completes within {within_ms} ms")
    return f"{count} cancellations"
