"""Environment variables that turn a slow part of the diagnosis off with 0."""

import os

MEMORY_CHECKS = "CONCLAVE_MEMORY_CHECKS"
SUSPECTS = "CONCLAVE_SUSPECTS"  # also the other extra runs
STEPS = "CONCLAVE_STEPS"  # the step debugger's recording
ALL = MEMORY_CHECKS, SUSPECTS, STEPS
# The list for --failed. It is off in a check that nobody has asked for.
LAST_FAILURES = "CONCLAVE_LAST_FAILURES"


def is_on(switch: str) -> bool:
    return os.environ.get(switch) != "0"
