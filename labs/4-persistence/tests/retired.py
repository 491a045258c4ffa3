"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

import asyncio
from typing import Any, List, Tuple

from conclave import START, Cluster, Method, Region, changed

from .damage import largest, record_of
from .seat import Seat, sit
from .words import (
    COMPACT, PAST_TAIL, PATIENT, SOON_S, commands, leads, state_of)

HINT = ("The steps in this report show the shortest sequence of events that "
        "the grader found to cause the failure. The last proposals are "
        "listed after that sequence. `--replay` shows every frame, every "
        "proposal and its reply, and what each coroutine is waiting for.")
LED = commands("led", PAST_TAIL, size=10)
PIECE = len(state_of(LED)) // 3  # the last one is as long as the others
CHUNKS = {**PATIENT, "snapshot_chunk_bytes": PIECE}
LATE = 30  # requests; after more it never happens


async def lead_with_snapshot(c: Cluster) -> Tuple[Seat, List[Any], Any]:
    """Node 1 leads, has committed commands with node 2, and has them in a
    snapshot: node 3's seat, the commands in their order, who follows
    beside."""
    two, three = await sit(c, 2, 3)
    await two.accept(await two.elect())
    following = asyncio.ensure_future(two.follow())
    made = await asyncio.gather(*(c.log.propose(1, one, SOON_S)
                                  for one in LED))
    c.check(all(one.ok for one in made),
            expected="node 2's word makes a majority",
            observed=", ".join(sorted({one.outcome for one in made})))
    reply = await c.cmd(1, "SNAPSHOT", timeout_s=SOON_S)
    c.check(reply == b"OK", expected="a snapshot", observed=repr(reply))
    return three, sorted(made, key=lambda one: one.index), following


NOT_SENT = ("await_snapshot_send is for peers whose next index is at or below "
            "store_base_index().")


async def next_chunk(c: Cluster, seat: Seat, wanted: int = 0,
                     hint: str = NOT_SENT) -> Any:
    """The next InstallSnapshot; AppendEntries are told that nothing is there,
    and votes are not given."""
    for _ in range(200):
        frame = await seat.asked()
        if frame.method == Method.INSTALL_SNAPSHOT:
            return frame
        if frame.method == Method.APPEND_ENTRIES:
            await seat.reply(frame, success=False, conflict_index=1)
    c.check(False, expected="InstallSnapshot for a follower whose next entry "
            f"is in the snapshot, from byte {wanted} on",
            observed="200 other requests", rule=COMPACT, hint=hint)


def first_act(c: Cluster, node: int) -> Any:
    """What a node did to its machine first in its latest life."""
    lives = c.log.acts(node)
    starts = [at for at, act in enumerate(lives) if act.kind == START]
    latest = lives[starts[-1] + 1:]
    return latest[0] if latest else None


async def with_last_entry(c: Cluster) -> Tuple[Any, dict, Region]:
    """Gives a follower two entries that are committed and one that is not, and
    cuts its power: the disk before the last one, and where that stands."""
    two, = await sit(c, 2)
    await two.give(1, 0, 0, [(1, b"one"), (1, b"two")], commit=2)
    before = await c.disk_image(1)
    await two.give(1, 2, 1, [(1, b"three")], commit=2)
    await c.power_cut(1)
    regions = changed(before, await c.disk_image(1))
    c.check(regions, expected="an entry that is acknowledged has changed what "
            "is durable", observed="the disk is as it was")
    return two, before, largest(regions)


async def kept_images(c: Cluster, count: int) -> Tuple[List[Region], dict]:
    """Commits so many commands: where each has its record, and the disk."""
    await leads(c)
    regions = [await record_of(c, one) for one in commands("entry", count)]
    await c.power_cut(1)
    return regions, await c.disk_image(1)
