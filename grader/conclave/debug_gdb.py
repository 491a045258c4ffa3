"""What gdb is told, and what it says when time stands still (debug.py)."""

from __future__ import annotations

import pathlib
import re
import shlex
from dataclasses import dataclass
from typing import List, Optional, Sequence

from .common.failure import GraderError
from .observed.frames import BadBytes, take_frame
from .observed.listing import describe
from .worlds.replay import Reason

_STOP = re.compile(r"STOP at_us=(\d+) node=(\d+) what=(\w+) peer=(\S+) "
                   r"data=(\S+)")
_LINE_LENGTH = 160
_WORDS = {
    "start": "it is about to start",
    "stream_up": "it is about to learn that a stream {peer} is up",
    "stream_down": "it is about to learn that its stream {peer} has closed",
    "alarm": "one of its timers is about to fire",
    "disk_done": "one of its disk operations is about to complete",
    "client_bytes": "it is about to receive bytes from a client",
    "client_closed": "it is about to learn that a client has disconnected",
    "shut_down": "it is about to receive SIGTERM",
}
_WHY = {
    Reason.WRONG: "Stopped just before the first incorrect event.",
    Reason.ANSWER: "Stopped just before the event in which a node sends the "
                   "last reply\nbefore the test failed.",
    Reason.LAST: "The grader cannot name one incorrect event.\nStopped "
                 "just before the last event that the test saw.",
    None: "The test passes. Stopped just before its last event.",
}
_HOW = """\
  co list            list the coroutines of all nodes and what they wait for
  co 2, co 2 3       show node 2's backtraces; select its coroutine 3
  break FUNCTION     set a breakpoint in every node
  happen             run this event; repeat it to run the next one
  continue           run to your breakpoint or to the end of the test
  bt, print, quit    work as usual"""


@dataclass(frozen=True)
class Stop:
    """Where time stops: before an upcall into a node."""

    upcall: int      # its number
    why: Optional[Reason]  # None if the test passes
    at_us: int       # virtual time
    node: int
    what: str        # of host.h
    peer: Optional[int]
    data: bytes      # that the node is given

    @classmethod
    def parse(cls, line: str, upcall: int, why: Optional[Reason]) -> "Stop":
        found = _STOP.fullmatch(line)
        if found is None:
            raise GraderError(f"the simulator says '{line[:200]}'")
        at, node, what, peer, data = found.groups()
        return cls(upcall, why, int(at), int(node), what,
                   None if peer == "-" else int(peer),
                   b"" if data == "-" else bytes.fromhex(data))

    def words(self) -> List[str]:
        """What is about to happen."""
        if self.what == "stream_bytes":
            return self._frames()
        peer = "" if self.peer is None else f"with node {self.peer}"
        text = _WORDS[self.what].format(peer=peer)
        if self.what == "client_bytes":
            text += f": {_shown(self.data)}"
        return [text]

    def _frames(self) -> List[str]:
        """The frames that arrive."""
        head = f"it is about to receive from node {self.peer}:"
        lines = []
        data = self.data
        while data:
            try:
                frame, size = take_frame(data)
            except BadBytes:
                frame, size = None, 0
            if frame is None:
                lines.append(f"  {len(data)} bytes of an incomplete frame")
                break
            frame.frm, frame.to = self.peer or 0, self.node
            frame.delivered_us = [frame.time_us]
            lines.append(f"  {_line(describe(frame))}")
            data = data[size:]
        return [head, *lines]


def _line(text: str) -> str:
    """Not too long for a line, and without control characters."""
    if len(text) > _LINE_LENGTH:
        text = text[:_LINE_LENGTH - 3] + "..."
    return "".join(one if one.isprintable() else " " for one in text)


def _shown(data: bytes) -> str:
    """A client's bytes, short."""
    return " ".join(_line(data[:60].decode(errors="replace")).split())


def gdb_script(stop: Stop, command: Sequence[str], helper: pathlib.Path,
               over_us: int) -> str:
    """The file that gdb begins with."""
    words = ["  " + line for line in stop.words()]
    if stop.why is Reason.ANSWER:
        words.append(f"  The test receives the reply "
                     f"{(over_us - stop.at_us) / 1000:.3f} ms later.")
    return _SCRIPT.format(
        run=repr(f"run {shlex.join(command[1:])} >/dev/null"), helper=helper,
        why=repr(_WHY[stop.why] + "\n"),
        words=repr("\n".join(words) + "\n"), how=repr(_HOW))


# Symbols are read only when the nodes' code is there to be looked at: it comes
# and goes with every life of a node.
_SCRIPT = """\
set confirm off
set pagination off
set auto-solib-add off
set filename-display basename
set breakpoint pending on
handle SIGPROF nostop noprint pass
python
def run_to_stop():
    try:
        gdb.execute("tbreak replay_stop_here", to_string=True)
        gdb.execute({run}, to_string=True)
    except gdb.error as error:
        raise gdb.GdbError(f"{{error}}: does this system let a debugger run "
                           "programs? A container needs --cap-add=SYS_PTRACE")
    if not gdb.selected_inferior().pid:
        raise gdb.GdbError("the test ended before gdb could stop it")
run_to_stop()
end
set auto-solib-add on
sharedlibrary
source {helper}
python
class Happen(gdb.Command):
    \"""Run the event before which the simulation is stopped, or else the next.\"""

    def __init__(self):
        super().__init__("happen", gdb.COMMAND_RUNNING)

    def frames(self):
        found, frame = {{}}, gdb.newest_frame()
        while frame is not None:
            found.setdefault(frame.name(), frame)
            frame = frame.older()
        return found

    def invoke(self, argument, from_tty):
        if not gdb.selected_inferior().pid or "world_free" in self.frames():
            raise gdb.GdbError("The test has ended; no event is left.")
        before = self.frames()
        if "host_upcall" not in before:
            stop = gdb.Breakpoint("host_upcall", internal=True)
            stop.silent = True
            try:
                gdb.execute("continue")
            finally:
                has_arrived = stop.hit_count > 0
                stop.delete()
            if not has_arrived:
                return
            host = gdb.newest_frame().read_var("host")
            print(f"{{int(host['world']['now_us']) / 1e6:.6f}} s of virtual time, "
                  f"node {{int(host['id'])}}: the next event")
            if "main" not in before:  # A coroutine's event has just ended.
                return
        gdb.execute("frame function host_upcall")
        gdb.execute("finish")
Happen()
end
tbreak world_free
python
def tell_stop():
    host = gdb.selected_frame().read_var("host")
    number = int(host["id"])
    titles = [one.heading() for one in copies() if one.number == number]
    at_us = int(host["world"]["now_us"])
    print({why})
    print(f"{{at_us / 1e6:.6f}} s of virtual time, "
          f"{{(titles or [f'node {{number}}'])[0]}}:")
    print({words})
    print({how})
tell_stop()
end
set pagination on
"""
