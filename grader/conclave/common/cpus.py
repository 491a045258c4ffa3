"""How many CPUs this process may use, and how many jobs it may start.

`os.cpu_count()` counts the CPUs of the whole machine. In a container, a batch
job or under `taskset`, the process may use far fewer, and one job per CPU of
the machine would overload them.
"""

from __future__ import annotations

import functools
import math
import os
import re
import resource
from pathlib import Path, PurePosixPath

_TASKS_OF_A_WORKER = 12  # a simulator with its nodes; a compiler has fewer
max_workers: int | None = None  # from --jobs
tests_at_once = 1  # They share --jobs and the process limit.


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


@functools.lru_cache(maxsize=None)
def _cgroup_directories(proc: Path, controller: str = "cpu") -> list[Path]:
    """The directories of this process's cgroup and of its visible
    ancestors. A quota on any of them applies."""
    cgroups = {}  # by file system type
    for line in _lines(proc / "cgroup"):
        controllers, _, path = line.partition(":")[2].partition(":")
        if not controllers:
            cgroups["cgroup2"] = PurePosixPath(path)
        elif controller in controllers.split(","):
            cgroups["cgroup"] = PurePosixPath(path)
    found = []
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
            found += [Path(point, each) for each in (below, *below.parents)]
    return found


def _quota(directory: Path) -> float | None:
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


def workers(cpus: int) -> int:
    """How many compilers, or simulators of one test, may run at once."""
    if max_workers:
        cpus = min(cpus, max_workers // tests_at_once)
    return that_fit(cpus, tests_at_once * _TASKS_OF_A_WORKER)


def that_fit(jobs: int, tasks_each: int) -> int:
    """As many of these jobs as the process limit allows, but at least one."""
    left = room() if jobs > 1 else None
    return max(1, jobs if left is None else min(jobs, left // tasks_each))


def room() -> int | None:
    """How many more processes and threads may start; None without a limit."""
    found = _room_of_groups()
    most, _ = resource.getrlimit(resource.RLIMIT_NPROC)
    if most != resource.RLIM_INFINITY and os.geteuid() != 0:
        found.append(most - _tasks_of(os.geteuid()))
    return max(0, min(found)) if found else None


def _tasks_of(user: int) -> int:
    """Processes and threads of a user."""
    count = 0
    for name in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.stat(f"/proc/{name}").st_uid == user:
                count += len(os.listdir(f"/proc/{name}/task"))
        except OSError:  # it has ended
            continue
    return count


def _room_of_groups(proc: Path = Path("/proc/self")) -> list[int]:
    """How many more processes each of our cgroups allows."""
    found = []
    for group in _cgroup_directories(proc, "pids"):
        counts = _lines(group / "pids.max") + _lines(group / "pids.current")
        if len(counts) == 2 and counts[0].isdigit():
            found.append(int(counts[0]) - int(counts[1]))
    return found


if __name__ == "__main__":  # the Makefile's default for -j
    print(workers(usable_cpus()))
