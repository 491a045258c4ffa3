"""Streams and backpressure, hidden: the public generators, with other
clusters, more flows and more faults in one run."""

from conclave import Cluster, test
from conclave_lab_19_flow._flows import Flows
from conclave_lab_19_flow._random import (Applications, any_links,
                                          check_the_end, end_in_silence,
                                          hiccups, lossy_links, restart)
from conclave_lab_19_flow.channels import race

_SOURCE = "labs/19-flow/README.md, Background"
_IDS = [1, 8, 14]


@test("A channel stays correct in other races", part="A", points=2, nodes=1,
      worlds=("sim",), seeds=3, needs="closed_channel", rule=_SOURCE)
async def other_races(c: Cluster) -> None:
    """The public randomized test, with other seeds."""
    await race(c, closes=True)


@test("Many flows share lossy links", part="C", points=3, ids=_IDS,
      worlds=("sim",), seeds=2, needs="short_cuts", rule=_SOURCE)
async def crowded_links(c: Cluster) -> None:
    """The public randomized test, with 12 flows and two rounds of faults."""
    async with Flows(c) as flows:
        await lossy_links(flows)
        applications = Applications(flows, closes=False)
        await applications.open_several(12)
        await hiccups(flows)
        await flows.idle(8000)
        await hiccups(flows)
        await applications.finish()


@test("Flows that have survived short faults still end correctly", part="D",
      points=5, ids=_IDS, worlds=("sim",), seeds=6, needs="upload_then_answer",
      rule=_SOURCE)
async def faults_in_turn(c: Cluster) -> None:
    """Connections break and a link is cut briefly. Then a node restarts, or
    falls silent."""
    async with Flows(c) as flows:
        await any_links(flows)
        applications = Applications(flows, closes=True)
        await applications.open_several(8)
        await hiccups(flows)
        await (restart if c.seed % 3 == 0
               else end_in_silence)(flows, applications)
        await check_the_end(flows, applications)
