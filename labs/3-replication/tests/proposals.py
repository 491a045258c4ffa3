"""Lab 3, part B: whose proposals are taken, and who waits for them."""

from __future__ import annotations

import asyncio

from conclave import RespError, follow, leads, test

from .words import KEEN, PROPOSE, READS, SOON_S, until_applied, until_led

MAX_COMMAND = 1048576 - 32 - 40 - 12  # MAX_COMMAND_BYTES


@test("Too many proposals at once are refused at once", part="B", points=1,
      peers=[2, 3], config=dict(KEEN, proposals_max=3),
      needs="commits", rule=PROPOSE,
      hint="PROPOSED_BUSY if proposals_max are waiting already.")
async def too_many_proposals(c):
    """Three may wait, and of four that come together three do, since nobody
    acknowledges. The fourth is not taken. Then all is well again."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    two.most = three.most = 1
    asked = [asyncio.ensure_future(c.log.propose(1, name))
             for name in (b"a", b"b", b"c", b"d")]
    await c.until(lambda: any(one.done() for one in asked), limit_s=SOON_S,
                  what="one of four commands is refused: three may wait")
    two.most = three.most = None
    made = await asyncio.gather(*asked)
    said = sorted(one.outcome for one in made)
    c.check(said == ["BUSY", "OK", "OK", "OK"],
            expected="one BUSY, and three are committed",
            observed=", ".join(one.text or one.outcome for one in made))
    made = await c.log.propose(1, b"e")
    c.check(made.ok, expected="none waits any more: the next one is taken",
            observed=f"node 1 answered {made.text or made.outcome}")
    c.log.check_applied()


@test("Who gives up, or has lost, waits no longer", part="B", points=1,
      peers=[2, 3], config=dict(KEEN, proposals_max=3), needs="commits",
      rule=PROPOSE,
      hint="However a wait ends (the current token may fire): from then on "
           "who waited is not counted any more, and stands in no list.")
async def leavers(c):
    """Three proposals may wait. While nobody stores anything three clients
    give up, and later three lose their leader; each time another comes after
    them. The same with the second of three who ask whether node 1 leads."""
    two, three = await follow(c, 2, 3)
    term = await until_led(c, two, three)
    await until_applied(c, 1, 1)
    for names, within_ms in ((b"abc", 50), (b"efg", None)):
        two.most = three.most = len(two.log)
        asked = [asyncio.ensure_future(
            c.log.propose(1, b"%c" % name, within_ms=within_ms))
            for name in names]
        if within_ms is None:
            await c.until(lambda: any((term, b"g") in msg["entries"]
                                      for msg in two.sent_since()),
                          what="'g' is sent to node 2", limit_s=SOON_S)
            two.term = term + 1
        made = await asyncio.gather(*asked)
        why = "their clients gave up after 50 ms" if within_ms else \
            f"node 2 is in term {two.term}"
        c.check(all(one.outcome == "LOST" for one in made),
                expected=f"three proposals are LOST: {why}",
                observed=", ".join(one.text or one.outcome for one in made))
        two.most = three.most = None
        if within_ms is None:
            await leads(c, two, three, above_term=term + 1)
        made = await c.log.propose(1, b"after " + names)
        c.check(made.ok, expected="the next one is committed: none waits any "
                f"more, since {why}", observed=f"node 1 answered {made.text}")
    two.holding = three.holding = True
    asked = [asyncio.ensure_future(c.log.confirm(1, within_ms=within_ms))
             for within_ms in (None, 20, None)]
    reply = await asked[1]
    await two.release()
    await three.release()
    c.check(reply == "LOST", rule=READS,
            expected="LOST: nobody has answered since CONFIRM was asked",
            observed=f"CONFIRM was answered {reply}")
    for reply in (await asked[0], await asked[2], await c.log.confirm(1)):
        c.check(reply == "OK", rule=READS,
                expected="OK for those who asked beside the client that gave "
                         "up, and for who asks now: both peers follow",
                observed=f"CONFIRM was answered {reply}")
    c.log.check_applied()


# In the simulated world only: the disk fails.
@test("A leader whose sync fails does not count itself", part="B", points=1,
      peers=[2, 3], config=KEEN, needs="commits", worlds=("sim",),
      rule="labs/3-replication/README.md, Task 7",
      behind=("own_disk_counts", "sync_fails"),
      hint="The own copy counts once a sync has returned OK.")
async def own_sync_fails(c):
    """Every sync of the leader fails from some moment on. Node 2 stores a
    command, node 3 is silent."""
    two, three = await follow(c, 2, 3)
    await until_led(c, two, three)
    await until_applied(c, 1, 1)
    await c.sleep(100)
    three.holding = True
    await c.disk.set(1, fail=1)
    c.may_give_up(1)
    made = await c.log.propose(1, b"a", within_ms=500)
    c.check(not made.ok, expected="'a' is not committed: one disk of three "
            "has it", observed="PROPOSE was answered OK", node=1)


@test("A command that fits into no AppendEntries is not taken", part="B",
      points=1, peers=[2, 3], config=KEEN, needs="commits", worlds=("sim",),
      rule=PROPOSE,
      hint="PROPOSED_TOO_LARGE: an entry that cannot be sent would stand in "
           "the way of all behind it.")
async def too_large_command(c):
    """A command of one byte too many, the largest, and a small one."""
    await until_led(c, *await follow(c, 2, 3))
    said = asyncio.ensure_future(c.cmd(1, "PROPOSE", bytes(MAX_COMMAND + 1)))
    await c.sleep(100)
    reply = said.result() if said.done() else "nothing"
    c.check(isinstance(reply, RespError) and reply.text.startswith("TOOLARGE"),
            expected=f"{MAX_COMMAND + 1} bytes are refused: TOOLARGE",
            observed=f"node 1 answered {reply}")
    for data in bytes(MAX_COMMAND), b"a":
        made = await c.log.propose(1, data)
        c.check(made.ok, expected=f"{len(data)} bytes are committed",
                observed=f"node 1 answered {made.text or made.outcome}")
