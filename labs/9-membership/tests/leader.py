"""Membership, part B: one leader, and the test in its peers' place. In the
simulated world, where nobody is deposed because the machine is busy."""

from __future__ import annotations

import asyncio

from conclave import follow, leads, test

from .words import (ANSWERS, EAGER, LEAVES, NEW_ONES, NO_OP_FIRST, ROUNDS,
                    STEPS, Change, fall_silent, hold, leads_no_more, led, proposed)

TERM_OF_ANOTHER = 1000


@test("A leader that has committed nothing yet changes nothing", part="B",
      points=2, ids=[1, 2, 3, 4], peers=[2, 3], spares=[4],
      config=dict(EAGER, apply_ms=500), worlds=("sim",), rule=NO_OP_FIRST,
      hint="Another leader may have changed the same voters in another way. Once "
           "an entry of this term is committed, one of the two is gone.")
async def own_entry_first(c):
    """Node 1 is elected, and nobody stores its first entry. Then that is committed, and
    not applied yet."""
    two, three = seats = await follow(c, 2, 3)
    two.most = three.most = 0
    await leads(c, *seats, limit_s=20)
    early = Change(c, "REMOVE", 3)
    await asyncio.wait({early.task}, timeout=0.6)
    c.check(not proposed(*seats), expected="no new voters before an entry of "
            "this term is committed", observed="the leader sends them",
            rule=NO_OP_FIRST, node=1)
    await early.says("-BUSY", NO_OP_FIRST)
    two.most = three.most = None
    await c.until(lambda: two.told_commit() > 0, what="its first entry is "
                  "committed", limit_s=10)
    await Change(c, "REMOVE", 3).says(b"OK")


@test("One change at a time", part="B", points=2, ids=[1, 2, 3, 4], peers=[2, 3],
      spares=[4], config=EAGER, worlds=("sim",), rule=STEPS)
async def one_at_a_time(c):
    """The first change is in the leader's log, and nobody else's. At last the leader
    waits for a newcomer that is silent, and is deposed: that is not SLOW."""
    two, three = await led(c, 2, 3)
    hold(two, three)
    first = Change(c, "REMOVE", 3)
    await first.waits("nobody has stored it", NEW_ONES)
    await Change(c, "REMOVE", 2).says("-BUSY", STEPS)
    two.most = three.most = None
    await first.says(b"OK")
    c.check(set(proposed(two, three)) == {frozenset([1, 2])},
            expected="the voters 1, 2 are all that was proposed",
            observed=str(sorted(map(sorted, set(proposed(two, three))))),
            rule=STEPS, node=1)
    await fall_silent(c, two, three)
    joins, is_so = Change(c, "ADD", 4), Change(c, "ADD", 2)
    await joins.waits("nothing is heard of node 4", ROUNDS, 0.1)
    await is_so.waits("node 1 may have been deposed", ANSWERS, 0.2)
    await two.append(TERM_OF_ANOTHER)
    await is_so.says("-MOVED or -LOST", why="it leads no more")
    await joins.says("-MOVED or -LOST")


@test("The new voters commit a change, and they alone", part="B", points=1,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], spares=[4], config=EAGER,
      worlds=("sim",), rule=NEW_ONES,
      hint="Task 1: what does lab 3 count? A majority of 1, 2, 3 is two, however "
           "many nodes the configuration file names.")
async def new_majority(c):
    """Node 2 alone stores a write, which is enough; node 4 is added, and of four
    voters two are too few. Then nodes 3 and 4 are silent, and node 4 is removed.
    Then node 3 leaves, and of the two that are left both have to store that."""
    two, three, four = await led(c, 2, 3, 4, spares=[4])
    hold(three, four)
    write = asyncio.ensure_future(c.cmd(1, "SET", "x", "2", timeout_s=50))
    await asyncio.wait({write}, timeout=5)
    c.check(write.done() and write.result() == b"OK",
            expected="a write that nodes 1 and 2 have stored is committed: a "
                     "majority of 1, 2, 3 is two", observed="it is not",
            rule=NEW_ONES, node=1)
    three.most = four.most = None
    await c.until(lambda: len(four.log) == len(two.log) == len(three.log),
                  what="all hold the write")
    hold(three, four)
    joins = Change(c, "ADD", 4)
    await joins.waits("nodes 1 and 2 have stored it, and a majority of 1, 2, 3, "
                      "4 is three", NEW_ONES)
    four.most = None
    await joins.says(b"OK")
    three.most = None
    await fall_silent(c, three, four)
    await Change(c, "REMOVE", 4).says(
        b"OK", why="nodes 1 and 2 are a majority of 1, 2, 3",
        hint="Task 5: that no majority answers now holds no change up.")
    await three.release()
    await c.until(lambda: len(two.log) == len(three.log), what="both hold it")
    await fall_silent(c, two)
    leaves = Change(c, "REMOVE", 3)
    await leaves.waits("nodes 1 and 3 have stored it, and a majority of 1, 2 is "
                       "both; that node 2 is silent holds no change up", NEW_ONES)
    await two.release()
    await leaves.says(b"OK")


@test("A leader that removes itself does not count itself, and goes", part="B",
      points=1, ids=[1, 2, 3, 4, 5], peers=[2, 3, 4], spares=[5],
      config=dict(EAGER, apply_ms=300), worlds=("sim",), rule=LEAVES,
      hint="Which change is applied just now, and which one is committed?")
async def removes_itself(c):
    """Node 4 is removed; that is committed, and not yet applied, when node 1 is to
    leave, too. Of the two that are left, one has stored it, then both."""
    two, three, _ = await led(c, 2, 3, 4)
    first = Change(c, "REMOVE", 4)
    await c.until(lambda: two.told_commit() == len(two.log) > 2,
                  what="the removal of node 4 is committed")
    hold(three)
    leaves = Change(c, "REMOVE", 1)
    await Change(c, "REMOVE", 2).says("-BUSY", STEPS)
    if leaves.task.done():      # until the first client has its answer
        await leaves.says("-BUSY")
        await first.says(b"OK")
        leaves = Change(c, "REMOVE", 1)
    await first.says(b"OK")
    await leaves.waits("node 2 has stored it, and a majority of 2, 3 is both",
                       LEAVES)
    count = len(two.appends)
    await c.until(lambda: len(two.appends) > count + 1, limit_s=5, rule=LEAVES,
                  what="node 1 leads on until its removal is committed")
    await fall_silent(c, three)
    read = asyncio.ensure_future(c.cmd(1, "GET", "x", timeout_s=50))
    await asyncio.wait({read}, timeout=0.6)
    c.check(not read.done(), expected="a read waits: node 2 alone says that node 1 leads, "
            "and a majority of 2, 3 is both", observed="it is answered", rule=LEAVES,
            hint="Task 1: await_leadership and lease_holds count voters, too.", node=1)
    await three.release()
    three.most = None
    await leaves.says(b"OK")
    await leads_no_more(c, two)


@test("A newcomer does not bring back who has left", part="B", points=1,
      ids=[1, 2, 3, 4], peers=[2, 3, 4], spares=[4], config=EAGER,
      worlds=("sim",), needs="in_force_at_once", about="one-change", rule=STEPS,
      hint="It took a while until the newcomer kept up. Who has a vote now?")
async def meanwhile_removed(c):
    """Two clients add node 4, which lacks a write for long. Node 3 is removed, and node 2 is
    silent; then node 4 has all of the log, and makes a majority with node 1."""
    two, _, four = await led(c, 2, 3, 4, spares=[4])
    hold(four)
    await c.cmd(1, "SET", "x", "1")
    both = [Change(c, "ADD", 4), Change(c, "ADD", 4)]
    await both[0].waits("node 4 answers, and stores nothing", ROUNDS, 5.0)
    leaves = Change(c, "REMOVE", 3)
    if await leaves.is_refused():
        return "nobody leaves while node 4 catches up"
    await leaves.says(b"OK")
    await fall_silent(c, two)
    four.most = len(two.log)
    asyncio.ensure_future(c.cmd(1, "SET", "x", "2", timeout_s=50))
    await c.sleep(120)          # less than election_min_ms: this round will do
    c.check(not any(4 in voters for voters in proposed(two, four)), node=1, rule=ROUNDS,
            expected="node 4 has no vote before it stores all that the log held",
            observed="it has, and lacks a write that is not committed")
    four.most += 1
    await c.sleep(600)
    c.check(b"OK" not in [one.task.result() for one in both if one.task.done()],
            expected="neither of the two clients is told OK: node 1 alone has stored "
                     "that node 4 has a vote", observed="one is", rule=ANSWERS, node=1,
            hint="Who finds that it is so already: is that committed?")
    four.most = None
    await asyncio.wait({one.task for one in both}, timeout=10)
    c.check(frozenset([1, 2, 3, 4]) not in proposed(four), node=1,
            expected="the voters 1, 2 become 1, 2, 4",
            observed="they become 1, 2, 3, 4: two more at once")
    both.sort(key=lambda one: one.task.done() and one.task.result() != b"OK")
    await both[0].says(b"OK", "labs/9-membership/README.md, Task 5: nothing else holds a "
                     "change up, and a new voter may be what makes a majority", hint=(
        "Node 4 had a long round, and then a short one. A write that is not committed "
        "is no change that is under way."))


@test("Who asks for a change is told the truth", part="B", points=1,
      ids=[1, 2, 3, 4], peers=[2, 3], spares=[4], config=EAGER, worlds=("sim",),
      rule=ANSWERS)
async def told_the_truth(c):
    """A silent voter has a vote: OK. OK when a change is committed, not before; OK to
    who asks again, if node 1 still leads; the last voter stays; and LOST if the leader
    is deposed first."""
    two, three = await led(c, 2, 3)
    three.holding = True
    await c.cmd(1, "SET", "x", "2")
    for node in (1, 3):
        await Change(c, "ADD", node).says(b"OK")
    await three.release()
    hold(two, three)
    first = Change(c, "REMOVE", 3)
    await first.waits("it is in the leader's log only", ANSWERS)
    await Change(c, "REMOVE", 3).is_not_done()
    two.most = three.most = None
    await first.says(b"OK")
    await fall_silent(c, two, three)
    again = Change(c, "REMOVE", 3)
    await again.waits("node 1 may have been deposed, and node 3 be a voter again",
                      ANSWERS)
    await two.release()
    await three.release()
    await again.says(b"OK")
    hold(two)
    last = Change(c, "REMOVE", 2)
    await last.says(b"OK")      # node 1 alone is a majority of itself
    await Change(c, "REMOVE", 2).says(b"OK")
    await Change(c, "REMOVE", 1).says("-ERR")
    two.most = None
    lost = Change(c, "ADD", 2)
    await lost.says(b"OK")
    await Change(c, "ADD", 4).says("-SLOW")     # it does not run
    hold(two)
    lost = Change(c, "REMOVE", 1)
    await lost.waits("node 2 has not stored it", ANSWERS)
    await two.append(TERM_OF_ANOTHER, len(two.log), two.log[-1][0],
                     [(TERM_OF_ANOTHER, b"")])      # which cuts it off
    await lost.says("-LOST")
