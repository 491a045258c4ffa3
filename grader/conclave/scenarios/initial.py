"""The initial state that a scenario's `log` and `term` lines describe."""

from __future__ import annotations

import itertools
import struct
from typing import Sequence

from ..observed.raft_state import NO_VOTE
from .scenario import Scenario

STORE_FILE = "memstore.0"


def store_image(term: int, vote: int, log: Sequence[int]) -> bytes:
    """A file in the format of handout/standin/memstore.c."""
    entries = b"".join(struct.pack("<QI", one, 0) for one in log)
    head = struct.pack("<QQII", 1, term, vote + 1, len(log))
    checksum = 0xcbf29ce484222325
    for byte in entries + head:
        checksum = (checksum ^ byte) * 0x100000001b3 % 2**64
    return struct.pack("<Q", checksum) + head + entries


def _end_before(log: Sequence[int], term: int) -> tuple[int, int]:
    """The last term and index among the entries of earlier terms."""
    older = [one for one in log if one < term]
    return max(older, default=0), len(older)


def _flaw(scenario: Scenario) -> str:
    logs = {node: scenario.logs.get(node, ()) for node in scenario.ids}
    states = {node: scenario.terms.get(node, (max(log, default=0), NO_VOTE))
              for node, log in logs.items()}

    def may_have_voted(node: int, leader: int, term: int,
                       leader_end: tuple[int, int]) -> bool:
        current, vote = states[node]
        return current > term or (
            current == term and _end_before(logs[node], term) <= leader_end
            and (vote == leader or vote == NO_VOTE and term in logs[node]))

    for term in sorted({*itertools.chain(*logs.values())}, reverse=True):
        first, *others = (node for node in logs if term in logs[node])
        prefix = logs[first][:logs[first].index(term) + 1]
        for node in others:
            if logs[node][:len(prefix)] != prefix:
                return (f"nodes {first} and {node} have entries of term "
                        f"{term}, but different entries before those")
        end = _end_before(prefix, term)
        if all(2 * sum(may_have_voted(node, leader, term, end)
                       for node in logs) <= len(logs) for leader in logs):
            return (f"node {first} has an entry of term {term}, but no "
                    "majority can have elected a leader of that term; 'term' "
                    "lines give nodes their terms and votes")
    return ""


def warning(scenario: Scenario) -> str:
    """It is empty if each term in the logs can have had one leader."""
    flaw = _flaw(scenario)
    return flaw and (
        f"Raft cannot reach this initial state: {flaw}. The rules may "
        "therefore miss a second leader of an initial term, or the loss of a "
        "committed entry.")
