"""Lab 4, part B: explorations. What is drawn and what is demanded is the
simulator's (grader/sim/explore/swarm.h, figure8.c, trial.h); here is what it is worth.
"""

from __future__ import annotations

from conclave import exploration

from .words import KEPT


@exploration("Committed entries survive random faults, including disk faults",
             part="B", points=1, seeds=60, plan="disk",
             needs="serves", rule=KEPT)
def swarm():
    """This is lab 3's randomized fault test (the swarm test), with small log
    files and frequent snapshots, so that most seeds compact logs and install
    snapshots. Disks are slow, tear writes, fill up or fail a sync; nodes crash
    during recovery; and all nodes lose power at once. At random moments, the
    test starts copies of the nodes that have only the synced data. The copies
    must recover every entry committed so far."""


@exploration("Committed entries survive Figure 8 with power failures",
             part="B", points=1,
             seeds=40, plan="figure8", needs="serves",
             rule=KEPT)
def figure8_swarm():
    """Leaders crash just after they have sent new commands to a minority of
    the nodes. A crash loses whatever the node has not synced. No write is torn
    and no snapshot is taken; `swarm` has those faults."""


@exploration("A follower keeps its promises through snapshots and power failures",
             part="B", points=1, seeds=300, nodes=5, plan="follower-disk",
             needs=("serves", "install_in_chunks"))
def legal_leaders():
    """This is lab 3's test of the same name, with snapshots. Leaders send a
    snapshot of any committed entries, in chunks that may be late, repeated or
    lost, while node 1 takes its own snapshots. After every sync, the test starts a
    copy of node 1 from the synced data. The copy must have every acknowledged
    entry, and its snapshot and log must belong to the same history."""


@exploration("A leader sends its snapshot to any legal followers", part="B",
             points=1, seeds=300, plan="leader-disk",
             needs=("serves", "send_in_chunks"))
def legal_followers():
    """This is lab 3's test of the same name, with snapshots. Followers restart
    during a transfer, and node 1 takes newer snapshots or loses its leadership.
    Every chunk must hold the right bytes, and every follower must catch up after
    the faults stop."""


@exploration("Logs of any size survive random power failures",
             part="A", points=0, graded=False, seeds=100, plan="disk-power",
             needs="serves", rule=KEPT)
def random_power_failures():
    """Each seed chooses the size of the segments, and the size of the commands,
    from 32 bytes up to MAX_COMMAND_BYTES. Nodes lose power or are cut off just as
    commands arrive, in addition to random network faults. No write is torn, and
    no snapshot is taken."""


@exploration("Logs of any size survive random disk faults",
             part="A", points=0, graded=False, seeds=100, plan="disk-damage",
             needs="serves", rule=KEPT)
def random_disk_faults():
    """This is random_power_failures with torn writes, and with disks that fill
    up or fail. At the end, the test flips single bits in copies of a node's
    files, before the log's last batch. The node must exit with an error message,
    or recover its entries unchanged."""


@exploration("Logs and snapshots of any size survive random disk faults",
             part="B", points=1, seeds=70, plan="disk-snapshots",
             needs="serves", rule=KEPT)
def random_snapshots():
    """Nodes take and send snapshots, while crashes and partitions strike just as
    commands arrive. Each seed chooses the sizes of segments, chunks and commands,
    up to MAX_COMMAND_BYTES. Writes are torn, and disks fill up or fail. At the
    end, the test flips single bits in copies of a node's files. The node must
    exit with an error message, or recover its entries unchanged."""
