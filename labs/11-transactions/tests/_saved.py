"""The first check of each test that moves or restores transaction state."""

from __future__ import annotations

from conclave import Cluster
from conclave_lab_10_sharding.words import key_in, says

from .words import abort, prepare, vote_text, votes_yes

UNUSED_SHARD = 9


async def check_state_is_saved(c: Cluster, node: int = 1,
                               shard: int = UNUSED_SHARD) -> None:
    """The skeleton saves nothing, and fails here before it can do harm. Code
    that saves either the locks or the highest ended ID passes, so that the
    test goes on to find what it omits. The node must be a whole group."""
    read = "GET", key_in(shard, "saved")
    await abort(c, shard, 2, node=node)
    await votes_yes(c, shard, 3, read, node=node)
    await says(c, node, b"OK", "SNAPSHOT")
    await c.restart(node)
    reply = await prepare(c, shard, 1, read, node=node)
    c.check(not isinstance(reply, list), node=node,
            rule="labs/11-transactions/README.md, Task 6",
            expected=f"after a restart from a snapshot, shard {shard} still "
            "refuses the Prepare of transaction 1: transaction 2 has ended, "
            "and transaction 3 has locked the key",
            observed=f"it returned {vote_text(reply)}",
            hint="locks_put and locks_get must carry all of a shard's "
            "transaction state.")
    await abort(c, shard, 3, node=node)
