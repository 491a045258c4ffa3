"""The processes in which hunts are played, seen from outside.

    with Player(bench) as player:
        player.ask()["hunts"]                       # what the file holds
        player.ask(node, hunt="votes_once", seed=1)["accuses"]

A player is play.py behind the barrier, and beside it a simulator for the node
that is being asked about, whose pipes the player's runs are given. What a run
says may be forged: it is one word about a node that it cannot tell from
others.
"""

from __future__ import annotations

import json
import os
import pathlib
import select
import signal
import socket
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from typing import Any, Callable, Iterable, Iterator

from ..common import config_keys
from ..common.failure import GraderError
from ..engine.workers import fork_with_pipe
from ..processes import cpu_time, process, reaper, sandbox_python
from ..processes.sandbox import OPEN, TOOL, Sandbox
from ..submissions.build import CHECKER
from ..worlds.sim_process import Simulator

_LOOK_S = 1.0
_OUTSIDE = 3  # limits of work or of idling, until a run is stopped from here
_MAX_FOUND_BYTES = 1 << 23
_GRADER = pathlib.Path(__file__).resolve().parents[2]
_STOPPED = {"fouls": ["it was stopped for using too much time or memory"]}
Found = dict[str, Any]


@dataclass(frozen=True)
class Bench:
    """What all players of a round need."""

    file: pathlib.Path       # a student's hunts
    simulator: pathlib.Path  # the program; the checker of histories beside it
    sandbox: Sandbox = OPEN
    limit_s: int = 10        # of processor time, for one run


class _World(Simulator):
    """A simulator whose pipes others use."""

    def pipes(self) -> list[int]:
        """What it reads, and what it writes."""
        assert self._process.stdin and self._process.stdout
        return [self._process.stdin.fileno(), self._process.stdout.fileno()]

    @property
    def runs(self) -> bool:
        return self._process.poll() is None

    @property
    def pid(self) -> int:
        return self._process.pid


class Player:
    """One process that plays hunts, one after the other."""

    def __init__(self, bench: Bench):
        self._bench = bench
        self._python = sandbox_python.find(bench.sandbox)
        self._node: pathlib.Path | None = None
        self._world: _World | None = None
        self._begin()

    def __enter__(self) -> "Player":
        return self

    def __exit__(self, *_: Any) -> None:
        self._end()

    def _begin(self) -> None:
        self._orders, theirs = socket.socketpair(socket.AF_UNIX,
                                                 socket.SOCK_SEQPACKET)
        bench = self._bench
        words = bench.sandbox.wrap(
            [self._python, "-B", "-m", "conclave.hunting.play"],
            TOOL, readable=[_GRADER, config_keys.SOURCE,
                            bench.simulator.with_name(CHECKER)])
        with theirs:
            self._process = subprocess.Popen(
                words, stdin=theirs.fileno(), stdout=subprocess.DEVNULL,
                stderr=subprocess.DEVNULL, start_new_session=True,
                env=process.environment({"PYTHONPATH": str(_GRADER),
                                         "PYTHONHASHSEED": "0"}),
                preexec_fn=lambda: reaper.die_with_parent(signal.SIGKILL))

    def _end(self) -> None:
        self._orders.close()
        cpu_time.kill(self._process, self._bench.sandbox)
        reaper.end_group(self._process)
        self._leave()

    def _leave(self) -> None:
        """Ends the simulator."""
        if self._world is not None:
            self._world.close()
        self._world = None

    def ask(self, node: pathlib.Path | None = None, **order: Any) -> Found:
        """What the file holds; or what a hunt finds out about a node."""
        bench = self._bench
        with tempfile.TemporaryFile() as found, open(bench.file, "rb") as file:
            files = [file.fileno(), found.fileno()]
            if node is not None:
                files += self._visit(node).pipes()
            order.update(file=bench.file.name, limit_s=bench.limit_s,
                         simulator=str(bench.simulator))
            try:
                socket.send_fds(self._orders, [json.dumps(order).encode()],
                                files)
            except BrokenPipeError:
                raise self._died() from None
            status = self._wait()
            result = _read(found) if status == 0 else dict(_STOPPED)
            if result["fouls"]:  # who knows what it has left in the pipes
                self._leave()
            if status is None:
                self._end()
                self._begin()
            return result

    def _visit(self, node: pathlib.Path) -> _World:
        """A simulator of this node, at rest."""
        if self._world is None or self._node != node or not self._world.runs:
            self._leave()
            self._world = _World(self._bench.simulator, (node,),
                                 sandbox=self._bench.sandbox)
            self._node = node
        return self._world

    def _wait(self) -> int | None:
        """The status of a run; None: it does not end by itself."""
        pids = [self._process.pid, *([self._world.pid] if self._world else [])]
        began_s = sum(reaper.effort_of(pid)[0] for pid in pids)
        idle_s = 0.0
        while not select.select([self._orders], [], [], _LOOK_S)[0]:
            efforts = [reaper.effort_of(pid) for pid in pids]
            idle_s += 0.0 if any(busy for _, busy in efforts) else _LOOK_S
            if sum(used_s for used_s, _ in efforts) - began_s + idle_s \
                    > _OUTSIDE * self._bench.limit_s:
                return None
        said = self._orders.recv(64)
        if not said:
            raise self._died()
        return int(said)

    def _died(self) -> GraderError:
        """What there is to say when the process itself has ended."""
        return GraderError("the process that runs hunts exited with "
                           f"status {self._process.wait()}")


def _read(file: Any) -> Found:
    """What a run has written, if it is what a run writes."""
    file.seek(0)
    try:
        found = json.loads(file.read(_MAX_FOUND_BYTES))
        if isinstance(found, dict) and isinstance(found.get("fouls"), list):
            return found
    except ValueError:
        pass
    return {"fouls": ["it overwrote its own result"]}


# ---- side by side -----------------------------------------------------------

def side_by_side(bench: Bench, work: Iterable[Any], jobs: int,
                 do: Callable[[Player, Any], Any]) -> Iterator[Any]:
    """Does each piece of work with some player: what comes of each, as it
    ends. A piece is taken when there is somebody for it. GraderError if a
    process of ours dies."""
    crew: dict[int, int] = {}    # our end of a pipe -> the process behind it
    busy: dict[int, bytes] = {}  # ... -> what has come of its piece so far
    pieces = iter(work)
    try:
        while True:
            free = [pipe for pipe in crew if pipe not in busy]
            if free or len(crew) < jobs:
                piece = next(pieces, None)
                if piece is not None:
                    pipe = free[0] if free else _hire(bench, do, crew)
                    os.write(pipe, json.dumps(piece).encode() + b"\n")
                    busy[pipe] = b""
                    continue
            if not busy:
                return
            for pipe in select.select(list(busy), [], [])[0]:
                data = os.read(pipe, 1 << 16)
                if not data:
                    raise GraderError("a process that runs hunts has died")
                busy[pipe] += data
                if data.endswith(b"\n"):
                    yield json.loads(busy.pop(pipe))
    finally:
        for pipe, pid in crew.items():
            os.close(pipe)
            reaper.end_child(pid)


def _hire(bench: Bench, do: Callable[[Player, Any], Any],
          crew: dict[int, int]) -> int:
    """One more process of ours: our end of its pipe."""
    pid, pipe = fork_with_pipe()
    if pid:
        crew[pipe] = pid
        return pipe
    try:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        reaper.die_with_parent(signal.SIGKILL)
        with Player(bench) as player, open(pipe, "rb", buffering=0) as orders:
            for line in orders:
                found = json.dumps(do(player, json.loads(line)))
                os.write(pipe, found.encode() + b"\n")
    except BaseException as error:
        print(f"grader: hunt process: {error!r}", file=sys.stderr, flush=True)
    finally:
        os._exit(0)
