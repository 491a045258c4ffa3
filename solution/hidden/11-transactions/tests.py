"""Transactions, hidden: steps that are drawn, judged by the model of part A."""

from __future__ import annotations

from conclave import test
from conclave_lab_10_sharding.words import ONES
from conclave_lab_11_transactions.orders import take_steps
from conclave_lab_11_transactions.words import HELD, SHARD


@test("A shard keeps exactly the committed writes when steps are repeated",
      part="A", points=10, groups=ONES, config=HELD, worlds=("sim",), seeds=4,
      rule=SHARD)
async def drawn_promises(c):
    """As in part A, steps arrive in random order, with moves and restarts, but in a
    different shard."""
    await take_steps(c, breaks=True, number=c.rng.randint(4, 15))
