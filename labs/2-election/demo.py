"""Lab 2 in `make demo`: nodes that elect a leader, and store nothing."""

from conclave.demo.lab import Column, LabDemo

DEMO = LabDemo(
    what="leader election", sessions=False, load=(),
    columns=[Column("term", width=5)],
    config={"pre_vote": 0})  # The kit's PreVote would hide election bugs.
