"""Gossip, hidden: larger clusters, and topologies that the seed chooses."""

from conclave import test
from conclave_lab_13_gossip import _lists, _model


@test("Writes outlive the node that accepted them", points=4, part="B",
      nodes=5, needs="restarts", rule=_model.CONVERGES)
async def orphaned_writes(c):
    """The only copy of some writes moves from node to node, and each previous
    holder crashes."""
    writes, heirs = _model.Model(c), c.rng.sample(c.ids, 5)
    for holder, heir in zip(heirs, heirs[1:4]):
        await c.partition([holder, heir])
        await writes.write(holder, holder)
        await writes.converged([holder, heir])
        await writes.kill(holder)
    await c.start(heirs[0])
    await c.heal()
    await writes.converged()


@test("An empty node catches up with a large set", points=3, part="B",
      needs="restarts", rule=_model.CONVERGES)
async def large_backlog(c):
    """Node 1 accepts 2,000 elements of random bytes, and later restarts."""
    writes = _model.Model(c)
    for _ in range(40):
        await writes.add(1, *(c.rng.randbytes(c.rng.randint(1, 64))
                              for _ in range(50)))
    await writes.converged()
    await writes.restart(1)
    await writes.converged()


# Only the simulator can judge durations.
@test("Sixteen nodes tell a crashed node from a badly connected one", points=3,
      part="C", ids=range(16), worlds=("sim",), needs="partly_reachable",
      rule=_lists.LISTS)
async def crashed_or_remote(c):
    """One node crashes, and another loses half of its links."""
    crashed, remote, *rest = c.rng.sample(c.ids, 16)
    await _lists.lists_become(c, c.ids)
    await c.sleep(3000)
    await c.kill(crashed)
    for stranger in rest[:7]:
        await c.cut(remote, stranger)
    await _lists.lists_stay(c, [remote, *rest], _model.LIMIT_S, is_exact=False)
    await _lists.lists_stay(c, [remote, *rest], 1)
