"""Lab 2: names a bug that makes unrelated tests fail.

A node that ignores the configured election timeout starts elections while a
test expects a quiet voter, and the test then sees wrong terms and refused
votes. The `test` decorator of this module reports the early election instead.
It never changes a verdict. """

from __future__ import annotations

import contextlib
import functools
from typing import Any, Callable

import conclave
from conclave import Cluster, Failure, Method

# Before this time, no plausible fixed timeout has expired, and a STATUS
# request would only add a step to the report.
SHORTEST_FIXED_MS = 50
TIMER_TEST = "heartbeats_keep_quiet"
RULE = ("labs/2-election/README.md, Task 4a: the election timeout is between "
        "election_min_ms and election_max_ms")
HINT = ("Choose each timeout between node_config()->election_min_ms and "
        "election_max_ms, and multiply by 1000: node_now_us and deadline_us "
        "are in microseconds. The tests change both settings, so the paper's "
        "fixed 150 to 300 ms is wrong here.")


async def _early_election(c: Cluster) -> tuple[int, str] | None:
    """A node that campaigned before any timeout can have expired, and the
    evidence. The factor 2 allows for clocks that drift during the test."""
    fastest = max([1, *c.spec.clocks.values()])
    limit_ms = c.config["election_min_ms"] / fastest / 2
    for frame in c.frames:
        if (frame.type, frame.method) == ("REQUEST", Method.REQUEST_VOTE) \
                and frame.frm in c.nodes and frame.time_us < 1000 * limit_ms:
            return frame.frm, (f"it requested votes in frame {frame.n}, "
                               f"after {frame.time_us // 1000} ms")
    # On a slow disk, a candidate may never get as far as sending a request.
    # Without messages or an initial log, its term counts its elections.
    is_silent = not c.spec.logs and not any(one.msg for one in c.frames)
    for node in c.nodes:
        is_early = c.now_ms() < limit_ms
        if c.now_ms() < SHORTEST_FIXED_MS or not c.alive(node) \
                or not (is_early or is_silent):
            continue
        with contextlib.suppress(Failure), c.story.quiet():
            status = await c.status(node)
            if status.get("role") == "candidate" and (
                    is_early or status["term"] * limit_ms > c.now_ms()):
                return node, (f"it was a candidate at {c.now_ms():.0f} ms, in "
                              f"term {status['term']}")
    return None


async def _name_cause(c: Cluster, failure: Failure) -> None:
    found = await _early_election(c)
    if found is None:
        return
    node, evidence = found
    failure.expected = (f"node {node} waits at least election_min_ms "
                        f"({c.config['election_min_ms']} ms in this test) "
                        "before it starts an election")
    failure.observed = f"{evidence}; afterwards, {failure.observed}"
    failure.rule, failure.hint = RULE, HINT
    if c.spec.name != TIMER_TEST:
        failure.symptom_of = f"election/{TIMER_TEST}"


def test(title: str, **spec: Any) -> Callable[[Any], Any]:
    """Like conclave.test."""
    def mark(function: Any) -> Any:
        @functools.wraps(function)
        async def explained(c: Cluster) -> Any:
            try:
                return await function(c)
            except Failure as failure:
                if failure.status == "failed" and not failure.broken:
                    await _name_cause(c, failure)
                raise

        return conclave.test(title, **spec)(explained)

    return mark
