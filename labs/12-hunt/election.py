"""Hunts for elections: node 00 is correct. Which of 01 to 17 are not?

    grader/hunt election
"""

from conclave import CALM, hunt, sit


@hunt(peers=[2, 3], config=CALM)
async def votes_once(c):
    """Two candidates ask node 1 for its vote in the same term."""
    two, three = await sit(c, 2, 3)
    first = await two.ask_vote(5)
    second = await three.ask_vote(5)
    c.check(not (first["granted"] and second["granted"]),
            "one vote in term 5", "nodes 2 and 3 both have it")
