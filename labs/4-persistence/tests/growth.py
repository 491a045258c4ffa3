"""Lab 4, part B: what snapshots cost, and what they save, as time goes on."""

from __future__ import annotations

import asyncio

from conclave import (SNAPSHOT, WIDTH_HINT, Cluster, check_ends_under_load,
                      long_durations_ms, suspend, test)

from .leader import Leader
from .words import (ALONE, CALM, COMPACT, SOON_S, commands, leads, padded,
                    state_of, take_snapshot, write)

FILLED = 24000   # bytes of log in one life, in the suggested format
_BATCH_ENTRIES = 140  # Eight such batches of empty entries fill that log.
_LIMITED = {**ALONE, "snapshot_log_bytes": 16384}


def _covered(c: Cluster) -> int:
    """The last index of node 1's newest snapshot."""
    return max((act.index for act in c.log.acts(1) if act.kind == SNAPSHOT),
               default=0)


async def _limit_holds_under_load(c: Cluster) -> None:
    """The log always ends with entries that are not yet applied."""
    async def snapshot() -> None:
        first = c.log.reached(1)
        await write(c, [padded(b"large", 3 * c.config["snapshot_log_bytes"])])
        while _covered(c) <= first:
            await c.sleep(20)

    await c.sleep(200)
    await c.disk.set(1, sync_us=50_000)
    await check_ends_under_load(
        c, snapshot, lambda number: c.log.propose(1, b"load %d" % number), 20,
        what="a snapshot is taken of a log that exceeds its limit",
        load="another command arrives", limit_s=10,
        hint="Do not wait until the whole log is applied. A snapshot covers "
             "the entries that are applied when it begins.")
    await c.disk.set(1, sync_us=0)


async def _limit_counts_bytes(c: Cluster) -> None:
    """A record takes at least 4 bytes in any format, and usually over 20."""
    limit = c.config["snapshot_log_bytes"]

    for rounds, count, size in (limit // 400 + 1, 100, 2), (1, 1, limit + 1):
        await c.sleep(200)
        first = c.log.reached(1)
        c.note(f"node 1 commits up to {rounds * count} x {size} bytes")
        for turn in range(rounds):
            if _covered(c) <= first:
                with c.story.quiet():
                    await asyncio.gather(*(
                        write(c, [padded(bytes([turn, one]), size)])
                        for one in range(count)))
        await c.until(lambda: _covered(c) > first, limit_s=SOON_S,
                      what=f"a snapshot is taken of a log of over {limit} "
                           "bytes",
                      hint="Compare store_log_bytes() with the limit after "
                           "each entry. It counts whole records, not only "
                           "commands.")


@test("A log that exceeds its limit is compacted", part="B", points=1,
      nodes=1, config=_LIMITED, worlds=("sim",), rule=COMPACT, needs="serves")
async def log_limit_is_kept(c: Cluster) -> None:
    """The log exceeds its limit and the size of the last snapshot: once with
    many tiny commands, once with a single large one, and once while commands
    keep arriving. Finally, two snapshots are about an hour apart."""
    await leads(c)
    await _limit_counts_bytes(c)
    await _limit_holds_under_load(c)
    for duration_ms in long_durations_ms(c):
        await c.sleep(1000)
        await suspend(c, 1, duration_ms)
        first = c.log.reached(1)
        state_bytes = len(state_of(c.log.commands()))
        await write(c, commands(f"after {first}.", 4, size=state_bytes // 3))
        await c.until(lambda: _covered(c) > first, limit_s=SOON_S,
                      what="a snapshot is taken of a log that exceeds its "
                           "limit", hint=WIDTH_HINT)


@test("A larger state is snapshotted less often", part="B", points=0,
      graded=False, nodes=1, config=_LIMITED, worlds=("sim",), needs="serves",
      rule="labs/4-persistence/README.md, Task 12b")
async def seldom_if_large(c):
    """The state is at least 256 KB, and another 640 KB are committed. The test
    counts the snapshots taken during that time: there must be at least 3 and
    at most 20."""
    await leads(c)
    await write(c, commands("first ", 40, size=8000))
    before = sum(act.kind == SNAPSHOT for act in c.log.acts(1))
    for command in commands("second ", 80, size=8000):
        await write(c, [command])
        await c.sleep(200)
    count = sum(act.kind == SNAPSHOT for act in c.log.acts(1)) - before
    c.check(count <= 20, expected="at most 20 snapshots of 256 KB or more "
            "while 640 KB are committed", observed=f"{count} snapshots",
            hint="Snapshots of a large state are expensive. Take the next "
                 "snapshot when the log exceeds both snapshot_log_bytes and a "
                 "quarter of the last snapshot's size.")
    c.check(count >= 3, expected="at least 3 snapshots while 640 KB are "
                                 "committed, because a snapshot is due when "
                                 "the log reaches a quarter of the last "
                                 "snapshot's size (at most 600 KB)",
            observed=f"{count} snapshots")
    return f"{count} snapshots"


async def _one_life(lead: Leader) -> int:
    """Node 1 restarts with a log of several files, and takes two snapshots.
    Returns the bytes on its disk then."""
    c = lead.c
    for _ in range(8):
        await lead.append(lead.top + _BATCH_ENTRIES, 0)
    await lead.restart()
    for _ in range(2):
        await lead.append(lead.top + _BATCH_ENTRIES, 0)
        await lead.go_on()
        await take_snapshot(c)
    await c.sleep(1000)
    await c.disk.set(1, through=1)   # a removal need not be durable
    await c.disk.set(1, through=0)
    return await c.disk.size_bytes(1)


async def _remove_many_files(lead: Leader) -> None:
    """In the suggested format, each of the large entries needs a file."""
    c = lead.c
    before = len(await c.disk.files(1))
    c.note("node 2 sends 200 entries of 3,000 bytes, one after the other")
    lead.has_no_ops = False
    with c.story.quiet():
        for _ in range(200):
            lead.sizes[lead.top + 1] = 3000
            await lead.append(lead.top + 1, 0)
    lead.has_no_ops = True
    await _one_life(lead)
    after, earlier = len(await c.disk.files(1)), None
    while after > before + 32 and (earlier is None or after < earlier):
        await c.sleep(5000)  # The node may remove them at any rate.
        await c.disk.set(1, through=1)
        await c.disk.set(1, through=0)
        after, earlier = len(await c.disk.files(1)), after
    c.check(after <= before + 32, node=1, observed=f"it has {after} files",
            expected=f"after the compaction, node 1 has about {before} files",
            hint="A log can have up to MAX_SEGMENTS files, and one compaction "
                 "can make all but the last obsolete.")
    await lead.restart()


# In the simulated world only: it looks at what is not durable yet.
@test("Log files from before a restart are also removed", part="B", points=1,
      peers=[2, 3], config={**CALM, "segment_bytes": 4096}, worlds=("sim",),
      rule="labs/4-persistence/README.md, Task 10: segments that are no "
           "longer needed are removed",
      needs="restart_from_snapshot")
async def former_files_go(c):
    """Six times, the log is filled, the node is restarted, and the log is
    compacted. Its entries are empty, so the state does not grow. Neither may
    the disk usage. Finally, a log of about 200 files is recovered and
    compacted."""
    lead = Leader(c)
    lead.has_no_ops = True
    await lead.sit()
    sizes = [await _one_life(lead) for _ in range(6)]
    c.check(min(sizes[-2:]) <= max(sizes[:2]) + FILLED, node=1,
            expected="a newly compacted log uses about as much disk space "
                     "after six restarts as after two",
            observed="after each restart, the files used "
            + ", ".join(f"{size >> 10}" for size in sizes) + " KiB",
            hint="Recovery must rebuild the list of log files. For each file, "
                 "recovery must also find the base index at which that file "
                 "is no longer needed.")
    await _remove_many_files(lead)
