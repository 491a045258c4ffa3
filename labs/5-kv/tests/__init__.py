"""Lab 5: tests and points.

Part A asks one node for what its state machine makes of commands. From part B on
there are clusters. What their clients saw is judged after every test: some
store, asked one operation after the other, must explain it (docs/checking.md).
"""

from __future__ import annotations

from conclave import Lab

from . import (_steps, state, drawn, values, expiry, writes,
               clocks, front, text, reads, history,
               sessions)
from . import (_cluster_steps, _limit_steps, _log_steps, _read_steps,
               _session_steps)

LAB = Lab(
    title="Lab 5: A key-value store", hours="10-14",
    parts={"A": "the state machine: commands, versions, expiry, snapshots",
           "B": "writes go through the log",
           "C": "reads are linearizable and need no log entry",
           "D": "sessions: each request executes at most once"})

# In the order of the parts.
FILES = (state, drawn, values, expiry, writes, clocks,
         front, text, reads, history, sessions, _steps, _read_steps,
         _limit_steps, _cluster_steps, _log_steps, _session_steps)
