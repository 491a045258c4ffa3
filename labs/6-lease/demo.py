"""Leases in `make demo`: lab 5's store, whose leader reads without asking."""

from __future__ import annotations

import pathlib
from dataclasses import replace

from conclave.demo.conditions import (later_term, logs_match, parted, printed,
                                      reads, refuses_read, role, serves)
from conclave.demo.lab import Step, Story, find

STORE = find(pathlib.Path(__file__).resolve().parents[1], "kv")

_CUT_OFF = Story("A read needs no message", [
    Step("set colour blue",
         "Node {leader} is the leader. Each reply to its heartbeats is a "
         "promise not to vote for five seconds.",
         [printed("OK"), serves("leader"), logs_match("all")]),
    Step("partition {leader}; @{leader} get colour; heal",
         "Node {leader} was cut off from all other nodes for a moment, and "
         "still served a read. It held a lease, so it needed no message.",
         [reads("blue")]),
    # There is no pause before this read, because a leader that has stepped
    # down would refuse it even with an endless lease.
    Step("partition {leader}; wait; @{leader} get colour",
         "Node {leader} was cut off again, and the others have elected node "
         "{new}. A lease must end before that: right after the election, node "
         "{leader} refused a read.",
         [parted("leader"), serves("new"), later_term("new", "first_term"),
          refuses_read("leader")]),
    Step("set colour green", "The new leader has accepted a write.",
         [printed("OK")]),
    Step("@{leader} get colour",
         "Node {leader} has missed that write, and does not return its stale "
         "value.",
         [refuses_read("leader")]),
    Step("heal", "The network has healed, and node {leader} has caught up.",
         [role("leader", "follower"), logs_match("all")]),
])

# The lease is long enough to watch.
DEMO = replace(
    STORE, what="a key-value store with leases", stories=[_CUT_OFF],
    config={"election_min_ms": 5000, "election_max_ms": 6000})
