"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

from .words import Member


async def leads_alone(c, monitor, *seats):
    """Node 2 is the only member left, and hears of it."""
    me = Member(2, c.nodes[2].lives)
    for one in monitor.view.members:
        if one != me:
            rest = [other for other in monitor.view.members if other != one]
            await monitor.set(me, *(other for other in rest if other != me))
    await seats[0].tell(monitor.view)


TWO, THREE, FOUR, FIVE = (Member(node, 1) for node in (2, 3, 4, 5))
