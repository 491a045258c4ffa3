"""Part B: streaming calls with flow control, on links without faults."""

from conclave import Cluster, backlogs, test

from ._ends import End
from ._flows import Flows
from ._journal import is_simulated, order, step
from ._memory import check_no_growth, fast_forward, heaps
from ._random import IDS, PROMPT_MS, PROMPT_WINDOW, Applications, slow_links

_SIM = ("sim",)


@test("A flow carries items in both directions", part="B", points=2, nodes=2,
      rule=step("stream-items"))
async def both_directions(c: Cluster) -> None:
    """On one flow the acceptor sends first. On another, the opener sends at
    once."""
    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=64)
        for count in 1, 20:
            await flows.carries(flow.acceptor, count)
            await flows.carries(flow.opener, count)
        flow = await flows.open(2, 1, window=64, waits=False)
        await flows.carries(flow.opener, 20)
        await flows.carries(flow.acceptor, 20)


@test("A node keeps its flows apart", part="B", points=1, ids=IDS,
      needs="both_directions", rule=step("stream-items"))
async def many_flows(c: Cluster) -> None:
    """Node 15 has 32 flows, opened by itself and by two peers. Some have equal
    labels, and some labels need all 32 bits."""
    async with Flows(c) as flows:
        pairs = [(0, 15), (15, 0), (7, 15), (0, 15), (15, 7), (15, 0)]
        for node, peer in pairs:
            await flows.open(node, peer, window=256, label=0)
        while (number := len(flows.all)) < 32:
            await flows.open(*c.rng.choice(pairs),
                             window=c.rng.choice([4, 256]),
                             label=2 ** 32 - 32 + number, waits=False)
        ends = [end for flow in flows.all for end in flow.ends]
        with c.story.quiet():
            for end in ends:
                await flows.produce(end, 3, bytes=16)
            for end in ends:
                await flows.consume(end, 3)
        c.note("every end sends 3 items, and takes 3")
        await flows.until(lambda: all(end.taken == 3 for end in ends),
                          "every end has taken 3 items")
        end = flows.all[0].opener
        await order(c, end.node, "SEND", end.number, "item")
        reply = await c.cmd(end.other.node, "RECEIVE", end.other.number,
                            "old ")
        c.check(reply == b"old item"
                or not is_simulated(c) and reply == "RPC_TIMEOUT",
                'a receive appends "item" to a buffer that holds "old "',
                f"the result is {reply!r}", rule="labs/19-flow/flow.h")


@test("A producer stays one window ahead of a slow consumer", part="B",
      points=2, nodes=2, needs="both_directions", rule=step("grant-credit"))
async def slow_consumer(c: Cluster) -> None:
    """The consumer takes a few items at a time, and stops in between. On a
    last flow, ever more items are unread."""
    async with Flows(c) as flows:
        for window, producer in (8, 1), (1, 2), (5, 2), (256, 1):
            end = (await flows.open(1, 2, window)).at(producer)
            await flows.produce(end, 2 * window + 10)
            await flows.fills(end)
            for count in 1, window + 3:
                total = end.other.taken + count
                await flows.consume(end.other, count)
                await flows.takes(end.other, total)
                await flows.fills(end)
        end = (await flows.open(1, 2, c.rng.randint(130, 255))).opener
        for level in backlogs(c.rng, end.flow.window):
            total = end.other.taken + level
            await flows.produce(end, total - end.sent, bytes=16)
            await flows.sends(end, total)
            await flows.idle(100)
            count = c.rng.randint(1, (level + 1) // 2)
            await flows.consume(end.other, count)
            await flows.takes(end.other, total - level + count)
        await flows.carries(end, 1)


@test("A cancelled call neither moves an item nor changes the credit",
      part="B", points=2, nodes=2, worlds=_SIM, needs="slow_consumer",
      rule=step("grant-credit"))
async def cancelled_calls(c: Cluster) -> None:
    """At each end, waiting calls time out or are cancelled, and some calls
    start with a token that has fired. Then the flow is used again."""
    async with Flows(c, is_about_cancelling=True) as flows:
        await slow_links(flows)
        flow = await flows.open(1, 2, window=3)
        for end in flow.ends:
            await flows.consume(end.other, 1, timeout=5)
            await flows.idle(700)
            await order(c, end.other.node, "HALT")
            await flows.produce(end, 6, timeout=5, bytes=16)
            await flows.fills(end)
            await flows.idle(700)
            await order(c, end.node, "HALT")
            await flows.idle(700)
            await flows.consume(end.other, 23, timeout=0, pause=30, burst=4)
            await flows.takes(end.other, 3)
            await flows.produce(end, 30, timeout=0, bytes=16)
            await flows.takes(end.other, 23)
            await flows.fills(end)
            await order(c, end.node, "HALT")
            await flows.carries(end, 5)
        await flows.produce(flow.opener, 3, bytes=16)
        await flows.fills(flow.opener)
        before = await heaps(c)
        with c.story.quiet():
            for _ in range(15):
                await flows.produce(flow.opener, 1, timeout=0, bytes=16)
                await flows.consume(flow.opener, 1, timeout=0)
                await flows.idle(30)
                await order(c, 1, "HALT")
        c.note("many more of node 1's sends and receives are cancelled")
        await check_no_growth(c, before, "cancelled calls")


@test("A full window delays nothing else", part="B", points=1, nodes=2,
      needs="slow_consumer", rule=step("grant-credit"))
async def independent_flows(c: Cluster) -> None:
    """Five windows of 256 large items are full, and their consumers take
    nothing."""
    async with Flows(c) as flows:
        for opener, peer in (1, 2), (2, 1), (1, 2), (1, 2), (2, 1):
            await flows.open(opener, peer, window=256)
        await slow_links(flows)
        for flow in flows.all:
            await flows.produce(flow.at(1), 260, bytes=1024)
        for flow in flows.all:
            await flows.fills(flow.at(1))
        for flow in flows.all[:2]:
            await flows.carries(flow.at(2), 20, bytes=16)
        flow = await flows.open(1, 2, window=4)
        for end in flow.ends:
            await flows.carries(end, 20)
        await c.heal()
        await flows.consume(flows.all[4].at(2), 260)
        await flows.takes(flows.all[4].at(2), 260)


async def check_rate(flows: Flows, end: End, size: int) -> float:
    """For a direction at rest, with a window of 64. Returns its items per
    second."""
    c, consumer = flows.c, end.other
    began_ms, before = c.now_ms(), consumer.taken
    await flows.produce(end, 2000, bytes=size)
    await flows.consume(consumer, 2000)
    await flows.until(lambda: consumer.taken == before + 2000
                      or c.now_ms() > began_ms + 12_000,
                      "the items arrive", end.flow, quiet=True)
    times = [call.ended_ms - began_ms
             for call in consumer.queue.receives.done[before:]]
    count = sum(ms <= 12_000 for ms in times)
    c.check(count == 2000,
            f"node {consumer.node} takes 2,000 items within 12 s",
            f"it took {count}", rule=step("fill-link"),
            hint="Count the items that travel in one round trip, and the "
            "credit that returns in one.")
    return 2000_000 / times[-1]


@test("A flow carries many items per round trip", part="B", points=2, nodes=2,
      worlds=_SIM, needs="slow_consumer", rule=step("fill-link"))
async def long_link(c: Cluster) -> str:
    """A round trip takes 50 ms. Each direction carries 2,000 items."""
    async with Flows(c) as flows:
        await slow_links(flows)
        flow = await flows.open(1, 2, window=64)
        await check_rate(flows, flow.acceptor, size=1024)
        rate = await check_rate(flows, flow.opener, size=100)
    return f"{rate:,.0f} items per second; the window allows 1,280"


async def check_quiet(flows: Flows, state: str, after_ms: int = 1000) -> None:
    await flows.idle(after_ms)
    frames = await flows.traffic(10_000)
    count = len(frames) / 10 / len(flows.all)
    size = sum(frame.size for frame in frames) / 10 / len(flows.all)
    flows.c.check(count <= 50 and size <= 10_000,
                  f"while {state}, a flow causes at most 50 requests and "
                  "replies, and 10,000 bytes, per second",
                  f"it caused {count:.0f}, and {size:,.0f} bytes",
                  rule=step("fill-link"))


@test("A flow is nearly silent while no item moves", part="B", points=1,
      nodes=2, worlds=_SIM, needs="slow_consumer", rule=step("fill-link"))
async def quiet_flows(c: Cluster) -> None:
    """The flow is unused, then its consumers wait, and then its producers
    do."""
    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=64)
        await check_quiet(flows, "it is unused", after_ms=0)
        for end in flow.ends:
            await flows.consume(end, 5)
        await check_quiet(flows, "both consumers wait")
        for end in flow.ends:
            await flows.produce(end, 80, bytes=1024)
            await flows.takes(end.other, 5)
            await flows.fills(end)
        await check_quiet(flows, "both windows are full")


@test("A flow does not keep the items that it has carried", part="B", points=1,
      nodes=2, worlds=_SIM, needs="slow_consumer", rule=step("fill-link"))
async def flow_memory(c: Cluster) -> None:
    """The heaps are measured after 1,100 items each way, and after up to
    66,000."""
    async with Flows(c) as flows:
        flow = await flows.open(1, 2, window=200)
        for end in flow.ends:
            await flows.carries(end, 1100, bytes=1024)
        before = await heaps(c)
        await fast_forward(c, 1, 2)
        await flows.check()
        # Memory may depend on the window. In short bursts, the items in flight
        # cannot set a new peak.
        for end in flow.ends * 18:
            await flows.carries(end, 50, bytes=1024)
        await check_no_growth(c, before, "the items that a flow has carried")


@test("A single item, and the credit for one, travel at once", part="B",
      points=1, nodes=2, worlds=_SIM, needs="slow_consumer",
      rule=step("fill-link"))
async def prompt_delivery(c: Cluster) -> None:
    """A round trip takes 50 ms. Single items are sent to a waiting consumer,
    and then taken from a full window, at short and at long intervals."""
    async with Flows(c) as flows:
        await slow_links(flows)
        flow = await flows.open(1, 2, window=PROMPT_WINDOW)
        for end in flow.ends:
            for pause_ms in 20, 1370:
                await flows.carries(end, 4, pause=pause_ms, bytes=16)
            await flows.produce(end, 2 * PROMPT_WINDOW, bytes=16)
            await flows.fills(end)
            for pause_ms in 20, 1370:
                await flows.consume(end.other, 4, pause=pause_ms)
            await flows.sends(end, 8 + 2 * PROMPT_WINDOW)
        await flows.check_all()
        flows.check_delays([flow], PROMPT_MS)


@test("Items and credit travel promptly, whatever the applications do",
      part="B", points=1, ids=IDS, worlds=_SIM, seeds=5, needs="slow_consumer",
      rule=step("fill-link"))
async def random_applications(c: Cluster) -> None:
    """Six flows have random windows, sizes, bursts, pauses and timeouts. A
    round trip takes 50 ms."""
    async with Flows(c) as flows:
        await slow_links(flows)
        applications = Applications(flows, closes=False)
        await applications.open_several(6)
        await applications.finish()
        flows.check_delays([flow for flow in flows.all
                            if flow.window <= PROMPT_WINDOW],
                           PROMPT_MS)
        await check_quiet(flows, "its applications have stopped")
