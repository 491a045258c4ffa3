"""Names for the kit's own messages (docs/protocol.md). Only the demo's nodes
send them, because labs are graded without `pre_vote 1`."""

from __future__ import annotations

from ..observed.frames import Message, Method

_BYTES = [("body", "rest")]

KIT_MESSAGES = (
    Method.TIMEOUT_NOW,
    Message(6, "Recall", [], [("term", "u64"), ("index", "u64"),
                              ("entry_term", "u64")]),
    Message(7, "History", [("term", "u64"), ("commit_index", "u64"), *_BYTES],
            [("term", "u64"), ("is_leader", "bool"), *_BYTES]),
    Message(8, "Release", [("term", "u64")], []),
)
