"""Part D: half-close, keepalive and restarts."""


from conclave import Cluster, test

from ._ends import End, Flow
from ._flows import Flows
from ._journal import CLOSED, UNREACHABLE, step
from ._random import (ALL, IDS, PROMPT_MS, Applications, any_links,
                      check_the_end, end_in_silence, hiccups, restart,
                      slow_links)
from .credit import check_quiet

_SIM = ("sim",)
_EARLIEST_FAILURE_MS = 8500  # after the cut of a flow that was busy until then


@test("An end that has closed can still receive", part="D", points=2, nodes=2,
      needs="slow_consumer", rule=step("half-close"))
async def upload_then_answer(c: Cluster) -> None:
    """One end closes with a full window, and the other answers with several
    windows. On a second flow, they swap roles."""
    async with Flows(c) as flows:
        await slow_links(flows)
        for node in c.ids:
            client = (await flows.open(1, 2, window=4)).at(node)
            server = client.other
            await flows.produce(client, 4, close=0)
            await flows.produce(client, 1, close=0)
            await flows.until(lambda: client.queue.sends.has_returned(CLOSED),
                              f"a send at {client} returns CLOSED after the "
                              "close", client.flow)
            await flows.idle(300)
            await flows.consume(server, ALL)
            await flows.gets_closed(server)
            await flows.consume(server, 1)
            await flows.until(lambda: len(server.queue.receives.failed) == 2,
                              f"another receive at {server} returns CLOSED",
                              server.flow)
            await flows.consume(client, ALL)
            await flows.produce(server, 20)
            await flows.takes(client, 20)
            await flows.idle(130)
            await flows.close(server)
            await flows.gets_closed(client)
        with c.aside():
            flows.check_delays(flows.all, PROMPT_MS)


async def _open_and_close(flows: Flows, count: int, window: int = 5) -> Flow:
    flow = await flows.open(1, 2, window, waits=False)
    for end in flow.ends:
        await flows.produce(end, count, bytes=1024, close=0)
    return flow


@test("A closed flow falls silent, and keeps its unread items", part="D",
      points=2, nodes=2, worlds=_SIM, seeds=3, needs="upload_then_answer",
      rule=step("half-close"))
async def closed_flows(c: Cluster) -> None:
    """Flows are closed right after their last items, while a link is cut or
    its messages are seconds late. The consumers start long afterwards."""
    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=4)
        await flows.close(flow.at(c.rng.choice(c.ids)))
        with c.aside():
            await check_quiet(flows, "one direction is closed")
        for end in flow.ends:
            await flows.close(end)
        await _open_and_close(flows, 256, window=256)
        await flows.idle(3000)
        for frm, to in (1, 2), (2, 1):
            flow = await flows.open(1, 2, window=5)
            await c.cut_one_way(frm, to)
            for end in flow.ends:
                await flows.produce(end, c.rng.choice([0, 5]), close=0)
            await c.sleep(1900)
            await c.heal()
            await flows.idle(3000)
            await c.link(frm, to, reorder=(1.0, 2900))
            for count in 0, 0, 1, 5:
                await _open_and_close(flows, count)
            await c.sleep(150)
            await c.heal()
            await flows.idle(3000)
        await flows.idle(20_000)
        with c.aside():
            await flows.check_no_requests()
        for flow in flows.all:
            for end in flow.ends:
                await flows.consume(end, ALL)
                await flows.gets_closed(end)


@test("A close never overtakes an item, and always arrives", part="D",
      points=2, ids=IDS, worlds=_SIM, seeds=8, needs="upload_then_answer",
      rule=step("half-close"))
async def random_closes(c: Cluster) -> None:
    """Six flows have random applications, which close early or late. The links
    are bad, connections break, and a link is cut for two seconds."""
    async with Flows(c) as flows:
        await any_links(flows)
        applications = Applications(flows, closes=True)
        await applications.open_several(6)
        await hiccups(flows)
        await check_the_end(flows, applications)


async def _open_in_every_state(flows: Flows, node: int,
                               peer: int) -> list[End]:
    """Returns the node's ends. Their calls can end only by the peer's
    doing."""
    ends = []
    for opener, acceptor in (node, peer), (peer, node):
        unused, full, uploaded, answering, downloading, trickling = [
            (await flows.open(opener, acceptor, window)).at(node)
            for window in (4, 4, 4, 4, 4, 256)]
        with flows.c.story.quiet():
            await flows.produce(full, 9)
            await flows.produce(uploaded, 2, close=0)
            await flows.consume(uploaded.other, ALL)
            await flows.produce(answering.other, 2, close=0)
            await flows.produce(answering, 9)
            await flows.produce(downloading.other, 3)
            await flows.produce(trickling, 100, pause=700, bytes=16)
            for end in full, uploaded, downloading:
                await flows.consume(end, ALL)
            await flows.takes(downloading, 3)
        flows.c.note(f"node {node}'s ends of flows {unused.number} to "
                     f"{trickling.number} are: unused; out of credit; closed, "
                     "and waiting for an answer; answering a closed peer; "
                     "waiting for more items; sending slowly")
        ends += [unused, full, uploaded, answering, downloading, trickling]
    return ends


async def _check_failed(flows: Flows, ends: list[End]) -> None:
    """Waits for the calls that are running. Then each end makes new ones."""
    def has_failed(end: End) -> bool:
        sides = end.queue.sends, end.queue.receives
        return any(side.has_returned(UNREACHABLE) for side in sides) \
            and not any(side.waiting for side in sides)

    for end in ends:
        if end.queue.sends.last or end.queue.receives.last:
            await flows.until(lambda: has_failed(end), f"{end} fails",
                              end.flow, 35, quiet=True)
    with flows.c.story.quiet():
        for end in ends:
            await flows.consume(end, ALL)
    flows.c.note("each of these ends receives until it gets an error, and "
                 "then sends")
    for end in ends:
        await flows.until(lambda: end.has_ended, f"a receive at {end} fails",
                          end.flow, quiet=True)
    with flows.c.story.quiet():
        for end in ends:
            await flows.produce(end, 1)
    await flows.idle(200)


@test("A flow outlives an idle application and a short cut", part="D",
      points=2, nodes=2, worlds=_SIM, seeds=5, wraps_ms=30_000,
      needs="upload_then_answer", rule=step("detect-silence"))
async def slow_is_not_dead(c: Cluster) -> None:
    """For up to two minutes, flows are unused, full, half closed or not read.
    The link is cut four times, and flows are opened meanwhile. Only then does
    node 2 crash."""
    async with Flows(c) as flows:
        full = (await flows.open(1, 2, window=64)).opener
        await flows.produce(full, 70, bytes=1024)
        await flows.fills(full)
        with c.aside():
            await check_quiet(flows, "its window is full")
        ends = [(await flows.open(opener, peer, window=4)).at(1)
                for opener, peer in [(1, 2), (2, 1)] * 2]
        await flows.produce(ends[1], 6)
        unread = await flows.open(1, 2, window=64)
        await flows.produce(c.rng.choice(unread.ends), 64, pause=300, bytes=16)
        await flows.close(ends[2])
        await flows.close(ends[3].other)
        await c.jump_wall(1, 3_600_000)
        await flows.idle(125_000 if c.seed % 5 == 1 else 25_000)
        for frm, to in (1, 2), (2, 1), ("*", "*"):
            await c.link(frm, to, cut=1)
            flow = await flows.open(1, 2, window=4, waits=False)
            await c.sleep(5000)
            await c.heal()
            await flows.carries(flow.acceptor, 6)
            await flows.idle(c.rng.uniform(5000, 9000))
        await c.cut(1, 2)
        await c.reset(1, 2)
        await c.reset(2, 1)
        await c.sleep(3000)
        await c.heal()
        await flows.idle(3000)
        await flows.consume(ends[1].other, 6)
        await flows.takes(ends[1].other, 6)
        for end in *ends[0].flow.ends, ends[1].other, ends[2].other, ends[3]:
            await flows.carries(end, 6)
        await flows.crash(2)
        await c.jump_wall(1, -7_200_000)
        await flows.consume(ends[0], 1)
        await flows.until(lambda: ends[0].has_ended, f"{ends[0]} fails")


@test("A flow fails if its peer crashes", part="D", points=2, nodes=3,
      needs="upload_then_answer", rule=step("detect-silence"))
async def crashed_peer(c: Cluster) -> None:
    """Node 2 crashes while node 1's ends are in various states. Node 1 then
    opens another flow to it, and keeps one with node 3 busy."""
    async with Flows(c) as flows:
        ends = await _open_in_every_state(flows, 1, 2)
        healthy = await flows.open(1, 3, window=2)
        await flows.crash(2)
        late = (await flows.open(1, 2, window=4, waits=False)).opener
        late.may_fail_ms = c.now_ms() + _EARLIEST_FAILURE_MS
        flows.require_failure(late, "it has never heard from node 2")
        await flows.produce(late, 5)
        for end in healthy.ends:
            await flows.produce(end, 25, pause=400)
            await flows.consume(end, 25)
        await _check_failed(flows, [*ends, late])
        for end in healthy.ends:
            await flows.takes(end, 25)
        with c.aside():
            flows.check_delays([healthy], PROMPT_MS)


@test("A cut flow fails at both ends, neither early nor as a clean end",
      part="D", points=2, nodes=2, worlds=_SIM, seeds=5, wraps_ms=41_000,
      needs="upload_then_answer", rule=step("detect-silence"))
async def silent_peer(c: Cluster) -> None:
    """The silence of a closed flow is no failure. Then the link to node 1 is
    cut, and in one of three seeds the link from it too. Just before and after
    that, node 2 sends its last items and closes, also where node 1 has closed.
    On one flow, only the close gets through. The link returns after node 1's
    ends have failed, or in one of three seeds after all ends have."""
    async with Flows(c) as flows:
        finished = await _open_and_close(flows, 2)
        await flows.idle(20_000)
        with c.aside():
            await flows.check_no_requests()
        for end in finished.ends:
            await flows.consume(end, ALL)
            await flows.gets_closed(end)
        ends = await _open_in_every_state(flows, 1, 2)
        untouched = await flows.open(1, 2, window=4)
        busy = await flows.open(1, 2, window=4)
        for end in busy.ends:
            await flows.produce(end, 100, pause=100, bytes=16)
            await flows.consume(end, ALL)
        torn = [await flows.open(opener, peer, window) for window in (256, 8)
                for opener, peer in ((1, 2), (2, 1))]
        overtaken, answered = [await flows.open(1, 2, window=4)
                               for _ in range(2)]
        await flows.close(answered.at(2))
        for flow in torn[0], torn[3], overtaken:
            await flows.close(flow.at(1))
        await flows.idle(c.rng.uniform(2000, 3000))
        await c.cut_one_way(2, 1)
        await flows.produce(overtaken.at(2), 3, bytes=16)
        await c.sleep(20)
        await c.heal()
        await flows.close(overtaken.at(2))
        await c.sleep(20)
        await flows.set_links(delay_ms=25, loss=c.rng.choice([0, 0.3]))
        for flow in torn:
            await flows.produce(flow.at(2), flow.window, bytes=1024, close=0)
        await c.sleep(c.rng.uniform(10, 120))
        is_both_ways = c.seed % 3 == 0
        await flows.cut_for_good(2, 1, is_both_ways)
        if is_both_ways:
            for end in busy.ends:
                end.may_fail_ms += _EARLIEST_FAILURE_MS
        await flows.produce(ends[4].other, 1, close=0)
        await flows.close(answered.at(1))
        await _check_failed(flows, [*ends, busy.opener, overtaken.at(1),
                                    *(flow.at(1) for flow in torn)])
        await flows.idle(max(0, untouched.opener.must_fail_ms - c.now_ms()))
        if c.seed % 3 < 2:
            await c.heal()
        await flows.idle(15_000)
        with c.story.quiet():
            for end in *ends, untouched.opener:
                for side in end, end.other:
                    await flows.produce(side, 1, close=0)
                    await flows.consume(side, ALL)
        c.note("every end sends, closes and receives once more")
        await flows.idle(3000)
        await c.heal()
        with c.aside():
            await flows.check_no_requests()


@test("Flows fail on time and for good, whatever their state", part="D",
      points=1, ids=IDS, worlds=_SIM, seeds=12, wraps_ms=5000,
      needs="upload_then_answer", rule=step("detect-silence"))
async def random_failures(c: Cluster) -> None:
    """Six flows have random applications on random links. A node crashes, or a
    link is cut in one or both directions, and may return."""
    async with Flows(c) as flows:
        await any_links(flows)
        applications = Applications(flows, closes=True)
        await applications.open_several(6)
        await end_in_silence(flows, applications)
        await check_the_end(flows, applications)


@test("A restart ends the old flows, and new ones work", part="D", points=2,
      nodes=2, worlds=_SIM, needs="upload_then_answer",
      rule=step("outlive-restarts"))
async def restarted_peer(c: Cluster) -> None:
    """Node 2 restarts at once, twice. Each time, both nodes open new flows,
    with the labels of old ones, and keep them busy. Before a third restart, a
    download begins while all replies come too late."""
    async with Flows(c) as flows:
        ends = await _open_in_every_state(flows, 1, 2)
        await flows.idle(5000)
        for _ in range(2):
            await flows.crash(2, was_heard=flows.all)
            early = await flows.open(1, 2, window=4, waits=False)
            await flows.start(2)
            await flows.idle(1000)
            new = [early,
                   await flows.open(2, 1, window=4, label=6),
                   await flows.open(1, 2, window=4, label=0)]
            for flow in new:
                for end in flow.ends:
                    await flows.produce(end, 40, pause=400, bytes=16)
                    await flows.consume(end, ALL)
            await _check_failed(flows, ends)
            for flow in new:
                for end in flow.ends:
                    await flows.takes(end, 40)
            ends = [flow.at(1) for flow in new]
        await flows.set_links(delay_ms=1200)
        download = await flows.open(1, 2, window=4, waits=False)
        await flows.produce(download.acceptor, 2)
        await flows.consume(download.opener, ALL)
        await flows.idle(2700)
        await flows.crash(2)
        await c.heal()
        await flows.start(2)
        await flows.idle(16_000)


@test("No flow continues across a restart, whatever its state", part="D",
      points=1, ids=IDS, worlds=_SIM, seeds=10, needs="upload_then_answer",
      rule=step("outlive-restarts"))
async def random_restarts(c: Cluster) -> None:
    """Six flows have random applications on random links. A node restarts, and
    three more flows are opened."""
    async with Flows(c) as flows:
        await any_links(flows)
        applications = Applications(flows, closes=True)
        await applications.open_several(6)
        await restart(flows, applications)
        await check_the_end(flows, applications)
