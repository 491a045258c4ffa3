"""A cluster of bare node processes on loopback, and a load on its leader.

For benchmarks and self-tests: no proxy between the nodes, no record, nobody who judges.
"""

from __future__ import annotations

import contextlib
import functools
import os
import pathlib
import socket
import subprocess
import sys
import time
from dataclasses import dataclass
from typing import Any, Dict, Iterable, Iterator, List, Sequence, Tuple

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from conclave.common import ports, resp  # noqa: E402

LIMIT_S = 300   # for one run: something hangs


@dataclass
class Load:
    """One run of load.c."""

    rate: float       # requests a second
    median_us: float  # of a request's time
    p99_us: float


@contextlib.contextmanager
def started(*command: object, log: str = os.devnull) \
        -> Iterator[subprocess.Popen]:
    """A process that has said that it is ready, until the end of the block.
    What it says of itself is added to log."""
    with open(log, "ab") as errors:
        process = subprocess.Popen([str(word) for word in command],
                                   stdout=subprocess.PIPE, stderr=errors,
                                   text=True)
    try:
        assert process.stdout is not None
        if process.stdout.readline().strip() != "ready":
            raise SystemExit(f"{command[0]} did not start: " + (
                pathlib.Path(log).read_text("latin1")[-2000:]
                or "run it by hand to see why"))
        yield process
    finally:
        process.kill()
        process.wait()
        process.stdout.close()


@functools.cache
def _has_init(program: str) -> bool:
    """Kits up to 1.23 have no --init, and need none."""
    return "--init" in subprocess.run([program, "--help"], text=True,
                                      capture_output=True).stdout


def initialize(program: object, config: pathlib.Path, node: int,
               data: pathlib.Path) -> None:
    """Runs the command that precedes the first start of a store's voter."""
    if not _has_init(str(program)):
        return
    done = subprocess.run(
        [str(program), "--config", config, "--id", str(node), "--data", data,
         "--init"], text=True, capture_output=True, timeout=LIMIT_S)
    if done.returncode:
        raise SystemExit(f"{program} did not start: {done.stderr}")


def is_refilling(note: bytes) -> bool:
    """Whether a .history says that its node has yet to catch up
    (handout/runtime/conclave_note.h)."""
    return note.startswith((b"initialized\n", b"copied\n")) or (
        not any(note[32:40]) and any(note[40:48]))


class Connection:
    """A blocking RESP client that keeps the type of each reply."""

    def __init__(self, port: int, timeout_s: float = 2 * LIMIT_S):
        self.port, self.timeout_s = port, timeout_s
        self.open()

    def open(self) -> None:
        self.socket = socket.create_connection((ports.HOST, self.port),
                                               self.timeout_s)
        self.replies = self.socket.makefile("rb")

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def ask(self, *words: resp.Word) -> Tuple[str, Any]:
        self.socket.sendall(resp.encode_command(*words))
        return self.reply()

    def reply(self) -> Tuple[str, Any]:
        """(kind, what it holds)."""
        line = self.replies.readline()
        if not line:
            return "closed", None
        kind, rest = line[:1].decode(), line[1:-2]
        if kind in "$=" and rest != b"-1":
            return kind, self.replies.read(int(rest) + 2)[:-2]
        if kind in "*~%" and rest != b"-1":
            count = int(rest) * (2 if kind == "%" else 1)
            return kind, [self.reply() for _ in range(count)]
        return kind, int(rest) if kind == ":" else rest


def ask(port: int, word: str) -> List[str]:
    """A command without arguments; the lines of its reply."""
    with socket.create_connection((ports.HOST, port), LIMIT_S) as sock:
        sock.sendall(f"{word}\r\nQUIT\r\n".encode())
        with sock.makefile("rb") as replies:
            return replies.read().decode().split("\r\n")


def info(port: int) -> Dict[str, str]:
    """What INFO tells, by name."""
    return dict(line.split(":", 1) for line in ask(port, "INFO")
                if ":" in line)


class Launcher:
    """Starts and kills nodes, whose files are in one directory."""

    def __init__(self, where: pathlib.Path):
        self.where = where
        self.processes: Dict[int, subprocess.Popen] = {}
        self._initialized: set[int] = set()
        self._stack = contextlib.ExitStack()

    def __exit__(self, *unused: object) -> None:
        self._stack.close()

    def initialize(self, node: int, config: str, program: object) -> None:
        initialize(program, self.where / config, node, self.where / str(node))

    def initialize_if_new(self, node: int, config: str,
                          program: object) -> None:
        """A node that has run before, and has lost its disk, gets no --init."""
        if node not in self._initialized \
                and not (self.where / str(node)).exists():
            self.initialize(node, config, program)
        self._initialized.add(node)

    def is_refilling(self, node: int) -> bool:
        note = self.where / str(node) / ".history"
        return note.exists() and is_refilling(note.read_bytes())

    def wait_until_founded(self, nodes: Iterable[int]) -> None:
        """Until a voter has caught up, it counts as a lost one."""
        give_up = time.monotonic() + LIMIT_S
        for node in nodes:
            while self.is_refilling(node):
                if time.monotonic() > give_up:
                    raise SystemExit(f"node {node} did not catch up; see "
                                     + self.log(node))
                time.sleep(0.01)

    def launch(self, node: int, config: str, *command: object) -> None:
        self.processes[node] = self._stack.enter_context(started(
            *command, "--config", self.where / config, "--id", node, "--data",
            self.where / str(node), log=self.log(node)))

    def log(self, node: int) -> str:
        """The file of a node's standard error."""
        return str(self.where / f"{node}.log")

    def stop(self, node: int) -> None:
        """Kills a node."""
        self.processes[node].kill()
        self.processes[node].wait()


class Cluster(Launcher):
    """Nodes that have found a leader, if they elect one, until the end of the
    block."""

    def __init__(self, binary: pathlib.Path, where: pathlib.Path,
                 block: List[int], nodes: int = 3,
                 under: Sequence[str] = (), has_leader: bool = True,
                 dials: Sequence[int] = (), **config: int):
        self.binary = binary
        self.has_leader = has_leader
        self.under = under      # a command that runs the nodes' one
        super().__init__(where)
        self.clients = {node: block[node * 2 - 1]
                        for node in range(1, nodes + 1)}
        lines = [f"{name} {value}"
                 for name, value in {"cluster": 1, **config}.items()]
        for node, client in self.clients.items():
            listen = ports.address(block[node * 2 - 2])
            dial = ports.address(dials[node - 1]) if dials else listen
            lines.append(f"node {node} listen={listen} dial={dial} "
                         f"client={ports.address(client)}")
        (where / "cluster.conf").write_text("\n".join(lines) + "\n")

    def __enter__(self) -> "Cluster":
        """Founds a new cluster, unless a node has a directory."""
        if not any((self.where / str(node)).exists() for node in self.clients):
            self._initialized.clear()
        for node in self.clients:
            self.start(node)
        if self.has_leader:
            self.leader()
            self.wait_until_founded(self.clients)
        return self

    def start(self, node: int) -> None:
        """Starts a node, again perhaps, on the folder that it has."""
        self.initialize_if_new(node, "cluster.conf", self.binary)
        self.launch(node, "cluster.conf", *self.under, self.binary)

    def leader(self) -> int:
        """The node that leads and has applied all that it committed."""
        give_up = time.monotonic() + LIMIT_S
        while time.monotonic() < give_up:
            for node, port in self.clients.items():
                try:
                    told = info(port)
                except OSError:
                    continue    # it is down
                if told["raft_role"] == "leader" and int(told["applied"]) > 0 \
                        and told["applied"] == told["commit"]:
                    return node
            time.sleep(0.01)
        raise SystemExit("no leader was elected; run a node by hand to see "
                         "why")

    def number(self, name: str) -> int:
        """A number of the leader's INFO."""
        return int(info(self.clients[self.leader()])[name])

    def load(self, folder: pathlib.Path, clients: int, pipeline: int,
             requests: int, value_bytes: int, *words: str) -> Load:
        """One load on the leader. SystemExit if it was deposed meanwhile."""
        done = subprocess.run(
            [str(folder / "load"), str(self.clients[self.leader()]),
             str(clients), str(pipeline), str(requests), str(value_bytes),
             *words], capture_output=True, text=True, timeout=LIMIT_S)
        if done.returncode:
            raise SystemExit(f"the load failed: {done.stderr.strip()}")
        total, all_us, median_us, p99_us, errors = map(
            float, done.stdout.split())
        if errors:
            raise SystemExit(f"{errors:.0f} of {total:.0f} requests returned "
                             f"an error: {done.stderr.strip()}")
        return Load(total / all_us * 1e6, median_us, p99_us)
