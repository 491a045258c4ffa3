"""Lab 5, part B: many commands on one connection, and bad ones."""

from __future__ import annotations

import asyncio
import itertools

from conclave import (Cluster, backlogs, describe, describe_reply,
                      encode_command, follow, leads, test)

from . import _harm
from .words import (BRISK, COMMANDS, FRONT, SLOW, WRITES, check_answer,
                    in_one_reign, leader, says, word_of)


@test("Pipelined commands are executed and answered in order",
      part="B", points=1, nodes=3, config=BRISK, needs="sets_and_gets",
      rule=WRITES)
async def pipelined(c):
    """One connection sends 500 commands at once: counters, writes, refused
    commands, and commands that depend on the refused ones. Reads are mixed in
    between these commands."""
    async def at_once(one, turn):
        client = await c.client(one)
        batch = []
        for step in range(1, 101):
            batch += [(("INCR", f"n {turn}"), step),
                      (("SET", f"k {turn}", f"value {step}"), b"OK"),
                      (("INCR", f"k {turn}"), "ERR"),
                      (("MSETNX", f"k {turn}", 1, f"no {turn}", 1), 0),
                      (("GET", f"k {turn}"), b"value %d" % step)]
        await client.send(b"".join(encode_command(*words)
                                   for words, _ in batch))
        before = "nothing"
        for place, (words, want) in enumerate(batch):
            reply = await client.reply()
            is_harm = words[0] == "GET" and _harm.is_wrong_value(want, reply)
            check_answer(c, (word_of(reply) or reply) == want, reply, node=one,
                         violates=_harm.unsafe_if(c, is_harm),
                         expected=f"{describe(words)}, command {place + 1} of "
                                  f"500, returns {want!r}",
                         observed=f"{describe_reply(reply)}; the previous "
                                  f"command was {before}")
            before = (f"{describe(words)}, which returned "
                      f"{describe_reply(reply)}")
        await says(c, one, b"100", "GET", f"n {turn}")

    await in_one_reign(c, at_once)


@test("A read waits for an uncommitted write on the same connection",
      part="B", points=1, peers=[2, 3], config=SLOW, needs="sets_and_gets",
      worlds=("sim",), rule=WRITES)
async def in_turn(c):
    """A client sends SET. Before any follower has stored the SET, the client
    sends GET in a separate packet. Then the followers store the SET. This test
    runs only in the simulator, where followers can stay silent without timing
    out."""
    two, three = await follow(c, 2, 3)
    await leads(c, two, three, limit_s=10)
    await leader(c)
    two.holding = three.holding = True
    client = await c.client(1)
    replies = []

    async def read():
        while len(replies) < 3:
            replies.append(await client.reply())

    task = asyncio.ensure_future(read())
    for words in (("SET", "k", "new"), ("GET", "k"), ("DEL", "k")):
        await client.send(encode_command(*words))
        await c.sleep(50)
    c.check(not replies, expected="no reply until a follower has stored the "
                                  "SET",
            observed=f"{replies!r}", node=1,
            hint="A connection's next command starts when await_kv returns. "
                 "Check that await_kv does not return before the write has "
                 "been applied.")
    await two.release()
    await three.release()
    await task
    c.check(replies == [b"OK", b"new", 1],
            expected="three replies in this order: OK, the value 'new', and "
                     "the number 1", observed=f"{replies!r}", node=1,
            violates=_harm.unsafe_if_wrong(c, b"new", replies[1]))


async def _crowds(c: Cluster, node: int) -> None:
    """Each command has a reply of its own, so that a mix-up shows."""
    await c.link("*", "*", delay_ms=1)
    for turn, count in enumerate(backlogs(c.rng, count=3)):
        keys = {f"crowd {turn}.{number}": number for number in range(count)}
        c.note(f"{count} connections send an INCRBY at once")
        with c.story.quiet():
            await asyncio.gather(*(says(c, node, number, "INCRBY", key, number)
                                   for key, number in keys.items()))
        reader = await c.client(node)
        await reader.send(b"".join(encode_command("GET", key) for key in keys))
        for key, number in keys.items():
            _harm.check_value(c, key, b"%d" % number, await reader.reply())


@test("Concurrent connections each get correct replies", part="B",
      points=1, nodes=3, config=BRISK, needs="sets_and_gets", rule=FRONT)
async def connections(c):
    """Ten connections send thirty commands each, all at once. Every client
    increments the same counter, and each client's replies must increase. In the
    simulator, 300 connections then write a key each, and one reads them all."""
    async def at_once(one, turn):
        async def client():
            mine = await c.client(one)
            await mine.send(b"".join([encode_command("INCR", f"n {turn}")]
                                     * 30))
            return [await mine.reply() for _ in range(30)]

        answers = await asyncio.gather(*(client() for _ in range(10)))
        for reply in itertools.chain(*answers):
            check_answer(c, isinstance(reply, int), reply, node=one,
                         expected="each client's replies are numbers",
                         observed=f"{reply!r}")
        return answers

    answers = await in_one_reign(c, at_once)
    for mine in answers:
        c.check(mine == sorted(mine), expected="each client's replies are "
                "increasing numbers",
                observed=f"{mine[:8]!r} ...")
    together = sorted(reply for mine in answers for reply in mine)
    c.check(together == list(range(1, 301)), expected="300 INCRs return the "
            "numbers 1 to 300, each once",
            observed=f"{len(set(together))} "
            "different replies",
            rule=COMMANDS)
    if c.proxy.name == "sim":
        await _crowds(c, await leader(c))


@test("Commands may arrive in fragments, and invalid commands change "
      "nothing", part="B",
      points=1, nodes=1, config=dict(BRISK), needs="sets_and_gets", rule=FRONT)
async def pieces(c):
    """The client sends a command one byte at a time. It also sends commands
    with too many, too few or overlong arguments, and bytes that are not a
    command."""
    one = await leader(c)
    client = await c.client(one)
    for byte in encode_command("SET", "slow", b"a\r\n\0b"):
        await client.send(bytes([byte]))
    reply = await client.reply()
    c.check(reply == b"OK", expected="a SET sent byte by byte returns OK",
            observed=describe_reply(reply))
    client.close()
    await says(c, one, b"a\r\n\0b", "GET", "slow")
    large = b"v" * (512 << 10)
    await says(c, one, b"OK", "SET", "large", large)
    await says(c, one, large, "GET", "large")
    for words in (("SET", "large", large + b"v"), ("SET", "k" * 1025, "x"),
                  ("GET",), ("GET", "a", "b"), ("SET", "a"), ("CAS", "a", "b"),
                  ("CAS", "a", "b", "c"), ("INCRBY", "a"), ("NO SUCH", "a"),
                  ("REQ", "x", 1, "SET", "a", "1"), ("REQ", 1, 1, "NO", "a"),
                  ("REQ", 1, 0, "SET", "a", "1"), ("", "")):
        await says(c, one, "-ERR", *words, rule=FRONT)
    await says(c, one, b"OK", "SET", "k" * 1024, "x")
    bad = await c.client(one)
    await bad.send(b"*1\r\n$-5\r\nGET\r\n" + b"\xff" * 300)
    c.check(word_of(await bad.reply()) == "ERR", expected="bytes that are not "
            "a command return an error",
            observed="the reply was not ERR", node=one)
    await says(c, one, 4, "DBSIZE")
