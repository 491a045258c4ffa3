"""Gossip: step checks for single sentences of the steps."""

from conclave import Cluster, test

from ._lists import LISTS, lists_stay
from ._model import AVAILABLE, CONVERGES, LIMIT_S, Model, keep_links


@test("An element can have any bytes", part="A", points=0, graded=False,
      nodes=1, rule=AVAILABLE, hint="An element is not a C string.")
async def any_bytes(c: Cluster) -> None:
    """One element contains a zero byte, and one has the largest size."""
    model = Model(c)
    await model.add(1, b"zero\0byte", b"long" * 16)
    await model.read(1)


@test("Large decrements pass through other nodes", part="B", points=0,
      graded=False, needs="decrements", rule=CONVERGES,
      hint="Pass on every node's decrements, with all 64 bits.")
async def decrements_relayed(c: Cluster) -> None:
    """The two ends of a chain of three nodes subtract up to 10^15."""
    model = Model(c, base=100_000)
    await keep_links(c, [(1, 2), (2, 3)])
    for node in 1, 3, 1, 3:
        await model.increment(node, sign=-1)
    await model.stable()


@test("A node that never starts is not listed", part="C", points=0,
      graded=False, start=False, rule=LISTS,
      hint="List a peer only if you have recent evidence that it is alive.")
async def never_started(c: Cluster) -> None:
    """Only nodes 1 and 2 of three start."""
    for node in 1, 2:
        await c.start(node)
    await c.sleep(LIMIT_S * 1000)
    c.note(f"node 3 has been down for {LIMIT_S} s")
    await lists_stay(c, [1, 2], 2)
