"""Makes the CPU time of a program under bubblewrap count as the grader's.

    grader -> bubblewrap's monitor -> init (process 1 inside) -> program

The system adds a process's CPU time to its parent's when the parent waits for
it. Two links of this chain can break. The monitor exits without waiting for
init, so the grader must adopt init. And if init is killed, the system discards
the other processes inside together with their times.
"""

from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time
from typing import Iterator

from . import process, reaper
from .sandbox import Sandbox

_LIMIT_S = 1.0  # for init to wait for the killed processes
_POLL_S = 0.001


def kill(child: subprocess.Popen[bytes], sandbox: Sandbox) -> None:
    """Kills a program started with sandbox.wrap(), and waits for it."""
    inits: list[int] = []
    if sandbox.is_monitored and child.poll() is None:
        reaper.adopt_orphans()
        # The monitor would exit with the program, and its exit kills init.
        child.send_signal(signal.SIGSTOP)
        inits = reaper.children_of(child.pid)
    try:
        for init in inits:
            _empty_namespace(init)
    finally:
        child.kill()
    child.wait()
    for init in inits:
        reaper.end_child(init)


def _empty_namespace(init: int) -> None:
    """Kills init's children, and then the orphans that it inherits."""
    deadline = time.monotonic() + _LIMIT_S
    while time.monotonic() < deadline:
        children = reaper.children_of(init)
        if not children:
            return
        for pid in children:
            with contextlib.suppress(ProcessLookupError, PermissionError):
                os.kill(pid, signal.SIGKILL)
        time.sleep(_POLL_S)


@contextlib.contextmanager
def counted(sandbox: Sandbox) -> Iterator[int | None]:
    """For a program that runs to its end inside the block. Yields the
    descriptor to pass on as info_fd, if the sandbox needs one."""
    if not sandbox.is_monitored:
        yield None
        return
    reaper.adopt_orphans()
    info = process.Info()
    try:
        yield info.write_fd
    finally:
        init = info.read()
        if init:
            reaper.end_child(init)
