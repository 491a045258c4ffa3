"""The checks of the optional steps with a latency target.

Links and syncs take a fixed time, and every run has the same random arrivals,
so the figures hardly depend on the seed.
"""

from __future__ import annotations

import asyncio
import itertools
import random
from statistics import mean
from typing import NamedTuple, Sequence

from conclave import Cluster, Curve, Measurement, percentiles, recorded, test

from ._latency_frames import (Command, calls_of, check_in_flight,
                              places_of_read, places_of_write)

_PLACES = ("before sending", "on the network", "at the follower",
           "after the reply")
_LOCAL = {"store_sync_ms": 3}
_REGIONS = {"store_sync_ms": 2, "heartbeat_ms": 300, "rpc_timeout_ms": 290,
            "election_min_ms": 1000, "election_max_ms": 2000}
_STEP = "labs/3-replication/README.md, Task "


class _Network(NamedTuple):
    leader: int
    client_ms: float  # a client's round trip


async def _prepare(c: Cluster, near_ms: int, far_ms: int) -> _Network:
    """Node 3 is the far one. If that matters, its log must keep it from
    leading."""
    for one, other in itertools.permutations(c.ids, 2):
        await c.link(one, other,
                     delay_ms=far_ms if 3 in (one, other) else near_ms)
    leader = (await c.log.commit(b"first")).node
    for node in c.ids:  # A sync then takes store_sync_ms.
        await c.disk.set(node, sync_us=1, op_us=1)
    # A leader that measures its links gets some heartbeats to do so.
    await c.sleep(20 * c.config["heartbeat_ms"])
    start_ms = c.now_ms()
    await c.cmd(leader, "PING")
    return _Network(leader, c.now_ms() - start_ms)


async def _load(c: Cluster, leader: int, per_second: int, count: int,
                read_share: float = 0) -> list[Command]:
    """Sends each command at its time, whether or not others have returned."""
    async def send(number: int, is_read: bool) -> Command:
        start_ms = c.now_ms()
        if is_read:
            outcome, index = await c.log.confirm(leader), 0
        else:
            write = await c.log.propose(leader, b"%d." % number)
            outcome, index = write.outcome, write.index
        c.check(outcome == "OK", "without faults, every command succeeds",
                f"node {leader} answered {outcome}")
        return Command(start_ms, c.now_ms(), index)

    arrivals = random.Random(1)
    sent = []
    c.note(f"node {leader} gets {count} commands, {per_second} per second")
    with c.story.quiet():
        for number in range(count):
            sent.append(asyncio.ensure_future(
                send(number, arrivals.random() < read_share)))
            await c.sleep(round(arrivals.expovariate(per_second / 1000), 3))
        return await asyncio.gather(*sent)


def _measurement(c: Cluster, network: _Network, commands: Sequence[Command],
                 target_ms: int) -> Measurement:
    """The commands are all writes, or all reads."""
    calls = calls_of(c, network.leader)
    in_flight = check_in_flight(c, calls)
    others = f"the client's round trip ({network.client_ms:.1f})"
    if commands[0].index:
        kind, split = "write", places_of_write
        sync_ms = c.config["store_sync_ms"]
        others = f"that follower's sync ({sync_ms:.1f}) and {others}"
    else:
        kind, split, sync_ms = "read", places_of_read, 0
    rows = [split(c, calls, command, network.client_ms)
            for command in commands]
    network_ms = min(row[1] for row in rows)
    bound = [0, network_ms, sync_ms, 0]
    places = [round(mean(column), 3) for column in zip(*rows)]
    times = [command.end_ms - command.start_ms for command in commands]
    mean_ms = round(mean(times), 2)
    reference = recorded(__file__, c.spec.name)
    lines = [
        *_table(places, reference["places"], bound),
        f"The bound of {sum(bound):.1f} ms is a round trip to the nearest "
        f"follower ({network_ms - network.client_ms:.1f}),", f"plus {others}.",
        f"Up to {in_flight} of {c.config['append_window']} requests "
        "(append_window) were in flight to one follower."]
    result = f"a {kind} takes {mean_ms:.2f} ms on average"
    missed = ""
    if mean_ms >= target_ms:
        missed = f"a {kind} takes less than {target_ms} ms on average"
        excess_ms, place = max(
            (own - other, place) for own, other, place
            in zip(places, reference["places"], _PLACES))
        result += (f"; it spends {excess_ms:.2f} ms more {place} than in the "
                   "reference solution")
    curve = Curve("", percentiles(times), reference["times"])
    return Measurement(
        result, lines, f"Latency of a {kind} (ms)",
        f"{kind.title()}s that have returned (%)", [curve],
        series={"places": places, "times": curve.own}, missed_target=missed,
        marks={f"bound: {sum(bound):.1f} ms": sum(bound),
               f"target for the mean: {target_ms} ms": target_ms})


def _table(*columns: Sequence[float]) -> list[str]:
    lines = [f"{'mean, in ms':<16}{'yours':>10}{'reference':>11}{'bound':>8}"]
    for label, (own, reference, bound) in (*zip(_PLACES, zip(*columns)),
                                           ("total", map(sum, columns))):
        lines.append(f"{label:<16}{own:>10.2f}{reference:>11.2f}{bound:>8.2f}")
    return lines


@test("The latency of busy local writes", part="C", points=0,
      graded=False, config=_LOCAL, rule=_STEP + "10e")
async def busy_writes(c: Cluster) -> Measurement:
    """2,000 writes arrive per second. A link takes 1 ms, and a sync 3 ms."""
    network = await _prepare(c, 1, 1)
    writes = await _load(c, network.leader, 2000, 400)
    return _measurement(c, network, writes, 8)


@test("The latency of writes across regions", part="C", points=0,
      graded=False, config=_REGIONS, logs={1: [1], 2: [1]}, rule=_STEP + "10f")
async def distant_writes(c: Cluster) -> Measurement:
    """1,000 writes arrive per second. The followers are 35 and 75 ms away."""
    network = await _prepare(c, 35, 75)
    writes = await _load(c, network.leader, 1000, 500)
    return _measurement(c, network, writes, 82)


@test("The latency of reads among writes", part="C", points=0,
      graded=False, config=_LOCAL, rule=_STEP + "8f")
async def reads_among_writes(c: Cluster) -> Measurement:
    """400 commands arrive per second, and half of them are CONFIRM. A link
    takes 1 ms, and a sync 3 ms."""
    network = await _prepare(c, 1, 1)
    commands = await _load(c, network.leader, 400, 400, read_share=0.5)
    reads = [command for command in commands if not command.index]
    return _measurement(c, network, reads, 4)
