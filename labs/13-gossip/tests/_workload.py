"""The workload of part D, and what it costs."""

from __future__ import annotations

import itertools
import string
from collections import Counter
from typing import Awaitable, Callable, Mapping, Sequence

from conclave import HEAD_BYTES, Cluster, Frame, Table, method_name

from ._model import LIMIT_S, MAX_ELEMENTS, Model

MESSAGES = "messages per write"
BYTES = "bytes per write"
SHARE = "% of messages from the busiest node"
DELAY = "ms of delay"
BUDGETS = {MESSAGES: 20, BYTES: 8000, SHARE: 20, DELAY: 2000}
FAULTY_BUDGETS = {**BUDGETS, DELAY: 4000}

_WRITES, _WRITE_MS, _TAIL_MS = 400, 20, 2000
_WRITES_PER_INCREMENT, _WRITES_PER_OVERWRITE = 16, 4
_LINK_MS = 100
_IDLE_S, _ELEMENTS_PER_COMMAND = 40, 100


def _element(c: Cluster) -> bytes:
    return "".join(c.rng.choices(string.ascii_letters, k=12)).encode()


def _messages(frames: Sequence[Frame]) -> list[Frame]:
    """Keepalives and cancellations have no payload, and do not count."""
    return [one for one in frames if one.size]


async def warm_up(c: Cluster, elements_per_node: int = 1) -> Model:
    model = Model(c, base=4)
    await c.link("*", "*", delay_ms=_LINK_MS)
    with c.story.quiet():
        for node in c.ids:
            await model.add(node, *(_element(c)
                                    for _ in range(elements_per_node)))
    c.note(f"clients add {elements_per_node * len(c.ids)} elements")
    await model.sleep(_TAIL_MS)
    await model.converged()
    return model


async def inject_faults(c: Cluster, model: Model) -> None:
    """The other nodes stay connected, because a ring of links is kept."""
    sent = Counter(one.frm for one in _messages(c.frames))
    await model.kill(max(c.ids, key=lambda node: sent[node]))
    ring = c.rng.sample(model.running(), len(c.ids) - 1)
    pairs = list(itertools.combinations(ring, 2))
    kept = {*zip(ring, ring[1:]), (ring[0], ring[-1])}
    cut = c.rng.sample([one for one in pairs if one not in kept],
                       len(pairs) // 5)
    with c.story.quiet():
        for pair in cut:
            await c.cut(*pair)
    c.note("these links are cut: " + ", ".join(
        f"{one}-{other}" for one, other in sorted(map(sorted, cut))), "cut")
    await c.link("*", "*", loss=0.05)


async def delay_after_outage_ms(c: Cluster, model: Model) -> float:
    """Isolates every node, repairs all links, and lets each node write."""
    await c.partition(*([node] for node in c.ids))
    await model.sleep(LIMIT_S * 1000)
    await c.heal()
    await c.link("*", "*", delay_ms=_LINK_MS)
    await model.sleep(LIMIT_S * 1000)
    added_ms: dict[bytes, float] = {}
    for node in model.running():
        element = _element(c)
        added_ms[element] = c.now_ms()
        await model.add(node, element)
    await model.converged()
    return await _delay_ms(c, model.running(), added_ms)


async def measure(c: Cluster, model: Model,
                  overwrite: Callable[[int], Awaitable[None]] | None = None
                  ) -> dict[str, float]:
    start, nodes = len(c.frames), model.running()
    added_ms: dict[bytes, float] = {}
    with c.story.quiet():
        for count in range(_WRITES):
            node, element = c.rng.choice(nodes), _element(c)
            if overwrite and count % _WRITES_PER_OVERWRITE == 1:
                await overwrite(node)
            elif count % _WRITES_PER_INCREMENT:
                added_ms[element] = c.now_ms()
                await model.add(node, element)
            else:
                await model.increment(node)
            await model.sleep(_WRITE_MS)
    c.note(f"clients have sent {_WRITES} writes to random nodes")
    await model.sleep(_TAIL_MS)
    await model.converged()
    messages = _messages(c.frames[start:])
    _note_traffic(c, messages)
    sent = Counter(one.frm for one in messages)
    busiest = max(nodes, key=lambda node: sent[node])
    c.note(f"node {busiest} sent the most messages: {sent[busiest]:,} of "
           f"{len(messages):,}")
    return {MESSAGES: len(messages) / _WRITES,
            BYTES: sum(HEAD_BYTES + one.size for one in messages) / _WRITES,
            SHARE: 100 * sent[busiest] / max(1, len(messages)),
            DELAY: await _delay_ms(c, nodes, added_ms)}


async def idle_bytes(c: Cluster, element_bytes: int) -> float:
    """What a node sends per second, long after the largest set has spread."""
    model = Model(c)
    with c.story.quiet():
        for _ in range(MAX_ELEMENTS // _ELEMENTS_PER_COMMAND):
            await model.add(c.ids[0], *(c.rng.randbytes(element_bytes)
                                        for _ in range(_ELEMENTS_PER_COMMAND)))
    c.note(f"node {c.ids[0]} accepts {MAX_ELEMENTS:,} elements of "
           f"{element_bytes} bytes")
    await model.sleep(LIMIT_S * 1000)
    await model.converged()
    start = len(c.frames)
    await model.sleep(_IDLE_S * 1000)
    c.note(f"no client writes for {_IDLE_S} s")
    messages = _messages(c.frames[start:])
    _note_traffic(c, messages)
    return sum(HEAD_BYTES + one.size
               for one in messages) / len(c.ids) / _IDLE_S


def _note_traffic(c: Cluster, messages: Sequence[Frame]) -> None:
    sizes: dict[str, list[int]] = {}
    for one in messages:
        kind = "replies" if one.type == "REPLY" else "requests"
        sizes.setdefault(f"{method_name(one.method)} {kind}", []).append(
            HEAD_BYTES + one.size)
    for kind, found in sorted(sizes.items()):
        c.note(f"the nodes sent {len(found):,} {kind}, of "
               f"{sum(found) // len(found):,} bytes on average")


async def _delay_ms(c: Cluster, nodes: Sequence[int],
                    added_ms: Mapping[bytes, float]) -> float:
    """The time within which nine in ten elements have reached all nodes."""
    delays = dict.fromkeys(added_ms, 0.0)
    with c.story.quiet():
        for node in nodes:
            elements = await c.cmd(node, "SMEMBERS", "set")
            for element, age_ms in zip(elements, await c.cmd(node, "AGES")):
                if element in delays:
                    delay_ms = c.now_ms() - age_ms - added_ms[element]
                    delays[element] = max(delays[element], delay_ms)
    return sorted(delays.values())[len(delays) * 9 // 10]


def _number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def judge(c: Cluster, figures: Mapping[str, float],
          reference: Mapping[str, float],
          budgets: Mapping[str, float] = BUDGETS) -> str:
    """Checks the figures that `reference` has. Returns the test's summary."""
    over = [name for name in reference if figures[name] > budgets[name]]
    c.check(not over, "; ".join(
        f"at most {_number(budgets[name])} {name} (the reference solution: "
        f"{_number(reference[name])})" for name in over),
        "; ".join(f"{_number(figures[name])} {name}" for name in over))
    rows = [[*(_number(one[name]) for one in (figures, budgets, reference)),
             name] for name in reference]
    return "\n".join(["within budget", *Table(
        ["yours", "budget", "reference", ""], rows).lines()])
