"""Lab 2: tests and points.

Part A plays a voter's peers and part B a candidate's, frame by frame: one real
node, and the test in everybody else's place. Part C runs whole clusters and
breaks them. A verdict rests on order, counts and lower bounds in time, which
hold on a machine however busy; what must happen has a generous limit.
"""

from __future__ import annotations

from conclave import Lab

from . import (voter, candidate, timer, compacted, drawn, terms,
               cluster, clocks, _steps, _candidate_steps, _state_steps, _downtime)

LAB = Lab(
    title="Lab 2: Election",
    hours="8-12",
    parts={"A": "the voter: RequestVote as specified in Figure 2",
           "B": "the candidate: timeouts, elections, winning and stepping down",
           "C": "the cluster: at most one leader per term under faults"})

# In the order of the parts.
FILES = (voter, candidate, timer, compacted, drawn, terms,
         cluster, clocks, _steps, _candidate_steps, _state_steps, _downtime)
