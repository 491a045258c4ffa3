"""Lab 4, hidden: power that goes out wherever it is drawn, and snapshots between
nodes of the submission and of the reference."""

from __future__ import annotations

from conclave import RESTORE, exploration, test
from conclave_lab_4_persistence.words import (BRISK, INSTALL, KEPT,
                                              commands, commit_all,
                                              commit_past_tail,
                                              everyone_back,
                                              take_snapshot)


@test("Power that goes out where it is drawn takes nothing committed",
      points=4, nodes=3, seeds=6, needs=("all_restart", "one_restarts"),
      config=dict(BRISK, snapshot_log_bytes=2048, segment_bytes=4096),
      rule=KEPT)
async def drawn_outages(c):
    """Some nodes lose their power, one, two or all at the same moment, between
    commands of drawn sizes; small logs make snapshots frequent."""
    for turn in range(5):
        size = c.rng.choice([0, 40, 700])
        await commit_all(c, commands(f"turn {turn} ", c.rng.randint(1, 8),
                                     size))
        dark = c.rng.sample(list(c.ids), c.rng.randint(1, 3))
        await c.power_cut(*dark)
        await everyone_back(c, f"after outage {turn}")


@exploration("Seeds that nobody has tried: disks lose nothing committed",
             points=4, seeds=120, plan="disk", needs="restart_from_snapshot",
             rule=KEPT)
def untried_disks():
    """As swarm, with the seeds of this test."""


@test("Nodes of two authors send each other snapshots", points=1, nodes=3,
      guests=[2], needs="restart_from_snapshot", config=BRISK, rule=INSTALL)
async def two_authors_install(c):
    """Node 1 lags behind, then node 2. The third is killed when the others have
    taken a snapshot: so the one that does not lag leads, and sends its own."""
    for late, sender in (1, 2), (2, 1):
        await c.isolate(late)
        await commit_past_tail(c, f"without {late}: ", [sender, 3])
        await c.log.all_applied([sender, 3])
        await take_snapshot(c, sender)
        await c.kill(3)
        await c.heal()
        await c.until(
            lambda: any(act.kind == RESTORE for act in c.log.acts(late)),
            what=f"node {late} takes over the snapshot of node {sender}",
            rule=INSTALL)
        await everyone_back(c, f"after node {late}")


@exploration("Nodes of two authors lose nothing committed, whatever breaks",
             points=1, seeds=60, plan="disk", needs="restart_from_snapshot",
             guests=True, rule=KEPT)
def two_authors_keep_disks():
    """As swarm; some nodes are the reference's."""
