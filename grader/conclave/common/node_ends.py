"""The kinds of a node's end that a report treats differently."""

from __future__ import annotations

KILLED = "is killed"  # by the test, whose steps already say so


class OwnEnd(str):
    """How a node ended by itself: at a crash point, or with node_fatal. A
    shortened report keeps it, like a fault."""

    in_conversation = ""  # how a step of sim/explore/conversation.c says it
