"""A node for labs 2 and 3 that follows docs/other-languages.md."""

from __future__ import annotations

import argparse
import asyncio
import pathlib
import signal
import sys

from network import Network, split_address
from raft import Raft
from storage import Record, Store

FEATURES = "initial-log slow-store slow-apply clock-rate wall-clock"
Nodes = dict[int, dict[str, str]]  # ID -> the fields of its line


def read_config(path: pathlib.Path) -> tuple[dict[str, int], Nodes]:
    numbers, nodes = {}, {}
    for key, value, *fields in map(str.split, path.read_text().splitlines()):
        if key == "node":
            nodes[int(value)] = dict(
                field.partition("=")[::2] for field in fields
            )
        else:
            numbers[key] = int(value)
    return numbers, nodes


class Clients:
    """Serves the client commands."""

    def __init__(self, raft: Raft, nodes: Nodes, proposals_max: int):
        self._raft, self._nodes, self._free_slots = raft, nodes, proposals_max

    async def serve(
        self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        try:
            while True:
                args = []
                for _ in range(int((await reader.readline())[1:])):
                    size = int((await reader.readline())[1:])
                    args.append((await reader.readexactly(size + 2))[:-2])
                writer.write((await self._execute(*args) + "\r\n").encode())
        except (OSError, EOFError, ValueError):
            writer.close()

    async def _execute(self, name: bytes, *args: bytes) -> str:
        raft = self._raft
        if name == b"PING":
            return "+PONG"
        if name == b"STATUS":
            leader = -1 if raft.leader is None else raft.leader
            return f"*4\r\n+term\r\n:{raft.store.term}\r\n+leader\r\n:{leader}"
        if name not in (b"PROPOSE", b"CONFIRM"):
            return "-ERR unknown command"
        if raft.leader is None:
            return "-CLUSTERDOWN"
        if raft.leader != raft.me:
            return f"-MOVED 0 {self._nodes[raft.leader]['client']}"
        limit = args[1:] if name == b"PROPOSE" else args
        limit_s = int(limit[0]) / 1000 if limit else None
        if name == b"PROPOSE":
            return await self._propose(args[0], limit_s)
        return "+OK" if await raft.confirm(limit_s) else "-LOST"

    async def _propose(self, command: bytes, limit_s: float | None) -> str:
        raft = self._raft
        if self._free_slots == 0:
            return "-BUSY"
        self._free_slots -= 1
        term, index = raft.store.term, raft.propose(command)
        await raft.until(
            lambda: not raft.leads(term) or raft.applied >= index, limit_s
        )
        self._free_slots += 1
        if raft.applied >= index and raft.store.term_at(index) == term:
            return f"*2\r\n:{index}\r\n:{term}"
        return "-LOST"


async def run(options: argparse.Namespace) -> None:
    numbers, nodes = read_config(options.config)
    own = nodes[options.id]
    dial = {
        peer: fields["dial"]
        for peer, fields in nodes.items()
        if peer != options.id
    }

    def seconds(key: str) -> float:
        return numbers[key] / 1000 / options.clock_rate

    # This node never reads the wall clock, so it only acknowledges a jump.
    asyncio.get_running_loop().add_signal_handler(
        signal.SIGUSR2, (options.data / ".wall-offset-ms").unlink
    )
    initial_terms = [
        int(term) for term in own.get("log", "").split(",") if term
    ]
    store = Store(options.data, initial_terms, seconds("store_sync_ms"))
    network = Network(
        numbers["cluster"], options.id, options.incarnation, dial
    )
    raft = Raft(
        options.id,
        list(dial),
        seconds,
        store,
        Record(options.data, options.incarnation),
        network,
    )
    await network.start(own["listen"])
    server = await asyncio.start_server(
        Clients(raft, nodes, numbers["proposals_max"]).serve,
        *split_address(own["client"]),
    )
    print("ready", flush=True)
    await server.serve_forever()


def main() -> None:
    if sys.argv[1:] == ["--features"]:
        print(FEATURES)
        return
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("--config", "--data"):
        parser.add_argument(name, type=pathlib.Path, required=True)
    for name in ("--id", "--incarnation"):
        parser.add_argument(name, type=int, required=True)
    parser.add_argument("--acts", action="store_true")
    parser.add_argument("--clock-rate", type=float, default=1.0)
    parser.add_argument("--wall-offset-ms", type=int)
    asyncio.run(run(parser.parse_args()))


if __name__ == "__main__":
    main()
