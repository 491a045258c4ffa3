"""Values for what an assignment leaves free: statuses, data, node ids and
backlogs."""

from __future__ import annotations

import random

from ..observed.frames import OUTCOMES

# Every error that a call can return. A handler may return any of them too,
# because it can pass on the result of a call of its own.
CALL_ERRORS = tuple(outcome for outcome in OUTCOMES if outcome != 0)

_IDS = (15, 0, 7, 12, 3, 9, 1, 14, 5, 10, 2, 13, 6, 11, 4, 8)


def sparse_ids(count: int) -> tuple[int, ...]:
    """Node ids with gaps. Two or more include both 0 and 15."""
    return tuple(sorted(_IDS[:count]))


def any_bytes(rng: random.Random, size: int) -> bytes:
    """Random data that has a NUL before its other bytes, so it is no C string.
    From a size of 256 on, it contains every byte value."""
    start = bytes([0, *rng.sample(range(1, 256), 255)])[:size]
    return start + rng.randbytes(size - len(start))


def sizes_up_to(limit: int) -> list[int]:
    """0, 1, the limit, and the sizes below it that overflow 8 or 16 bits."""
    return [size for size in (0, 1, 2 ** 8, 2 ** 16) if size < limit] + [limit]


def backlogs(rng: random.Random, limit: int = 300,
             count: int = 4) -> list[int]:
    """Rising numbers of things to keep pending at once. The last is the limit.
    Each other one is drawn from its own part of a logarithmic scale, and may
    equal the next."""
    parts = count - 1
    return [round(limit ** ((part + rng.random()) / parts))
            for part in range(parts)] + [limit]
