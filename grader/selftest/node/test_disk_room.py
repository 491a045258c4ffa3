"""A store whose disks fill up (handout/runtime/disk_room.h): reads go on, nobody
ends, and writes go on where there is room."""

import unittest

from conclave import Method, RespError, test
from sim_world import holds

ROOMY = {"heartbeat_ms": 50, "election_min_ms": 250, "election_max_ms": 500,
         "rpc_timeout_ms": 40, "pre_vote": 1, "min_room_mb": 1,
         "segment_bytes": 65536}
LOW = 500_000             # bytes: less than it should be
ENOUGH = 1 << 30


@test("Nearly full disks block writes but not reads", points=1, nodes=3,
      config=ROOMY)
async def fills_up(c):
    """When the leader's disk is nearly full, another node takes over and
    writes continue. When all disks are nearly full, only reads succeed. Writes
    resume when space is freed."""
    kv = c.kv.client()
    await kv.run("SET", "a", "1")
    first = kv.found
    await c.disk.set(first, room=LOW)
    await c.sleep(5_000)
    await kv.run("SET", "a", "2")
    c.check(kv.found != first, expected="a node with free space leads",
            observed=f"node {first} leads")

    for node in c.ids:
        await c.disk.set(node, room=LOW)
    await c.sleep(10_000)
    value = await kv.run("GET", "a")
    c.check(value == b"2", expected="2", observed=repr(value))
    answer = await c.cmd(kv.found, "SET", "a", "3")
    c.check(isinstance(answer, RespError) and "MISCONF" in str(answer),
            expected="MISCONF", observed=repr(answer))

    for node in c.ids:
        await c.disk.set(node, full=ENOUGH)
    await c.sleep(2_000)
    await kv.run("SET", "a", "4")


async def check_term_stays(c, node):
    term = (await c.status(node))["term"]
    await c.sleep(10_000)
    later = (await c.status(node))["term"]
    c.check(later == term, expected=f"term {term}", observed=f"term {later}")


@test("A leader that was elected without space gives way", points=1, nodes=3,
      config=ROOMY)
async def elected_full(c):
    """All disks are nearly full when the leader restarts. The next leader
    stays until another node has space."""
    kv = c.kv.client()
    await kv.run("SET", "a", "1")
    for node in c.ids:
        await c.disk.set(node, room=LOW)
    await c.sleep(3_000)
    await c.kill(kv.found)
    await c.restart(kv.found)
    await c.sleep(3_000)
    await kv.run("GET", "a")
    await check_term_stays(c, kv.found)

    roomy = next(node for node in c.ids if node != kv.found)
    await c.disk.set(roomy, full=ENOUGH)
    await c.sleep(5_000)
    said = await c.cmd(roomy, "SET", "a", "2")
    c.check(not isinstance(said, RespError), expected="OK",
            observed=repr(said))


@test("A full leader waits until its successor has caught up", points=1,
      nodes=3, config=ROOMY)
async def successor_lags(c):
    """The only node with space receives no entries, so it cannot win an
    election. It takes over once it has them."""
    kv = c.kv.client()
    await kv.run("SET", "a", "1")
    roomy = next(node for node in c.ids if node != kv.found)
    others = [node for node in c.ids if node != roomy]
    for node in others:
        await c.link(node, roomy, withheld=int(Method.APPEND_ENTRIES))
    await kv.run("SET", "a", "2")
    for node in others:
        await c.disk.set(node, room=LOW)
    await check_term_stays(c, kv.found)

    await c.heal()
    await c.sleep(5_000)
    said = await c.cmd(roomy, "SET", "a", "3")
    c.check(not isinstance(said, RespError), expected="OK",
            observed=repr(said))


@test("Freeing a shared disk deposes no leader", points=1, nodes=3,
      config=ROOMY)
async def freed_together(c):
    """All disks get space at once, at several phases of the leader's checks."""
    await c.wait_for_leader()
    for pause_ms in 2_200, 2_500, 2_800:
        for node in c.ids:
            await c.disk.set(node, room=LOW)
        await c.sleep(pause_ms)
        leader, term = await c.wait_for_leader()
        for node in c.ids:
            await c.disk.set(node, full=ENOUGH)
        await c.sleep(2_000)
        later = (await c.status(leader))["term"]
        c.check(later == term, expected=f"term {term}",
                observed=f"term {later}")


@test("A follower waits for free disk space", points=1, nodes=3, config=ROOMY)
async def is_waited_for(c):
    """A follower's disk is full while the other nodes commit writes. The
    follower catches up when space is freed."""
    kv = c.kv.client()
    await kv.run("SET", "a", "0")
    late = next(node for node in c.ids if node != kv.found)
    await c.disk.set(late, room=0)
    for number in range(100):
        await kv.run("SET", f"key {number}", "v" * 5_000)
    await c.disk.set(late, full=ENOUGH)
    end = (await c.status(kv.found))["applied"]
    while (await c.status(late))["applied"] < end:
        await c.sleep(100)


@test("Clients get errors while most disks are full", points=1, nodes=3, config=ROOMY)
async def are_full(c):
    """First the followers' disks fill up completely, and later all disks. Each
    time, no node can lead and clients get errors until space is freed."""
    kv = c.kv.client()
    await kv.run("SET", "a", "1")
    for full in ([node for node in c.ids if node != kv.found], c.ids):
        for node in full:
            await c.disk.set(node, room=0)
        said = b"OK"
        while not isinstance(said, RespError):
            said = await c.cmd(kv.found, "SET", "b", "v" * 5_000)
        await c.sleep(5_000)
        for words in (["GET", "a"], ["SET", "b", ""]):
            said = await c.cmd(kv.found, *words)
            c.check(isinstance(said, RespError), expected="an error",
                    observed=repr(said))
        for node in full:
            await c.disk.set(node, full=ENOUGH)
        await c.sleep(3_000)
        await kv.run("SET", "a", "1")


@test("A leader that commits nothing does not blame disks", points=1, nodes=3,
      config=ROOMY)
async def is_stalled(c):
    """The leader's entries are dropped, but its PreVotes are answered. Once it
    commits again, it accepts writes at once."""
    kv = c.kv.client()
    await kv.run("SET", "a", "1")
    for node in set(c.ids) - {kv.found}:
        await c.link(kv.found, node, withheld=int(Method.APPEND_ENTRIES))
        for other in set(c.ids) - {kv.found, node}:
            await c.link(node, other, cut=1)
    await c.cmd(kv.found, "SET", "a", "2")
    said = await c.cmd(kv.found, "SET", "a", "3")
    c.check("committed nothing" in str(said) and "disk" not in str(said),
            expected="the observed cause", observed=repr(said))

    stuck = (await c.status(kv.found))["commit"]
    await c.heal()
    while (await c.status(kv.found))["commit"] == stuck:
        await c.sleep(1)
    said = await c.cmd(kv.found, "SET", "a", "4")
    c.check(not isinstance(said, RespError), expected="OK",
            observed=repr(said))


class DiskRoom(unittest.TestCase):
    def test_holds_in_the_simulated_world(self):
        for function in (fills_up, elected_full, successor_lags,
                         freed_together,
                         is_waited_for, are_full, is_stalled):
            holds(self, "kv", function, range(1, 6))
