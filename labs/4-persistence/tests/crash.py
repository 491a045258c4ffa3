"""Lab 4, part B: a crash at every point of one story (grader/sim/explore/crashes.h)."""

from __future__ import annotations

from conclave import exploration

from .words import KEPT


@exploration("A crash after any write or sync loses no committed "
             "entry", part="B",
             points=3, seeds=9000, plan="crashes", needs="serves",
             rule=KEPT)
def every_crash():
    """Three nodes commit commands, take snapshots, install a snapshot on a
    lagging follower, and change their leader. A first run without faults
    counts the crash points: every write, and the start and the end of every
    sync. The scenario is then repeated with a crash at each of these points.
    It is also repeated with each write torn in half. For a crash at the start
    of a sync, only the process dies: the restarted node reads the unsynced
    data, and loses power a little later. At the end, every acknowledged
    command must be present, and new commands must commit."""
