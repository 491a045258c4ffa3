"""Checks that a wait ends although new requests keep arriving.

A timer that every request restarts, or a wait whose target moves with every
request, works at rest and never ends under load. These checks measure
simulated time, so they must not run with real processes.
"""

from __future__ import annotations

import asyncio
from typing import Any, Awaitable, Callable
from .cluster import Cluster

_HEAD_START = 3  # requests that are under way before the wait begins


async def check_ends_under_load(
        c: Cluster, wait: Callable[[], Awaitable[Any]],
        request: Callable[[int], Awaitable[Any]], every_ms: int, *,
        what: str, load: str, hint: str, limit_s: int = 4,
        rule: str | None = None) -> None:
    """Starts `request(0)`, `request(1)` and so on, `every_ms` apart and
    without waiting for replies, until `wait()` ends. `what` describes that
    end, and `load` one request."""
    started: list["asyncio.Future[Any]"] = []

    async def start_next() -> None:
        with c.story.quiet():
            started.append(asyncio.ensure_future(request(len(started))))
        await c.sleep(every_ms)

    c.note(f"from now on, {load} every {every_ms} ms")
    for _ in range(_HEAD_START):
        await start_next()
    waiting = asyncio.ensure_future(wait())
    try:
        while not waiting.done() and len(started) * every_ms < 1000 * limit_s:
            await start_next()
        for ended in started:
            if ended.done():
                ended.result()  # A crash is the better explanation.
        c.check(waiting.done(), hint=hint, rule=rule,
                expected=f"{what}, although {load} every {every_ms} ms",
                observed=f"it had not happened after {limit_s} s")
        await asyncio.gather(waiting, *started)
    finally:
        for one in waiting, *started:
            one.cancel()
