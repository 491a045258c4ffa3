"""Lab 2, hidden: ballots that are drawn, a cluster of six, and clusters in which
some nodes are the reference's."""

from __future__ import annotations

from conclave import exploration, test
from conclave_lab_2_election.words import (BRISK, CALM, LOG_CHECK,
                                           PROGRESS, SAFETY, VOTE_2,
                                           agree, check_none_rose,
                                           check_vote, others, sit,
                                           rounds_of_campaigns, top_term)

VOTERS_LOG = [1, 1, 3, 3, 4]  # its last entry is 5, of term 4


@test("A voter follows Figure 2 for random RequestVote sequences",
      points=5, part="A",
      peers=[2, 3, 4], nodes=4, config=CALM, logs={1: VOTERS_LOG}, seeds=20,
      needs=("one_vote_a_term", "logs_behind_refused"), rule=VOTE_2)
async def drawn_ballots(c):
    """Three candidates send forty requests with random terms and logs. The
    voter is occasionally killed and restarted. A model of Figure 2 predicts
    each reply."""
    seats = await sit(c, 2, 3, 4)
    term, voted = 4, None
    for _ in range(40):
        if c.rng.random() < 0.1:
            await c.restart(1)
            seats = await sit(c, 2, 3, 4)
        seat = c.rng.choice(seats)
        asked = max(5, term + c.rng.choice([-1, 0, 0, 0, 1, 1, 3]))
        last_term, index = c.rng.choice([3, 4, 4, 5]), c.rng.randint(3, 7)
        if asked > term:
            term, voted = asked, None
        good = (last_term, index) >= (VOTERS_LOG[-1], len(VOTERS_LOG))
        granted = asked == term and good and voted in (None, seat.id)
        if granted:
            voted = seat.id
        check_vote(c, await seat.ask_vote(asked, index, last_term), granted,
                   term,
                   f"the request has term {asked}, last index {index} and last "
                   f"term {last_term}, and in term {term} node 1's vote is for "
                   + ("no node" if voted is None else f"node {voted}"),
                   VOTE_2)


@test("In a cluster of six, four nodes elect a leader but three cannot",
      points=3, part="C",
      nodes=6, config=BRISK, needs="even_halves", rule=PROGRESS)
async def six_apart(c):
    """The cluster is split into two random halves. After it heals, the leader
    and one other node are partitioned from the rest."""
    await agree(c)
    side = c.rng.sample(list(c.ids), 3)
    await c.partition(side, others(c, *side))
    await c.settle()
    top = top_term(c)
    await rounds_of_campaigns(c, c.ids, 3, len(c.frames))  # of who is deserted
    await c.settle()
    check_none_rose(c, top, 0, "neither half has four of the six nodes")
    await c.heal()
    leader, term = await agree(c)
    away = [leader, c.rng.choice(others(c, leader))]
    await c.partition(away, others(c, *away))
    await agree(c, others(c, *away), above_term=term)
    await c.heal()
    await agree(c, above_term=term)


@test("Your nodes and reference nodes elect each other", points=1, part="C",
      ids=[1, 2, 3, 4, 5], guests=[2, 4, 5],
      logs={1: [1, 1], 2: [1, 1], 3: [1], 4: [1], 5: [1]},
      config=BRISK, needs="leader_cut_off", rule=PROGRESS)
async def two_authors_lead(c):
    """Nodes 1 and 2 have one more entry than the others. In a partition of
    three nodes that includes one of them, that node must win, with votes from
    both implementations."""
    term = 0
    for one, other in (1, 2), (2, 1), (1, 2):
        await c.partition([one, 3, 4], [other, 5])
        leader, term = await agree(c, [one, 3, 4], above_term=term)
        c.check(leader == one, expected=f"node {one} becomes leader, because "
                                        "its log is the longest",
                observed=f"node {leader} became leader", rule=LOG_CHECK)
    await c.heal()
    await agree(c)


@exploration("A cluster mixed with reference nodes stays safe under random "
             "faults",
             points=1, part="C",
             seeds=100, needs="leader_cut_off", guests=True, rule=SAFETY)
def two_authors_elect():
    """The same as swarm, but some nodes run the reference solution."""
