"""What seeded bugs cost, compared with the harm that they do."""

from __future__ import annotations

import itertools
import statistics
from typing import Iterable

from .planted import HARMS, MINOR, UNSAFE

THRESHOLD = 15  # points: unsafe bugs should cost more, and minor ones less


def summary(priced: Iterable[tuple[str, int]]) -> list[str]:
    """Takes each bug's class of harm and its price in points."""
    prices: dict[str, list[int]] = {harm: [] for harm in HARMS}
    for harm, price in priced:
        prices[harm].append(price)
    lines = [_line(harm, prices[harm]) for harm in HARMS if prices[harm]]
    pairs = list(itertools.product(prices[UNSAFE], prices[MINOR]))
    if pairs:
        inverted = sum(unsafe < minor for unsafe, minor in pairs)
        lines.append(f"Inverted pairs: {_share(inverted, len(pairs))}, in "
                     "which an unsafe bug costs less than a minor one.")
    return lines


def _line(harm: str, prices: list[int]) -> str:
    text = (f"Prices, {harm}: median {statistics.median(prices):g}, "
            f"from {min(prices)} to {max(prices)}")
    if harm == UNSAFE:
        bound, count = "least", sum(price >= THRESHOLD for price in prices)
    else:
        bound, count = "most", sum(price <= THRESHOLD for price in prices)
    return f"{text}; {_share(count, len(prices))} cost at {bound} {THRESHOLD}."


def _share(count: int, total: int) -> str:
    return f"{count} of {total} ({count / total:.0%})"
