"""Hunts for logs and disks, which convict every wrong node that students are
given. Nobody is handed these."""

import asyncio

from conclave import (BRISK, CALM, SLOW, changed, follow, hunt, leads,
                      power_cut, sit, try_start)

SLOW_DISK_US = 100_000


def entries(term, *names):
    """Entries of a term."""
    return [(term, name.encode()) for name in names]


@hunt(peers=[2, 3], config=CALM, logs={1: [1, 1, 1]})
async def other_entry_at_prev(c):
    """Its entry 3 is of term 1, the leader's of term 2."""
    two, _ = await sit(c, 2, 3)
    c.check(not await two.has(2, 3, 2), "no match at entry 3", "a match")


@hunt(peers=[2, 3], config=CALM)
async def late_copy(c):
    """The first request comes once more, when its successors are stored."""
    two, _ = await sit(c, 2, 3)
    await two.give(2, entries=entries(2, "a"))
    await two.give(2, 1, 2, entries(2, "b", "c"))
    await two.append(2, entries=entries(2, "a"))
    c.check(await two.has(2, 3, 2), "entries 2 and 3 are kept",
            "they were removed")


@hunt(peers=[2, 3], config=CALM)
async def old_leader(c):
    """Node 3 leads in term 5, and node 2 still believes in term 4."""
    two, three = await sit(c, 2, 3)
    await three.give(5, entries=entries(5, "new"))
    msg = await two.append(4, entries=entries(4, "old"))
    c.check(not msg["success"], "the leader of term 4 is refused",
            "it is accepted")


@hunt(peers=[2, 3], config=CALM, logs={1: [1]})
async def another_leaders_entry(c):
    """What node 3 has at entry 1 replaces what is there."""
    _, three = await sit(c, 2, 3)
    await three.give(3, entries=entries(3, "x"))
    c.check(await three.has(3, 1, 3), "entry 1 now has term 3",
            "it still has term 1")


@hunt(peers=[2, 3], config=CALM)
async def vote_is_kept(c):
    """A loss of power between two candidates of a term."""
    two, three = await sit(c, 2, 3)
    first = await two.ask_vote(5)
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    second = await three.ask_vote(5)
    c.check(not (first["granted"] and second["granted"]), "one vote", "two")


@hunt(peers=[2, 3], config=CALM, logs={1: [1, 1, 1]})
async def commit_beyond_match(c):
    """The new leader has committed three entries; only the first is known to
    be the same here."""
    two, _ = await sit(c, 2, 3)
    await two.append(2, 1, 1, commit=3)
    await c.sleep(1000)
    c.check(len(c.log.applied(1)) <= 1, "only entry 1 is applied",
            f"{len(c.log.applied(1))} entries are")


@hunt(peers=[2, 3], config=CALM)
async def acknowledged(c):
    """The disk is slow, and power fails when the answer is there."""
    two, _ = await sit(c, 2, 3)
    await c.disk.set(1, sync_us=SLOW_DISK_US)
    await two.give(2, entries=entries(2, "a"))
    await c.restart(1)
    two, _ = await sit(c, 2, 3)
    c.check(await two.has(2, 1, 2), "the acknowledged entry 1 is kept",
            "it was lost")


@hunt(peers=[2, 3], config=CALM)
async def acknowledged_by_heartbeat(c):
    """The same, but it is a heartbeat behind the entry that is answered."""
    two, _ = await sit(c, 2, 3)
    await c.disk.set(1, sync_us=SLOW_DISK_US)
    await two.send_append(2, entries=entries(2, "a"))
    msg = await two.append(2, 1, 2)
    await c.restart(1)
    two, _ = await sit(c, 2, 3)
    c.check(not msg["success"] or await two.has(2, 1, 2),
            "the matched entry 1 is kept", "it was lost")


@hunt(peers=[2, 3], config=CALM)
async def repeated_request(c):
    """The request comes twice; the second one is answered."""
    two, _ = await sit(c, 2, 3)
    await c.disk.set(1, sync_us=SLOW_DISK_US)
    await two.send_append(2, entries=entries(2, "a"))
    msg = await two.append(2, entries=entries(2, "a"))
    await c.restart(1)
    two, _ = await sit(c, 2, 3)
    c.check(msg["match_index"] < 1 or await two.has(2, 1, 2),
            "the acknowledged entry 1 is kept", "it was lost")


@hunt(peers=[2, 3], config=CALM)
async def replaced_tail(c):
    """Three entries give way to one, and power fails."""
    two, three = await sit(c, 2, 3)
    await two.give(2, entries=entries(2, "a", "b", "c"))
    await three.give(3, 1, 2, entries(3, "x"))
    await c.restart(1)
    two, three = await sit(c, 2, 3)
    c.check(await three.has(3, 2, 3) and not await three.has(3, 3, 2),
            "the log ends with entry 2 of term 3", "a different log")


@hunt(ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=SLOW)
async def minority(c):
    """Of five nodes two have the command."""
    seats = await follow(c, 2, 3, 4, 5)
    await leads(c, *seats)
    for one in seats[1:]:
        one.holding = True
    asked = asyncio.ensure_future(c.log.propose(1, b"x"))
    await c.sleep(900)
    c.check(not asked.done(), "two of five nodes cannot commit",
            "the command is answered")


@hunt(peers=[2, 3], config=SLOW)
async def half_stored(c):
    """Node 2 stores one of two commands that come together, node 3 none."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three)
    three.holding = True
    two.most = len(two.log) + 1
    asked = [asyncio.ensure_future(c.log.propose(1, name))
             for name in (b"x", b"y")]
    await c.sleep(900)
    c.check(sum(one.done() for one in asked) < 2,
            "one of the two is on a majority", "both are answered")


@hunt(peers=[2, 3], config=SLOW)
async def leaders_disk(c):
    """Node 2 has the command, and power fails at the leader as soon as it
    says that it is committed."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three)
    three.holding = True
    await c.disk.set(1, sync_us=SLOW_DISK_US)
    made = await c.log.propose(1, b"x")
    await power_cut(c, two, three)
    c.check(await two.has(made.term + 1, made.index, made.term),
            "the leader is one of the two that have it", "it has lost it")


@hunt(ids=[1, 2, 3, 4, 5], peers=[2, 3, 4, 5], config=SLOW)
async def figure_8(c):
    """An old entry comes to be on three of five, and no entry of the new term
    with it."""
    seats = two, three, four, five = await follow(c, 2, 3, 4, 5)
    term = await leads(c, *seats)
    await c.log.propose(1, b"a")
    for one in (three, four, five):
        one.most = len(one.log)
    asked = asyncio.ensure_future(c.log.propose(1, b"x"))
    await c.until(lambda: two.index_of(b"x"))
    index = two.most = two.index_of(b"x")
    for one in seats:
        one.votes = False
    await five.append(term + 1)   # node 5 leads for a moment
    await asked
    for one in (two, three, four):
        one.votes = True
    three.most = index
    await leads(c, two, three, four, above_term=term + 1, limit_s=60)
    await c.until(lambda: three.index_of(b"x"))
    await c.sleep(3000)
    told = max(one.told_commit() for one in seats)
    c.check(told < index, f"entry {index} may still be replaced",
            f"commit index {told}")


def check_kept(c):
    """What was acknowledged is applied in the present life, and nothing that
    nobody has proposed."""
    held = {act.head for act in c.log.applied(1) if act.size}
    known = {one.data[:64] for one in c.log.proposals}
    promised = {one.data[:64] for one in c.log.proposals if one.ok}
    c.check(promised <= held, "every acknowledged command is applied",
            f"{sorted(promised - held)[:3]} is gone")
    c.check(held <= known, "only proposed commands are applied",
            f"{sorted(held - known)[:3]} was never proposed")


@hunt(nodes=1, config=BRISK)
async def bad_sync(c):
    """A sync fails. What is acknowledged all the same has to be there."""
    await c.log.commit(b"a")
    c.may_give_up(1)
    await c.disk.set(1, fail_at=1)
    await asyncio.wait({asyncio.ensure_future(c.log.propose(1, b"b"))},
                       timeout=3)
    await c.restart(1)
    await c.log.commit(b"c")
    check_kept(c)


@hunt(nodes=1, config=BRISK)
async def torn_write(c):
    """The last write is cut off in its middle."""
    for size in (40, 80, 120, 200, 400):
        await c.log.commit(b"before %d" % size)
        await c.disk.set(1, torn_at=size)
        await c.crash_at(1, "sync", 1)
        await asyncio.wait({asyncio.ensure_future(c.log.propose(
            1, b"x%d" % size * 100))}, timeout=3)
        await c.restart(1)
        await c.log.commit(b"after %d" % size)
        check_kept(c)


@hunt(nodes=1, config=BRISK)
async def flipped_bit(c):
    """A bit flips in a record that has others behind it."""
    await c.log.commit(b"a")
    before = await c.disk.image(1)
    await c.log.commit(b"b" * 100)
    region = max(changed(before, await c.disk.image(1)),
                 key=lambda one: one.end - one.start)
    for name in (b"c", b"d", b"e"):
        await c.log.commit(name)
    await c.power_cut(1)
    await c.disk.flip(1, region.name, (region.start + region.end) // 2, 3)
    if not await try_start(c, 1):
        await c.log.commit(b"f")
        check_kept(c)
