"""Names of released kits that this lab's own tests no longer use.

A course's tests still import them from the modules that had them.
"""

from typing import Any, Callable, List

from conclave import Cluster, Frame

from .words import FRAMES, fields, steps_of


def check_steps(c: Cluster, reply: Any, holds: Callable[[List[str]], bool],
                expected: str) -> None:
    """A warm-up's steps are in order."""
    steps = steps_of(reply)
    try:
        good = holds(steps)
    except (ValueError, IndexError):  # a step is missing
        good = False
    c.check(good, expected=expected,
            observed="the test recorded these events: " + "; ".join(steps))


async def bad_links(c: Cluster) -> None:
    """Some or all links lose, double, delay or cut frames up."""
    drawn = {"loss": round(c.rng.uniform(0.05, 0.3), 2),
             "dup": round(c.rng.uniform(0.05, 0.5), 2),
             "jitter_ms": c.rng.randint(1, 80),
             "reorder": (0.3, c.rng.randint(5, 150)),
             "tail": (0.1, c.rng.randint(50, 900)),
             "chunk": c.rng.randint(1, 40)}
    kinds = c.rng.sample(sorted(drawn), c.rng.randint(1, 4))
    ends = c.rng.choice([("*", "*"), ("*", 3), (3, "*"), (1, 3), (3, 2)])
    await c.link(*ends, **{kind: drawn[kind] for kind in kinds})


async def one_way(c: Cluster) -> None:
    """A direction is cut, for the requests or for the replies."""
    node = c.rng.choice([1, 2])
    await c.cut_one_way(*c.rng.sample([node, 3], 2))


async def broken_streams(c: Cluster) -> None:
    """A node's streams are reset, or everybody's."""
    await c.reset(c.rng.choice(["*", 1, 2]), 3)


async def sleeper(c: Cluster) -> None:
    """A node is paused, for longer than an attempt takes."""
    node = c.rng.choice(c.ids)
    await c.pause(node)
    await c.sleep(c.rng.randint(20, 250))
    await c.resume(node)


FAULTS = [bad_links, bad_links, one_way, broken_streams, sleeper]


def check_exchange(c: Cluster, request: Frame) -> None:
    """A request and its reply look as they should."""
    budget_ms = fields(c, request)["budget_ms"]
    c.check(1 <= budget_ms <= 20000, rule=FRAMES,
            expected="budget_ms is the time that is left: 1 to 20000",
            observed=f"budget_ms {budget_ms}")
    c.check(request.dialler == request.frm, rule=FRAMES,
            expected="requests travel on the stream that their sender dialled",
            observed=f"node {request.frm} sent one on the stream that node "
                     f"{request.dialler} dialled")
    c.check([one for one in c.frames if one.type == "REPLY"
             and one.stream == request.stream and one.method == request.method
             and one.call_id == request.call_id], rule=FRAMES,
            expected="a reply on the same stream, with the request's call id "
                     "and method", observed="none")


LONGEST_MS = 3_600_000  # that any test waits
