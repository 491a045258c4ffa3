"""Keeps a test and its simulator on one CPU.

The two take turns thousands of times per second, so they cannot use a second
CPU, and waking a process on another CPU is expensive. Only speed depends on
this, so errors are ignored.
"""

from __future__ import annotations

import contextlib
import os
import pathlib
from typing import Iterator

from . import reaper

_CPU_FIELD = 36  # in /proc/PID/stat, counted from the one after the name


@contextlib.contextmanager
def current_cpu_only() -> Iterator[None]:
    """Pins this process and its new children to the CPU that it runs on. The
    system has chosen that CPU, so concurrent grades do not pick the same."""
    allowed = os.sched_getaffinity(0)
    with contextlib.suppress(OSError):
        stat = pathlib.Path("/proc/self/stat").read_bytes()
        os.sched_setaffinity(
            0, {int(stat.rpartition(b")")[2].split()[_CPU_FIELD])})
    try:
        yield
    finally:
        with contextlib.suppress(OSError):
            os.sched_setaffinity(0, allowed)


def inherit(pid: int) -> None:
    """Gives a process and its descendants the affinity of this process."""
    with contextlib.suppress(OSError):
        os.sched_setaffinity(pid, os.sched_getaffinity(0))
    for child in reaper.children_of(pid):
        inherit(child)
