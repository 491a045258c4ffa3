"""Registers, part B: one coordinator, and the test in the places of the other
replicas. Node 1's own replica answers it, too, where nobody sees it.
"""

from __future__ import annotations

import asyncio
import itertools
from typing import Any

from conclave import coroutines, power_cut, test

from .messages import LOCAL_READ, LOCAL_WRITE
from .words import (ATOMIC, FAILED, LIMIT_MS, MAJORITY, NO_COPY,
                    REFUSED, REPLICA, TOLD, TRIES, UNIQUE, Asked, Cell,
                    Replica, Stamp, check_copy, one_differs, overtaken,
                    replicas, shown, stamp_of)


@test("A Set's counter is above all that a majority has told", part="B",
      points=1, nodes=3, peers=[2, 3], rule=UNIQUE,
      hint="Phase 1 asks what the newest stamp is; phase 2 writes with a higher "
           "counter.")
async def above_all(c):
    """The others have a value with counter 41, and then an empty one whose
    counter needs more than 32 bits. At last one of them has the very value
    that is to be set.
    Then a Set or a Get hangs in its second phase, while others write newer values."""
    seats = await replicas(c, 2, 3)
    for counter in (41, 5_000_000_000, 5_000_000_009):
        for one in seats:
            one.cells["x"] = Cell((counter, 7), b"old" * (counter % 2))
        if counter == 5_000_000_009:
            seats[0].cells["x"] = Cell((counter, 8), b"above %d" % counter)
        await Asked(c, "SET", "x", f"above {counter}").gives(b"OK")
        sent = [stamp_of(msg) for one in seats
                for msg in one.requests(LOCAL_WRITE)
                if msg["value"] == b"above %d" % counter]
        c.check(sent and min(sent)[0] > counter,
                expected=f"LocalWrite with a counter above {counter}",
                observed=f"stamps {sorted(set(sent))}" if sent else "none",
                node=1)
    for words in itertools.product(("SET", "GET"), repeat=2):
        await overtaken(c, seats, *words)


@test("Of four nodes three must have a value before its client hears of it",
      part="B", points=2, nodes=4, peers=[2, 3, 4],
      config={"store_sync_ms": 50}, rule=MAJORITY,
      hint="majority(node_count); the coordinator's own replica counts once, and "
           "as late as any: when its copy is durable.")
async def majority(c):
    """Two of the other three do not answer LocalWrite. One of them begins to;
    then the same is tried with LocalRead. As soon as the client has its answer,
    which needed node 1's own copy, node 1 loses its power. At last node 1 is given
    something newer while a Set goes on, and before a Get, and only its own disk takes
    its time."""
    two, three, four = await replicas(c, 2, 3, 4)
    for method, words, wanted in ((LOCAL_WRITE, ("SET", "x", "1"), b"OK"),
                                  (LOCAL_READ, ("GET", "x"), b"1")):
        three.holds.add(method)
        four.holds.add(method)
        asked = Asked(c, *words)
        await c.until(lambda: two.requests(method) or asked.is_answered,
                      what="node 2 is asked")
        await asked.waits(f"two of four nodes have answered {method.name} at "
                          "most")
        await three.release()
        await asked.gives(wanted)
        await power_cut(c, two, three, four)
        await check_copy(c, two, "x", two.cells["x"])
        four.held.clear()
        four.holds.clear()
    for writer, words, wanted in ((7, ("SET", "x", "2"), b"OK"),
                                  (8, ("GET", "x"), b"new")):
        newer = Cell((2**62, writer), b"new")
        four.holds = {LOCAL_READ, LOCAL_WRITE}
        if words[0] == "SET":
            three.holds = {LOCAL_READ}
            asked = Asked(c, *words)
            await c.until(lambda: three.held, what="node 3 is asked")
        else:
            two.cells["x"] = three.cells["x"] = newer
        await two.send_write("x", *newer.stamp, newer.value)
        await c.sleep(10)
        if words[0] == "SET":
            await three.release()
        else:
            asked = Asked(c, *words)
        await asked.gives(wanted)
        await power_cut(c, two, three, four)
        cell = await two.read("x")
        c.check(cell.stamp >= two.cells["x"].stamp, expected="node 1, without which no "
                "majority has it, is as new as node 2", observed=shown(cell), node=1)


@test("A Get returns the newest value, once a majority has it", part="B",
      points=3, nodes=5, peers=[2, 3, 4, 5], rule=ATOMIC,
      hint="The newest value may be on one node only, from a Set that goes on or "
           "has failed. The next Get may ask others.")
async def writes_back(c):
    """Node 2 alone has a newer value than nodes 1 and 3; nodes 4 and 5 are silent.
    Node 3 shows what it has, and is silent, too: two Gets wait. Then nodes 1 to 3 get a
    later value, another client asks, and node 1 alone is given something newer still.
    Then node 4 is there again. Then of nodes 1 to 3 one after the other has another
    copy than the two others: none, a long value, an empty one with a higher writer, the
    same value with a newer stamp."""
    two, three, four, five = await replicas(c, 2, 3, 4, 5)
    four.holds = five.holds = {LOCAL_READ, LOCAL_WRITE}
    three.holds = {LOCAL_WRITE}
    await two.write("x", 5, 6, b"old")
    two.cells["x"] = Cell((5, 7), b"new")
    three.cells["x"] = Cell((4, 9), b"old")
    asked = Asked(c, "GET", "x")
    await c.until(lambda: three.requests(LOCAL_READ), what="node 3 is asked")
    await c.sleep(20)
    await asyncio.gather(*(one.waits(
        "nodes 3 to 5 have not got the newest value yet, and without one of them no "
        "majority has") for one in (asked, Asked(c, "GET", "x"))))
    two.cells["x"] = three.cells["x"] = Cell((5, 8), b"later")
    await two.write("x", 5, 8, b"later")
    second = Asked(c, "GET", "x")
    await c.sleep(20)
    await two.write("x", 6, 7, b"newest")   # to node 1 alone
    await four.release()
    reply = await asked.reply()
    c.check(reply in (b"new", b"later")
            or reply == two.cells["x"].value == four.cells["x"].value,
            expected="'new' or 'later', or what nodes 1, 2 and 4 all have: a majority "
                     "is there",
            observed=repr(reply), node=1)
    reply = await second.reply()
    c.check(reply in (b"later", b"newest"), node=1, observed=repr(reply),
            expected="the last client gets 'later', which a majority had before it "
                     "asked, or 'newest'",
            hint="The first Get began before that, and its answer may be older.")
    await three.release()
    four.holds = {LOCAL_READ, LOCAL_WRITE}
    stamps = {stamp_of(msg) for one in (two, three, four, five)
              for msg in one.requests(LOCAL_WRITE)}
    c.check((5, 7) in stamps <= {(5, 7), (5, 8), (6, 7)}, expected="the value is "
            "written back with its own stamp, counter 5 and writer 7",
            observed=f"the stamps of LocalWrite are {sorted(stamps)}", node=1,
            hint="With a new stamp an old value would overtake a Set that has "
                 "come in between.")
    await one_differs(c, two, three, four, five)


@test("A Get whose answers agree writes nothing", part="B", points=1, nodes=3,
      peers=[2, 3],
      rule="labs/7-register/README.md, Task 5: a register at rest costs one "
           "phase",
      hint="If all of a majority have shown one stamp, a majority has it: the Get "
           "is done, and nothing of it goes on.")
async def quiet_read(c):
    """All three nodes have the same value; then there is a key that none of
    them knows."""
    two, three = await replicas(c, 2, 3)
    await two.write("x", 5, 7, b"1")
    two.cells["x"] = three.cells["x"] = Cell((5, 7), b"1")
    for key, wanted in (("x", b"1"), ("y", None)):
        before = [len(one.requests(LOCAL_WRITE, key)) for one in (two, three)]
        for _ in range(10):
            await Asked(c, "GET", key).gives(wanted)
        after = [len(one.requests(LOCAL_WRITE, key)) for one in (two, three)]
        c.check(before == after, expected="ten GETs send no LocalWrite",
                observed=f"they sent {sum(after) - sum(before)}", node=1)


@test("Who has not answered is asked again", part="B", points=2, nodes=3,
      peers=[2, 3], rule=TRIES,
      hint="A call that failed is no answer: its message was lost, or the node "
           "is being restarted. await_group_quorum takes it for a no. Bytes that do "
           "not decode are no answer, either.")
async def asks_again(c):
    """Node 3 is silent. Node 2 leaves a first request without an answer, refuses
    the second, fails at the third, and then does what it is asked; so it goes in
    each phase. To LocalRead it once answers with bytes that are no copy. (A
    machine that stands still may use up the coordinator's time: then it is asked
    three times.)"""
    two, three = await replicas(c, 2, 3)
    three.holds = {LOCAL_READ, LOCAL_WRITE}
    two.cells["y"] = Cell((5, 7), b"1")
    for words, wanted in ((("SET", "x", "1"), b"OK"), (("GET", "y"), b"1")):
        for _ in range(3):
            two.refusals = {LOCAL_READ: [None, REFUSED, FAILED, NO_COPY],
                            LOCAL_WRITE: [None, REFUSED, FAILED]}
            asked = Asked(c, *words)
            if await asked.reply() == wanted:
                break
        await asked.gives(wanted)
        have = two.cells.get(words[1], Cell())
        c.check(have.value == b"1", expected="node 2 has the value, since node 3 is "
                "silent and two of three are needed", observed=shown(have), node=1)


# What is not sent, and what a node has left to do, can be counted where nothing
# else happens: in the simulated world.

@test("After the answer nobody is asked any more", part="B", points=1, nodes=3,
      peers=[2, 3], worlds=("sim",), rule=TRIES,
      hint="The coroutine that asks a dead node must end with its phase: a "
           "token's scope does that. Else each SET leaves one behind, until "
           "there are MAX_COROUTINES.")
async def stops_asking(c):
    """Node 3 is silent. After ten SETs, and after thirty more, node 1 is left
    alone for ten seconds."""
    two, three = await replicas(c, 2, 3)
    three.holds = {LOCAL_READ, LOCAL_WRITE}
    at_rest = await coroutines(c, 1)
    for count in (10, 30):
        for number in range(count):
            await Asked(c, "SET", "x", str(number)).gives(b"OK")
        await c.sleep(50)
        before, left = len(three.asked_for), await coroutines(c, 1)
        c.check(left == at_rest, expected=f"{at_rest} coroutines, as before the first "
                "SET", observed=f"after {count} more SETs there are {left}", node=1)
        await c.sleep(10_000)
        c.check(len(three.asked_for) == before, expected="node 3 is not asked "
                "any more once the client has its answer", observed="it was "
                f"asked {len(three.asked_for) - before} times", node=1)


@test("Nodes that coordinate at once choose different stamps", part="B", points=2,
      ids=(1, 2, 5, 9, 11), worlds=("sim",), rule=UNIQUE, about="one_stamp",
      hint="All have seen the same stamp in their first phase, and each may live for "
           "the first or the thousandth time. What do their own stamps differ in?")
async def two_nodes_at_once(c):
    """Five nodes are asked to set one register. Messages take their time, so all have
    heard the same before any writes. Then all nodes have one value. It is tried again
    in later lives of node 1, up to its 65537th."""
    await c.link("*", "*", delay_ms=10)
    for life in (1, 2, 3, 11, 17, 101, 257, 1001, 65537):
        if life > 1:
            await live_on(c, 1, life)
        values = [f"{life}\0{node}".encode() for node in c.ids]
        replies = await asyncio.gather(*(c.cmd(node, "SET", "x", value)
                                         for node, value in zip(c.ids, values)))
        c.check(replies == [b"OK"] * 5, expected="all are answered by OK",
                observed=repr(replies))
        seen = [await c.cmd(node, "GET", "x") for node in (5, 1, 2)]
        c.check(seen in ([value] * 3 for value in values),
                expected="one of the values, whoever is asked", observed=repr(seen))


async def live_on(c, node: int, life: int) -> None:
    """The node is restarted, and this is its life of that number."""
    c.node(node).lives = life - 1
    await c.restart(node)


@test("Two Sets at one node at once have two stamps", part="B", points=2,
      nodes=3, peers=[2, 3], rule=UNIQUE,
      hint="Both have seen the same stamp in their first phase. What do their "
           "own stamps differ in?", about="one_stamp")
async def two_at_once(c):
    """The others keep quiet until twenty Sets have asked for their stamps: so
    all hear the same. Between two another register is set. Meanwhile node 1's
    replica is given something newer, which has to stay there."""
    seats = await replicas(c, 2, 3)
    for one in seats:
        one.cells["x"] = Cell((5, 7), b"old")
        one.holds = {LOCAL_READ, LOCAL_WRITE}
    asked = [Asked(c, "SET", key, str(number))
             for number, key in enumerate("xy" + 19 * "x")]
    await c.until(lambda: all(len(one.requests(LOCAL_READ)) >= 2
                              for one in seats), what="Sets ask for stamps")
    await seats[0].write("x", 900, 7, b"newer")
    for one in seats:
        await one.release()
    for one in asked:
        await one.gives(b"OK")
    values = {}
    for msg in seats[0].requests(LOCAL_WRITE) + seats[1].requests(LOCAL_WRITE):
        values.setdefault(stamp_of(msg), set()).add(msg["value"])
    c.check(values and all(len(one) == 1 for one in values.values()),
            expected="all values are sent to others, with different stamps",
            observed=f"{values}", node=1)
    cell = await seats[0].read("x")
    c.check(cell.stamp >= (900, 7), expected="node 1 has what it has "
            "confirmed, or something newer", observed=shown(cell),
            rule=REPLICA, node=1)


async def sent_with(c: Any, seat: Replica, value: str) -> Stamp:
    """A Set begins: the stamp that a seat is sent."""
    Asked(c, "SET", "x", value)
    return await c.until(
        lambda: next((stamp_of(msg) for msg in seat.requests(LOCAL_WRITE)
                      if msg["value"] == value.encode()), None),
        what=f"'{value}' is sent to node {seat.id}")


@test("A stamp is not used again after a restart", part="B", points=2, nodes=3,
      peers=[2, 3], config={"store_sync_ms": 2000}, worlds=("sim",),
      rule=UNIQUE,
      hint="The node remembers nothing of the Set that it had begun. What tells "
           "its lives apart? node_incarnation, or chance.", about="one_stamp")
async def after_restart(c):
    """Node 1 has sent a value to the others, and loses its power: nobody has
    confirmed the value, and its own disk was too slow. Restarted, it hears the
    same stamps as before, and sets other values; so in its second life, and in
    much later ones. (Slow disks are simulated.) The counter that it hears is
    above any clock."""
    seats = await replicas(c, 2, 3)
    for one in seats:
        one.cells["x"] = Cell((2**62, 7), b"old")
        one.holds = {LOCAL_WRITE}
    seen = []
    for life in (2, 257, 65537, 65538):
        for value in (f"{life} a", f"{life} b")[:1 + (life == 2)]:
            seen.append(await sent_with(c, seats[0], value))
        c.node(1).lives = life - 1
        await power_cut(c, *seats)
    c.check(len(set(seen)) == len(seen), observed=f"the stamps {seen}", node=1,
            expected=f"{len(seen)} values have {len(seen)} stamps")
    c.check(min(seen)[0] > 2**62, node=1, observed=f"the stamps {seen}",
            expected=f"their counters are above {2**62}, which all have told",
            hint="Clocks do not know what others have written: phase 1 asks them.")


@test("A client is told what is known", part="B", points=2, nodes=3,
      peers=[2, 3], worlds=("sim",), rule=TOLD,
      config={"store_sync_ms": LIMIT_MS + 500})
async def says_what_it_knows(c):
    """Nobody answers: CLUSTERDOWN. Nobody answers LocalWrite, not even node 1 itself,
    whose disk is slow: LOST, for a SET, and CLUSTERDOWN for a GET that has to write
    back. Then LocalRead is answered after four seconds: one more is left for
    LocalWrite. At last either phase takes three seconds, which is in time. (In the
    simulated world, where it costs nothing to wait.)"""
    two, three = await replicas(c, 2, 3)
    two.cells["x"] = Cell((5, 7), b"new")
    for held, words, wanted in (
            ({LOCAL_READ, LOCAL_WRITE}, ("SET", "x", "1"), "CLUSTERDOWN"),
            ({LOCAL_READ, LOCAL_WRITE}, ("GET", "x"), "CLUSTERDOWN"),
            ({LOCAL_WRITE}, ("SET", "x", "2"), "LOST"),
            ({LOCAL_WRITE}, ("GET", "x"), "CLUSTERDOWN")):
        # Node 3 shows nothing: else it depends on who answers first whether a majority
        # has the newest value already.
        two.holds, three.holds = held, {LOCAL_READ, LOCAL_WRITE}
        await Asked(c, *words).gives(wanted)
        if wanted == "LOST":    # whoever sets next, at once, has another stamp
            three.holds = held
            await Asked(c, "SET", "x", "next").gives(wanted)
        sent = len(two.asked_for)
        await c.sleep(1000)
        c.check(len(two.asked_for) == sent, expected="nothing goes on once the client "
                "has its answer", observed="node 2 is asked again", node=1, rule=TRIES)
    stamps = {stamp_of(msg) for msg in two.requests(LOCAL_WRITE)
              if msg["value"] == b"2"}
    c.check(len(stamps) == 1, expected="a Set sends its value with one stamp, however "
            "often it asks", observed=f"'2' was sent with {sorted(stamps)}", node=1,
            rule=ATOMIC, hint="Some replica may have the first one, and others have "
            "read it and written something newer since. With another stamp the value "
            "would take effect twice.")
    for words in (("SET", "x", "3"), ("GET", "x")):
        two.holds = three.holds = {LOCAL_READ, LOCAL_WRITE}
        two.held = []
        two.cells["x"] = Cell((2**61 + 9 * (words[0] == "GET"), 7), b"to be written back")
        asked = Asked(c, *words)
        await c.sleep(LIMIT_MS - 1000)
        await two.release()
        two.holds = {LOCAL_WRITE}
        await c.sleep(2000)
        c.check(asked.is_answered, expected=f"{asked.text} ends after "
                f"{LIMIT_MS} ms, whatever its two phases took", rule=TRIES,
                observed=f"it still waits after {LIMIT_MS + 1000} ms", node=1,
                hint="The second phase has what the first has left of the time.")
    for method in (LOCAL_READ, LOCAL_WRITE):
        for one in (two, three):    # any two copies differ
            one.cells[method.name] = Cell((one.id, 7), b"late")
            one.holds = {method}
        sets, gets = Asked(c, "SET", "y", "late"), Asked(c, "GET", method.name)
        await c.sleep(LIMIT_MS - 2000)
        for one in (two, three):
            await one.release()
        await sets.gives(b"OK")
        await gets.gives(b"late")
