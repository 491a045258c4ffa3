"""Data folders of a release, and what its nodes answered on them.

archives/kv.zip and archives/persistence.zip have, in data/, the folder of a
node that was killed, with a snapshot and a log behind it. The file `said` has
requests, and the answers that any later kit has to give (test_older.py).
"""

from __future__ import annotations

import contextlib
import pathlib
import tempfile
from typing import Any, Callable, Iterator

from cluster_bench import Cluster, Connection
from conclave.common import ports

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
# The first request after a start; the recorded replies depend on it.
FIRST = {"kv": "DEL nothing", "persistence": "PROPOSE six"}


def _text(kind: str, value: Any) -> str:
    """A reply, with spaces between its parts."""
    if isinstance(value, list):
        return " ".join(_text(*one) for one in value)
    text = value.decode() if isinstance(value, bytes) else str(value)
    return text if kind == "$" and text != "-1" else kind + text


@contextlib.contextmanager
def running(program: pathlib.Path, where: pathlib.Path
            ) -> Iterator[Callable[[str], str]]:
    """Runs a single node on where/1. Yields a function that sends a line."""
    with ports.claim(2) as block, \
            Cluster(program, where, block.ports, 1, cluster=7,
                    segment_bytes=65536) as cluster, \
            contextlib.closing(Connection(cluster.clients[1])) as client:
        yield lambda line: _text(*client.ask(*line.split()))


def sample(program: pathlib.Path, name: str) -> dict[str, bytes]:
    """Makes a folder, and asks the same program what there is."""
    with tempfile.TemporaryDirectory() as top:
        data = pathlib.Path(top) / "1"
        with running(program, data.parent) as ask:
            session = "0"
            for line in WRITTEN[name]:
                said = ask(line.format(session=session))
                if line == "SESSION":
                    session = said.strip(":")
        files = {f"data/{path.name}": path.read_bytes()
                 for path in data.iterdir()}
        lines = [line.format(session=session) for line in READ[name]]
        with running(program, data.parent) as ask:
            said = [ask(line) for line in (FIRST[name], *lines)][1:]
        files["said"] = "".join(
            f"{line}\t{answer}\n"
            for line, answer in zip(lines, said)).encode()
        return files
