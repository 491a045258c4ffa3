"""Lab 5, hidden: commands that are drawn, judged by a dictionary, and clusters in
which some nodes are the reference's."""

from __future__ import annotations

from conclave import exploration, test
from conclave_lab_5_kv.words import (ALONE, BRISK, COMMANDS, ONCE,
                                     lead_of, leader, number,
                                     restart_all, same_place, says)

LETTERS = "abc"


@test("Random commands affect the store as they affect a dictionary",
      points=5, part="A",
      nodes=1, config=ALONE, seeds=8, needs=("counters", "appends"),
      rule=COMMANDS)
async def drawn_commands(c):
    """The client sends a hundred commands on three keys, and the node is
    killed and restarted in between."""
    one, model = await leader(c), {}
    for step in range(100):
        if step == 50:
            await restart_all(c)
            one = await leader(c)
        key = c.rng.choice(LETTERS)
        what = c.rng.choice(["SET", "GET", "APPEND", "DEL", "INCRBY", "EXISTS",
                             "refused"])
        old = model.get(key)
        if what == "SET":
            model[key] = b"%d" % c.rng.randint(-50, 50)
            await says(c, one, b"OK", "SET", key, model[key])
        elif what == "GET":
            await says(c, one, old, "GET", key)
        elif what == "APPEND":
            model[key] = (old or b"") + b"7"
            await says(c, one, len(model[key]), "APPEND", key, "7")
        elif what == "DEL":
            model.pop(key, None)
            await says(c, one, int(old is not None), "DEL", key)
        elif what == "EXISTS":
            await says(c, one, int(old is not None), "EXISTS", key)
        elif what == "refused":
            await says(c, one, "-ERR", "INCRBY", key, "many")
        elif abs(int(old or b"0")) < 2 ** 40 \
                and old in (None, b"%d" % int(old or b"0")):  # "07" is no number
            model[key] = b"%d" % (int(old or b"0") - step)
            await says(c, one, int(model[key]), "INCRBY", key, str(-step))


@test("Requests that are repeated after random crashes execute once",
      points=3, part="D",
      nodes=3, config=BRISK, seeds=3, needs="failover", rule=ONCE)
async def drawn_repeats(c):
    """A session counts to eight. Before some of its requests are repeated, the
    leader or all nodes are killed."""
    lead = await lead_of(c)
    session = await number(c, lead, "SESSION", rule=ONCE)
    for turn in range(1, 9):
        await says(c, lead, turn, "REQ", session, turn, "INCR", "n", rule=ONCE)
        fate = c.rng.choice(["nothing", "leader", "all"])
        if fate == "leader":
            one = lead.node
            await c.kill(one)
            await lead.find()
            await c.start(one)
        elif fate == "all":
            await restart_all(c)
        await lead.find()
        await says(c, lead, turn, "REQ", session, turn, "INCR", "n", rule=ONCE)
    await says(c, lead, b"8", "GET", "n", rule=ONCE)


@test("A session continues when a reference solution node becomes the leader",
      points=1, part="D", nodes=3,
      guests=[2], config=BRISK, needs="failover", rule=ONCE)
async def two_authors_remember(c):
    """Nodes 1 and 2 have entries that node 3 lacks, so whichever of them node
    3 can reach becomes the leader. Each request is sent to both in turn."""
    session = await number(c, await lead_of(c), "SESSION", rule=ONCE)
    for turn in range(1, 4):
        for one, other in (1, 2), (2, 1):
            await c.partition([1, 2], [3])
            await c.kv.client([1, 2]).set("x", f"{turn}, {one}")
            await same_place(c, [1, 2])
            await c.partition([one, 3], [other])
            reply = await c.kv.client([one, 3]).run("REQ", session, turn,
                                                    "INCR", "n")
            c.check(reply == turn, expected=f"request {turn} of the session "
                                            f"returns {turn} every time",
                    observed=f"node {one} returned {reply!r}", rule=ONCE)
            await c.heal()
    await same_place(c)
    await says(c, await lead_of(c), b"3", "GET", "n", rule=ONCE)


@exploration("A cluster mixed with the reference solution stays "
             "linearizable", points=1, part="D",
             seeds=60, plan="store", needs="failover", guests=True, rule=ONCE)
def two_authors_are_one_store():
    """The same as swarm, but some nodes run the reference solution."""
