"""Hunts for elections, which convict every wrong node that students are given.
Nobody is handed these: test_hunt_reference.py plays them."""

import asyncio

from conclave import BRISK, CALM, Method, hunt, requests, sit

CANDIDATE = {"heartbeat_ms": 150, "election_min_ms": 300,
             "election_max_ms": 600, "rpc_timeout_ms": 140}
# A call is still under way when the next campaign begins.
OVERLAP = {"heartbeat_ms": 100, "election_min_ms": 220,
           "election_max_ms": 280, "rpc_timeout_ms": 99}


@hunt(ids=[0, 1, 2], peers=[0, 2], config=CALM)
async def vote_for_zero(c):
    """The candidate that has the vote is node 0."""
    zero, two = await sit(c, 0, 2)
    first = await zero.ask_vote(5)
    second = await two.ask_vote(5)
    c.check(first["granted"] and not second["granted"],
            "node 0 has the vote of term 5, and node 2 gets none",
            f"{first['granted']}, {second['granted']}")


@hunt(peers=[2, 3], config=CALM, logs={1: [1, 2, 2]})
async def older_log(c):
    """A longer log whose last entry is older gets no vote."""
    two, _ = await sit(c, 2, 3)
    answer = await two.ask_vote(5, index=9, last_term=1)
    c.check(not answer["granted"], "no vote for an older log", "a vote")


@hunt(peers=[2, 3], config=CALM, logs={1: [2, 2, 2]})
async def shorter_log(c):
    """A log that ends in the same term and is shorter gets no vote."""
    two, _ = await sit(c, 2, 3)
    answer = await two.ask_vote(5, index=1, last_term=2)
    c.check(not answer["granted"], "no vote for a shorter log", "a vote")


@hunt(peers=[2, 3], config=CALM)
async def terms_rise(c):
    """A request of an old term does not bring that term back."""
    two, three = await sit(c, 2, 3)
    await two.ask_vote(7)
    answer = await three.ask_vote(6)
    c.check(answer["term"] >= 7, "still term 7", f"term {answer['term']}")


@hunt(peers=[2, 3], config=CALM)
async def vote_is_kept(c):
    """A loss of power between two candidates of a term."""
    two, three = await sit(c, 2, 3)
    first = await two.ask_vote(5)
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    second = await three.ask_vote(5)
    c.check(not (first["granted"] and second["granted"]),
            "one vote in term 5", "it forgot that it had voted")


@hunt(peers=[2, 3], config=CALM, logs={1: [1, 1]})
async def refusal_is_kept(c):
    """It refuses in term 9, loses its power, and knows of term 9."""
    two, three = await sit(c, 2, 3)
    await two.ask_vote(9, index=0, last_term=0)
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    answer = await three.ask_vote(5)
    c.check(answer["term"] >= 9, "still term 9", f"term {answer['term']}")


@hunt(peers=[2, 3], config=dict(CALM, store_sync_ms=300))
async def two_at_once(c):
    """Both ask while the vote for the first is on its way to the disk."""
    two, three = await sit(c, 2, 3)
    both = await asyncio.gather(two.ask_vote(5), three.ask_vote(5))
    c.check(sum(one["granted"] for one in both) < 2, "one vote", "two")


@hunt(peers=[2, 3], config=CANDIDATE)
async def candidate_has_voted(c):
    """It stands, yields to a leader of its term, and is asked for its vote."""
    two, three = await sit(c, 2, 3)
    asked = await two.asked(Method.REQUEST_VOTE)
    term = asked.msg["term"]
    await two.append(term)
    answer = await three.ask_vote(term)
    c.check(not answer["granted"], f"it voted for itself in term {term}",
            "it votes for node 3, too")


@hunt(peers=[2, 3], config=CALM)
async def leader_changes_no_vote(c):
    """It votes for node 2, hears the term's leader, and is asked again."""
    two, three = await sit(c, 2, 3)
    await two.ask_vote(5)
    await two.append(5)
    answer = await three.ask_vote(5)
    c.check(not answer["granted"], "node 2 has the vote", "node 3, too")


@hunt(peers=[2, 3], config=CANDIDATE, logs={1: [1, 1]})
async def hopeless_but_loud(c):
    """A candidate with an empty log asks five times a second, each time in a
    higher term: the node stands all the same."""
    two, _ = await sit(c, 2, 3)
    for term in range(10, 40):
        await two.ask_vote(term, index=0, last_term=0)
        await c.sleep(200)
    c.check([one for one in requests(c, Method.REQUEST_VOTE, 1)
             if one.msg["term"] > 10],
            "it stands for election", "it waits for ever")


@hunt(nodes=4, config=BRISK)
async def halves(c):
    """Four nodes fall apart into halves, again and again."""
    for _ in range(6):
        await c.partition([1, 2], [3, 4])
        await c.sleep(1500)
        await c.partition([1, 3], [2, 4])
        await c.sleep(1500)
        await c.heal()
        await c.sleep(500)
    one_leader(c)


@hunt(peers=[2, 3], config=OVERLAP)
async def late_vote(c):
    """Only votes of campaigns that are over ever arrive."""
    two, _ = await sit(c, 2, 3)
    old = await two.asked(Method.REQUEST_VOTE)
    for _ in range(30):
        new = await two.asked()
        c.check(new.method != Method.APPEND_ENTRIES,
                "nobody voted in the new term", "it leads")
        if new.msg["term"] > old.msg["term"]:
            await two.asked_on.reply(old, term=old.msg["term"], granted=True)
        old = new


@hunt(peers=[2, 3], config=CALM)
async def dies_as_it_votes(c):
    """It dies at each sync of a vote in a new term: who had the old term's?"""
    two, three = await sit(c, 2, 3)
    for count in (1, 2, 3):
        term = 10 * count
        await three.ask_vote(term)
        await c.crash_at(1, "synced", count)
        await two.send(Method.REQUEST_VOTE, term=term + 1, candidate=2,
                       last_log_index=0, last_log_term=0)
        await c.sleep(500)
        await c.restart(1)
        two, three = await sit(c, 2, 3)
        answer = await two.ask_vote(term)
        c.check(not answer["granted"], f"node 3 has term {term}'s vote",
                "node 2 gets it, too")


@hunt(ids=[0, 1, 2], config=BRISK)
async def anything(c):
    """Whatever breaks: one vote a term and voter, one leader a term."""
    for _ in range(15):
        node = c.rng.choice(c.ids)
        await c.rng.choice([c.isolate, c.restart, c.pause])(node)
        await c.sleep(c.rng.randint(50, 1200))
        await c.resume(node)
        await c.heal()
        await c.sleep(c.rng.randint(50, 600))
    votes = {}
    for one in c.frames:
        if one.type == "REPLY" and one.method == Method.REQUEST_VOTE and \
                one.msg and one.msg.get("granted"):
            votes.setdefault((one.frm, one.msg["term"]), set()).add(one.to)
    for (voter, term), whom in votes.items():
        c.check(len(whom) == 1, f"node {voter} votes once in term {term}",
                f"it votes for {sorted(whom)}")
    one_leader(c)


def one_leader(c):
    """Of each term that was seen."""
    for term, leaders in c.leaders_by_term().items():
        c.check(len(leaders) == 1, f"one leader in term {term}",
                f"nodes {sorted(leaders)}")
