"""Lab 4, part B: what snapshots cost, and what they save, as time goes on."""

from __future__ import annotations

from typing import Any

from conclave import SNAPSHOT, test

from .words import (ALONE, COMPACT, back, beginning, commands, leads,
                    take_snapshot, write)

FILLED = 24000   # bytes of commands in one life: several files


@test("A large state is not written again and again", part="B", points=1,
      nodes=1, config={**ALONE, "snapshot_log_bytes": 16384}, worlds=("sim",),
      rule=COMPACT, needs="serves",
      hint="The larger the state, the dearer is a snapshot: take the next one "
           "when the log has snapshot_log_bytes, and a quarter of the last "
           "snapshot's length.")
async def seldom_if_large(c):
    """The state has 256 KB at least when another 640 KB are committed. The
    snapshots that are taken meanwhile come to no more than eight times that,
    and are not too few.
    """
    await leads(c)
    await write(c, commands("first ", 40, size=8000))
    before = sum(act.kind == SNAPSHOT for act in c.log.acts(1))
    for command in commands("second ", 80, size=8000):
        await write(c, [command])
        await c.sleep(200)
    count = sum(act.kind == SNAPSHOT for act in c.log.acts(1)) - before
    c.check(count <= 20, expected="at most 20 snapshots of 256 KB or more "
            "while 640 KB are committed", observed=f"{count} snapshots")
    c.check(count >= 3, expected="a snapshot when the log has a quarter of "
            "the last one's length: 3 or more of at most 600 KB while 640 KB "
            "are committed", observed=f"{count} snapshots")
    return f"{count} snapshots"


async def one_life(c: Any, number: int) -> int:
    """Node 1 is restarted with a log of several files, and cuts it behind a
    snapshot, twice: the bytes on its disk then, less those of states."""
    book = commands(f"life {number}.", 8, size=FILLED // 8)
    await write(c, book)
    await c.power_cut(1)
    await back(c)
    for last in commands(f"last {number}.", 2, size=FILLED // 8):
        await write(c, [last])
        await take_snapshot(c)
    await c.sleep(1000)
    await c.disk.set(1, through=1)   # a removal need not be durable
    await c.disk.set(1, through=0)
    state = beginning(commands("life 0.", 2, size=FILLED // 8))
    return sum(len(data) for data in (await c.disk.image(1)).values()
               if state not in data)


# In the simulated world only: it looks at what is not durable yet.
@test("Files that a former life has filled go as well", part="B", points=1,
      nodes=1, config={**ALONE, "segment_bytes": 4096}, worlds=("sim",),
      rule="labs/4-persistence/README.md, Task 8: segments that nobody needs "
           "any"
           "more are removed", needs="restart_from_snapshot",
      hint="A start finds out all that the housekeeper has to know: which "
           "files there are, and from which base on each is not needed.")
async def former_files_go(c):
    """Six times the log is filled, the node restarted, and the log cut behind
    a snapshot. It does not take more and more of the disk."""
    await leads(c)
    sizes = [await one_life(c, number) for number in range(6)]
    c.check(min(sizes[-2:]) <= max(sizes[:2]) + FILLED, node=1,
            expected="a log that has just been cut takes about as much room "
            "after six restarts as after two", observed="its files have "
            + ", ".join(f"{size >> 10}" for size in sizes) + " KiB in turn")
