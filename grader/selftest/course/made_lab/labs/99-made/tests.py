"""A made-up lab: tests and points."""

from __future__ import annotations

from conclave import Lab, Message, test

TWICE = Message(99, "Twice", [("number", "u64")], [("number", "u64")])
LAB = Lab(title="A made-up lab", hours="0-1", parts={"A": "doubling"},
          elective=True, messages=(TWICE,))


@test("Seven doubled is fourteen", part="A", points=1, nodes=1,
      hint="Look into made.c.")
async def doubles(c):
    """One node is asked by a client."""
    answer = await c.cmd(1, "DOUBLE", 7)
    c.check(answer == 14, expected="14", observed=str(answer))


@test("Another node doubles, too", part="A", points=1, nodes=2, peers=[2])
async def doubles_for_others(c):
    """The test sits in node 2's place and calls node 1."""
    seat = await c.peer(2)
    stream = await seat.dial(1)
    await stream.request(TWICE, 1, number=21)
    reply = await stream.recv_of("REPLY")
    c.check(reply.msg == {"outcome": 0, "number": 42}, expected="42",
            observed=str(reply.msg))
