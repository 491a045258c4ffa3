"""Lab 3, part D: explorations. What is drawn and what is demanded is the
simulator's (grader/sim/explore/swarm.h, figure8.c, trial.h); here is what it is worth.
"""

from __future__ import annotations

from conclave import exploration

from .words import COMPLETE, OLD_TERMS


@exploration("Committed entries survive random faults, and commits resume",
             part="D", points=1, seeds=150, plan="log", needs="agreement",
             rule=COMPLETE)
def swarm():
    """One to five nodes serve up to four clients. Clients may be idle, switch
    nodes, may stay with an isolated leader, and retry only commands that were
    certainly not accepted. Each seed chooses the faults: loss, delays of up to
    three election timeouts, reordering, full and partial partitions, flapping
    links, leaders that crash as they commit, other crashes, pauses, clock drift
    and power failures. After the faults stop, new commands must commit and
    every node must apply them. Every acknowledged command must be at the index
    that its client received."""


@exploration("Leader crashes at critical moments lose no commit (Figure 8)",
             part="D", points=1, seeds=250, plan="figure8", needs="agreement",
             rule=OLD_TERMS)
def figure8_swarm():
    """A leader repeatedly receives commands, and then crashes or is isolated.
    The fault occurs after the commands have reached none, one or a few of the
    peers, or at the moment when the leader sends or commits. Former leaders
    are elected again, with old-term entries in their logs and outdated
    knowledge of their peers."""


@exploration("Commands of any size survive faults that strike as they arrive",
             part="D", points=1, seeds=70, plan="log-sizes", needs="agreement",
             rule=COMPLETE)
def random_sizes():
    """Each seed adds to the faults of swarm about ten crashes and partitions,
    each together with new commands. It also chooses the size of those commands,
    from 32 bytes up to MAX_COMMAND_BYTES."""


@exploration("Five nodes keep their committed entries under random faults",
             part="D", points=0, graded=False, seeds=100, nodes=5, plan="log",
             needs="agreement", rule=COMPLETE)
def five_node_swarm():
    """The faults of swarm, in other schedules, and always with five nodes."""
