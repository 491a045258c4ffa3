"""Leases in `make demo`: lab 5's store, whose leader reads without asking."""

from __future__ import annotations

import pathlib
from dataclasses import replace

from conclave.demo.conditions import (later_term, logs_match, not_printed,
                                      parted, printed, serves)
from conclave.demo.lab import Step, Story, find

STORE = find(pathlib.Path(__file__).resolve().parents[1], "kv")

_CUT_OFF = Story("A read needs no message", [
    Step("set colour blue",
         "Node {leader} is the leader. Each reply to its heartbeats is a "
         "promise not to vote for five seconds.",
         [printed("OK"), serves("leader"), logs_match("all")]),
    Step("partition {leader}; @{leader} get colour",
         "Node {leader} was cut off from all other nodes, and then served a "
         "read. It held a lease, so it needed no message.",
         [parted("leader"), printed('"blue"')]),
    Step("wait",
         "The others had to wait until their promises had ended. They have "
         "now elected node {new}.",
         [serves("new"), later_term("new", "first_term")]),
    Step("set colour green", "The new leader has accepted a write.",
         [printed("OK")]),
    Step("@{leader} get colour",
         "Node {leader} still has blue, but does not return it: its lease "
         "ended before the promises did.",
         [printed(r"\(error\)|node \d does not answer"),
          not_printed('"blue"')]),
    Step("heal", "The network has healed, and node {leader} has caught up.",
         [logs_match("all")]),
])

# The lease is long enough to watch.
DEMO = replace(
    STORE, what="a key-value store with leases", stories=[_CUT_OFF],
    config={"election_min_ms": 5000, "election_max_ms": 6000})
