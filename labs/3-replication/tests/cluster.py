"""Lab 3, part C: whole clusters that agree, and what breaks them."""

from __future__ import annotations

import asyncio

from conclave import BUDGET_MS, wait_out

from .causes import test
from .words import (BRISK, COMPLETE, LEADERS, PROPOSE, READS, SAME,
                    SOON_S, bytes_by_link, others)


@test("Three nodes apply the same commands",
      part="C", points=1, nodes=3, config=BRISK,
      rule=LEADERS + " 3", explains=("state", "state-machine-safety"))
async def agreement(c):
    """No faults are injected. Ten commands are proposed one after another. All
    nodes must apply them in the same order."""
    for number in range(10):
        await c.log.commit(b"command %d" % number, limit_s=SOON_S)
    await c.log.all_applied()


@test("Each large entry is sent to each follower once",
      part="C", points=1, ids=range(16),
      config=BRISK, needs="agreement", worlds=("sim",),
      rule="Raft paper, section 5.3 (nextIndex)")
async def large_entries(c):
    """The largest possible cluster commits ten commands of 20,000 bytes. This
    test runs only in the simulator, because on a busy machine calls time out
    and are correctly retried."""
    made = await c.log.commit(b"first")
    start = len(c.frames)
    total = 0
    for number in range(10):
        data = b"command %d " % number + bytes(20_000)
        total += len(data)
        await c.log.commit(data)
    await c.log.all_applied()
    for (frm, to), size in bytes_by_link(c, start).items():
        c.check(size <= 1.1 * total + 20_000,
                expected=f"about {total} bytes from node {made.node} to each "
                         "peer",
                observed=f"{size} bytes of AppendEntries from node {frm} to "
                         f"node {to}")


@test("Commits continue while a follower is down, and it catches up",
      part="C", points=1, nodes=3, config=BRISK, needs="agreement",
      rule=LEADERS + " 3")
async def follower_fails(c):
    """One follower is killed, and then the other. No command may commit as
    long as both followers are down, which is a minute in the simulator. Then
    both restart."""
    made = await c.log.commit(b"first")
    one, other = others(c, made.node)
    await c.kill(one)
    for number in range(3):
        await c.log.commit(b"one down %d" % number)
    await c.kill(other)
    alone = asyncio.ensure_future(
        c.log.propose(made.node, b"alone", BUDGET_MS / 1000))
    await wait_out(c, 400)
    c.check(not alone.done() or not alone.result().ok,
            expected="no command is committed while only one of three nodes is "
                     "up",
            observed=f"node {made.node} replied OK to the command 'alone' "
                     "without a majority",
            rule=COMPLETE, violates="commit-quorum")
    await c.start(one)
    await c.log.commit(b"one back")
    await c.start(other)
    await c.log.commit(b"both back")
    await alone
    await c.log.all_applied()


@test("Committed entries survive a leader crash", part="C", points=2, nodes=3,
      config=BRISK, needs="agreement", rule=COMPLETE, fault="crash")
async def leader_fails(c):
    """Twice, the leader is killed right after it replies to a command. It then
    restarts with the same data directory."""
    for number in range(2):
        made = await c.log.commit(b"before %d" % number)
        await c.kill(made.node)
        await c.log.commit(b"after %d" % number)
        await c.start(made.node)
    await c.log.commit(b"last")
    await c.log.all_applied()


@test("A partitioned follower catches up",
      part="C", points=1, nodes=3, config=BRISK,
      needs="agreement", rule=LEADERS + " 3")
async def reconnection(c):
    """A follower is isolated and loses elections. Meanwhile, the other nodes
    commit commands. The follower rejoins with a high term, and all nodes must
    agree again."""
    made = await c.log.commit(b"first")
    lonely = c.rng.choice(others(c, made.node))
    await c.isolate(lonely)
    for number in range(4):
        await c.log.commit(b"without %d" % number, among=others(c, lonely))
    await c.sleep(2 * c.config["election_max_ms"])
    await c.heal()
    for number in range(3):
        await c.log.commit(b"together %d" % number)
    await c.log.all_applied()


@test("A leader without a majority commits nothing", part="C", points=1,
      nodes=5, config=BRISK, needs="agreement", rule=COMPLETE)
async def stale_leader(c):
    """The leader and one follower are partitioned from the rest, with commands
    that they cannot commit. The others elect a leader and commit. After the
    partition heals, the old leader's proposals must not return OK, and the
    majority's commands must remain."""
    made = await c.log.commit(b"first")
    old = made.node
    with_old = c.rng.choice(others(c, old))
    rest = others(c, old, with_old)
    await c.partition([old, with_old], rest)
    lost = [asyncio.ensure_future(c.log.propose(old, b"stale %d" % number))
            for number in range(5)]
    for number in range(5):
        await c.log.commit(b"good %d" % number, among=rest)
    await c.heal()
    for one in await asyncio.gather(*lost):
        c.check(not one.ok,
                expected=f"PROPOSE {one.shown} does not return OK, because it "
                         "reached only two of five nodes and was overwritten",
                observed=f"node {old} replied OK with index {one.index}, term "
                         f"{one.term}",
                rule=PROPOSE, violates="seen-commit")
    await c.log.commit(b"last")
    await c.log.all_applied()


@test("Concurrent commands are applied once each, in the same order", part="C",
      points=1, nodes=3, config=BRISK, needs="agreement", rule=SAME,
      explains=("applied-once", "invented"))
async def concurrent(c):
    """Twenty clients propose concurrently, in three rounds. Then five
    clients propose commands with the same bytes."""
    for turn in range(3):
        made = await c.log.commit(b"turn %d" % turn)
        asked = [c.log.propose(made.node, b"%d of turn %d" % (number, turn))
                 for number in range(20)]
        done = await asyncio.gather(*asked)
        places = [one.index for one in done if one.ok]
        c.check(len(places) == len(set(places)),
                expected="every command gets a different index",
                observed="two commands returned the same index")
    await c.log.all_applied()
    # c.log tells commands apart by their bytes, so it cannot send these.
    replies = await asyncio.gather(*(c.cmd(made.node, "PROPOSE", b"add 1")
                                     for _ in range(5)))
    places = sorted(reply[0] for reply in replies if isinstance(reply, list))
    c.check(len(places) == len(set(places)), node=made.node,
            expected="each client's command 'add 1' gets its own entry",
            observed=f"the commands returned the indexes {places}",
            hint="Equal bytes do not show that a command is a retry.",
            violates="seen-commit")


@test("Nodes agree with a slow state machine and a leader crash",
      part="C", points=1, nodes=3,
      config=dict(BRISK, apply_ms=15), needs="agreement", rule=SAME)
async def slow_machines(c):
    """Applying an entry takes 15 ms. The leader is killed while commands are
    being applied. After its restart, that node applies the log again from the
    first entry."""
    made = await c.log.commit(b"first")
    asked = [asyncio.ensure_future(c.log.propose(made.node,
                                                 b"before %d" % number))
             for number in range(12)]
    await asked[2]
    await c.kill(made.node)
    await asyncio.gather(*asked)
    await c.log.commit(b"between")
    await c.start(made.node)
    found = await c.log.commit(b"after")
    await asyncio.gather(*(c.log.propose(found.node, b"more %d" % number)
                           for number in range(6)))
    await c.log.all_applied()


@test("Commands commit when a sync outlasts the RPC timeout", part="C",
      points=1, nodes=3, config=BRISK, worlds=("sim",),
      needs="agreement", rule=LEADERS + " 3")
async def slow_disks(c):
    """After a leader is elected, a sync takes 90 ms, but calls time out after
    40 ms. Six commands are proposed concurrently, in three rounds. A round may
    fail completely only if the leader changes."""
    async def set_sync_ms(sync_ms: int) -> None:
        for node in c.ids:
            await c.disk.set(node, sync_us=1000 * sync_ms)

    # Disks are fast whenever an election may be needed: a candidate that asks
    # each peer once, as lab 2 allows, cannot win while votes outlast its calls.
    good = turn = lost_term = 0
    while good < 3:
        c.check(turn < 20, expected="a leader commits while the disks are slow",
                observed="the leader changed in almost every one of 20 rounds",
                hint="Check that the leader keeps sending heartbeats during a "
                     "sync, and that followers restart their timers before "
                     "they wait for the disk.")
        made = await c.log.commit(b"turn %d" % turn)
        c.check(made.term > lost_term, expected="commands are committed",
                observed="none of six commands was committed, although node "
                         f"{made.node} remained leader of term {made.term}",
                hint="A handler's waits are cancelled at its caller's "
                     "deadline, but the sync must still finish. In "
                     "await_durable, wait under no token (co_use(NULL)).")
        await set_sync_ms(90)
        done = await asyncio.gather(*(
            c.log.propose(made.node, b"%d of turn %d" % (number, turn))
            for number in range(6)))
        await set_sync_ms(0)
        if any(one.ok for one in done):
            good += 1
        else:
            lost_term = made.term
        turn += 1
    await c.log.all_applied()


LONG = {1: [1, 1] + [2] * 50, 2: [1, 1] + [3] * 50, 3: [1, 1] + [4] * 50}
# The leader of term 4 needed two voters without the entries of terms 2 and 3.
_LONG_OF_FIVE = {**LONG, 4: LONG[3], 5: LONG[3]}


@test("Three logs that diverge by fifty entries converge", part="C", points=2,
      nodes=5, config=BRISK, logs=_LONG_OF_FIVE, needs="agreement",
      rule="Log Matching (Raft paper, Figure 3 and section 5.3)")
async def diverged_logs(c):
    """After two common entries, nodes 1 and 2 and the other three nodes have
    fifty entries of three different terms."""
    await c.log.commit(b"first", limit_s=SOON_S)
    await c.log.all_applied()
    c.check(len(c.log.applied(1)) >= 53, 
            expected="node 1 applies 52 old entries, followed by new ones",
            observed=f"node 1 has applied {len(c.log.applied(1))} entries")


@test("An isolated leader is not confirmed", part="C", points=1, ids=[0, 7, 15],
      config=BRISK, needs="agreement", rule=READS)
async def cut_off_unconfirmed(c):
    """The leader is isolated and does not notice. The others elect a new leader
    and commit a command. Then they are down, for a minute in the simulator. After
    they return, a leader must be confirmed. The node ids have gaps."""
    async def is_a_leader_confirmed() -> bool:
        return "OK" in [await c.log.confirm(node) for node in c.ids]

    made = await c.log.commit(b"first")
    await c.isolate(made.node)
    asked = asyncio.ensure_future(c.log.confirm(made.node, BUDGET_MS / 1000))
    found = await c.log.commit(b"second", among=others(c, made.node))
    late = asyncio.ensure_future(c.log.confirm(made.node, BUDGET_MS / 1000))
    await c.power_cut(*others(c, made.node))
    await wait_out(c, 200)
    for one in (asked, late):
        c.check(not one.done() or one.result() != "OK",
                expected=f"node {made.node} does not confirm its leadership, "
                         f"because node {found.node} has since become leader "
                         "and committed a command",
                observed="CONFIRM returned OK", violates="confirmed")
    await c.start()
    await c.heal()
    for one in (asked, late):
        reply = await one
        c.check(reply != "OK", expected="CONFIRM returns LOST, because another "
                                        "node has since become leader",
                observed="the CONFIRM that was sent during the partition "
                         f"returned {reply}",
                violates="confirmed")
    await c.log.all_applied()
    await c.until(is_a_leader_confirmed, what="CONFIRM returns OK at the leader")
