"""The kinds of a node's end that a report treats differently."""

from __future__ import annotations

from typing import NamedTuple

KILLED = "is killed"  # by the test, whose steps already say so


class OwnEnd(NamedTuple):
    """How a node ended by itself: at a crash point, or with node_fatal. A
    shortened report keeps the lines that say so, like those of a fault."""

    text: str  # it follows "node 1 "
