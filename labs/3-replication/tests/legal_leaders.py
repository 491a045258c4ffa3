"""Lab 3, part A: a follower of any legal cluster
(grader/sim/explore/follower.h)."""

from __future__ import annotations

from conclave import exploration


@exploration("A follower keeps its promises to any legal leaders and "
             "candidates",
             part="B", points=1, seeds=1200, nodes=5, plan="follower",
             needs=("stores_entries", "applies_committed"))
def legal_leaders():
    """The test plays four nodes that may do anything that Raft allows. Their
    requests carry any part of a leader's log, and arrive late, twice, or while
    the disk is busy. Node 1 crashes, a sync fails, the test compacts the
    applied entries, and leaders send snapshots of stored entries. Node 1 must
    apply only committed entries, and vote only for up-to-date candidates.
    Every acknowledged entry must be in its log, and on its disk."""
