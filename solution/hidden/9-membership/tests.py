"""Membership, hidden: a log that is drawn, and a model that says who counts."""

from __future__ import annotations

from conclave import test
from conclave_lab_9_membership.words import (EAGER, IN_FORCE, TERM, entry,
                                             is_elected, members,
                                             stands_in_vain, voters)


@test("A node uses the latest configuration in a random log",
      points=5, part="A",
      ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], spares=[4, 5], config=EAGER,
      worlds=("sim",), seeds=6, needs="in_force_at_once", rule=IN_FORCE)
async def drawn_logs(c):
    """The log adds and removes random voters, and some entries are committed. Part
    of the rest is then truncated. Node 1 must not win with one vote too few, and
    must win with a majority."""
    seats = await voters(c, 2, 3, 4, 5)
    log = [{1, 2, 3}]
    for _ in range(c.rng.randint(3, 6)):
        choice = [node for node in (2, 3, 4, 5)
                  if len(log[-1]) > 2 or node not in log[-1]]
        log.append(log[-1] ^ {c.rng.choice(choice)})
    entries = [(TERM, entry(*sorted(one))) for one in log[1:]]
    committed = c.rng.randint(0, len(entries) - 1)
    await seats[0].give(TERM, entries=entries, commit=committed)
    if c.rng.random() < 0.5:
        await c.kill(1)
        await c.start(1)
        await c.sleep(100)
        seats[1].ask_on = await seats[1].peer.dial(1)
    await members(c, 1)
    kept = c.rng.randint(committed, len(entries))
    if kept < len(entries):
        await seats[1].give(TERM + 1, kept, TERM if kept else 0,
                            [(TERM + 1, b"")])
    final = log[kept]
    others = [one for one in seats if one.id in final]
    need = len(final) // 2      # beside its own vote
    strangers = [one for one in seats if one.id not in final]
    for one in [*others[:need - 1], *strangers]:
        one.votes = True
    await stands_in_vain(c, [*others, *strangers], f"the voters are {sorted(final)}")
    others[need - 1].votes = True
    await is_elected(c, seats, f"a majority of {sorted(final)} votes for it")
