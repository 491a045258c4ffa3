"""Lab 3, hidden: a follower that is sent whatever is drawn, and the log's
exploration once more, also with nodes of the reference."""

from __future__ import annotations

from conclave import exploration, sit, test
from conclave_lab_3_replication.words import (BRISK, CALM, COMPLETE,
                                              MATCHING,
                                              check_applied_are,
                                              until_applied)


@test("A follower follows Figure 2 for random AppendEntries sequences",
      points=5, part="A", peers=[2, 3], config=CALM, seeds=20,
      needs=("conflict_replaced", "commit_capped"), rule=MATCHING)
async def drawn_requests(c):
    """Leaders of increasing terms send parts of their logs early, late and
    repeatedly. Each leader has every entry that was reported as committed,
    followed by its own entries. A model of the follower predicts each reply. The
    node must apply the entries that Figure 2 tells it to commit, and may apply
    any further entry that a leader has reported as committed."""
    seats = await sit(c, 2, 3)
    term, log, follower, told, commit = 0, [], [], 0, 0
    for turn in range(6):
        term += c.rng.randint(1, 3)
        seat = seats[turn % 2]
        log = log[:c.rng.randint(told, len(log))] + [
            (term, b"%d in %d" % (number, term))
            for number in range(c.rng.randint(1, 5))]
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
                    expected=f"'{'success' if fits else 'refused'}' with term "
                             f"{term}, because the matching entry {prev} is "
                             f"{'' if fits else 'not '}there",
                    observed="the reply was "
                             f"'{'success' if msg['success'] else 'refused'}' "
                             f"with term {msg['term']}",
                    violates="match-true" if fits and prev and not msg["success"]
                    else "")
            if not fits:
                continue
            for index, entry in enumerate(sent, prev):
                if follower[index:index + 1] != [entry]:
                    follower = follower[:index] + [entry]
            commit = max(commit, min(known, prev + len(sent)))
    if commit:
        await until_applied(c, 1, commit)
    applied = len(c.log.applied(1))
    check_applied_are(c, 1, log[:min(max(applied, commit), told)])


@exploration("Committed entries survive random faults with unpublished seeds",
             points=3, part="D", step="8e",
             seeds=150, plan="log", needs="agreement", rule=COMPLETE)
def untried_logs():
    """The same as swarm, with different seeds."""


@test("Your nodes and reference nodes take turns as leader and agree",
      points=1, part="C", step="8e",
      ids=[1, 2, 3, 4, 5], guests=[2, 4, 5], config=BRISK, needs="agreement",
      rule=COMPLETE)
async def two_authors_commit(c):
    """Nodes 1 and 2 have entries that nodes 3 and 4 lack. In a partition with
    nodes 3 and 4, node 1 or node 2 must therefore become leader first."""
    for turn, (one, other) in enumerate([(1, 2), (2, 1), (1, 2)]):
        await c.partition([1, 2, 5], [3, 4])
        before = await c.log.commit(b"%d, before" % turn, among=[1, 2, 5])
        await c.log.all_applied([1, 2, 5])
        await c.partition([one, 3, 4], [other, 5])
        made = await c.log.commit(b"%d" % turn, among=[one, 3, 4])
        # After it has updated their logs, nodes 3 and 4 may succeed it.
        has_led = any(one in leaders and before.term <= term <= made.term
                      for term, leaders in c.leaders_by_term().items())
        c.check(has_led, expected=f"node {one} becomes leader, because only "
                                  "it has all committed entries",
                observed=f"node {made.node} became leader",
                rule=COMPLETE)
    await c.heal()
    await c.log.commit(b"after")
    await c.log.all_applied()


@exploration("A cluster mixed with reference nodes agrees under random faults",
             points=1, part="D", step="8e",
             seeds=60, plan="log", needs="agreement", guests=True, rule=COMPLETE)
def two_authors_keep_logs():
    """The same as swarm, but some nodes run the reference solution."""
