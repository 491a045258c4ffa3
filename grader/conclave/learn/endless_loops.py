"""Reads the simulators' notices of endless loops (sim/world/long_upcall.h)."""

from __future__ import annotations

import contextlib
import os
import pathlib
from typing import NamedTuple

from ..processes import backtrace, reaper
from ..reports.explanation import short_path

_READ_BYTES = 1 << 16  # more than a pipe holds, so no line is cut


class Loop(NamedTuple):
    """A node that has run for half a CPU second without waiting."""

    node: int
    place: str  # "function, 2-election/election.c:12"; "" if it is not known

    def describe(self, submission: pathlib.Path) -> str:
        function, _, line = self.place.partition(", ")
        where = f", in {function} ({short_path(submission / line)})" \
            if self.place else ""
        return (f"Node {self.node} has run for half a CPU second without "
                f"waiting{where}. This may be an endless loop. The verdict is "
                "still to come.")


class Loops:
    """The pipe of one check. Close `write_fd` once the worker has it."""

    def __init__(self) -> None:
        self.read_fd, self.write_fd = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        self.has_ended = False
        self._loops: dict[int, Loop] = {}  # by the simulator's process

    def read(self) -> None:
        with contextlib.suppress(BlockingIOError):
            data = os.read(self.read_fd, _READ_BYTES)
            self.has_ended = not data
            for line in os.fsdecode(data).splitlines():
                # A node's stray write may have reached the pipe.
                with contextlib.suppress(ValueError):
                    self._take(line)

    def _take(self, line: str) -> None:
        number, _, rest = line.partition(" ")
        pid = int(number)
        if not rest:
            self._loops.pop(pid, None)
        elif pid not in self._loops or not self._loops[pid].place:
            node, stack, program = rest.split(" ", 2)
            offsets = [int(text, 16) for text in stack.split(",") if text]
            places = backtrace.student_calls(pathlib.Path(program), offsets)
            self._loops[pid] = Loop(int(node), places[0] if places else "")

    def current(self) -> Loop | None:
        """The oldest loop that still runs, preferably one with a place."""
        running = []
        for pid, loop in self._loops.items():
            process = reaper.look_up(pid)
            if process and process.state != "Z":
                running.append(loop)
        running.sort(key=lambda loop: not loop.place)
        return running[0] if running else None
