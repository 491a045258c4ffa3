"""What the simulated disks did, parsed from the simulator's K lines.

grader/sim/world/disk_record.h describes the lines. They are parsed only when a
report needs them.
"""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass, field
from typing import Iterable

DIRECTORY = 0  # in place of a file's number
_NO_NAME = "/"


@dataclass
class Change:
    """A change to a file or the directory. Only a sync makes it durable."""

    time_us: int
    node: int
    number: int    # rises with each change of this disk
    file: int      # stays the same across renames
    kind: str      # "write", "truncate", "create", "rename" or "remove"
    name: str
    to: str        # the new name of a rename
    offset: int
    size: int
    stack: tuple[int,
                 ...] = ()  # return addresses in the node, innermost first
    has_sync: bool = False       # a sync that covers it was issued
    # Of a write, without trailing zeros; None if they were not recorded.
    data: bytes | None = field(default=None, repr=False)


@dataclass(frozen=True)
class Loss:
    """A change that a crash or a failed sync undid."""

    change: Change
    kept_bytes: int  # of a torn write


@dataclass
class Sync:
    time_us: int
    node: int
    name: str                       # "": the directory
    ended_us: int | None = None  # None: it never completed
    has_failed: bool = False
    losses: list[Loss] = field(default_factory=list)
    is_full: bool = False           # why it failed
    ended_line: int = field(default=0, compare=False)  # see event_lines


@dataclass(frozen=True)
class Error:
    """An operation, other than a sync, that the test made fail."""

    time_us: int
    node: int
    kind: str
    name: str      # "": the directory
    is_full: bool  # otherwise an I/O error


@dataclass
class Crash:
    """The end of a node's process."""

    time_us: int
    node: int
    loses_power: bool  # otherwise unsynced changes stay visible
    losses: list[Loss] = field(default_factory=list)


@dataclass
class Replacement:
    """The test has changed or removed a file."""

    time_us: int
    node: int
    name: str
    size: int
    is_removal: bool
    data: bytes | None = None  # as in a Change


@dataclass(frozen=True)
class Recovery:
    """A node's store has recovered a log that ends with this entry."""

    time_us: int
    node: int
    last_index: int
    last_term: int
    is_copy: bool  # The test started a copy from the node's synced data.


Event = Change | Sync | Error | Crash
Effect = Change | Sync | Crash | Replacement | Recovery


class DiskHistory:
    """The events of all disks, in the order in which they began."""

    def __init__(self, lines: Iterable[str]):
        self.events: list[Event] = []
        self.changes: dict[tuple[int, int], Change] = {}  # by node and number
        self.is_complete = True  # False: there were too many to record
        self._syncs: dict[tuple[int, str], Sync] = {}     # by node and id
        self._uncovered: dict[tuple[int, int], list[Change]] = {}  # by file
        self._losses: list[Loss] = []  # of the latest crash or failed sync
        self._effects: list[Effect] = []  # A sync takes effect at its end.
        self._without_data: dict[int, deque[Change | Replacement]] = \
            defaultdict(deque)  # by node
        self.refused: list[tuple[str, Error]] = []  # with their outcomes
        self.event_lines: list[int] = []  # the index of each event's line
        for index, line in enumerate(lines):
            time, node, what, *words = line.split()
            self._add(int(time), int(node), what, words, index)
            if len(self.event_lines) < len(self.events):
                self.event_lines.append(index)

    def _add(self, time_us: int, node: int, what: str,
             words: list[str], line: int) -> None:
        if what == "change":
            number, file, kind, name, to, offset, size, *marker = words
            change = Change(time_us, node, int(number), int(file), kind, name,
                            _name(to), int(offset), int(size),
                            _addresses("".join(marker)))
            self.changes[node, change.number] = change
            self._uncovered.setdefault((node, change.file), []).append(change)
            self.events.append(change)
            self._add_edit(change)
        elif what == "sync":
            for change in self._uncovered.pop((node, int(words[1])), []):
                change.has_sync = True
            self._syncs[node, words[0]] = Sync(time_us, node, _name(words[3]))
            self.events.append(self._syncs[node, words[0]])
        elif what == "synced":
            sync = self._syncs.pop((node, words[0]))
            sync.ended_us, sync.has_failed = time_us, words[1] != "ok"
            sync.ended_line = line
            sync.is_full = words[1] == "full"
            self._losses = sync.losses
            self._effects.append(sync)
        elif what == "error":
            self.events.append(Error(time_us, node, words[0], _name(words[1]),
                                     words[2] == "full"))
        elif what == "refused":
            self.refused.append(
                (words[2], Error(time_us, node, words[0], words[1], False)))
        elif what == "crash":
            crash = Crash(time_us, node, words[0] == "power")
            self.events.append(crash)
            self._losses = crash.losses
            self._effects.append(crash)
        elif what == "lost":
            self._lose(self.changes[node, int(words[0])], int(words[1]))
        elif what in ("put", "drop"):
            length = int(words[1]) if what == "put" else 0
            self._add_edit(Replacement(time_us, node, words[0], length,
                                       what == "drop"))
        elif what == "data":
            self._without_data[node].popleft().data = \
                bytes.fromhex("".join(words))
        elif what == "recovered":
            self._effects.append(Recovery(time_us, node, int(words[1]),
                                          int(words[2]), words[0] == "copy"))
        elif what == "overflow":
            self.is_complete = False

    def _add_edit(self, edit: Change | Replacement) -> None:
        self._effects.append(edit)
        if edit.size:
            self._without_data[edit.node].append(edit)

    def _lose(self, change: Change, kept_bytes: int) -> None:
        self._losses.append(Loss(change, kept_bytes))
        if not change.has_sync:  # and no later sync will cover it
            self._uncovered.pop((change.node, change.file), None)


def _name(word: str) -> str:
    return "" if word == _NO_NAME else word


def _addresses(marker: str) -> tuple[int, ...]:
    """Those of "<<stack:1a2b,3c4d>>"."""
    listed = marker.strip("<>").partition(":")[2]
    return tuple(int(one, 16) for one in listed.split(",") if one)
