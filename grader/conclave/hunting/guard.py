"""What a hunt may not do, told kindly.

A hunt sees its cluster and nothing else. The barrier around its process sees
to that where grades count; what is here works everywhere, and says which line
of the hunt did what, and what to do instead. What was said once counts,
whether or not the hunt goes on.
"""

from __future__ import annotations

import io
import os
import pathlib
import resource
import signal
import sys
import time
from typing import Any

_GRACE_S = 3              # over its time, until a hunt is killed
_MOST_BYTES = 1 << 30     # of memory
MAX_PRINTED = 1 << 16     # characters of one run
_OURS = str(pathlib.Path(__file__).resolve().parents[1])
_FILES = "opens files, but a hunt may use only its cluster"
_PROCESSES = "starts a process, which a hunt may not do"
_REFUSED = {
    "open": _FILES, "os.listdir": _FILES, "os.scandir": _FILES,
    "os.remove": _FILES, "os.rename": _FILES, "os.mkdir": _FILES,
    "os.chdir": _FILES, "os.fork": _PROCESSES, "os.forkpty": _PROCESSES,
    "os.exec": _PROCESSES, "os.system": _PROCESSES,
    "os.posix_spawn": _PROCESSES, "subprocess.Popen": _PROCESSES,
    "os.kill": "signals a process; to kill a node, use c.kill(node)",
    "socket.__new__": "opens a socket; use c.cmd or a scripted peer instead",
    "_thread.start_new_thread": "starts a thread; for concurrency, use "
                                "asyncio.gather",
    "ctypes.dlopen": "loads machine code, which a hunt may not do",
}


class Foul(Exception):
    """A hunt did what it may not do."""


class Guard:
    """Watches over one run of the hunts in a file."""

    def __init__(self, file: str, limit_s: int):
        self.file = file
        self.limit_s = limit_s  # of processor time
        self.fouls: list[str] = []  # a sentence for each
        self.printed = _Printed(self)

    def watch(self) -> None:
        """From now on."""
        sys.stdout = sys.stderr = self.printed  # type: ignore[assignment]
        sys.addaudithook(self._hear)
        time.sleep = self._sleep  # type: ignore[assignment]
        signal.signal(signal.SIGXCPU, self._too_long)
        _limit(resource.RLIMIT_CPU, self.limit_s, self.limit_s + _GRACE_S)
        _limit(resource.RLIMIT_DATA, _MOST_BYTES, _MOST_BYTES)

    def refuse(self, line: int | None, what: str) -> None:
        """Notes what a line did, and ends it. Foul."""
        sentence = f"line {line} {what}" if line else f"it {what}"
        if sentence not in self.fouls:
            self.fouls.append(sentence)
        raise Foul(sentence)

    def line(self, frame: Any, is_direct: bool = True) -> int | None:
        """The line of the hunts' file that is being executed. is_direct: only
        if it asked by itself, and not by an import or our own language."""
        while frame is not None:
            name = frame.f_code.co_filename
            if name == self.file:
                return int(frame.f_lineno)
            if is_direct and name.startswith((_OURS, "<frozen importlib")):
                return None
            frame = frame.f_back
        return None

    def _hear(self, event: str, _: Any) -> None:
        what = _REFUSED.get(event)
        if what is not None:
            line = self.line(sys._getframe(1))
            if line is not None:
                self.refuse(line, what)

    def _sleep(self, _: float) -> None:
        self.refuse(self.line(sys._getframe(1)), "calls time.sleep; to "
                    "advance simulated time, use `await c.sleep(ms)`")

    def _too_long(self, _: int, frame: Any) -> None:
        self.refuse(self.line(frame, False), "is still running after "
                    f"{self.limit_s} s of CPU time; check for a loop without "
                    "`await`")


class _Printed(io.TextIOBase):
    """What a run prints, up to a limit."""

    def __init__(self, guard: Guard):
        self.text = ""
        self._guard = guard

    def write(self, text: str) -> int:
        room = MAX_PRINTED - len(self.text)
        self.text += text[:room]
        if len(text) > room:
            self._guard.refuse(
                self._guard.line(sys._getframe(1)), "prints more than "
                f"{MAX_PRINTED} characters; print only what you need")
        return len(text)


def _limit(what: int, soft: int, hard: int) -> None:
    """Sets a limit of this process, or keeps a stricter one."""
    _, now = resource.getrlimit(what)
    if now != resource.RLIM_INFINITY:
        soft, hard = min(soft, now), min(hard, now)
    resource.setrlimit(what, (soft, hard))


def silence() -> None:
    """What goes past Python's own output is not kept."""
    nowhere = os.open(os.devnull, os.O_RDWR)
    for fd in range(3):
        os.dup2(nowhere, fd)
