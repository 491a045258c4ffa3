"""Membership, part C: nodes come and go. After every test the checker judges all
that clients saw (docs/checking.md)."""

from __future__ import annotations

import asyncio

from conclave import Clients, leads, test
from conclave.common.resp import encode_command

from conclave_lab_5_kv.words import BRISK, others

from .words import (EAGER, IN_FORCE, KEPT, MAY_LEAD, ROUNDS, TERM, Change,
                    change, hold, led, members)


@test("Three nodes become two others", part="C", points=2, ids=[1, 2, 3, 4, 15],
      spares=[4, 15], config=BRISK, about="one-change", rule=IN_FORCE)
async def grows(c):
    """Under load two nodes join at once; then the first three are removed, and killed."""
    clients = Clients(c, 3)
    for node in (4, 15):
        await c.start(node)
    await asyncio.gather(change(c, "ADD", 4), change(c, "ADD", 15))
    for node in (1, 2, 3):
        await change(c, "REMOVE", node)
        await c.kill(node)
    before = clients.done
    await c.until(lambda: clients.done > before + 20, what="nodes 4 and 15 serve")
    await clients.stop()
    found = await members(c, 4)
    c.check(found == [4, 15], expected="the voters are 4 and 15",
            observed=str(found), rule=IN_FORCE)


@test("A newcomer counts when it keeps up", part="C", points=2, ids=[1, 2, 3, 4],
      spares=[4], config=BRISK, rule=ROUNDS,
      hint="With four voters, one dead and one not there, nothing is committed "
           "any more: neither a write nor the newcomer's removal.")
async def keeps_up_first(c):
    """Node 3 is dead, and node 4, which does not run, is to be added. Writes go
    on. At last node 3 is removed, and is to be added again."""
    await c.kv.client().set("x", "before")
    await c.kill(3)
    kv = c.kv.client([1, 2])
    await kv.set("x", "without node 3")
    asked = asyncio.ensure_future(c.kv.client([1, 2]).ask(
        kv.found, "MEMBER", "ADD", 4, timeout_s=50))
    for turn in range(10):
        await c.sleep(100)
        await kv.run("SET", "x", turn, limit_s=10)
    await asked                 # which says that node 4 is silent
    await kv.run("SET", "x", "after", limit_s=10)
    await c.start(4)
    await change(c, "ADD", 4, among=[1, 2])
    await change(c, "REMOVE", 3, among=[1, 2, 4])       # long dead
    await kv.run("SET", "x", "at last", limit_s=10)
    reply = await kv.ask(kv.found, "MEMBER", "ADD", 3, timeout_s=50)
    c.check(reply != b"OK", expected="node 3, which is dead, does not get its vote "
            "back", observed="MEMBER ADD 3 is answered by OK")


@test("A newcomer has ten rounds to keep up", part="C", points=2,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], spares=[4], config=EAGER,
      worlds=("sim",), rule=ROUNDS,
      hint="A round that took no longer than election_min_ms is good enough: one "
           "of ten, and not the first that ends.")
async def ten_rounds(c):
    """Writes go on. Node 4 is two shortest election timeouts behind for a while,
    and then half of one; removed again, two of them; and then it dies on the way. At
    last it alone stores three writes that the next leader's log has not; it is silent,
    then stores nothing more, and then all."""
    async def write() -> None:
        while True:
            await c.cmd(1, "SET", "x", "1")
            await c.sleep(20)

    async def lag(timeouts: float, entries: int) -> None:
        while True:
            four.most = max(0, len(two.log) - entries)      # never level
            await c.sleep(timeouts * c.config["election_min_ms"])

    two, three, four = await led(c, 2, 3, 4, spares=[4])
    tasks = [asyncio.ensure_future(write())]
    hold(four)
    joins = Change(c, "ADD", 4)
    tasks.append(asyncio.ensure_future(lag(2, 15)))
    await c.sleep(2500)         # a few long rounds
    tasks.pop().cancel()
    tasks.append(asyncio.ensure_future(lag(0.5, 1)))
    await joins.says(b"OK", ROUNDS, "its rounds are short by now", hint=(
        "A round lasts until node 4 has stored all that the log held when that "
        "round began, whatever has come since. One short round will do."))
    tasks.pop().cancel()
    await Change(c, "REMOVE", 4).says(b"OK")
    tasks.append(asyncio.ensure_future(lag(2, 15)))
    await c.sleep(100)
    await Change(c, "ADD", 4).says("-SLOW", ROUNDS)
    for task in tasks:
        task.cancel()
    joins = Change(c, "ADD", 4)
    await joins.waits("node 4 answers, and lacks some writes", ROUNDS)
    four.holding = True
    await joins.says("-SLOW", ROUNDS, "node 4 has died on the way", hint=(
        "It has answered this leader before. Since when is it silent?"))
    await four.release()
    await loses_what_four_has(c, two, three, four)
    await c.link(4, 1, delay_ms=40)     # its refusal is its last word for a while
    joins = Change(c, "ADD", 4)
    for _ in range(2):
        await joins.waits("node 4 has stored nothing of this leader's term", ROUNDS)
        await four.release()
    await c.heal()
    four.most = None
    await joins.says(b"OK", ROUNDS, "its second round is short", hint=(
        "Ten rounds are those of one attempt, and the one before has used up its own."))


async def loses_what_four_has(c, two, three, four):
    """Node 1 leads once more, with a shorter log than node 4, which is silent."""
    four.most = None
    await c.until(lambda: len(two.log) == len(three.log) == len(four.log),
                  what="all hold the same")
    hold(two, three)
    last = len(two.log)
    for _ in range(3):
        await (await c.client(1)).send(encode_command("SET", "x", "lost"))
        await c.sleep(100)
    four.holding, four.most = True, last
    await two.append(TERM, last, two.log[-1][0], [(TERM, b"")])
    two.most = three.most = None
    await leads(c, two, three, above_term=TERM)
    await c.until(lambda: two.told_commit() >= last + 2,
                  what="its first entry is committed")


@test("Of two nodes the leader leaves, and the other serves", part="C", points=2,
      ids=[1, 2, 3], spares=[3], config=BRISK, rule=IN_FORCE,
      hint="The one that is left may never hear that the removal is committed. It "
           "has it in its log.")
async def two_and_one(c):
    """The leader removes itself, and is killed at once."""
    kv = c.kv.client()
    await kv.set("x", "1")
    old = kv.found
    await change(c, "REMOVE", old)
    await c.kill(old)
    (left,) = others(c, old, 3)
    value = await c.kv.client([left]).get("x")
    c.check(value == b"1", expected=f"node {left} serves what both had",
            observed=repr(value), node=left)


async def knows(c, node, wanted):
    """MEMBERS at a node comes to be these."""
    found = await members(c, node)
    for _ in range(100):
        if found == wanted:
            return
        await c.sleep(100)
        found = await members(c, node)
    c.check(False, node=node, rule=KEPT, observed=f"after 10 s it says {found}",
            expected=f"node {node}, which was cut off, learns from a snapshot that "
                     f"the voters are {wanted}",
            hint="The node held other voters before. Whatever it held, those of the "
                 "snapshot take their place, also if they are the first ones again.")


@test("A newcomer whose log begins with a snapshot", part="C", points=1,
      ids=[1, 2, 3, 4], spares=[4], config=BRISK, rule=ROUNDS)
async def by_snapshot(c):
    """Entries that nobody holds any more are in the snapshot that it is sent. Then it
    is cut off, loses its vote, and is sent another one, which says so."""
    kv = c.kv.client([1, 2, 3])
    for letter in "wx":
        for number in range(8):
            await kv.set(f"key {number}", letter * 100)
        for node in (1, 2, 3):
            await c.cmd(node, "SNAPSHOT")
        if letter == "w":
            await c.start(4)
            await change(c, "ADD", 4)
            await c.sleep(200)      # it hears that this is committed, and applies it
            await c.isolate(4)
            await change(c, "REMOVE", 4, among=[1, 2, 3])
    await c.heal()
    await knows(c, 4, [1, 2, 3])
    await change(c, "ADD", 4)
    await change(c, "REMOVE", 1)
    await c.kill(1)
    await c.kill(2)
    kv = c.kv.client([3, 4])
    await kv.set("x", "both have it")   # a read would do with node 3's lease
    value = await kv.get("key 7")
    c.check(value == b"x" * 100, expected="nodes 3 and 4 serve what all had",
            observed=repr(value))


@test("Who is being removed may have to lead", part="C", points=2,
      ids=[1, 2, 3, 4, 5], spares=[5], config=BRISK, needs="two_and_one",
      rule=MAY_LEAD,
      hint="Its log is longer than the others', and they need a vote more than "
           "they have.")
async def still_needed(c):
    """Of four nodes one is dead. The leader removes itself, which is in its own
    log only, and is killed. Without it, the two others never win: they need three
    votes. Back again, it wins, and finishes its removal."""
    kv = c.kv.client()
    await kv.set("x", "1")
    old = kv.found
    dead = others(c, old, 5)[0]
    await c.kill(dead)
    await kv.set("x", "2")
    old = kv.found
    two = others(c, old, 5, dead)
    for node in two:
        await c.cut_one_way(old, node)
    asked = asyncio.ensure_future(c.kv.client().ask(old, "MEMBER", "REMOVE", old))
    await c.sleep(60)
    await c.kill(old)
    await asyncio.wait({asked})
    await c.heal()
    await c.start(old)
    served = asyncio.ensure_future(c.kv.client().get("x"))
    await c.until(served.done, limit_s=15, rule=MAY_LEAD,
                  what=f"nodes {two[0]}, {two[1]} and {old} serve again: they are a "
                       "majority of four")
    c.check(served.result() == b"2", expected="x is 2", observed=repr(served))


@test("Who is added may need votes of those who have not heard of it", part="C",
      points=1, ids=[1, 2, 3], spares=[3], config=BRISK, rule=IN_FORCE,
      hint="Neither the voter nor the candidate need be in the voter's "
           "configuration.")
async def not_heard_of(c):
    """Of two nodes one is cut off while the third is added; then the leader dies.
    The third needs the vote of one that has never heard of it."""
    kv = c.kv.client()
    await kv.set("x", "1")
    old = kv.found
    (far,) = others(c, old, 3)
    await c.start(3)
    await c.isolate(far)
    await change(c, "ADD", 3, among=[old])
    await c.kill(old)
    await c.heal()
    value = await c.kv.client([far, 3]).get("x")
    c.check(value == b"1", expected="both that are left serve",
            observed=repr(value))
