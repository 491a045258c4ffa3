"""How many CPUs this process may use, for default job counts.

`os.cpu_count()` counts the CPUs of the whole machine. In a container, a batch
job or under `taskset`, the process may use far fewer, and one job per CPU of
the machine would overload them.
"""

from __future__ import annotations

import math
import os
import re
from pathlib import Path, PurePosixPath
from typing import Iterator, Optional


def usable_cpus(proc: Path = Path("/proc/self")) -> int:
    """The smaller of the CPU affinity and the cgroup's CPU quota, rounded up.
    It is at least 1. `proc` is this process's directory in /proc."""
    try:
        cpus = len(os.sched_getaffinity(0))
    except (AttributeError, OSError):
        cpus = os.cpu_count() or 1
    quotas = (_quota(directory) for directory in _cgroup_directories(proc))
    return max(
        1, min([cpus, *(math.ceil(q) for q in quotas if q is not None)])
    )


def _lines(path: Path) -> list[str]:
    try:
        return os.fsdecode(path.read_bytes()).splitlines()
    except OSError:
        return []


def _cgroup_directories(proc: Path) -> Iterator[Path]:
    """The directories of this process's CPU cgroup and of its visible
    ancestors. A quota on any of them applies."""
    cgroups = {}  # by file system type
    for line in _lines(proc / "cgroup"):
        controllers, _, path = line.partition(":")[2].partition(":")
        if not controllers:
            cgroups["cgroup2"] = PurePosixPath(path)
        elif "cpu" in controllers.split(","):
            cgroups["cgroup"] = PurePosixPath(path)
    for line in _lines(proc / "mountinfo"):
        mount, _, source = (part.split() for part in line.partition(" - "))
        if len(mount) < 5 or not source or source[0] not in cgroups:
            continue
        root, point = (
            re.sub(r"\\([0-7]{3})", lambda m: chr(int(m[1], 8)), field)
            for field in mount[3:5]
        )
        cgroup = cgroups[source[0]]
        if cgroup.is_relative_to(root) and ".." not in cgroup.parts:
            below = cgroup.relative_to(root)
            yield from (Path(point, each) for each in (below, *below.parents))


def _quota(directory: Path) -> Optional[float]:
    """The cgroup's quota in CPUs, or None if it has none."""
    fields = " ".join(
        _lines(directory / "cpu.max")  # version 2, then version 1
        or _lines(directory / "cpu.cfs_quota_us")
        + _lines(directory / "cpu.cfs_period_us")
    ).split()
    try:
        quota_us, period_us = map(int, fields)
    except ValueError:
        return None
    return quota_us / period_us if quota_us > 0 and period_us > 0 else None


if __name__ == "__main__":  # the Makefile's default for -j
    print(usable_cpus())
