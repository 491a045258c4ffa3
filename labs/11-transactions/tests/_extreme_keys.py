"""Locks and undo records for keys and values at the limits of kv.h."""

from __future__ import annotations

from conclave import Cluster, harm
from conclave_lab_10_sharding.words import key_in, move, says

from .words import SHARD, _blocked, abort, asked, gets, votes_yes

_SHARD = 0  # the empty key's
_LONG_PREFIX = f"{{{key_in(_SHARD)}}}\0".ljust(1023, "k")
_KEYS = {"the empty key": "", "a key of 1,024 bytes": _LONG_PREFIX + "a"}
_LONG_VALUE = b"old\0" * 17_000
_LENGTHS = ("A key has 0 to KV_MAX_KEY_BYTES bytes, and a value has 0 to "
            "KV_MAX_VALUE_BYTES.")


async def check_any_key_is_locked(c: Cluster) -> None:
    """A read of each key waits for a transaction, which then aborts."""
    with c.hint(_LENGTHS):
        for counter, (name, key) in enumerate(_KEYS.items(), 1):
            await says(c, 1, b"OK", "SET", key, "old", rule=SHARD)
            await votes_yes(c, _SHARD, counter, ["SET", key, "new"])
            await gets(c, asked(c, 1, "GET", _LONG_PREFIX + "b"),
                       "a read of a long key that is not locked", None)
            read = _blocked(c, 1, "GET", key)
            await c.sleep(200)
            c.check(not read.done(), violates=harm.if_answered(read),
                    expected=f"a read of {name} waits for its lock",
                    observed="it returned before the transaction ended")
            await abort(c, _SHARD, counter)
            await gets(c, read, f"the read of {name}", b"old")


async def check_long_records_are_saved(c: Cluster) -> None:
    """A transaction overwrites long values. It aborts after a restart from a
    snapshot, and a move."""
    keys = _KEYS.values()
    for key in keys:
        await says(c, 1, b"OK", "SET", key, _LONG_VALUE, rule=SHARD)
    await votes_yes(c, _SHARD, 1, *(["SET", key, "new"] for key in keys))
    with c.hint(_LENGTHS):
        await says(c, 1, b"OK", "SNAPSHOT", rule=SHARD)
        await c.restart(1)
        await move(c, 1, 2, _SHARD)
        await abort(c, _SHARD, 1)
        for key in keys:
            await says(c, 2, _LONG_VALUE, "GET", key, rule=SHARD)
