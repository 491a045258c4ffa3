"""Lab 3, part B: a leader of any legal followers
(grader/sim/explore/leader.h)."""

from __future__ import annotations

from conclave import exploration


@exploration("A leader commits correctly with any legal followers", part="B",
             points=1, seeds=600, plan="leader", needs="commits")
def legal_followers():
    """The test plays two to four followers. Their replies are late, reordered,
    partial, lost, or from an earlier term. Other nodes become leader and
    replace node 1's entries, and node 1 is elected again. Node 1 also crashes,
    and the test compacts its applied entries. Node 1 must commit only what a
    majority has on disk. After the faults stop, it must bring every follower
    up to date."""
