"""Failover: checks without points, for a primary and its backups.

Each check needs only the code up to its step in tasks.ini. The test scripts
the monitor, node 1, and the peers of node 2.
"""

from __future__ import annotations

from typing import Any

from conclave import Cluster

from ._steps import check, outcome, returns
from .active import FIRST, follows
from .backup import replaced_in_a_pause
from .equal import EQUAL, execute, leads_after, repeats_own_updates
from .messages import Member, Method, view_in
from .primary import LONG_MS, asks_to_join, places
from .words import (CALM, HELD, JOINING, ONCE, ORDER, REFUSED, Monitor, Place,
                    lead, restart, says, until_known)

_TWO = Member(2, 1)
_RETRY_S = 4.1
_SENT = ("labs/8-failover/README.md, failover/10b: every member gets an "
         "update after each request")
_RESENT = ("labs/8-failover/README.md, failover/10c: the primary resends an "
           "update until each member has accepted it")
_WATCHFUL = {"detect_ms": 1000}


async def _unanswered(seat: Place, call: int, why: str,
                      wait_ms: int = LONG_MS, rule: str = HELD) -> None:
    await seat.c.sleep(wait_ms)
    seat.c.check(outcome(seat, Method.EXECUTE, call) != 0,
                 expected=f"the request has no reply yet: {why}",
                 observed="node 2 has replied with OK", node=2, rule=rule)


async def _held(c: Cluster, backup: Place, limit_s: float = 10) -> Any:
    """Waits for an update that a holding backup has not answered."""
    await c.until(lambda: backup.held, limit_s=limit_s,
                  what=f"node 2 sends an update to node {backup.id}")
    return backup.held[-1]


async def _reject(backup: Place, frame: Any) -> None:
    backup.c.note(f"node {backup.id} rejects update {frame.msg['number']}")
    backup.held.clear()
    await backup.asked_on.reply(frame, taken=False, view=backup.view.span())


@check("The primary has the monitor add a server that asks", rule=JOINING)
async def admits_a_server(c: Cluster) -> None:
    """Incarnation 5 of node 3 sends Join, and accepts any update."""
    (three,) = await places(c, 3)
    three.me = Member(3, 5)
    monitor = await lead(c)
    await until_known(c, monitor.view)
    for _ in range(50):
        if len(monitor.view.members) == 1:
            await three.send(Method.JOIN, life=three.me.life)
            await c.sleep(100)
    c.check(monitor.view.members == (_TWO, three.me), node=2,
            expected=f"node 2 has the monitor add {three.me}",
            observed=f"the monitor has {monitor.view}")


@check("Each request is followed by a new update to every member", nodes=4,
       peers=[1, 3, 4], rule=_SENT)
async def updates_sent(c: Cluster) -> None:
    """Node 2 has two backups. It gets a write, a duplicate and a read."""
    backups = await places(c, 3, 4)
    backups[0].me = Member(3, 5)
    monitor = await lead(c, *backups)
    await until_known(c, monitor.view)
    for request in (1, "INCR", "n"), (1, "INCR", "n"), (2, "GET", "n"):
        await c.sleep(LONG_MS)
        last = max((frame.msg["number"] for frame in backups[0].updates),
                   default=0)
        await execute(monitor, 11, *request)
        for one in backups:
            await c.until(
                lambda: one.updates and one.updates[-1].msg["number"] > last,
                what=f"node {one.id} gets an update numbered above {last}",
                limit_s=2)
            msg = one.updates[-1].msg
            text = "the update has {}, to = {} and is_state = {}".format
            wanted = text(monitor.view, one.me.life, True)
            seen = text(view_in(msg["view"]), msg["to"], bool(msg["is_state"]))
            c.check(seen == wanted, expected=wanted, observed=seen, node=2)


@check("An update is sent again until the backup accepts it", rule=_RESENT)
async def updates_resent(c: Cluster) -> None:
    """Node 3 rejects an update, fails the next call, and loses the third. Then
    it accepts every update, but its replies take 320 ms."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await until_known(c, monitor.view)
    await c.sleep(LONG_MS)
    three.holding = True
    await execute(monitor, 11, 1, "INCR", "n")
    await _reject(three, await _held(c, three))
    frame = await _held(c, three, _RETRY_S)
    c.note("node 3 fails that call")
    three.held.clear()
    await three.asked_on.reply(frame, outcome=REFUSED, text="busy")
    await _held(c, three, _RETRY_S)
    c.note("node 3 loses that request")
    three.held.clear()
    number = (await _held(c, three, _RETRY_S)).msg["number"]
    await c.link(3, 2, delay_ms=320)
    await three.release()
    await c.sleep(4000)
    since = len(three.updates)
    await c.sleep(4000)
    c.check(all(one.msg["number"] > number for one in three.updates[since:]),
            expected=f"node 2 stops sending update {number}, which node 3 "
            "accepts each time", observed="it still sends that update", node=2,
            hint="Allow more time after an attempt has timed out.")


@check("Reads and errors wait for an accepted update too", rule=HELD)
async def every_reply_waits(c: Cluster) -> None:
    """Node 3 first rejects the update after a read, and then after a command
    that fails."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await says(c, 2, b"OK", "SET", "word", "no number")
    for client, verb in (11, "GET"), (12, "INCR"):
        three.holding = True
        call = await execute(monitor, client, 1, verb, "word")
        await _unanswered(monitor, call, "node 3 has not replied", 50)
        await _reject(three, await _held(c, three))
        await _unanswered(monitor, call, "node 3 has rejected the update")
        await three.release()
        await monitor.answer_to(call)


@check("A held reply waits for the members of the newest view", nodes=4,
       peers=[1, 3, 4], rule=HELD)
async def replies_follow_the_view(c: Cluster) -> None:
    """Node 4 is silent, and is removed while a reply is held. Later, node 3
    rejects an update and reports a view without node 2."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three, four)
    await until_known(c, monitor.view)
    four.holding = True
    call = await execute(monitor, 11, 1, "INCR", "n")
    await _unanswered(monitor, call, "node 4 has not replied")
    three.view = await monitor.set(_TWO, three.me)
    await c.until(lambda: outcome(monitor, Method.EXECUTE, call) is not None,
                  what="the request ends, because node 4 was removed",
                  limit_s=10)
    monitor.silent = monitor.is_mute = three.is_mute = three.holding = True
    call = await execute(monitor, 11, 2, "INCR", "n")
    frame = await _held(c, three)
    three.view = await monitor.set(three.me)
    await _reject(three, frame)
    with c.hint("Learn the view in every reply to an update."):
        await until_known(c, three.view)
    await _unanswered(monitor, call, "no other server has the request")


@check("A late acknowledgment confirms only the update that it answers",
       nodes=4, peers=[1, 3, 4], rule=HELD)
async def late_acknowledgment(c: Cluster) -> None:
    """While an update is in flight, a second request arrives and node 4 is
    removed. Node 3 then acknowledges only that earlier update."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c, three, four)
    await says(c, 2, 1, "INCR", "n")
    three.holding = four.holding = True
    await execute(monitor, 11, 1, "INCR", "n")
    frame = await _held(c, three)
    call = await execute(monitor, 12, 1, "INCR", "n")
    await c.sleep(5)
    await three.tell(await monitor.set(_TWO, three.me))
    await c.sleep(20)
    c.note(f"node 3 acknowledges update {frame.msg['number']}")
    await three.asked_on.reply(frame, taken=True, view=three.view.span())
    await _unanswered(monitor, call, "node 3 has accepted no update that was "
                      "made after client 12's request")


@check("A checkpoint brings the state and the saved replies", rule=ONCE)
async def state_travels(c: Cluster) -> None:
    """Node 2 makes a checkpoint, restarts, gets that checkpoint as a backup,
    and becomes the primary. The client repeats its request while node 3 is
    slow."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await until_known(c, monitor.view)
    request = 11, 1, "INCRBY", "n", "7"
    await returns(monitor, b":7\r\n", *request, why="it is the first INCRBY")
    state = three.latest()
    await restart(c, 2, monitor, three)
    await monitor.set(three.me)
    three.holding = True
    await leads_after(monitor, three, Member(2, 2), [state])
    call = await execute(monitor, *request)
    await _unanswered(monitor, call, "node 3 has accepted no update from the "
                      "new primary")
    await three.release()
    await returns(monitor, b":7\r\n", *request, why="it is a duplicate",
                  hint="Include the table of replies in each checkpoint.")
    await returns(monitor, b"$1\r\n7\r\n", 12, 1, "GET", "n",
                  why="the checkpoint has one INCRBY")


@check("A held reply is dropped if the state is replaced", rule=HELD)
async def state_replaced(c: Cluster) -> None:
    """Node 2 executes a request that no backup has, and is paused. When it
    resumes, it gets node 3's state and learns that it is the primary again."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    await says(c, 2, b"OK", "SET", "x", "1")
    await replaced_in_a_pause(c, monitor, three, three.latest())


@check("A server that is no member keeps asking the current primary", nodes=4,
       peers=[1, 3, 4])
async def keeps_asking_to_join(c: Cluster) -> None:
    """Node 2 is removed. Nodes 3 and 4 lead in turn, and never add it."""
    three, four = await places(c, 3, 4)
    await asks_to_join(c, await lead(c, three), three, four)


async def _joins_and_dies(c: Cluster, server: Place) -> None:
    server.holding = True
    while not server.held:
        await server.send(Method.JOIN, life=server.me.life)
        await c.sleep(100)
    c.note(f"node {server.id} dies before it accepts the state")
    server.is_mute = True


async def _proposed(c: Cluster, monitor: Monitor, server: Place) -> None:
    async def is_proposed() -> int:
        await server.send(Method.JOIN, life=server.me.life)
        await c.sleep(100)
        return monitor.asked_to(True, server.me)

    await c.until(is_proposed, limit_s=10,
                  what=f"node 2 asks the monitor to add {server.me}")


@check("A joining server that dies early blocks no reply", config=_WATCHFUL,
       rule=JOINING)
async def dead_joiner(c: Cluster) -> None:
    """Node 3 asks to join, and dies before it accepts the state."""
    (three,) = await places(c, 3)
    monitor = await lead(c)
    await _joins_and_dies(c, three)
    call = await execute(monitor, 11, 1, "INCR", "n")
    await c.until(lambda: outcome(monitor, Method.EXECUTE, call) == 0,
                  what="the request gets its reply", limit_s=10,
                  hint="Stop waiting for a suspected server, if you have not "
                  "asked the monitor to add it.")


@check("A proposed server counts until the monitor has decided", nodes=4,
       peers=[1, 3, 4], config=_WATCHFUL, rule=JOINING)
async def proposed_joiner(c: Cluster) -> None:
    """The request to add node 3 is delayed. Node 3 repeats its Join and falls
    silent. Node 4 asks to join too, and is silent for a while. Then the
    monitor works again."""
    three, four = await places(c, 3, 4)
    monitor = await lead(c)
    await until_known(c, monitor.view)
    monitor.idle = True
    await _proposed(c, monitor, three)
    c.note("node 3 repeats its Join, and falls silent")
    three.holding = three.is_mute = four.holding = four.is_mute = True
    call = await execute(monitor, 11, 1, "INCR", "n")
    await c.sleep(100)
    for one in three, four:
        await one.send(Method.JOIN, life=one.me.life)
    await _unanswered(monitor, call, "the monitor may still add node 3, which "
                      "lacks the request", 4000, JOINING)
    c.note("the monitor works again, but the earlier requests are lost")
    monitor.idle = False
    await c.until(lambda: monitor.view.number > 1, limit_s=10,
                  what="node 2 asks the monitor again, to get a decision",
                  hint="Repeat a proposal until the view changes, even if the "
                  "server is suspected or lacks the latest update.")


@check("A backup accepts only requests that continue its last update",
       part="D", config=dict(CALM, active=1), needs="all_execute", rule=ORDER)
async def requests_in_order(c: Cluster) -> None:
    """Node 2 is a backup. It gets a state and the next update, an update after
    a gap, and an update of a view whose state it lacks."""
    (three,) = await places(c, 3)
    monitor = await lead(c, three)
    for key in "ab":
        await says(c, 2, 1, "INCR", key)
    state, requests = three.latest(), three.latest(is_state=False)
    view, first = await follows(c, three, monitor), three.ahead()

    async def sends(number: int, like: Any, is_taken: bool, why: str,
                    rule: str = ORDER) -> None:
        taken = await three.update(view, number, _TWO, like)
        c.check(taken == is_taken, node=2, rule=rule,
                expected=f"node 2 {'accepts' if is_taken else 'rejects'} "
                f"update {number}: {why}",
                observed=f"node 2 {'accepted' if taken else 'rejected'} it")

    await sends(first, state, True, "it carries a state")
    for _ in range(2):
        await sends(first + 1, requests, True, f"node 2 has update {first}")
    for _ in range(2):
        await sends(first + 3, requests, False, f"it lacks update {first + 2}")
    view = await monitor.set(three.me)
    await sends(first + 2, requests, False, f"it lacks the state of {view}",
                FIRST)


@check("A backup that executes the updates has the primary's state", part="D",
       config=dict(CALM, active=1, checkpoint_ms=50), needs="all_execute",
       rule=EQUAL)
async def same_state(c: Cluster) -> None:
    """Node 2 is deposed with a request in progress, and leads again. Requests
    share an update, including duplicates, reads and errors. Node 2 then
    restarts, and gets these updates as a backup."""
    await repeats_own_updates(c, ())
