"""Membership, part D: members change while everything breaks."""

from __future__ import annotations

import asyncio
from typing import Any

from conclave import Clients, Method, exploration, test

from conclave_lab_5_kv import history
from conclave_lab_5_kv.words import BRISK, others, word_of
from conclave_lab_6_lease.words import appends, overtaken

from .words import IN_FORCE, change


class Changes:
    """Voters that come and go, two to four of them, until the test says stop."""

    def __init__(self, c: Any):
        self.c = c
        self.goes_on = True
        self.done = 0
        self._task = asyncio.ensure_future(self._run())

    async def _run(self) -> None:
        kv, rng = self.c.kv.client(), self.c.rng
        kv.answer_s = 2.0
        voters = {node for node in self.c.ids
                  if node not in self.c.spec.spares}
        while self.goes_on:
            node = rng.choice(self.c.ids)
            is_add = node not in voters
            if not is_add and len(voters) <= 3:
                continue
            reply = await kv.run("MEMBER", "ADD" if is_add else "REMOVE", node,
                                 limit_s=50)
            if word_of(reply) != "SLOW":
                voters ^= {node}
                self.done += 1
            await self.c.sleep(rng.randint(0, 200))

    async def stop(self) -> None:
        """No more; what is under way is waited for."""
        self.goes_on = False
        await self._task


@test("A removed node that hears nobody deposes nobody", part="D", points=2,
      ids=[1, 2, 3, 4], spares=[4], config=BRISK, worlds=("sim",),
      rule="labs/6-lease/README.md, Part A (Ongaro's thesis, section 4.2.3)",
      hint="This is lab 6's promise of voters, not this stage's. Is your lab 6 "
           "done?")
async def disruptive(c):
    """It is removed while it can speak and not hear, and campaigns for ten
    seconds. Writes go on, in one term."""
    kv = c.kv.client()
    await kv.set("x", "1")
    gone = others(c, kv.found, 4)[0]
    await c.cut_one_way("*", gone)
    await change(c, "REMOVE", gone, among=others(c, gone, 4))
    kv = c.kv.client(others(c, gone, 4))
    await kv.set("x", "2")
    term = max(c.leaders_by_term())
    for turn in range(20):
        await c.sleep(500)
        await kv.set("x", turn)
    asked = [one for one in c.frames if one.frm == gone and one.type == "REQUEST"
             and one.method == Method.REQUEST_VOTE]
    c.check(len(asked) > 5, expected=f"node {gone} campaigns",
            observed=f"it asks for {len(asked)} votes")
    last = max(c.leaders_by_term())
    c.check(last == term, expected=f"one leader all along, in term {term}",
            observed=f"somebody leads in term {last}")


@test("Reads under a lease while voters change", part="D", points=1,
      ids=[1, 2, 3, 4, 5], spares=[4, 5], config=BRISK, worlds=("sim",), seeds=2,
      rule="labs/6-lease/lease.h, lease_holds",
      hint="Task 1: lab 6 counts the promises of the voters, and its own only if "
           "it is one.")
async def leases(c):
    """One of three voters is dead, and two spares do not run: two promises are a
    majority, and reads cost no message. Then voters come and go, and each time the
    leader is cut off, with readers on its side, those who have no vote, and as many
    who have one as a majority can spare, while the others write."""
    kv = c.kv.client()
    await kv.set("x", "1")
    dead = others(c, kv.found, 4, 5)[0]
    await c.kill(dead)
    await kv.set("x", "2")
    await c.sleep(200)
    since, began_ms = len(c.frames), c.now_ms()
    for _ in range(100):
        await kv.get("x")
    beats = 2 + (c.now_ms() - began_ms) / c.config["heartbeat_ms"]
    (other,) = others(c, kv.found, dead, 4, 5)
    sent = [one for one in appends(c, since) if one.to == other]
    c.check(len(sent) <= beats, expected="a hundred reads cost no AppendEntries "
            f"beside {beats:.0f} heartbeats or fewer: the leader and node {other} "
            "are a majority of three voters", observed=f"{len(sent)} were sent",
            node=kv.found)
    for node in (dead, 4, 5):
        await c.start(node)
    voters = {1, 2, 3}
    for turn, (word, node) in enumerate((("ADD", dead), ("ADD", 4), ("ADD", 5),
                                         ("REMOVE", dead), ("REMOVE", other))):
        await change(c, word, node)
        voters = voters | {node} if word == "ADD" else voters - {node}
        kv = c.kv.client()
        await kv.set("x", f"before {turn}")
        await c.sleep(200)
        few = others(c, kv.found, *set(c.ids) - voters)[:(len(voters) - 3) // 2]
        await overtaken(c, kv.found, f"after {turn}", *few, *set(c.ids) - voters)


@test("Members change while leaders fall", part="D", points=3,
      ids=[1, 2, 3, 4, 5], spares=[4, 5], config=BRISK, worlds=("sim",), seeds=4,
      rule=IN_FORCE)
async def churn(c):
    """Voters come and go; six times whoever leads is killed, and comes back."""
    await c.start(4)
    await c.start(5)
    clients, changes = Clients(c, 3), Changes(c)
    for _ in range(6):
        await c.sleep(c.rng.randint(100, 800))
        led = max(c.leaders_by_term().items(), default=(0, {1}))[1]
        one = c.rng.choice(sorted(led))
        await c.kill(one)
        await c.sleep(c.rng.randint(0, 300))
        await c.start(one)
    await changes.stop()
    await history.finish(c, clients, 30)
    return f"{changes.done} changes"


@exploration("Whatever breaks, and members change", part="D", points=4, nodes=5,
             seeds=150, plan="members",
             rule="labs/9-membership/README.md, Parts A and B",
             hint="If lab 5 passes its own storm, look at what changes here: whose votes "
                  "and copies count, and since when? What does a change wait for?")
def swarm():
    """Lab 5's storm, while whoever leads is asked to give any node a vote, or to
    take it away."""
