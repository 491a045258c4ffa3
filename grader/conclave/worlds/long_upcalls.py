"""What this process asks of its simulators if a node runs for long without
waiting. grader/sim/world/long_upcall.h describes both settings."""

from __future__ import annotations

import contextlib
from typing import Any, Iterator, Sequence

from ..processes import process

NOTICE_VARIABLE = "CONCLAVE_LOOP_FD"

notice_fd: int | None = None  # Only a worker of `make learn` has one.
takes_turns = False


@contextlib.contextmanager
def taking_turns(is_wanted: bool) -> Iterator[None]:
    """Also applies to the workers that are forked in the block."""
    global takes_turns
    takes_turns = is_wanted
    try:
        yield
    finally:
        takes_turns = False


def popen_options(command: Sequence[str]) -> dict[str, Any]:
    """For a simulator that runs trusted nodes in its own process."""
    variables, descriptors = {}, []
    if notice_fd is not None:
        variables[NOTICE_VARIABLE] = str(notice_fd)
        descriptors.append(notice_fd)
    # For the batches of a randomized test, see engine/seed_batches.py.
    if takes_turns and "drive" in command:
        variables["CONCLAVE_LOOP_TURNS"] = "1"
    return {"env": process.environment(variables), "pass_fds": descriptors}
