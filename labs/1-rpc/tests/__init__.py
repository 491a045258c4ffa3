"""Lab 1: tests and points.

The warm-up and part A up to the first echo come first; most of the rest needs
that echo. Where precision is wanted, one real node meets the test itself in
everybody else's place (a Seat), frame by frame. No verdict asks how fast
anything was: services wait at a gate that the test opens, replies come when
the test sends them, and what must happen has a generous limit.
"""

from __future__ import annotations

from conclave import Lab

from . import (warmup, first_steps, frames, calls, retry, once, drawn, service,
               admission, many, endings, resources, limits)
from . import (_steps_boundaries, _steps_call_contracts, _steps_calls,
               _steps_links, _steps_service_contracts, _steps_services)
from .messages import MESSAGES
from .rules import RULES

LAB = Lab(
    title="Lab 1: RPC", hours="18-26",
    parts={"warmup": "coroutines: futures, concurrent jobs, cancellation",
           "A": "single calls: frames, replies, deadlines, interceptors",
           "B": "at-most-once calls: retries, sessions",
           "C": "group calls, admission control, keepalive, draining"},
    messages=MESSAGES, rules=RULES)

# In the order of the parts.
FILES = (warmup, first_steps, frames, calls, retry,
         once, drawn, service, admission, many, endings, resources, limits,
         _steps_links, _steps_calls, _steps_call_contracts, _steps_services,
         _steps_service_contracts, _steps_boundaries)
