"""Failover, part C: groups of real servers. After every test the checker judges
all that its clients saw (docs/checking.md).

A wrong suspicion costs a view, and no request. So nothing here asks how many
views there were, or who leads.
"""

from __future__ import annotations

import asyncio
from typing import Any, Sequence

from conclave import Clients, coroutines, exploration, test

from .causes import explained, not_accused
from .words import (HELD, JOINING, ONCE, Member, others, says, until_group,
                    view_of)

WORDS = ("get", "get", "set", "append", "incr")
_MOST_LEFT = 30   # coroutines more than before
_AGAIN = "replica_execute: a request is new if its number is above the client's last " \
         "one. What becomes of an equal one, and of one below?"


async def finish(c: Any, clients: Clients, least: int) -> None:
    """All is healed and runs: the clients get on, and end."""
    await c.heal()
    for node in c.ids:
        if not c.alive(node):
            await c.start(node)
    with explained(c, not_accused):
        await c.until(lambda: clients.done >= least,
                      what=f"{least} operations were answered", rule=ONCE)
    await clients.stop()
    c.note(f"{clients.done} operations in all")


async def nothing_left(c: Any, before: Sequence[int], done: int, limit_s: float = 1
                       ) -> None:
    """The clients have ended, and soon so have the coroutines that served them;
    before: how many there were on each node."""
    for node, count in zip(c.ids, before):
        async def is_tidy() -> bool:
            return await coroutines(c, node) <= count + _MOST_LEFT

        await c.until(is_tidy, limit_s=limit_s, what=f"node {node} has about as many "
                      f"coroutines as before {done} commands came",
                      rule="labs/8-failover/README.md, Task 14: nothing of an "
                           "answered command stays behind",
                      hint="co list, in make debug, shows what they wait for.")


@test("Any node takes any command", part="C", points=1, nodes=4, rule=ONCE,
      hint="await_group_execute brings a command to the primary, also on the "
           "monitor, and on the primary itself.")
async def words(c):
    """Nothing is broken. Each node is asked, the monitor too. Then all links take
    160 ms, it is tried again, and a server comes anew. (In the simulated world, where
    it costs nothing to wait.)"""
    total, slow = 0, None
    for node in (*c.ids, *(c.ids if c.proxy.name == "sim" else ())):
        if node == 1 and total:
            await until_group(c, 3)
            await c.link("*", "*", delay_ms=160)
            slow = "An answer takes 320 ms now, and more if others are asked first. " \
                   "Is an attempt, of the front's or of the updates', ever given " \
                   "more time than the one before?"
        total += node
        await says(c, node, b"OK", "SET", f"key {node}", "a", rule=ONCE,
                   hint=slow)
        await says(c, node, 3, "APPEND", f"key {node}", "bc", rule=ONCE, hint=slow)
        await says(c, node, total, "INCRBY", "sum", node, rule=ONCE, hint=slow)
    for node in c.ids:
        await says(c, node, b"abc", "GET", f"key {5 - node}", rule=ONCE)
        await says(c, node, None, "GET", "no such key", rule=ONCE)
    await c.restart(4)

    async def is_back() -> bool:
        return Member(4, 2) in (await view_of(c, 1)).members

    await c.until(is_back, rule=JOINING, what="node 4, which was started again, is let in")


@test("A request that comes again is done once", part="C", points=1, nodes=4, rule=ONCE)
async def asked_again(c):
    """A session asks for everything twice, at two nodes. Nothing is broken. Of fifty
    commands more nothing is left."""
    await ask_twice(c)
    before = [await coroutines(c, node) for node in c.ids]
    await asyncio.gather(*(c.cmd(1, "INCR", "n") for _ in range(50)))
    await nothing_left(c, before, 50)


async def ask_twice(c: Any) -> None:
    """A session's requests, each twice; between the two somebody sets the key."""
    session = await c.cmd(1, "SESSION")
    for number, (value, wanted, *words) in enumerate(
            [("a", "None", "GET"), (5, "ERR value is not", "INCR"), (6, "6", "INCR"),
             (7, "2", "APPEND", "b"), (8, "b'OK'", "SET", 0)], 1):
        words[1:1] = ["twice"]
        first = await c.cmd(2, "REQ", session, number, *words)
        c.check(str(first).startswith(wanted), rule=ONCE, observed=f"{first!r}", node=2,
                expected=f"{' '.join(map(str, words))} is answered by {wanted}", hint="An "
                "error of the store is an answer, too: the group has executed the command.")
        await says(c, 3, b"OK", "SET", "twice", value)
        again = await c.cmd(4, "REQ", session, number, *words)
        c.check(str(again) == str(first), rule=ONCE, observed=f"{again!r}",
                expected=f"request {number}, {' '.join(map(str, words))}, has its first "
                         f"answer when it is asked again: {first!r}", hint=_AGAIN)
    await says(c, 1, b"8", "GET", "twice", rule=ONCE)
    for node in (2, 3, 4):
        late, _ = await asyncio.gather(c.cmd(node, "REQ", session, 1, "GET", "twice"),
                                       c.cmd(1, "SET", "twice", node))
        c.check(str(late).startswith("OLDSEQUENCE"), rule="labs/8-failover/server.h, "
                "await_group_execute: RPC_FAILED", observed=str(late), node=node,
                expected="OLDSEQUENCE: the session has been answered a later request",
                hint=_AGAIN)


@test("A primary that is cut off answers no read", part="C", points=1, nodes=4,
      needs="words", rule=HELD,
      hint="It does not know that it was deposed. Who does?")
async def reads_too(c):
    """The primary is alone, with clients who read there all the time, while the
    others go on and write."""
    kv = c.kv.client()
    await kv.set("x", "old")
    for turn in range(3):
        old = (await until_group(c, 3)).members[0].id
        readers = Clients(c, 2, keys=["x"], does=["get"], among=[old])
        await c.isolate(old)
        writer = c.kv.client(others(c, old))
        await writer.set("x", f"new {turn}")
        await c.sleep(300)
        await c.heal()
        await readers.stop()


@test("A primary that is back at once, and empty, is somebody new", part="C",
      points=1, nodes=4, needs="words", rule=HELD, about="patient",
      hint="No timeout has passed, and everybody trusts the node. Is it still "
           "the member that the view names? And when may an answer leave that a former "
           "attempt has left behind?")
async def fast_restart(c):
    """The primary is killed and started within a moment, three times; the last time
    the backup after it is, too. Then (in the simulated world) all servers are."""
    kv = c.kv.client()
    await kv.open_session()
    for turn in range(1, 4):
        await kv.incr("n")
        await kv.set("x", f"mark {turn}")
        first, second, _ = (await until_group(c, 3)).members
        dead = [first, second] if turn == 3 else [first]
        await asyncio.gather(*(c.restart(one.id) for one in dead))
        with explained(c, not_accused):
            value = await kv.get("x")
        c.check(value == f"mark {turn}".encode(), rule=HELD,
                expected=f"x is still 'mark {turn}'", observed=repr(value))
        count = await kv.incr("n", 0)
        c.check(count == turn, expected=f"n is {turn}", observed=repr(count))
    if c.proxy.name == "sim":
        await asyncio.gather(*(c.restart(node) for node in (2, 3, 4)))
        begun = c.now_ms()
        reply = str(await c.cmd(1, "GET", "x"))
        lasted = c.now_ms() - begun
        c.check(reply.startswith("LOST") and 4_900 < lasted < 10_000, node=1,
                rule="labs/8-failover/server.h, await_group_execute: RPC_TIMEOUT, after "
                     "GROUP_LIMIT_MS", observed=f"after {lasted:.0f} ms: {reply}",
                expected="no server has the state any more: LOST, after five seconds",
                hint="The limit is one for all attempts together.")


@test("Who lives, and is accused all the same, costs no request", part="C",
      points=1, nodes=4, needs="words", rule=ONCE)
async def wrong_suspicion(c):
    """The servers are paused and cut off in turn, each for longer than anybody
    is patient. When the clients have ended, nothing of their requests is left."""
    await until_group(c, 3)
    before = [await coroutines(c, node) for node in c.ids]
    clients = Clients(c, 2, does=WORDS)
    once = Clients(c, 2, sessions=True, does=WORDS)
    for turn in range(2):
        for node in (2, 3, 4):
            await until_group(c, 3)
            if turn == 0:
                await c.pause(node)
            else:
                await c.isolate(node)
            await c.sleep(c.rng.randint(150, 600))
            await (c.resume(node) if turn == 0 else c.heal())
    await finish(c, clients, 40)
    await once.stop()
    # Heartbeats that were lost may be waited for as long as a stage likes.
    await nothing_left(c, before, clients.done + once.done, limit_s=15)


@exploration("Whatever breaks, and whoever accuses whom", part="C", points=1,
             nodes=4, seeds=60, plan="failover", needs="words", rule=ONCE)
def swarm():
    """Clients read, write, append and count while nodes, the monitor's among them,
    crash, pause and are cut off, one way or both, and links lose, double and delay:
    anybody accuses anybody. What clients saw is judged; and once all is well they
    are served, unless the state may have died with its servers."""
