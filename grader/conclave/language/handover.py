"""A quick change of leaders, for tests of late replies.

A call times out long before an election timeout. Its reply can therefore reach
a later leadership only after a handover (docs/protocol.md, TimeoutNow).
"""

from __future__ import annotations

from ..observed.frames import Method
from .seat import Seat


async def hand_back(leader: Seat, term: int, last_index: int) -> None:
    """The leader of `term` asks the node to start an election at once. The
    node's log must end with that leader's entry `last_index`."""
    reply = await leader.ask(
        Method.TIMEOUT_NOW, term=term, candidate=leader.id,
        last_log_index=last_index, last_log_term=term)
    # It refuses if its lab 2 leaves out the optional raft.timeout_now.
    when = "at once" if reply["granted"] else "after its timeout"
    leader.c.note(f"node {leader.id} hands the leadership over "
                  f"(TimeoutNow), and node {leader.node} starts an election "
                  f"{when}")
