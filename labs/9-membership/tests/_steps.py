"""Step checks, for steps whose graded tests need later code."""

from __future__ import annotations

import asyncio
import math
from typing import Any, Callable

from conclave import (RESTORE, Cluster, Method, follow, harm, leads, power_cut,
                      test)
from conclave_lab_4_persistence.words import latest_life

from .below import elects, serves, spare_waits
from .leader import TERM_OF_ANOTHER
from .log import OLD, Log
from .words import (ANSWERS, EAGER, ROUNDS, TERM, WATCH, Change, entry,
                    fall_silent, hold, leads_again, led, members, voters)

_FOLLOWER = {"ids": [1, 2, 3, 4, 5], "peers": [2, 3], "spares": [4, 5],
             "config": dict(EAGER, apply_ms=150), "seeds": 3}


def _step(task: str, title: str, **spec: Any) -> Callable[[Any], Any]:
    part = "A" if task < "4" else "B" if task < "6" else "C"
    return test(title, part=part, points=0, graded=False,
                worlds=("sim",),
                rule=f"labs/9-membership/README.md, Task {task}",
                **{"config": EAGER, **spec})


@_step("1", "The voters follow the log when entries are replaced", **_FOLLOWER)
async def after_truncations(c: Cluster) -> None:
    """Leaders append, commit and truncate entries at random, and the node
    loses power. It applies entries slowly, and takes no snapshot."""
    log = Log(c, await voters(c, 2, 3))
    for turn in range(1, 21):
        if c.rng.random() < 0.3:    # The new term comes before its entries.
            await log.seats[0].append(TERM * turn)
            await log.check_voters(OLD)
        await log.grows(TERM * turn, is_calm=turn > 14)
        has_restarted = c.rng.random() < 0.2
        if has_restarted:
            await power_cut(c, *log.seats)
        await log.check_voters(None if has_restarted else OLD)
    await log.changes_its_end(TERM * 21)


@_step("1", "Finding the voters does not scan the whole log", peers=[2, 3],
       config=WATCH)
async def log_is_not_rescanned(c: Cluster) -> None:
    """A follower has applied 200 entries. It is asked for the voters 20
    times, and the test counts the calls of get_voters."""
    two, _ = await voters(c, 2, 3)
    length, rounds = 200, 20
    await two.give(TERM, entries=[(TERM, b"")] * length, commit=length)
    await c.until(lambda: c.log.reached(1) >= length,
                  what=f"entry {length} is applied")
    before, _ = await c.cmd(1, "CALLCOUNTS")
    for _ in range(rounds):
        await members(c, 1)
    calls = (await c.cmd(1, "CALLCOUNTS"))[0] - before
    c.check(calls < length * rounds // 2, node=1,
            expected="members_voters does not read the whole log each time",
            observed=f"{rounds} MEMBERS commands caused {calls} calls of "
                     f"get_voters, for an unchanged log of {length} entries",
            hint="`applied` already covers the entries up to machine_index(). "
                 "Also remember how far you have read.")


@_step("1", "Lab 2 starts no election unless members_may_lead allows it",
       ids=[1, 2, 3, 5], peers=[2, 3], spares=[5])
async def may_lead_is_called(c: Cluster) -> None:
    """A spare node hears no leader. The skeleton's members_may_lead already
    returns false for it."""
    in_election = c._if_own(
        "2-election", "Lab 2 must call members_may_lead before each election "
        "(step election/changing-voters). ")
    with c.hint(f"{in_election}members_may_lead must return false for a spare "
                "node."):
        await spare_waits(c)


@_step("1", "Labs 2, 3 and 6 need a majority of the current voters",
       ids=[1, 2, 3, 4, 5], peers=[2, 3, 4], spares=[5])
async def voters_are_counted(c: Cluster) -> None:
    """A leader removes node 4, and later node 1. After each entry, node 1 is
    elected and serves clients. Each operation must fail with one reply too
    few."""
    seats = await voters(c, 2, 3, 4)
    two, three, _ = seats

    async def receive_voters(*ids: int) -> None:
        log, term = two.log, TERM + two.term
        await two.give(term, len(log), log[-1][0] if log else 0,
                       [(term, entry(*ids))])

    in_election = c._if_own(
        "2-election", "Lab 2 must count only the votes of members_voters(), "
        "which may not include the candidate (step election/changing-voters).")
    in_replication = c._if_own(
        "3-replication", "Lab 3 must count only members_voters(), which may "
        "not include the leader, for commits and in await_leadership. ")
    in_lease = c._if_own("6-lease", "lease_holds must count only voters.")
    await receive_voters(1, 2, 3)
    with c.hint(in_election):
        await elects(c, seats, {1, 2, 3})
    with c.hint(in_replication + in_lease):
        await serves(c, seats, {1, 2, 3})
    removal = len(two.log) + 1
    await receive_voters(2, 3)
    three.holding = True
    with c.hint(in_election):
        await elects(c, seats, {2, 3})
    await c.sleep(c.config["election_min_ms"])
    c.check(c.log.reached(1) < removal, node=1,
            expected=f"entry {removal} is not committed: the voters are "
                     "[2, 3], and node 3 has not acknowledged it",
            observed="node 1 applied it", hint=in_replication,
            violates="voters-count")


@_step("2", "A node campaigns as its current log says", **_FOLLOWER)
async def campaigns_by_log(c: Cluster) -> None:
    """Leaders add and remove the node at random, and commit or truncate those
    entries. Nobody asks the node for the voters in between."""
    log = Log(c, await voters(c, 2, 3))
    for turn in range(1, 17):
        await log.grows(TERM * turn, is_calm=turn % 4 == 0)
        await log.check_campaigns()


@_step("3", "A snapshot of several chunks restores the voters and the keys",
       ids=[1, 2, 4], peers=[2], spares=[4])
async def long_snapshot(c: Cluster) -> None:
    """Node 1 becomes the only voter, stores three long values, takes a
    snapshot and restarts."""
    two, = await voters(c, 2)
    await two.give(TERM, entries=[(TERM, entry(1))], commit=1)
    store = c.kv.client([1])
    for letter in "abc":
        await store.set(letter, letter * 65_000)
    await c.cmd(1, "SNAPSHOT")
    await c.restart(1)
    await store.set("x", "1")
    found = await members(c, 1), await c.cmd(1, "DBSIZE")
    c.check(found == ([1], 4), node=1,
            expected="the voters are [1], and there are 4 keys",
            observed=f"the voters are {found[0]}, and there are {found[1]}",
            violates=harm.if_wrong(4, found[1]) if found[0] == [1]
            else "voters-of-log")


@_step("3", "A chunk that the inner state machine rejects is not restored",
       ids=[1, 2], peers=[2], spares=[2])
async def rejected_chunk(c: Cluster) -> None:
    """Node 1 is the only voter, and stores a key. It then receives its own
    state as a later snapshot, with a damaged length before that key."""
    two, = await voters(c, 2)
    await c.kv.client([1]).set("damaged", "value")
    state = await c.cmd(1, "MACHINE")
    if not isinstance(state, bytes):
        return  # This snapshot format is too large for one request.
    c.may_give_up(1)
    c.note("node 2 sends a snapshot in which a key's length is damaged")
    await two.send(
        Method.INSTALL_SNAPSHOT, term=TERM_OF_ANOTHER, leader=2, offset=0,
        last_included_index=100, last_included_term=TERM_OF_ANOTHER, done=True,
        data=state.replace(b"\7\0\0\0damaged", b"\7\0\1\0damaged"))
    await c.sleep(200)
    if c.alive(1) and any(act.kind == RESTORE for act in latest_life(c, 1)):
        _, rejected = await c.cmd(1, "CALLCOUNTS")
        c.check(not rejected, node=1,
                expected="restore returns BAD_BYTES if inner->restore does",
                observed="inner->restore failed, but restore returned OK",
                hint="Return the inner function's result for every chunk.",
                violates="restore-failed")


@_step("4a", "A leader makes one change at a time, and reports its outcome",
       ids=[1, 2, 4, 15], peers=[2, 15], spares=[4])
async def one_change(c: Cluster) -> None:
    """A change arrives while a write is pending, and a second one before the
    first is committed. The cluster then shrinks to one voter and grows again.
    Finally, the leader is deposed during a change, and gets further
    requests."""
    two, last = await led(c, 2, 15)
    hold(two, last)
    asyncio.ensure_future(c.cmd(1, "SET", "x", "2", timeout_s=50))
    await c.sleep(50)
    c.note("a SET waits, because no follower has stored it")
    first = Change(c, "REMOVE", 2)
    await first.waits("no other change is in progress, and no follower has "
                      "stored this one", ANSWERS)
    await Change(c, "REMOVE", 15).says("-BUSY", why="a change is in progress")
    two.most = last.most = None
    await first.says(b"OK")
    await Change(c, "REMOVE", 15).says(b"OK")
    await Change(c, "REMOVE", 1).says("-ERR", why="node 1 is the last voter")
    await Change(c, "ADD", 15).says(b"OK")
    found = await members(c, 1)
    c.check(found == [1, 15], expected="the voters are [1, 15]",
            observed=f"they are {found}", node=1)
    hold(last)
    lost = Change(c, "REMOVE", 1)
    await lost.waits("node 15 has not stored the change", ANSWERS)
    two.votes = last.votes = False
    await last.append(TERM_OF_ANOTHER, len(last.log), last.log[-1][0],
                      [(TERM_OF_ANOTHER, b"")])
    await lost.says("-LOST", why="node 1 was deposed")
    # The last two would change nothing.
    for words in ("ADD", 2), ("REMOVE", 15), ("ADD", 15), ("REMOVE", 2):
        await Change(c, *words).says("-MOVED or -CLUSTERDOWN",
                                     why="node 1 is not the leader")


@_step("4b", "An uncommitted write does not delay a change", peers=[2, 3])
async def change_after_write(c: Cluster) -> None:
    """The leader has committed entries of its term. A change arrives while
    a write is only in the leader's log."""
    two, three = await led(c, 2, 3)
    hold(two, three)
    write = asyncio.ensure_future(c.cmd(1, "SET", "x", "2", timeout_s=50))
    await c.sleep(50)
    removal = Change(c, "REMOVE", 3)
    await c.sleep(50)
    two.most = three.most = None
    await write
    await removal.says(b"OK", why="no other change can take effect",
                       hint="One committed entry of this term is enough.")


@_step("4c", "A new or deposed leader does not confirm the voters",
       ids=[1, 2, 3, 4], peers=[2, 3], spares=[4], seeds=2, advisory=True)
async def unsure_leader(c: Cluster) -> None:
    """Requests that change nothing arrive before the leader has committed an
    entry, and again just before it learns that it was deposed."""
    two, three = await follow(c, 2, 3)
    hold(two, three)
    await leads(c, two, three, limit_s=20)
    requests = ("ADD", 2), ("REMOVE", 4)
    for args in requests:
        await Change(c, *args).says(
            "-BUSY", why="node 1 has committed no entry of its term",
            hint="Apply the same conditions as for a real change.")
    two.most = three.most = None
    await leads_again(c)
    if not await fall_silent(c, two, three):
        return
    unchanged = Change(c, *requests[c.seed % 2])
    await c.sleep(20)
    await two.append(TERM_OF_ANOTHER)
    await unchanged.says("-MOVED or -CLUSTERDOWN", why="node 1 was deposed",
                         hint="Check the result of await_leadership.")


@_step("4c", "A request that changes nothing gets OK only if that is true",
       ids=[1, 2, 3, 4], peers=[2, 3], spares=[4])
async def nothing_to_change(c: Cluster) -> None:
    """A removal is repeated before it is committed, and while the followers
    are silent. Finally, a non-voter is removed from a cluster of one voter."""
    two, three = await led(c, 2, 3)
    await Change(c, "ADD", 3).says(b"OK")
    hold(two, three)
    first = Change(c, "REMOVE", 3)
    await first.waits("no follower has stored the change", ANSWERS)
    await Change(c, "REMOVE", 3).is_not_done()
    two.most = three.most = None
    await first.says(b"OK")
    if not await fall_silent(c, two, three):
        return
    again = [Change(c, "REMOVE", 3), Change(c, "ADD", 2)]
    for one in again:
        await one.waits("node 1 may have been deposed, and another leader may "
                        "have changed the voters", ANSWERS, 0.3)
    await two.release()
    await three.release()
    for one in again:
        await one.says(b"OK")
    for _ in range(2):
        await Change(c, "REMOVE", 2).says(b"OK")


@_step("6", "A new node counts as silent after several election timeouts",
       ids=[1, 2, 4], peers=[2, 4], spares=[4], advisory=True)
async def limits_of_silence(c: Cluster) -> None:
    """Node 4 lacks a write, and stops replying while it is being added."""
    _, four = await led(c, 2, 4, spares=[4])
    four.most = len(four.log)
    await c.cmd(1, "SET", "x", "2")
    addition = Change(c, "ADD", 4)
    await c.sleep(20)
    four.holding = True
    c.note("node 4 stops replying")
    timeout_s = c.config["election_max_ms"] / 1000
    with c.hint("Wait several times election_max_ms, but at most ten times."):
        await addition.waits("node 4 has been silent for less than twice "
                             "election_max_ms", ROUNDS, 1.6 * timeout_s)
        await addition.says("-SLOW", ROUNDS, "node 4 has been silent for over "
                            "ten times election_max_ms",
                            limit_s=math.ceil(11 * timeout_s))


@_step("6", "A leader gives up after ten slow rounds",
       ids=[1, 2, 4], peers=[2, 4], spares=[4])
async def limit_of_rounds(c: Cluster) -> None:
    """Node 4 stores one write per round, and always lacks the next one. Each
    round takes twice election_min_ms. The count may be off by two."""
    _, four = await led(c, 2, 4, spares=[4])
    four.most = len(four.log)
    await c.cmd(1, "SET", "x", "2")
    addition = Change(c, "ADD", 4)
    await c.sleep(c.config["election_min_ms"])
    rounds = 0
    while rounds < 12 and not addition.task.done():
        await c.cmd(1, "SET", "x", rounds)
        await c.sleep(c.config["election_min_ms"])
        four.most += 1
        rounds += 1
        await c.sleep(c.config["election_min_ms"])
    c.check(addition.task.done() and rounds >= 8, node=1,
            expected="MEMBER ADD 4 returns -SLOW after ten slow rounds",
            observed=f"it returned after {rounds}" if addition.task.done()
            else f"it still waits after {rounds}")
    await addition.says("-SLOW", ROUNDS, "every round was slow")
