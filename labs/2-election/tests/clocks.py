"""Lab 2, part C: quiet, clocks, a bad network, explorations."""

from __future__ import annotations

from typing import Dict, List, Tuple

from conclave import Method, exploration

from .causes import test
from .words import (BRISK, DURABLE, FOLLOWERS, SAFETY, SPLIT, TIMING,
                    agree, others, requests, term_of)


@test("Split votes are resolved by new elections", part="C", points=2,
      nodes=5, needs="first_leader", rule=SPLIT,
      config={"heartbeat_ms": 100, "election_min_ms": 200,
              "election_max_ms": 600, "rpc_timeout_ms": 90})
async def split_votes(c):
    """Five paused nodes resume at the same moment, after their timeouts have
    expired. Every message takes 20 ms, so each node votes for itself. With
    random timeouts, one node soon wins."""
    leader, term = await agree(c)
    await c.link("*", "*", delay_ms=20)
    await c.pause(leader)
    await c.sleep(60)  # so that no heartbeat awaits the sleepers
    for node in others(c, leader):
        await c.pause(node)
    await c.sleep(800)
    for node in others(c, leader) + [leader]:
        await c.resume(node)
    await agree(c, above_term=term - 1)


@test("A healthy cluster keeps its leader and sends no extra messages",
      part="C", points=3,
      nodes=5, config=BRISK, needs="first_leader", rule=FOLLOWERS + " 2",
      wraps_ms=1200)
async def quiet_reign(c):
    """No faults are injected. A node that hears from the leader must not start
    an election (every test checks this). Candidates must stay within the
    message budget, and heartbeats must not be more frequent than configured."""
    await agree(c)
    await c.sleep(1500)
    await c.settle()
    most = 1 + c.config["election_max_ms"] // c.config["heartbeat_ms"]
    asked: Dict[Tuple[int, int, int], int] = {}
    first_vote_us: Dict[Tuple[int, int], int] = {}
    beats: Dict[Tuple[int, int, int], List[int]] = {}
    for one in c.frames:
        if one.msg is None:
            continue
        if one.type == "REPLY" and one.msg.get("granted") and one.delivered_us:
            first_vote_us.setdefault((term_of(one), one.to),
                                     one.delivered_us[0])
        if one.type != "REQUEST":
            continue
        key = (one.frm, term_of(one), one.to)
        if one.method == Method.REQUEST_VOTE:
            asked[key] = asked.get(key, 0) + 1
            c.check(key not in beats, expected="a leader does not request "
                                               "votes",
                    observed=f"node {one.frm} sent RequestVote while it was "
                             f"leader of term {term_of(one)}")
            c.check(asked[key] <= most,
                    expected=f"at most {most} RequestVote calls per peer in "
                             "one term",
                    observed=f"{asked[key]} calls from node {one.frm} to node "
                             f"{one.to} in term {term_of(one)}",
                    rule="labs/2-election/README.md, The message budget")
        elif one.method == Method.APPEND_ENTRIES:
            beats.setdefault(key, []).append(one.time_us)
    for (frm, term, to), times in beats.items():
        # It became leader after the first vote was delivered to it.
        reign_us = times[-1] - first_vote_us.get((term, frm), 0)
        most = 2 + reign_us // (1000 * c.config["heartbeat_ms"])
        c.check(len(times) <= most,
                expected=f"at most {most} heartbeats from node {frm} to node "
                         f"{to} in {reign_us / 1000000.0:.1f} s",
                observed=f"{len(times)}",
                rule="labs/2-election/election.h, replication_lead",
                hint="Call replication_lead only once per election won.")


@test("Elections work with fast, slow and wrongly set clocks",
      part="C", points=1,
      nodes=5, config=BRISK, clocks={1: 1.1, 2: 0.9, 3: 1.1, 4: 0.9},
      start=False, needs="first_leader", rule=TIMING)
async def drifting_clocks(c):
    """Two clocks run 10% fast, two run 10% slow, and the wall clocks are years
    apart. The cluster must elect a leader, keep it, and replace it when it
    crashes."""
    years_ms = 1000 * 3600 * 24 * 365
    for node, years in zip(c.ids, (-20, 10, 0, -1, 30)):
        await c.start(node, wall_offset_ms=years * years_ms)
    old, term = await agree(c)
    await c.sleep(500)
    await c.kill(old)
    await agree(c, others(c, old), above_term=term)


@test("Jumps of the wall clock do not affect elections",
      part="C", points=1, nodes=3,
      config=BRISK, needs="first_leader", rule=TIMING)
async def wall_clock_jumps(c):
    """While the leader is healthy, the wall clocks jump an hour ahead. That
    jump must not start an election. Then the leader crashes, and the clocks
    jump two hours back. That jump must not delay the next election."""
    old, term = await agree(c)
    for node in c.ids:
        await c.jump_wall(node, 3600 * 1000)
    await c.sleep(600)
    old, term = await agree(c, above_term=term - 1)
    await c.kill(old)
    for node in others(c, old):
        await c.jump_wall(node, -2 * 3600 * 1000)
    await agree(c, others(c, old), above_term=term)


@test("Elections succeed over an unreliable network", part="C", points=1,
      nodes=5, config=BRISK, needs="first_leader", rule=SAFETY)
async def bad_network(c):
    """About one message in six is lost. Others are duplicated, reordered or
    delayed, some by more than an election timeout. The leader crashes, and then
    the network heals."""
    await c.link("*", "*", loss=0.15, dup=0.1, jitter_ms=8, reorder=(0.2, 20),
                 tail=(0.05, 1500))
    old, term = await c.wait_for_leader()
    await c.kill(old)
    _, term = await c.wait_for_leader(above_term=term, unlike=old)
    await c.heal()
    await c.restart(old)
    await agree(c, above_term=term - 1)


@test("After a full restart, elections use higher terms", part="C", points=2,
      nodes=3, config=BRISK, needs="first_leader", rule=DURABLE, fault="crash")
async def all_restart(c):
    """All three nodes are killed at once, twice. They must remember their
    terms."""
    _, term = await agree(c)
    for _ in range(2):
        for node in c.ids:
            await c.kill(node)
        await c.settle()
        since = len(c.frames)
        await c.start()
        _, later = await agree(c)
        old = [one for one in requests(c, Method.REQUEST_VOTE, since)
               if term_of(one) <= term]
        c.check(not old, expected=f"new elections use terms above {term}, "
                                  "which all nodes had reached before they "
                                  "were killed",
                observed=old and f"node {old[0].frm} requested votes in term "
                                 f"{term_of(old[0])}")
        term = later


@exploration("Elections stay safe under random faults",
             part="C", points=1, seeds=300, needs="first_leader", rule=SAFETY)
def swarm():
    """Two to five nodes run for six seconds of virtual time. Each seed chooses
    which faults occur and when: loss, delay, reordering, partitions, pauses,
    crashes between a write and its sync, clock drift, and slow or failing
    disks. After the faults stop, the cluster must elect a leader and keep that
    leader."""


@exploration("Five nodes elect one leader under random faults",
             part="C", points=2,
             seeds=200, nodes=5, needs="first_leader", rule=SAFETY)
def storm():
    """This test injects the same faults as the swarm test, but always runs
    five nodes. Five nodes allow more split votes and more partitions."""


@exploration("A crash at any write or sync loses no vote", part="C",
             points=1, seeds=9000, plan="election-crashes",
             needs="first_leader", rule=DURABLE)
def every_crash():
    """Three nodes change their leader three times. A first run counts every
    write and the start and end of every sync. The test then repeats the run
    with a crash at each of those points. After the restart, the node's store
    must hold the term and vote that other nodes have seen."""
