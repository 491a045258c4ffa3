"""A made-up lab: tests and points."""

from __future__ import annotations

from conclave import Lab, Message, test

TWICE = Message(99, "Twice", [("number", "u64")], [("number", "u64")])
LAB = Lab(title="A made-up lab", hours="0-1", parts={"A": "doubling"},
          elective=True, messages=(TWICE,))


@test("Seven doubled is fourteen", part="A", points=1, nodes=1,
      hint="Check made.c.")
async def doubles(c):
    """A client sends DOUBLE 7 to a node."""
    answer = await c.cmd(1, "DOUBLE", 7)
    c.check(answer == 14, expected="14", observed=str(answer))


@test("A peer can call Twice", part="A", points=1, nodes=2, peers=[2])
async def doubles_for_others(c):
    """The test acts as node 2 and calls node 1."""
    seat = await c.peer(2)
    stream = await seat.dial(1)
    await stream.request(TWICE, 1, number=21)
    reply = await stream.recv_of("REPLY")
    c.check(reply.msg == {"outcome": 0, "number": 42}, expected="42",
            observed=str(reply.msg))
