"""Checks of very long and very short durations, in the simulator.

An hour of heartbeats would be expensive to simulate, so a test suspends the
node instead: its clocks advance, and nothing else happens. A correct node may
count its own ticks and so not notice. Therefore, first let the node run until
its timer has expired, and check afterward that the timer is still expired.
"""

from __future__ import annotations

from typing import Sequence

from ..common.tolerance import TOLERANCE_MS
from .cluster import Cluster

# In 32 bits of microseconds, the first is negative, and the second is 5 ms.
_LONG_MS = (3 * 2 ** 30 // 1000, 2 ** 32 // 1000 + 5)
_DELIVERY_MS = 10  # of a command and its reply

WIDTH_HINT = ("Keep times and their differences in 64 bits. In 32 bits, "
              "microseconds overflow after 36 or 72 minutes.")


def checks_durations(c: Cluster) -> bool:
    return c.proxy.name == "sim"


def long_durations_ms(c: Cluster) -> Sequence[int]:
    """The durations to pass to `suspend`; none if this run cannot use them."""
    return _LONG_MS if checks_durations(c) else ()


async def suspend(c: Cluster, node: int, duration_ms: int,
                  since_ms: float | None = None) -> None:
    """Advances a node's clocks by `duration_ms`, less the time that has passed
    since `since_ms`. The test's own clock does not advance."""
    if since_ms is not None:
        duration_ms -= int(c.now_ms() - since_ms)
    await c.proxy.command("suspend", node, duration_ms)
    c.note(f"node {node} does not run for {duration_ms / 60_000:.0f} minutes "
           "(the times in this report omit them)", "suspend")


def check_prompt(c: Cluster, fired_ms: float, what: str) -> None:
    """Call this when a wait has ended whose token fired at `fired_ms`."""
    late_ms = c.now_ms() - fired_ms
    c.check(not checks_durations(c) or late_ms <= TOLERANCE_MS + _DELIVERY_MS,
            expected=f"{what} ends within {TOLERANCE_MS} ms after its cancel "
                     "token fires",
            observed=f"it ended {late_ms:.0f} ms later",
            hint="Make every wait, including each pause, under the caller's "
                 "token, and return as soon as one is cancelled.")
