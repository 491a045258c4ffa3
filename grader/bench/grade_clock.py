"""Times a command until it exits, or until it prints a certain line."""

from __future__ import annotations

import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import time
from typing import NamedTuple, Sequence

# A compiler cache would hide the build. A student sets none of these.
_UNSET = ("MAKEFLAGS", "MAKELEVEL", "ARGS", "BUILD", "FLAVOUR",
          "PYTHONDONTWRITEBYTECODE")
ENVIRONMENT = {**{name: value for name, value in os.environ.items()
                  if name not in _UNSET and not name.startswith("CONCLAVE_")},
               "CCACHE_DISABLE": "1", "CONCLAVE_COURSE": ""}


class Times(NamedTuple):
    wall_s: float
    cpu_s: float
    peak_mb: float = 0  # of the largest process; 0 if it was not measured


def _start(command: Sequence[str],
           directory: pathlib.Path) -> subprocess.Popen[str]:
    return subprocess.Popen(
        command, cwd=directory, env=ENVIRONMENT, text=True,
        stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT)


def timed(command: Sequence[str], directory: pathlib.Path,
          status: int = 0) -> Times:
    """Runs a command that must exit with this status."""
    began = time.monotonic()
    with _start(command, directory) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, code, used = os.wait4(process.pid, 0)
    if os.waitstatus_to_exitcode(code) != status:
        sys.exit(
            f"{' '.join(command)} failed in {directory}:\n{output[-2000:]}")
    return Times(time.monotonic() - began, used.ru_utime + used.ru_stime,
                 used.ru_maxrss / 1024)


def until(pattern: str, command: Sequence[str], directory: pathlib.Path
          ) -> Times:
    """Runs a command until it prints a line that matches."""
    with _start(command, directory) as process:
        assert process.stdin is not None and process.stdout is not None
        process.stdin.close()
        began, line = time.monotonic(), ""
        for line in process.stdout:
            if re.match(pattern, line):
                times = Times(time.monotonic() - began,
                              _tree_cpu_s(process.pid))
                process.send_signal(signal.SIGTERM)
                process.stdout.read()
                return times
    sys.exit(f"{' '.join(command)} ended too early in {directory}: {line}")


def _tree_cpu_s(root: int) -> float:
    """Of a process and its descendants, including those that have ended."""
    children: dict[int, list[int]] = {}
    ticks: dict[int, int] = {}
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            fields = (path / "stat").read_bytes().rpartition(b")")[2].split()
            children.setdefault(int(fields[1]), []).append(int(path.name))
            ticks[int(path.name)] = sum(map(int, fields[11:15]))
    tree = [root]
    for pid in tree:
        tree += children.get(pid, [])
    return sum(ticks[pid] for pid in tree) / os.sysconf("SC_CLK_TCK")
