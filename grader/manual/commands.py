"""The table of the stores' commands. Running nodes supply the commands, and
the page keeps each command's group."""

from __future__ import annotations

import pathlib
import re
import socket
import subprocess
import tempfile
from typing import Sequence

from conclave.common import ports

STORES = "kv", "sharding", "transactions"


def served_by(program: pathlib.Path) -> set[str]:
    with tempfile.TemporaryDirectory() as name, ports.claim(2) as block:
        peers, clients = block.ports[:2]
        pathlib.Path(name, "conf").write_text(
            f"cluster 1\nnode 1 listen={ports.address(peers)} "
            f"client={ports.address(clients)}\n")
        with subprocess.Popen(
                [str(program), "--config", "conf", "--id", "1", "--data", "1"],
                cwd=name, stdout=subprocess.PIPE,
                stderr=subprocess.DEVNULL) as node:
            try:
                assert node.stdout and node.stdout.readline() == b"ready\n"
                with socket.create_connection((ports.HOST, clients)) as client:
                    client.sendall(b"COMMAND LIST\r\nQUIT\r\n")
                    with client.makefile() as replies:
                        return set(filter(str.isalpha,
                                          replies.read().upper().split()))
            finally:
                node.kill()


def groups_in(table: str) -> dict[str, str]:
    return {name: group for group, names in re.findall(
        r"^\| ([^|]+) \| `([A-Z ]+)`", table, re.M) for name in names.split()}


def rows(groups: dict[str, str],
         served: Sequence[set[str]]) -> list[list[str]]:
    """One row for the commands of a group that the same stores have."""
    names: dict[tuple[str, ...], list[str]] = {}
    for name, group in groups.items():
        cells = ["yes" if name in store else "no" for store in served]
        names.setdefault((group, *cells), []).append(name)
    return [[group, f"`{' '.join(some)}`", *cells]
            for (group, *cells), some in names.items() if "yes" in cells]
