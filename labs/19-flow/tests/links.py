"""Part C: links that duplicate, reorder and lose messages."""

from conclave import Cluster, test

from ._flows import Flows
from ._journal import step
from ._memory import check_no_growth, heaps
from ._random import (IDS, Applications, copying_links, hiccups, lossy_links,
                      slow_links)
from .credit import check_quiet, check_rate

_SIM = ("sim",)


@test("A copy of a message gives no extra flow, item or credit", part="C",
      points=2, nodes=2, needs="slow_consumer", rule=step("ignore-copies"))
async def doubled_messages(c: Cluster) -> None:
    """Every message arrives twice. On a second flow, the producer is idle
    while its credit arrives, so an old copy is the last that it hears."""
    async with Flows(c) as flows:
        await flows.set_links(dup=1.0)
        flow = await flows.open(1, 2, window=4)
        for end in flow.ends:
            await flows.produce(end, 30, bytes=16)
            await flows.fills(end)
            for total in 1, 3, 10:
                await flows.consume(end.other, total - end.other.taken)
                await flows.takes(end.other, total)
                await flows.fills(end)
        flow = await flows.open(1, 2, window=8)
        for end in [flow.opener] * 4 + [flow.acceptor] * 4:
            await flows.produce(end, 8, bytes=16)
            await flows.fills(end)
            await flows.consume(end.other, 8, pause=1)
            await flows.takes(end.other, end.sent)
            await flows.idle(50)


@test("Flows keep their order and window when messages overtake each other",
      part="C", points=2, ids=IDS, worlds=_SIM, seeds=6, needs="slow_consumer",
      rule=step("ignore-copies"))
async def random_copies(c: Cluster) -> None:
    """Six flows have random applications. Links duplicate and reorder
    messages."""
    async with Flows(c) as flows:
        await copying_links(flows)
        applications = Applications(flows, closes=False)
        await applications.open_several(6)
        await applications.finish()
        await c.heal()
        with c.aside():
            await check_quiet(flows, "its applications have stopped")


@test("Items and credit survive the loss of their messages", part="C",
      points=3, nodes=2, needs="slow_consumer", rule=step("survive-losses"))
async def short_cuts(c: Cluster) -> None:
    """In both directions of two flows, items are sent or taken while one link
    is cut for two seconds. Afterwards the applications only wait. Then
    connections break during a transfer."""
    async with Flows(c) as flows:
        sending, taking = [await flows.open(1, 2, window=4) for _ in range(2)]
        for end in taking.ends:
            await flows.produce(end, 20, bytes=16)
            await flows.fills(end)
        for number, (frm, to) in enumerate([(1, 2), (2, 1)], 1):
            await c.cut_one_way(frm, to)
            for node in c.ids:
                await flows.produce(sending.at(node), 2, bytes=16, pause=50)
                await flows.consume(taking.at(node), 2, pause=50)
            await c.sleep(1900)
            await c.heal()
            for node in c.ids:
                await flows.consume(sending.at(node), 2)
                await flows.takes(sending.at(node), 2 * number)
                await flows.takes(taking.at(node), 2 * number)
                await flows.fills(taking.at(node).other)
        await slow_links(flows)
        for end in sending.ends:
            await flows.produce(end, 12, bytes=16)
            await flows.consume(end, 12)
        for frm, to in (1, 2), (2, 1), (1, 2):
            await c.sleep(35)
            await c.reset(frm, to)
        for end in sending.ends:
            await flows.takes(end, 16)


@test("A flow can be opened before its peer is reachable", part="C", points=1,
      nodes=2, worlds=_SIM, start=False, needs="slow_consumer",
      rule=step("survive-losses"))
async def late_peer(c: Cluster) -> None:
    """Flows are opened before the peer starts, during a cut of each link, and
    while messages are seconds late. Half of them have no item to send."""
    await c.start(1)
    async with Flows(c) as flows:
        async def open_two() -> None:
            await flows.open(1, 2, window=2, waits=False)
            flow = await flows.open(1, 2, window=2, waits=False)
            await flows.produce(flow.opener, 5, bytes=16)
            await c.sleep(1900)

        async def finish_two() -> None:
            for flow in flows.all[-2:]:
                await flows.accepted(flow)
                await flows.carries(flow.acceptor, 3)
            await flows.consume(flow.acceptor, 5)
            await flows.takes(flow.acceptor, 5)
            await flows.idle(3000)

        await open_two()
        await flows.start(2)
        for frm, to, faults in ((1, 2, {"cut": 1}), (2, 1, {"cut": 1}),
                                (1, 2, {"reorder": (1.0, 2900)})):
            await finish_two()
            await c.link(frm, to, **faults)
            await open_two()
            await c.heal()
        await finish_two()


@test("Outages leave no trace in a flow's memory, speed or traffic", part="C",
      points=1, nodes=2, worlds=_SIM, needs="short_cuts",
      rule=step("survive-losses"))
async def after_outages(c: Cluster) -> None:
    """The heaps are measured before and after 30 cuts, during which both ends
    send."""
    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=64)
        for end in flow.ends:
            await flows.carries(end, 1100, bytes=16)
        before = await heaps(c)
        with c.story.quiet():
            for number in range(30):
                await c.cut_one_way(*(c.ids if number % 2 else c.ids[::-1]))
                for end in flow.ends:
                    await flows.produce(end, 1, bytes=16)
                    await flows.consume(end, 1)
                await c.sleep(1900)
                await c.heal()
                await flows.until(lambda: all(end.taken == 1101 + number
                                              for end in flow.ends),
                                  "the items of a cut arrive after it", flow)
                await c.sleep(1500)
        c.note("30 times, a link is cut for 1.9 s, and both ends send and "
               "take an item")
        await check_no_growth(c, before, "30 cuts")
        await slow_links(flows)
        await check_rate(flows, flow.opener, size=16)
        await check_quiet(flows, "it is idle again")


@test("Flows deliver everything on lossy links", part="C", points=2, ids=IDS,
      worlds=_SIM, seeds=8, needs="slow_consumer", rule=step("survive-losses"))
async def random_losses(c: Cluster) -> None:
    """Six flows have random applications. Messages are lost or seconds late,
    connections break, and a link is cut for two seconds."""
    async with Flows(c) as flows:
        await lossy_links(flows)
        applications = Applications(flows, closes=False)
        await applications.open_several(6)
        await hiccups(flows)
        await applications.finish()
