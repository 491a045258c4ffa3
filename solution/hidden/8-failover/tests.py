"""Failover, hidden: changes of the group that are drawn, judged by a model."""

from __future__ import annotations

from conclave import test
from conclave_lab_8_failover.words import (
    CALM, NO_VIEW, VIEWS, Member, around, changed, restart)


@test("The monitor follows view.h for random change requests",
      points=10, part="B",
      nodes=4, peers=[2, 3, 4], config=CALM, seeds=4, rule=VIEWS)
async def drawn_changes(c):
    """Members, non-members and earlier incarnations request sixty changes, for the
    current view or an older one. The monitor restarts occasionally."""
    seats = await around(c, 1, 2, 3, 4)
    view = NO_VIEW
    for _ in range(60):
        if c.rng.random() < 0.05:
            await restart(c, 1, *seats)
        seat = c.rng.choice(seats)
        seat.me = Member(seat.id, c.rng.choice([1, 1, 1, 2]))
        who = Member(c.rng.choice([2, 3, 4]), 1)
        adds = c.rng.random() < 0.6
        expected = view.number - (c.rng.random() < 0.2 and view.number > 0)
        if view.number == 0:
            who = seat.me
        if any(one.id == who.id and one != who for one in view.members):
            continue   # another life of a member: view.h leaves that open
        view = changed(view, expected, seat.me, adds, who)
        seen = await seat.change(expected, adds, who)
        c.check(seen == view, expected=f"the monitor replies with {view}",
                observed=f"it replied with {seen}", node=1)
