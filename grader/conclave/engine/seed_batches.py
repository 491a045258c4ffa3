"""Keeps a step's check from waiting for the same endless loop in many batches.

A randomized test runs several batches of seeds at once, and reports the lowest
seed that fails. In a step's check, all simulators take turns at long upcalls
(grader/sim/world/long_upcall.h). A batch must not wait for the turn of a later
batch, whose result it would make useless. So a long upcall ends all later
batches. If the upcall returns after all, their seeds are run again.
"""

from __future__ import annotations

import contextlib
import os
import select
import subprocess
from typing import Any

from ..processes import process, reaper
from ..worlds import long_upcalls
from .trial import Trial

_READ_BYTES = 1 << 16  # all that a pipe holds, so no line is cut


def take_turns(trial: Trial) -> bool:
    """Untrusted code gets no pipe for notices (worlds/sim_process.py)."""
    return long_upcalls.takes_turns and not (
        trial.sandbox or trial.processes
    )


class Batches:
    """The simulators of one round, in the order of their seeds. Start each
    with popen_options(), append it to `running`, and close() at the end."""

    def __init__(self) -> None:
        self.running: list[subprocess.Popen[bytes]] = []
        self._read_fd, self._write_fd = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)

    def popen_options(self) -> dict[str, Any]:
        variables = {
            long_upcalls.NOTICE_VARIABLE: str(self._write_fd),
            "CONCLAVE_LOOP_TURNS": "1",
        }
        return {
            "env": process.environment(variables),
            "pass_fds": [self._write_fd],
            # The nodes run in a child of the simulator, which must end too.
            "start_new_session": True,
        }

    def output_of_first(self) -> bytes:
        """Waits for the first batch, and removes it from `running`."""
        first = self.running[0]
        assert first.stdout is not None
        output = b""
        while not first.stdout.closed:
            ready, _, _ = select.select([first.stdout, self._read_fd], [], [])
            if self._read_fd in ready:
                notices = os.read(self._read_fd, _READ_BYTES)
                for notice in notices.splitlines(keepends=True):
                    self._take(notice)
            if first.stdout in ready:
                data = os.read(first.stdout.fileno(), _READ_BYTES)
                output += data
                if not data:
                    first.stdout.close()
        self.running.pop(0).wait()
        return output

    def close(self) -> None:
        self._keep(0)
        os.close(self._read_fd)
        os.close(self._write_fd)

    def _take(self, notice: bytes) -> None:
        if long_upcalls.notice_fd is not None:
            with contextlib.suppress(BlockingIOError, BrokenPipeError):
                os.write(long_upcalls.notice_fd, notice)
        # The batch may have ended, or the line may be a stray write.
        with contextlib.suppress(ValueError, OverflowError, OSError):
            pid, _ = notice.split(b" ", 1)
            leaders = [batch.pid for batch in self.running]
            self._keep(leaders.index(os.getpgid(int(pid))) + 1)

    def _keep(self, count: int) -> None:
        """Ends all batches but the first `count`."""
        while len(self.running) > count:
            with self.running.pop() as batch:
                reaper.end_group(batch)
