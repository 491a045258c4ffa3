"""The moments at which a clock that is kept in 32 bits wraps.

A simulated clock usually starts at one second. In some runs, the machine has
been up for so long that its clock passes one of these moments.
grader/sim/explore/edges.c has the same list.
"""

from __future__ import annotations


_NAMES = {1 << 31: "2^31 microseconds",
          1 << 32: "2^32 microseconds",
          1000 << 31: "2^31 milliseconds",
          1000 << 32: "2^32 milliseconds"}
SEEDS = 1 + len(_NAMES)


def uptime_us(seed: int, wraps_ms: int) -> int | None:
    """The uptime with which clocks wrap `wraps_ms` after the start of a test.

    Consecutive seeds take the moments in turn. Seed 1 has ordinary clocks, so
    that the reports of other bugs do not mention them.
    """
    turn = (seed - 1) % SEEDS
    return list(_NAMES)[turn - 1] - 1000 * wraps_ms if turn else None


def describe(uptime: int) -> str:
    """Completes "the clock ..." for an uptime in microseconds."""
    moment = min((one for one in _NAMES if one >= uptime), default=None)
    if moment is None:
        return f"starts at {uptime} microseconds"
    return f"starts {(moment - uptime) / 1e6:.3f} s short of {_NAMES[moment]}"


def note(clock: str, uptime: int) -> str:
    """What a reader must know about such a run."""
    return (f"In this run, {clock} {describe(uptime)}. If other seeds "
            "pass, check that times from node_now_us are kept in a uint64_t.")
