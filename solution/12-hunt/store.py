"""Hunts for the store, which convict every wrong node that students are given.
Nobody is handed these."""

import asyncio

from conclave import (BRISK, SLOW, RespError, encode_command, follow, hunt,
                      leads)


@hunt(nodes=1, config=BRISK)
async def old_version(c):
    """CAS with a version that is not the latest."""
    kv = c.kv.client()
    await kv.set("x", "a")
    _, version = await kv.getm("x")
    await kv.set("x", "b")
    reply = await kv.cas("x", version, "c")
    c.check(isinstance(reply, RespError), "an old version is refused",
            f"the answer is {reply}")


@hunt(nodes=1, config=BRISK)
async def set_stays(c):
    """A SET without an expiry takes the old one away."""
    kv = c.kv.client()
    await kv.run("SET", "x", "a", "PX", 500)
    await kv.set("x", "b")
    await c.sleep(2000)
    await kv.set("y", "1")
    value = await kv.get("x")
    c.check(value == b"b", "x stays", f"x is {value}")


@hunt(nodes=1, config=BRISK)
async def versions_never_come_back(c):
    """A key is deleted and made again."""
    kv = c.kv.client()
    await kv.set("x", "a")
    _, first = await kv.getm("x")
    await kv.delete("x")
    await kv.set("x", "a")
    _, second = await kv.getm("x")
    c.check(second >= first + 2, "three writes, three versions",
            f"{first}, then {second}")


@hunt(nodes=1, config=BRISK)
async def rest_is_done(c):
    """A transaction's second command is refused; the third is done."""
    client = await c.client(1)
    await c.kv.client().set("s", "word")
    reply = None
    for words in (["MULTI"], ["SET", "x", "1"], ["INCRBY", "s", "1"],
                  ["SET", "y", "1"], ["EXEC"]):
        reply = await client.cmd(*words)
    c.check(await c.kv.client().get("y") == b"1", "y is set", f"{reply}")


@hunt(nodes=3, config=BRISK)
async def read_after_write(c):
    """Whoever answers a read has the latest value."""
    kv = c.kv.client()
    for turn in range(40):
        await kv.set("x", str(turn))
        for node in c.ids:
            reply = await c.cmd(node, "GET", "x")
            c.check(isinstance(reply, RespError)
                    or reply == str(turn).encode(),
                    f"{turn}", f"node {node} says {reply}")


@hunt(nodes=3, config=BRISK)
async def done_once(c):
    """One request of a session, sent twice; a snapshot and a loss of power,
    and once more."""
    kv = c.kv.client()
    session = await kv.run("SESSION")
    first = await kv.run("REQ", session, 1, "INCRBY", "n", 1)
    await kv.run("REQ", session, 1, "INCRBY", "n", 1)
    for node in c.ids:
        await c.cmd(node, "SNAPSHOT")
    await c.power_cut()
    await c.start()
    again = await kv.run("REQ", session, 1, "INCRBY", "n", 1)
    value = await kv.get("n")
    c.check(value == b"1" and again == first,
            "n is 1, and the answer the same", f"n is {value}, {again}")


@hunt(nodes=3, config=BRISK)
async def old_leader(c):
    """The leader is cut off; the others write; it is asked."""
    kv = c.kv.client()
    await kv.set("x", "old")
    old = kv.found
    await c.isolate(old)
    await c.kv.client([one for one in c.ids if one != old]).set("x", "new")
    ask = asyncio.ensure_future(c.cmd(old, "GET", "x", timeout_s=60))
    await c.sleep(500)
    await c.heal()
    reply = await ask
    c.check(reply != b"old", "the new value, or a refusal", "the old value")


@hunt(peers=[2, 3], config=SLOW)
async def two_copies_in_the_log(c):
    """A request comes again before its first copy is committed."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three)
    kv = c.kv.client()
    session = await kv.run("SESSION")
    two.holding = three.holding = True
    both = [asyncio.ensure_future(
        c.cmd(1, "REQ", session, 1, "INCRBY", "n", 1)) for _ in range(2)]
    await c.sleep(200)
    await two.release()
    await three.release()
    await asyncio.gather(*both)
    value = await kv.get("n")
    c.check(value == b"1", "n is 1", f"n is {value}")


@hunt(peers=[2, 3], config=SLOW)
async def deposed_with_a_write(c):
    """A follower has the write; then another leads. Was it done?"""
    two, three = await follow(c, 2, 3)
    term = await leads(c, two, three)
    await c.kv.client().set("x", "1")
    two.holding = three.holding = True
    ask = asyncio.ensure_future(c.cmd(1, "INCRBY", "n", 1))
    await c.sleep(200)
    await two.append(term + 1, prev=len(two.log), prev_term=two.log[-1][0],
                     entries=[(term + 1, b"")])
    reply = await ask
    c.check(not str(reply).startswith("MOVED"),
            "nobody knows whether it is done: node 2 may have it", f"{reply}")


@hunt(peers=[2, 3], config=SLOW)
async def two_reads_one_moment(c):
    """x and y are written together and read together."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three)
    reader, writer = await c.client(1), await c.client(1)
    await c.kv.client().set("x", "0")
    await c.kv.client().set("y", "0")
    for turn in range(1, 6):
        two.holding = three.holding = True
        await reader.send(encode_command("GET", "x")
                          + encode_command("GET", "y"))
        await c.sleep(100)
        await writer.send(encode_command("MSET", "x", turn, "y", turn))
        await c.sleep(100)
        await two.release()
        await three.release()
        seen = [await reader.reply(), await reader.reply()]
        await writer.reply()
        c.check(seen[0] == seen[1], "x and y are equal", f"{seen}")


@hunt(nodes=3, config=BRISK)
async def gone_is_gone(c):
    """A key has expired, and was seen to; then the power fails."""
    kv = c.kv.client()
    await kv.run("SET", "x", "a", "PX", 500)
    await c.sleep(2000)
    before = await kv.get("x")
    await c.power_cut()
    await c.start()
    after = await kv.get("x")
    c.check(before is None and after is None, "x is gone for good",
            f"{before}, then {after}")
