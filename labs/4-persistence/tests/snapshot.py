"""Lab 4, part B: snapshots in whole nodes and clusters."""

from __future__ import annotations

import asyncio
from typing import Any, Dict, List, Set

from conclave import (RESTORE, SNAPSHOT, Failure, Method, Region, changed,
                      start_crashing, test, try_start)

from ._corruption import _corruptions, _replace_disk
from .damage import largest, some_of
from .words import (ALONE, BRISK, COMPACT, DAMAGE, KEPT, SLOW_US, SOON_S,
                    TAKEN, _until_taken, back, beginning, commands, commit_all,
                    commit_past_tail, everyone_back, has_all,
                    has_promised, latest_life, leads, nothing_left,
                    others, snapshot_soon, states_kept, take_snapshot,
                    write)

SMALL = {**BRISK, "snapshot_chunk_bytes": 200}
# For tests that delay messages: a round trip takes up to 16 ms longer.
DELAYED = {**BRISK, "heartbeat_ms": 60, "rpc_timeout_ms": 55,
           "election_min_ms": 240, "election_max_ms": 480,
           "snapshot_chunk_bytes": 40}
BOUND = 65536       # of a log, in the test of bounds
STATE = 600 << 10   # the ledger's snapshot is never larger
TIGHT = {**BRISK, "snapshot_log_bytes": BOUND}


def check_restored(c: Any, node: int) -> None:
    """The latest life began with a snapshot."""
    first = next(iter(latest_life(c, node)), None)
    with c.aside():
        c.check(first is not None and first.kind == RESTORE,
                expected=f"node {node} starts from its snapshot, because the "
                         "entries that the snapshot covers have been "
                         "compacted",
                observed="the node started by applying "
                + (f"entry {first.index}" if first else "nothing"), rule=COMPACT,
                node=node, hint="await_snapshot_open must restore the state "
                                "machine from the snapshot, because "
                                "store_compact has dropped the entries that "
                                "the snapshot covers.")


@test("A node restarts from its snapshot and the entries after it", part="B",
      points=1, nodes=1, config=ALONE, rule=COMPACT, needs="serves",
      about="durable", safety=True, fault="crash")
async def restart_from_snapshot(c):
    """The node commits twenty commands, takes a snapshot, commits five more,
    and loses power. Later, the node restarts a second time, now with no
    entries after its snapshot."""
    await leads(c)
    await write(c, commands("before", 20))
    await take_snapshot(c)
    await write(c, commands("behind", 5))
    for _ in range(2):
        await c.power_cut(1)
        await back(c)
        check_restored(c, 1)
        await has_promised(c, 1)
        await take_snapshot(c)


@test("Concurrent and repeated snapshots are taken correctly",
      part="B", points=1, nodes=1,
      config=ALONE, rule=COMPACT, needs="serves")
async def twice_in_a_row(c):
    """Two snapshots are requested at once, and a third is requested after
    another command. A fourth is requested when nothing has changed. The node
    restarts after each round. Files must not accumulate."""
    await leads(c)
    await c.disk.set(1, sync_us=SLOW_US // 10)
    sizes = []
    for number in range(6):
        await write(c, commands(f"turn {number}.", 3 if number % 2 else 1))
        both = asyncio.gather(take_snapshot(c), take_snapshot(c))
        await write(c, [b"meanwhile %d" % number])
        await asyncio.gather(both, take_snapshot(c))
        taken = len(latest_life(c, 1))
        await take_snapshot(c)
        c.check(len(latest_life(c, 1)) == taken, rule=TAKEN,
                expected="SNAPSHOT returns OK at once, because nothing has "
                         "been applied since the last snapshot",
                observed="the same state was written "
                "again")
        await c.power_cut(1)
        sizes.append(len(await c.disk.files(1)))
        await back(c)
        await has_promised(c, 1)
    c.check(sizes[-1] <= sizes[1] + 2, expected="old snapshots are removed",
            observed=f"{sizes[-1]} files after six rounds, and {sizes[1]} "
                     "files after two rounds")


async def snapshot_taken(c: Any) -> bool:
    """SNAPSHOT to a node that may die of it: whether it lives, and has taken one."""
    await _until_taken(c, 1, lambda: snapshot_soon(c, 0))
    return c.alive(1)


# In the simulated world only: it counts syncs.
@test("A node does not assume that the snapshot it finds at startup is "
      "durable", part="B",
      points=1, nodes=1, config=ALONE, worlds=("sim",), rule=KEPT, needs="serves",
      safety=True)
async def die_twice(c):
    """The process crashes at the n-th sync of a snapshot, for every n, and its
    unsynced writes stay in the cache. Then the power fails at the end of one
    of the restarted node's first few syncs. Finally, the snapshot file is
    lost. The node must refuse to start, or recover every acknowledged command
    from somewhere else."""
    await leads(c)
    for count in range(5, 300):
        await write(c, [b"alone %d" % count])
        await c.disk.set(1, stay=1)
        await c.crash_at(1, "sync", count // 5)
        taken = await snapshot_taken(c)
        await c.disk.set(1, stay=0, sync_us=SLOW_US)
        if not taken:
            await start_crashing(c, 1, "synced", count % 5 + 1)
        await c.disk.set(1, sync_us=0)
        await c.power_cut(1)
        with c.hint("The previous process may have crashed before it made the "
                    "name of the snapshot file durable. Sync the directory "
                    "before you compact the log for that snapshot."):
            await back(c)
        if taken:
            break
    await _lose_snapshot(c, c.log.commands())


async def _lose_snapshot(c: Any, first: List[bytes]) -> None:
    """Takes a snapshot whose state starts with the commands `first`, and
    restarts node 1 without it."""
    await take_snapshot(c)
    await write(c, [b"behind it"])
    await c.power_cut(1)
    state = beginning(first)
    await c.disk.restore(1, {name: data for name, data in
                             (await c.disk.image(1)).items() if state not in data})
    c.note("node 1's snapshot file is deleted", "damage")
    if not await try_start(c, 1):
        with c.hint("If the log starts after its base and the snapshot is "
                    "missing, the node must refuse to start."):
            await has_all(c, [1])


# In the simulated world only: it counts writes and syncs.
@test("A crash at any point of a snapshot loses nothing", part="B", points=1,
      nodes=1, config=ALONE, worlds=("sim",), rule=KEPT,
      needs="serves", safety=True)
async def crash_in_snapshot(c):
    """A crash point is a write, the start of a sync or the end of a sync. The
    test crashes the node at each crash point in turn, from the SNAPSHOT
    command until the snapshot is complete. Finally, the disk keeps all writes
    in a crash, even unsynced ones, and the node must remove the partial
    snapshot."""
    await leads(c)
    mark = beginning(commands("write 1.", 2))
    died = 0
    for point in ("write", "sync", "synced"):
        for n in range(1, 60):
            await write(c, commands(f"{point} {n}.", 2))
            await c.disk.set(1, torn=c.rng.choice([0, 1]))
            await c.crash_at(1, point, n)
            taken = await snapshot_taken(c)
            died += not taken
            await c.disk.set(1, torn=0)
            await c.power_cut(1)
            await back(c)
            await has_promised(c, 1)
            if taken:
                break
    c.check(died >= 3, expected="a snapshot is written and synced",
            observed=f"taking a snapshot had only {died} crash points",
            hint="The file's contents and its name each need a sync.")
    most = await states_kept(c, mark)
    await c.disk.set(1, through=1)
    for n in 1, 2:      # the first sync may be that of an empty file's name
        await write(c, [b"half %d" % n])
        await c.crash_at(1, "sync", n)
        await snapshot_taken(c)
        await c.power_cut(1)
        await back(c)
        await nothing_left(c, mark, most)
    return f"{died} crash points"


async def _damage_ranges(c: Any, image: Dict[str, bytes],
                         regions: List[Region]) -> None:
    for region in regions:
        for what, damaged in _corruptions(c, image, region):
            await _replace_disk(c, what, damaged)
            with c.hint("Verify every byte of the snapshot before you restore "
                        "it. A header of zeros is damage too."):
                if not await try_start(c, 1):
                    await has_promised(c, 1)


async def _damage_large_snapshot(c: Any) -> None:
    """The damage is at the start, in the middle or at the end of 300 KB."""
    await write(c, commands("large", 15, 20_000))
    before = await c.disk.image(1)
    await take_snapshot(c)
    await c.power_cut(1)
    image = await c.disk.image(1)
    regions = changed(before, image)
    c.check(regions, expected="a snapshot changes the synced data",
            observed="the disk is unchanged", rule=COMPACT,
            subject=("disk", 1))
    name, start, end = largest(regions)
    size = min(4096, end - start)
    await _damage_ranges(c, image, [
        Region(name, at, at + size)
        for at in (start, c.rng.randint(start, end - size), end - size)])


@test("A damaged snapshot is detected", part="B", points=1,
      nodes=1, config=ALONE, rule=DAMAGE, needs="serves",
      about="snapshot-equal", safety=True, fault="disk")
async def damaged_snapshot(c):
    """A bit flips in the snapshot file. Then ranges of that snapshot and of a
    large one are zeroed or overwritten. The node must refuse to start, or
    recover every acknowledged command from somewhere else."""
    await leads(c)
    await write(c, commands("kept", 12))
    before = await c.disk.image(1)
    await take_snapshot(c)
    await c.power_cut(1)
    image = await c.disk.image(1)
    region = max(changed(before, image), key=lambda one: one.end - one.start,
                 default=None)
    c.check(region, expected="taking a snapshot changes the durable contents "
                             "of the disk",
            observed="the disk is unchanged", rule=COMPACT,
            subject=("disk", 1))
    count = region.end - region.start
    spots = some_of(c, range(0, count, 7)) if c.proxy.name == "sim" \
        else [0, count // 2]
    for at in spots:
        await c.disk.restore(1, image)
        await c.disk.flip(1, region.name, region.start + at,
                          c.rng.randrange(8))
        if await try_start(c, 1):
            continue
        with c.hint("A checksum must cover the whole file. The entries that "
                    "the snapshot covers are no longer in the log, so the node "
                    "cannot start without the snapshot."):
            await has_promised(c, 1)
        await c.power_cut(1)
    if c.proxy.name == "sim":
        await _damage_ranges(c, image, [region])
        await _replace_disk(c, "all damage is undone", image)
        await back(c)
        await _damage_large_snapshot(c)


@test("Disk usage stays bounded", part="B", points=1, nodes=3, config=TIGHT,
      rule=COMPACT, needs="serves",
      about="leader-append-only")
async def logs_stay_bounded(c):
    """The cluster commits commands whose total size is more than thirty times
    snapshot_log_bytes. Each node's disk must hold only a few snapshots and a
    short log, in addition to any space that the node reserved at the start."""
    leader = (await c.log.commit(b"first")).node
    await has_all(c, c.ids)
    await c.sleep(100)
    most = {node: await c.disk.size_bytes(node) + 2 * STATE + 4 * BOUND
            for node in c.ids}
    stored = turn = 0
    while stored < 31 * BOUND:
        made = await asyncio.gather(*(c.log.propose(leader, one) for one in
                                      commands(f"turn {turn}.", 10, size=8000)))
        stored += sum(len(one.data) for one in made if one.ok)
        if not all(one.ok for one in made):
            leader = (await c.log.commit(b"led anew %d" % turn)).node
        for node in c.ids:
            await comes_under(c, node, most[node], stored)
        turn += 1
    await has_all(c, c.ids)
    # Who is behind all the time may be sent each snapshot by the leader.
    have = [node for node in c.ids if any(act.kind in (SNAPSHOT, RESTORE)
                                          for act in c.log.acts(node))]
    c.check(have == list(c.ids), expected="every node takes or receives a "
                                          "snapshot",
            observed=f"only nodes {have} took or received a snapshot")
    await c.power_cut()
    await everyone_back(c, "again")
    for node in c.ids:
        check_restored(c, node)


async def comes_under(c: Any, node: int, most: int, stored: int) -> None:
    """A node's disk does not hold more than so many bytes, or soon."""
    seen = [0]

    async def is_under() -> bool:
        seen[0] = await c.disk.size_bytes(node)
        return seen[0] <= most

    try:
        await c.until(is_under, what=f"at most {most >> 10} KiB on a disk: "
                                     f"two snapshots of at most {STATE >> 10} "
                                     "KiB, a log that is compacted at "
                                     f"{BOUND >> 10} KiB, and the space used "
                                     "at the start",
                      limit_s=SOON_S,
                      hint="Take a snapshot when store_log_bytes is large. "
                           "Then remove the log files that it covers, and "
                           "older snapshots.")
    except Failure as failure:
        failure.observed = (f"node {node} keeps using {seen[0] >> 10} KiB "
                            f"after {stored >> 10} KiB of commands")
        raise


def was_sent(c: Any, to: int) -> List[Any]:
    """The InstallSnapshot requests that a node was sent."""
    return [one for one in c.frames if one.method == Method.INSTALL_SNAPSHOT
            and one.type == "REQUEST" and one.to == to]


async def leave_behind(c: Any, count: int = 20) -> int:
    """A follower is cut off while the others commit, and compact: who."""
    leader = (await c.log.commit(b"shared")).node
    lagging = others(c, leader)[0]
    rest = others(c, lagging)
    await c.isolate(lagging)
    await commit_all(c, commands("missed ", count, size=60), among=rest)
    await commit_past_tail(c, "past ", rest)
    await has_all(c, rest)
    for node in rest:
        await take_snapshot(c, node)
    return lagging


async def caught_up(c: Any, node: int, name: str) -> None:
    """A node has all that there is, by way of a snapshot."""
    await c.log.commit(name.encode(), among=others(c, node))
    await has_all(c, c.ids)
    c.check(any(act.kind == RESTORE for act in c.log.acts(node)),
            expected=f"node {node} receives a snapshot, because the entries "
                     "that it needs were compacted",
            observed="the node never restored a snapshot",
            rule=COMPACT)
    for one in c.ids:
        await has_promised(c, one)


@test("A follower that needs compacted entries receives a snapshot", part="B",
      points=2, nodes=3, config=SMALL, rule=COMPACT,
      needs="serves")
async def lagging_follower(c):
    """A follower misses commands that the other nodes then compact. The
    follower receives the snapshot in chunks, and loses power soon
    afterward."""
    lagging = await leave_behind(c)
    await c.heal()
    await caught_up(c, lagging, "healed")
    await c.settle()
    with c.aside():
        c.check(len(was_sent(c, lagging)) > 3, expected="chunks of at most "
                f"{SMALL['snapshot_chunk_bytes']} bytes",
                observed=f"{len(was_sent(c, lagging))} InstallSnapshot "
                         "requests")
    await c.restart(lagging)
    await everyone_back(c, "restarted")


@test("A new node with an empty disk catches up", part="B", points=1, nodes=3,
      config=SMALL, start=False, rule=COMPACT, needs="serves")
async def new_node(c):
    """Two of three nodes commit commands and compact their logs. Then the
    third starts for the first time."""
    await c.start(1)
    await c.start(2)
    await commit_all(c, commands("early ", 20, size=60), among=[1, 2])
    await commit_past_tail(c, "past ", [1, 2])
    await has_all(c, [1, 2])
    for node in (1, 2):
        await take_snapshot(c, node)
    await c.start(3)
    await caught_up(c, 3, "all three")


@test("A snapshot transfer survives crashes of the follower and the leader",
      part="B", points=1,
      nodes=3, config=DELAYED, rule=COMPACT,
      needs="serves")
async def death_in_transfer(c):
    """All messages are delayed. The follower restarts in the middle of a
    transfer. Later the leader restarts, so the next leader has to start the
    transfer again."""
    lagging = await leave_behind(c)
    await c.partition(list(c.ids))
    await c.link("*", "*", delay_ms=8)
    for victim in ("follower", "leader"):
        count = len(was_sent(c, lagging))
        await c.until(lambda: len(was_sent(c, lagging)) > count + 4
                      or any(one.kind == RESTORE
                             for one in c.log.acts(lagging)),
                      what="a snapshot transfer is in progress",
                      limit_s=SOON_S)
        sent = was_sent(c, lagging)
        await c.restart(lagging if victim == "follower" else sent[-1].frm)
    await c.heal()
    await caught_up(c, lagging, "healed")


@test("Commands and snapshots continue during a transfer", part="B", points=1,
      nodes=3, config=DELAYED, rule=COMPACT,
      needs="serves")
async def snapshot_in_transfer(c):
    """While a follower receives a snapshot in chunks, the leader commits
    commands and takes more snapshots. The follower is also asked to take a
    snapshot."""
    lagging = await leave_behind(c)
    await c.partition(list(c.ids))
    await c.link("*", "*", delay_ms=4)
    for turn in range(3):
        count = len(was_sent(c, lagging))
        await c.until(lambda: len(was_sent(c, lagging)) > count + 4
                      or any(one.kind == RESTORE
                             for one in c.log.acts(lagging)),
                      what="a snapshot transfer is in progress",
                      limit_s=SOON_S)
        done = await c.log.commit(b"meanwhile %d" % turn,
                                  among=others(c, lagging))
        await take_snapshot(c, done.node)
        await take_snapshot(c, lagging)
    await c.heal()
    await caught_up(c, lagging, "healed")


@test("A follower catches up while commands keep arriving", part="B", points=0,
      graded=False, nodes=3, worlds=("sim",),
      config={**BRISK, "snapshot_log_bytes": 40000, "append_window": 4,
              "snapshot_chunk_bytes": 1000, "append_max_bytes": 8000},
      rule=COMPACT, needs="serves")
async def catches_up_under_load(c):
    """A follower has missed 60 KB of commands. During the transfer, the log
    grows by more than snapshot_log_bytes, and the log keeps growing until the
    follower has caught up. Each command is as large as one of the leader's
    chunks. Commands arrive more slowly while no chunks are being sent, and are
    small once the log has grown that much during the first transfer."""
    lagging = await leave_behind(c)
    rest = others(c, lagging)
    await commit_all(c, commands("much ", 40, size=1500), among=rest)
    for node in rest:
        await take_snapshot(c, node)
    await c.partition(list(c.ids))
    await c.link("*", "*", delay_ms=2)
    size, grown, seen = 1000, 0, len(c.frames)
    offered: Set[int] = set()   # the snapshots that were sent since then
    for turn in range(1000):
        if turn < 50:
            size = max((len(one.msg["data"]) for one in was_sent(c, lagging)
                        if one.msg), default=0) or size
        since = len(c.frames)
        # A leader that takes snapshots at half the configured size may compact
        # at one and a half times that size, whatever a follower needs.
        offered |= {one.msg["last_included_index"] for one in c.frames[seen:]
                    if "last_included_index" in (one.msg or {})}
        seen = since
        is_full = len(offered) == 1 and \
            grown > 1.1 * c.config["snapshot_log_bytes"]
        done = await c.log.commit((b"%05d" % turn).ljust(0 if is_full else size),
                                  among=rest)
        grown += len(done.data)
        if any(act.index >= done.index - 5 for act in c.log.acts(lagging)):
            return f"caught up after {turn} commands"
        if all(one.method != Method.INSTALL_SNAPSHOT
               for one in c.frames[since:]):
            await c.sleep(20)   # replication need not outrun the writer
    c.check(False, expected=f"node {lagging} receives a snapshot and then the "
                            "entries after the snapshot, even though new "
                            "commands keep committing",
            observed="the node had not caught up after 1000 commands; "
                     f"{len(was_sent(c, lagging))} snapshot chunks were sent",
            hint="If each new snapshot replaces the one that is being sent, "
                 "the transfer never finishes. Postpone the next snapshot "
                 "while a transfer is making progress, and keep the entries "
                 "after the snapshot that you sent.")
