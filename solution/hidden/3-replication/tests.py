"""Lab 3, hidden: a follower that is sent whatever is drawn, and the log's
exploration once more, also with nodes of the reference."""

from __future__ import annotations

from conclave import exploration, sit, test
from conclave_lab_3_replication.words import (BRISK, CALM, COMPLETE,
                                              MATCHING,
                                              check_applied_are,
                                              until_applied)


@test("A follower does with every request that is drawn what Figure 2 says",
      points=5, peers=[2, 3], config=CALM, seeds=20,
      needs=("conflict_replaced", "commit_capped"), rule=MATCHING)
async def drawn_requests(c):
    """Leaders of rising terms send pieces of their logs, early, late and again.
    Each leader has all that one has called committed, and its own behind it. A
    model of the follower says what is answered and what is applied: what the
    last request vouches for, or more, if earlier ones of its term have."""
    seats = await sit(c, 2, 3)
    term, log, follower, told, commit, most = 0, [], [], 0, 0, 0
    for turn in range(6):
        term += c.rng.randint(1, 3)
        seat = seats[turn % 2]
        log = log[:c.rng.randint(told, len(log))] + [
            (term, b"%d in %d" % (number, term))
            for number in range(c.rng.randint(1, 5))]
        matches = 0
        for _ in range(5):
            prev = c.rng.randint(0, len(log))
            sent = log[prev:prev + c.rng.randint(0, 3)]
            known = c.rng.randint(commit, max(commit, min(
                len(log), len(follower))))
            told = max(told, known)
            msg = await seat.append(term, prev, log[prev - 1][0] if prev else 0,
                                    sent, commit=known)
            fits = follower[:prev] == log[:prev] if prev <= len(follower) \
                else False
            c.check(bool(msg["success"]) == fits and msg["term"] == term,
                    expected=f"{'success' if fits else 'refused'}, in term "
                             f"{term}: entry {prev} is "
                             f"{'' if fits else 'not '}there",
                    observed=f"{'success' if msg['success'] else 'refused'}, "
                             f"in term {msg['term']}")
            if not fits:
                continue
            for index, entry in enumerate(sent, prev):
                if follower[index:index + 1] != [entry]:
                    follower = follower[:index] + [entry]
            matches = max(matches, prev + len(sent))
            commit = max(commit, min(known, prev + len(sent)))
            most = max(most, min(known, matches))
    if commit:
        await until_applied(c, 1, commit)
    applied = len(c.log.applied(1))
    check_applied_are(c, 1, follower[:min(max(applied, commit), most)])


@exploration("Seeds that nobody has tried: what was committed stays",
             points=3, seeds=150, plan="log", needs="agreement", rule=COMPLETE)
def untried_logs():
    """As swarm, with the seeds of this test."""


@test("Leaders of two authors commit in turn, and all apply the same", points=1,
      ids=[1, 2, 3, 4, 5], guests=[2, 4, 5], config=BRISK, needs="agreement",
      rule=COMPLETE)
async def two_authors_commit(c):
    """What nodes 1 and 2 hold, and nodes 3 and 4 do not, makes one of the two the
    leader of three nodes that are left to themselves."""
    for turn, (one, other) in enumerate([(1, 2), (2, 1), (1, 2)]):
        await c.partition([1, 2, 5], [3, 4])
        await c.log.commit(b"%d, before" % turn, among=[1, 2, 5])
        await c.log.all_applied([1, 2, 5])
        await c.partition([one, 3, 4], [other, 5])
        made = await c.log.commit(b"%d" % turn, among=[one, 3, 4])
        c.check(made.node == one, expected=f"node {one} leads, which alone holds "
                "all that is committed", observed=f"node {made.node} does",
                rule=COMPLETE)
    await c.heal()
    await c.log.commit(b"after")
    await c.log.all_applied()


@exploration("Nodes of two authors keep one log, whatever breaks", points=1,
             seeds=60, plan="log", needs="agreement", guests=True, rule=COMPLETE)
def two_authors_keep_logs():
    """As swarm; some nodes are the reference's."""
