"""The generators: a seed draws the applications, the links and the faults."""

from __future__ import annotations

from dataclasses import dataclass

from conclave import backlogs

from ._ends import FAILS_WITHIN_MS, End, Flow
from ._flows import PROGRESS_S, Flows
from ._journal import CLOSED, UNREACHABLE

IDS = [0, 7, 15]
ALL = 100_000  # items, for a consumer that reads to the end
PROMPT_MS, PROMPT_WINDOW = 500, 8
_LATE_MS = 20_000  # the longest sleep of an application
_LIMIT_S = PROGRESS_S + _LATE_MS / 1000 + 30  # two ends may fail in turn


async def slow_links(flows: Flows) -> None:
    await flows.set_links(delay_ms=25)


async def copying_links(flows: Flows) -> None:
    rng = flows.c.rng
    await flows.set_links(delay_ms=rng.choice([1, 10]), jitter_ms=10,
                          dup=rng.choice([0.2, 0.6]), reorder=(0.4, 70))


async def lossy_links(flows: Flows) -> None:
    rng = flows.c.rng
    await flows.set_lossy_links(
        0.1, late=rng.choice([(0, 0), (0.1, 700), (0.1, 2900)]),
        delay_ms=rng.choice([1, 30, 90]), jitter_ms=10,
        dup=rng.choice([0, 0.2]))


async def any_links(flows: Flows) -> None:
    await flows.c.rng.choice([slow_links, copying_links, lossy_links,
                              lossy_links])(flows)


async def hiccups(flows: Flows) -> None:
    """A few faults that every flow must survive."""
    c = flows.c
    for _ in range(3):
        await c.sleep(c.rng.uniform(0, 600))
        c.rng.shuffle(nodes := list(c.ids))
        await c.reset(*nodes[:2])
        if c.rng.random() < 0.5:
            await c.reset(*nodes[1::-1])
    flow = c.rng.choice(flows.all)
    pairs = c.rng.sample([(flow.opener.node, flow.acceptor.node),
                          (flow.acceptor.node, flow.opener.node)],
                         c.rng.randint(1, 2))
    for frm, to in pairs:
        await c.cut_one_way(frm, to)
    await c.sleep(2000)
    for frm, to in pairs:
        await c.link(frm, to, cut=0)


@dataclass
class _Direction:
    """What its producer and its consumer will do."""

    end: End     # the producer's
    count: int   # items to send
    wanted: int  # items to take

    @property
    def is_done(self) -> bool:
        """For a flow that does not fail."""
        producer, consumer = self.end, self.end.other
        taken = min(self.count, self.wanted)
        return (consumer.exists and consumer.taken >= taken
                and producer.sent >= min(self.count,
                                         taken + producer.flow.window)
                and (self.wanted < ALL
                     or consumer.queue.receives.has_returned(CLOSED)))


class Applications:
    """Random producers and consumers. With `closes`, all of them reach the
    end."""

    def __init__(self, flows: Flows, closes: bool):
        self._flows, self._rng, self._closes = flows, flows.c.rng, closes
        self._directions: list[_Direction] = []
        # Most flows join the first two.
        self.nodes = self._rng.sample(flows.c.ids, 3)

    async def open(self, one: int, other: int) -> Flow:
        rng, flows = self._rng, self._flows
        opener, peer = rng.sample([one, other], 2)
        label = len(flows.all) + 32 * rng.choice([0, rng.getrandbits(27)])
        window = rng.choice([1, 2, 3, 8, 8, *backlogs(rng, 256, count=2)])
        flow = await flows.open(opener, peer, window, label=label, waits=False)
        for end in flow.ends:
            await self._start(end)
        return flow

    async def open_several(self, count: int) -> None:
        one, other, third = self.nodes
        for number in range(count):
            await self.open(one, third if number == 1 else other)

    def _habits(self, count: int) -> dict[str, int]:
        rng = self._rng
        habits = {"after": rng.choice([0, 0, 0, 0, 300, 2000, _LATE_MS]),
                  "pause": rng.choice([0, 0, 7, 60, 1500])}
        if habits["pause"]:
            habits["burst"] = max(rng.choice([1, 2, 5]), count // 12)
        habits = {name: value for name, value in habits.items() if value}
        if rng.random() < 0.4:
            habits["timeout"] = rng.choice([0, 5, 100])
        return habits

    async def _start(self, end: End) -> None:
        rng, window = self._rng, end.flow.window
        count = rng.choice([0, 1, window, window, window + 1,
                            min(3 * window + 5, 300), min(12 * window, 40)])
        options = self._habits(count)
        if rng.random() < 0.4:
            options["bytes"] = rng.choice([0, 1024, 1024])
        if self._closes:
            options["close"] = rng.choice([0, 0, 0, 40, 3000, _LATE_MS])
        wanted = ALL if self._closes else rng.choice([count, count, count + 1,
                                                      count // 2])
        await self._flows.produce(end, count, **options)
        await self._flows.consume(end.other, wanted, **self._habits(count))
        self._directions.append(_Direction(end, count, wanted))

    async def finish(self) -> None:
        """Waits for all applications. A flow that may not fail must
        complete."""
        flows = self._flows
        for direction in self._directions:
            flow = direction.end.flow
            if direction.end.may_fail_ms > flows.c.now_ms():
                await flows.until(lambda: direction.is_done,
                                  "the producer and the consumer finish, from "
                                  f"node {direction.end.node} on flow "
                                  f"{flow.number}", flow, _LIMIT_S, quiet=True)
        for end in self._survivors():
            await flows.until(lambda: _is_over(end),
                              f"the calls at {end} come to an end", end.flow,
                              _LIMIT_S, quiet=True)
        await flows.idle(500)
        flows.check_delays([flow for flow in flows.all
                            if flow.opener.may_fail_ms > flows.c.now_ms()],
                           PROGRESS_S * 1000)

    def _survivors(self) -> list[End]:
        return [end for flow in self._flows.all for end in flow.ends
                if self._closes and end.is_running]

    async def try_again(self) -> None:
        """An end that has closed or failed stays so."""
        with self._flows.c.story.quiet():
            for end in self._survivors():
                await self._flows.produce(end, 1, close=0)
                await self._flows.consume(end, 1)
        self._flows.c.note("every end tries to send, closes, and tries to "
                           "receive")
        await self._flows.idle(200)
        for end in self._survivors():
            await self._flows.until(lambda: _is_over(end),
                                    f"the calls at {end} return", end.flow,
                                    quiet=True)


def _is_over(end: End) -> bool:
    sides = end.queue.sends, end.queue.receives
    return (end.has_ended and not any(side.waiting for side in sides)
            and (bool(end.queue.closed)
                 or end.queue.sends.has_returned(UNREACHABLE)))


async def _fault_time(flows: Flows) -> None:
    rng = flows.c.rng
    await flows.idle(rng.choice([rng.uniform(0, 400), rng.uniform(0, 4000),
                                 6000]))


async def end_in_silence(flows: Flows, applications: Applications) -> None:
    """One node crashes, or a link is cut: for a doubtful time, for long, or
    for good."""
    c = flows.c
    one, other = c.rng.sample(applications.nodes[:2], 2)
    fault = ["crash", "one way", "doubtful", "both ways"][c.seed % 4]
    await _fault_time(flows)
    if fault == "crash":
        await flows.crash(one)
    elif fault == "doubtful":
        flows.allow_failure(one, other)
        await c.cut_one_way(one, other)
        if c.rng.random() < 0.5:
            await c.cut_one_way(other, one)
        await flows.idle(c.rng.uniform(8000, 12_000))
        await flows.heal()
    else:
        await flows.cut_for_good(one, other, fault == "both ways")
        if c.rng.random() < 0.5:
            await flows.idle(FAILS_WITHIN_MS + flows.transit_ms)
            await flows.heal()


async def restart(flows: Flows, applications: Applications) -> None:
    """One node restarts, and new flows with it start at once."""
    c = flows.c
    one, other = c.rng.sample(applications.nodes[:2], 2)
    await _fault_time(flows)
    await flows.crash(one)
    await c.sleep(c.rng.choice([0, 0, 3000]))
    await flows.start(one)
    for flow in flows.all:
        if flow.may_reopen:
            await flows.produce(flow.acceptor, 3, close=0)
            await flows.consume(flow.acceptor, ALL)
    for _ in range(3):
        await applications.open(one, other)


async def check_the_end(flows: Flows, applications: Applications) -> None:
    """A crashed node starts last, so that requests to it are seen."""
    c = flows.c
    await applications.finish()
    await flows.heal()
    await applications.try_again()
    with c.aside():
        await c.sleep(20_000)
        for node in c.ids:
            if not c.alive(node):
                await flows.start(node)
        await flows.check_no_requests()
