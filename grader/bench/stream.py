#!/usr/bin/env python3
"""Calls beside a stream of messages: would Raft gain from streaming calls?

    grader/bench/stream.py FOLDER      the folder with echo and node-bench

The same two nodes make unary calls, and send messages without calls around them
(stream_bench.c). A bare libuv echo stands beside them. Each is measured with
keepalive off and on: a PING every 10 ms between the nodes, a hundred times as often
as by default; for the echo TCP's own. CPU time is that of both ends together.
"""

from __future__ import annotations

import pathlib
import resource
import statistics
import sys
from typing import Callable, Dict, List, Tuple

from rpc import CALLS, ask, echo_run, ports, two_nodes

ROUNDS = 5
IN_FLIGHT = 64
MESSAGES = CALLS[IN_FLIGHT]
KEEPALIVE_MS = {"off": 3_600_000, "on": 1000}
ACKNOWLEDGED = 16     # messages by one answer

Cost = Tuple[float, float]   # messages a second, CPU microseconds a message


def cpu_us(nodes: List[Tuple[str, int]]) -> int:
    """What the nodes have used so far."""
    return sum(int(ask(node, "CPU")) for node in nodes)


def by_nodes(nodes: List[Tuple[str, int]], *words: object) -> Cost:
    """One command of node 1 that sends MESSAGES to node 2, and tells first or
    second how long it took."""
    before = cpu_us(nodes)
    answer = ask(nodes[0], *words).split()
    took_us = float(answer[1] if words[0] == "BENCH" else answer[0])
    return MESSAGES / took_us * 1e6, (cpu_us(nodes) - before) / MESSAGES


def by_echo(folder: pathlib.Path, port: int, keepalive: str) -> Cost:
    """The same of a client and a server that have both ended."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    run = echo_run(folder, port, IN_FLIGHT, keepalive == "on")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    used_s = (after.ru_utime + after.ru_stime) - (before.ru_utime
                                                 + before.ru_stime)
    return run.rate, used_s * 1e6 / MESSAGES


def measure(folder: pathlib.Path, block: List[int]) -> None:
    """All of them in turn, round by round."""
    costs: Dict[Tuple[str, str], List[Cost]] = {}
    for keepalive, keepalive_ms in KEEPALIVE_MS.items():
        with two_nodes(folder, block, keepalive_ms) as nodes:
            ways: Dict[str, Callable[[], Cost]] = {
                "unary calls": lambda: by_nodes(
                    nodes, "BENCH", 2, IN_FLIGHT, MESSAGES),
                "stream, each answered": lambda: by_nodes(
                    nodes, "STREAM", 2, IN_FLIGHT, MESSAGES, 1),
                f"stream, 1 in {ACKNOWLEDGED} answered": lambda: by_nodes(
                    nodes, "STREAM", 2, IN_FLIGHT, MESSAGES, ACKNOWLEDGED),
                "bare echo": lambda: by_echo(folder, block[0], keepalive),
            }
            ways["unary calls"]()   # warm-up: streams up, memory there
            for _ in range(ROUNDS):
                for name, run in ways.items():
                    costs.setdefault((name, keepalive), []).append(run())
    print(f"{IN_FLIGHT} in flight, 100 bytes a message, median of {ROUNDS} "
          "rounds (min-max)")
    for (name, keepalive), found in costs.items():
        rates, cpus = zip(*found)
        print(f"  {name:26}keepalive {keepalive:4}"
              f"{statistics.median(rates):10,.0f} a second"
              f"   CPU {statistics.median(cpus):5.2f} us a message"
              f" ({min(cpus):.2f}-{max(cpus):.2f})")
    print()


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    with ports.claim(8) as claimed:
        measure(pathlib.Path(sys.argv[1]), claimed.ports)
    return 0


if __name__ == "__main__":
    sys.exit(main())
