"""Finds the lines of a node's log that help to debug a job."""

from __future__ import annotations

import re
from typing import Iterable

from conclave.observed import waits
from conclave.processes.process import Log, LogLine

_LINE = re.compile(r" *[\d.]+ +n\d+ +t\d+ +(\S+) *(.*)")
_OVERSIZED = "oversized"  # see handout/apps/16-mapreduce/mapreduce_sizes.c


def _texts(lines: Iterable[LogLine], *topics: str) -> list[str]:
    matches = (_LINE.match(line.text) for line in lines)
    return [match[2] for match in matches if match and match[1] in topics]


def oversized(node: int, log: Log) -> list[str]:
    """A sentence for each kind of message that the node could not send."""
    return [
        f"Node {node}'s {text}" for text in _texts(log.lines(), _OVERSIZED)
    ]


def logged_waits(log: Log, keepalive_ms: int) -> list[str]:
    """What a real node has logged on SIGUSR1, without lab 1's keepalives."""
    lines = [
        line.text
        for line in log.lines()
        if not _LINE.match(line.text)
        and f"(sleep of {keepalive_ms} ms)" not in line.text
    ]
    return waits.in_short(lines, label="")


class Printed:
    """Follows what one node prints, and its oversized messages."""

    def __init__(self, node: int, log: Log):
        self._node, self._log = node, log
        self._count = 0  # of the log's lines that were read

    def new_lines(self) -> list[str]:
        log, topics = self._log, ("stdout", "stderr", _OVERSIZED)
        texts = _texts(log.head[self._count:], *topics)
        tail_start = len(log.head) + log.skipped
        missed = tail_start - max(self._count, len(log.head))
        if missed > 0:
            texts.append(f"(lines left out: {missed:,})")
        texts += _texts(list(log.tail)[max(0, -missed):], *topics)
        self._count = tail_start + len(log.tail)
        return [f"node {self._node}: {text}" for text in texts]
