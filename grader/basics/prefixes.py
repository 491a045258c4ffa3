"""Replaces os.path.commonprefix(), which Python 3.15 deprecates."""

from __future__ import annotations

from typing import AnyStr, Collection


def common_prefix(values: Collection[AnyStr]) -> AnyStr:
    """The longest start that all values share. There must be at least one."""
    first, last = min(values), max(values)
    for length, (one, other) in enumerate(zip(first, last)):
        if one != other:
            return first[:length]
    return first
