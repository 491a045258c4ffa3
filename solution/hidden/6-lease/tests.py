"""Leases, hidden: a voter's life that is drawn, judged by a model of it."""

from __future__ import annotations

from conclave import sit, test
from conclave_lab_6_lease.words import (NEAR_MS, PROMISE, PROMISE_MS,
                                        WATCH, granted, refused)


@test("A voter keeps each promise, and no longer, in a random "
      "scenario", points=5, part="A",
      peers=[2, 3], config=WATCH, worlds=("sim",), seeds=6, needs="ends",
      rule=PROMISE)
async def drawn_promises(c):
    """The voter hears from current leaders and from a deposed one, with
    pauses, restarts and candidates in between."""
    leader, other = await sit(c, 2, 3)
    own, led = 0, False
    heard_ms, asked = c.now_ms(), 0
    while asked < 12:
        what = c.rng.choice(["beat", "beat", "old", "wait", "wait", "restart",
                             "ask", "ask"])
        if what == "beat":
            own, led = own + (not led), True
            await leader.append(own)
            heard_ms = c.now_ms()
        elif what == "old" and own > 1:
            await other.append(own - 1)
        elif what == "wait":
            await c.sleep(c.rng.choice([300, 900, 1500, 2200]))
        elif what == "restart":
            await c.kill(1)
            await c.start(1)
            heard_ms = c.now_ms()
            leader, other = await sit(c, 2, 3)
        elif what == "ask":
            asked += 1
            if abs(c.now_ms() - heard_ms - PROMISE_MS) < NEAR_MS:
                await c.sleep(2 * NEAR_MS)
            term = own + c.rng.randint(1, 3)
            if c.now_ms() - heard_ms < PROMISE_MS:
                told = await refused(c, other, term,
                                     "the promise has not expired")
                c.check(told == own, expected=f"refused in term {own}",
                        observed=f"the refusal has term {told}")
            else:
                await granted(c, other, term, "the promise has expired")
                own, led = term, False
