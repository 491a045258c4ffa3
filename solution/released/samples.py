"""Data folders of a release, and what its nodes answered on them.

kv.tar.gz and persistence.tar.gz are folders of nodes that were killed, with a
snapshot and a log behind it; kv.said and persistence.said are requests, and
the answers that any later kit has to give (test_older.py).
"""

from __future__ import annotations

import contextlib
import io
import pathlib
import signal
import socket
import subprocess
import tarfile
import tempfile
import time
from typing import Iterator, List, Sequence

PATIENCE_S = 60.0
CONFIG = """\
cluster 7
segment_bytes 65536
node 1 listen=127.0.0.1:{} client=127.0.0.1:{}
"""

# What is written, and read back, line by line; "SNAPSHOT" parts snapshot and
# log.
WRITTEN = {
    "kv": ["SET colour blue", "SET gone soon", "INCRBY count 41",
           "INCRBY count 1", "CAS guarded 0 first", "SESSION",
           "REQ {session} 1 APPEND story once",
           "SET lease held PX 900000000", "DEL gone",
           *(f"SET key{number} {'v' * number}" for number in range(200)),
           "SNAPSHOT", "REQ {session} 2 APPEND story -upon",
           "SET colour blue-green", "SET later new PX 900000000",
           *(f"DEL key{number}" for number in range(50))],
    "persistence": ["PROPOSE one", "PROPOSE two", "PROPOSE three", "SNAPSHOT",
                    "PROPOSE four", "PROPOSE five"],
}
READ = {
    "kv": ["DBSIZE", "GETM colour", "GETM gone", "GETM count", "GETM guarded",
           "GETM story", "GETM key7", "GETM key77", "GETM key199",
           "TTL colour", "TTL lease", "TTL later",
           "REQ {session} 1 APPEND story once",
           "REQ {session} 2 APPEND story -upon", "REQ {session} 3 GET story",
           "CAS guarded 0 second", "SET next x", "GETM next"],
    "persistence": ["LEDGER"],
}
# What is asked until the node leads, and has applied all that there is.
FIRST = {"kv": "DEL nothing", "persistence": "PROPOSE six"}


class Node:
    """One that is alone in its cluster."""

    def __init__(self, program: pathlib.Path, data: pathlib.Path):
        with socket.socket() as one, socket.socket() as other:
            one.bind(("127.0.0.1", 0))
            other.bind(("127.0.0.1", 0))
            ports = one.getsockname()[1], other.getsockname()[1]
        self._port = ports[1]
        config = data.parent / f"{data.name}.conf"
        config.write_text(CONFIG.format(*ports))
        self._log = data.parent / f"{data.name}.log"
        with open(self._log, "w") as log:
            self._process = subprocess.Popen(
                [program, "--config", config, "--id", "1", "--data", data],
                stdout=log, stderr=log)

    def ask(self, lines: Sequence[str]) -> List[bytes]:
        """The answers, as soon as it leads."""
        until = time.monotonic() + PATIENCE_S
        while time.monotonic() < until and self._process.poll() is None:
            with contextlib.suppress(OSError), socket.create_connection(
                    ("127.0.0.1", self._port), PATIENCE_S) as client:
                file = client.makefile("rwb")
                said = [_ask(file, lines[0])]
                if not said[0].startswith(b"-CLUSTERDOWN"):
                    return said + [_ask(file, line) for line in lines[1:]]
            time.sleep(0.05)
        raise AssertionError(f"no answer: {self._log.read_text()}")

    def kill(self) -> None:
        self._process.send_signal(signal.SIGKILL)
        self._process.wait()


def _ask(file: io.BufferedRWPair, line: str) -> bytes:
    file.write(line.encode() + b"\r\n")
    file.flush()
    return _read(file)


def _read(file: io.BufferedRWPair) -> bytes:
    """One answer, its parts with blanks between them."""
    line = file.readline()
    if not line:
        raise OSError("it has closed the connection")
    kind, text = line[:1], line[1:-2]
    if kind == b"$" and text != b"-1":
        return file.read(int(text) + 2)[:-2]
    if kind == b"*" and text != b"-1":
        return b" ".join(_read(file) for _ in range(int(text)))
    return line[:-2]


@contextlib.contextmanager
def running(program: pathlib.Path, data: pathlib.Path) -> Iterator[Node]:
    node = Node(program, data)
    try:
        yield node
    finally:
        node.kill()


def keep(program: pathlib.Path, name: str, into: pathlib.Path) -> None:
    """Makes a folder, and asks the same program what there is."""
    with tempfile.TemporaryDirectory() as top:
        data = pathlib.Path(top) / "data"
        data.mkdir()
        with running(program, data) as node:
            session = "0"
            for line in WRITTEN[name]:
                said = node.ask([line.format(session=session)])[0]
                if line == "SESSION":
                    session = said.decode().strip(":")
        with tarfile.open(into / f"{name}.tar.gz", "w:gz") as archive:
            for path in sorted(data.iterdir()):
                archive.add(path, path.name)
        lines = [line.format(session=session) for line in READ[name]]
        with running(program, data) as node:
            said = node.ask([FIRST[name], *lines])[1:]
        (into / f"{name}.said").write_text("".join(
            f"{line}\t{answer.decode()}\n"
            for line, answer in zip(lines, said)))
