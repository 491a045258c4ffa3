#!/usr/bin/env python3
"""One stream of lab 19 against unary calls.

    grader/bench/flow.py DIRECTORY        the directory with node-flow

The same producer and consumer move items between two nodes on loopback. Each
run has new nodes, and its CPU time is that of both together. """

from __future__ import annotations

import pathlib
import resource
import statistics
import sys
import tempfile
import time
from typing import NamedTuple

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from bench.cluster_bench import Cluster, Connection  # noqa: E402
from conclave.common import ports  # noqa: E402

_ROUNDS = 5
_ITEMS = 256_000
_ITEM_BYTES = 100
_LIMIT_S = 120


class _Way(NamedTuple):
    opening: str    # the command that creates queue 0 at node 1
    producers: int


_BASELINE = "unary calls, 64 at a time"
_WAYS = {_BASELINE: _Way("PLAIN 0 2", 64),
         "stream, window 64": _Way("OPEN 0 2 64", 1),
         "stream, window 256": _Way("OPEN 0 2 256", 1)}


def _children_cpu_s() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def _taken(consumer: Connection) -> int:
    _, queues = consumer.ask("QUEUES")
    return sum(int(fields[-2][1]) for _, fields in queues)


def _move_items(producer: Connection, consumer: Connection,
                way: _Way) -> float:
    """Returns the seconds that this took."""
    for node in producer, consumer:
        node.ask("NOEVENTS")
    producer.ask(*way.opening.split())
    give_up_s = time.monotonic() + _LIMIT_S
    # A plain call fails until the nodes are connected.
    while producer.ask("SEND", 0,
                       "first")[0] == "-" and time.monotonic() < give_up_s:
        time.sleep(0.01)
    consumer.ask("CONSUME", 0, _ITEMS + 1)
    began_s = time.monotonic()
    for _ in range(way.producers):
        producer.ask("PRODUCE", 0, _ITEMS // way.producers, "bytes",
                     _ITEM_BYTES)
    while _taken(consumer) <= _ITEMS:
        if time.monotonic() > give_up_s:
            raise SystemExit(f"the items did not arrive within {_LIMIT_S} s")
        time.sleep(0.005)
    return time.monotonic() - began_s


def _run(node: pathlib.Path, block: list[int],
         way: _Way) -> tuple[float, float]:
    """Returns the items per second, and the CPU microseconds per item."""
    before_s = _children_cpu_s()
    with tempfile.TemporaryDirectory() as name:
        with Cluster(node, pathlib.Path(name), block, nodes=2,
                     has_leader=False) as cluster:
            producer, consumer = map(Connection, cluster.clients.values())
            took_s = _move_items(producer, consumer, way)
            producer.close()
            consumer.close()
    return _ITEMS / took_s, (_children_cpu_s() - before_s) * 1e6 / _ITEMS


def main() -> int:
    if len(sys.argv) != 2:
        print(__doc__, file=sys.stderr)
        return 2
    runs: dict[str, list[tuple[float, float]]] = {name: [] for name in _WAYS}
    with ports.claim(8) as claimed:
        for _ in range(_ROUNDS):
            for name, way in _WAYS.items():
                runs[name].append(_run(pathlib.Path(sys.argv[1], "node-flow"),
                                       claimed.ports, way))
    print(f"{_ITEM_BYTES} bytes an item, median of {_ROUNDS} rounds (min-max)")
    for name, found in runs.items():
        rates, cpus = zip(*found)
        ratios = [cpu / baseline
                  for cpu, (_, baseline) in zip(cpus, runs[_BASELINE])]
        print(f"  {name:28}{statistics.median(rates):10,.0f} a second   CPU "
              f"{statistics.median(cpus):5.2f} us an item "
              f"({min(cpus):.2f}-{max(cpus):.2f})   ratio "
              f"{statistics.median(ratios):.2f}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
