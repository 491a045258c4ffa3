"""Lab 5: step checks of what followers and deposed leaders do."""

from __future__ import annotations

import asyncio
import re

from conclave import Cluster, describe_reply, follow, leads

from . import text
from ._harm import unsafe_if_wrong
from ._steps import _COMPACTING, _miss_entries, _step
from .stalls import STALLED
from .words import (BRISK, REFUSALS, equal_states, leader, others, same_place,
                    says, word_of)


@_step("1a", "A", "Every node executes a SET once", nodes=3, config=BRISK)
async def set_everywhere(c: Cluster) -> None:
    """A client sets keys on the text port, whose replies show the version.
    One key expires. INFO counts each node's keys."""
    node = await leader(c)
    client = await c.text(node)
    versions = [await text.version(c, client, line, b"x")
                for line in ("set a 0 1", "set b 0 1", "set a 0 1")]
    c.check(versions == list(range(versions[0], versions[0] + 3)), node=node,
            expected="three SETs reply with three consecutive versions",
            observed=f"the versions are {versions}",
            hint="Execute a SET only when its entry is applied. It takes one "
                 "version from last_version, which write_pair does for you.")
    # Before step 4a, this writes the key but returns an error.
    await client.cmd("set b 3600 1", b"x")
    await same_place(c)
    for replica in c.ids:
        info = await c.cmd(replica, "INFO", "Keyspace")
        [counts] = re.findall(rb"keys=(\d+),expires=(\d+)", info)
        keys, expiring = map(int, counts)
        c.check((keys, expiring) == (3, 1), node=replica,
                expected=f"node {replica} has 3 keys, 1 with an expiry",
                observed=f"it has {keys} keys, {expiring} with an expiry",
                hint="On every node, store the value and expires_in_ms under "
                     "keys[0].")
    with c.hint("Return the result of await_propose unchanged."):
        await says(c, others(c, node)[0], "-MOVED", "SET", "a", "y",
                   rule=c.spec.rule)


@_step("1a", "A", "A cancelled write may still take effect", nodes=3,
       peers=[2, 3],
       config=dict(STALLED, min_room_mb=1),
       hint="Return the result of await_propose unchanged, also if it is "
            "PROPOSED_CANCELLED.")
async def cancelled_write(c: Cluster) -> None:
    """The followers store nothing, so the kit cancels a waiting SET."""
    seats = await follow(c, 2, 3)
    await leads(c, *seats)
    await leader(c)
    for seat in seats:
        seat.stop_at(len(seat.log))
    await says(c, 1, "-LOST", "SET", "a", "1", rule=c.spec.rule)


@_step("1b", "A", "A deposed leader returns no old value", nodes=3,
       config=BRISK,
       hint="A node cannot tell from its own memory that it still leads. What "
            "keeps a deposed leader from acknowledging a write?",
       explains=("confirmed", "one-store"))
async def get_at_old_leader(c: Cluster) -> None:
    """The leader is partitioned, and the other nodes overwrite a key."""
    old = await leader(c)
    await says(c, old, b"OK", "SET", "x", "old")
    await c.isolate(old)
    new = await leader(c, among=others(c, old))
    await says(c, new, b"OK", "SET", "x", "new")
    read = asyncio.ensure_future(c.cmd(old, "GET", "x"))
    await c.sleep(100)
    await c.heal()
    reply = await read
    c.check(reply == b"new" or word_of(reply) in REFUSALS, node=old,
            expected="GET x returns 'new', or is refused",
            observed=f"node {old} returned {describe_reply(reply)}",
            violates=unsafe_if_wrong(c, b"new", reply))


@_step("5a", "B", "A received snapshot replaces the time and the last version",
       **_COMPACTING, hint="Take both numbers from the snapshot, whatever the "
       "node held before.", explains="snapshot-equal")
async def counters_replaced(c: Cluster) -> None:
    """A follower with an older state receives the snapshot of an empty store.
    After an election, all nodes take a snapshot."""
    node = await leader(c)
    await says(c, node, 1, "DEL", "who leads")
    await _miss_entries(c, node, "DBSIZE")
    index = await same_place(c)
    await c.restart(node)  # Unlike a write, the next no-op has no timestamp.
    await c.until(lambda: all(c.log.reached(replica) > index
                              for replica in c.ids),
                  what="all nodes apply the next leader's no-op")
    await equal_states(c)


@_step("7", "C", "A read does not rely on a confirmation that began before it",
       nodes=3, peers=[2, 3], config=STALLED,
       hint="Another leader may have been elected since the followers sent "
            "those replies. Each read needs a call of await_leadership that "
            "begins after the read has arrived.", explains="confirmed")
async def own_confirmation(c: Cluster) -> None:
    """A second read arrives while the first is being confirmed. A follower
    replies only to the requests that were sent before the second read."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three)
    await leader(c)
    await c.sleep(100)
    two.holding = three.holding = True
    first = asyncio.ensure_future(c.cmd(1, "GET", "x"))
    await c.sleep(50)
    await c.until(lambda: two.held, what="node 1 sends AppendEntries")
    earlier, two.held = two.held, []
    second = asyncio.ensure_future(c.cmd(1, "GET", "x"))
    await c.sleep(20)
    c.note("a second GET has arrived; node 2 replies to the earlier requests")
    for frame in earlier:
        await two.answer(frame)
    await c.sleep(100)
    c.check(not second.done(), node=1, observed="node 1 answered it",
            expected="the second read waits for replies to later requests",
            violates="" if not second.done() or word_of(second.result())
            else "confirmed")
    await two.release()
    await asyncio.gather(first, second)
