"""Applies the checks of afterwards.py to a cluster that keeps running.

Memory is bounded, so old facts are forgotten. That can hide a violation, but
it cannot make one up. The checks of elected leaders are in leaders.py.
"""

from __future__ import annotations

import os
import pathlib
from typing import Iterator, Mapping

from .acts import _parse
from .afterwards import (
    other_than_elsewhere,
    out_of_order,
    two_leaders,
    two_votes,
)
from .frames import Frame
from .record import RESTORE, SNAPSHOT, Act, Violation

_MAX_TERMS = 2_000  # remembered leaders, and remembered votes
_NEAR = 1_000  # entries around each node's position that are remembered
_MAX_FILE_BYTES = 1 << 20


class ActsFile:
    """Reads a running node's acts, and keeps the file short."""

    def __init__(self, path: pathlib.Path):
        self._path = path
        self._offset = 0
        path.unlink(missing_ok=True)

    def read(self) -> list[Act]:
        try:
            with self._path.open("rb") as file:
                file.seek(self._offset)
                acts, size = _parse(file.read(_MAX_FILE_BYTES))
        except OSError:
            return []
        self._offset += size
        return acts

    def shorten(self) -> bool:
        """Empties a long file, which loses any unread acts. Returns whether
        it did. The node must not be starting: it then measures the file."""
        if self._offset < _MAX_FILE_BYTES // 2:
            return False
        try:
            os.truncate(self._path, 0)
        except OSError:
            return False
        self._offset = 0
        return True


class RunningChecks:
    def __init__(self, groups: Mapping[int, int]):
        """`groups` has each node's replica group."""
        self._groups = groups
        self._leaders: dict[tuple[int, int], Frame] = {}
        self._votes: dict[tuple[int, int], tuple[int, Frame]] = {}
        self._first: dict[int, dict[tuple[bool, int],
                                    tuple[int, Act, str]]] = {
            group: {} for group in groups.values()
        }
        self._restored: dict[int, bool] = {}
        self._applied: dict[int, int | None] = dict.fromkeys(groups, 0)

    def check_frame(self, frame: Frame) -> Iterator[Violation]:
        if self._groups[frame.frm] != self._groups[frame.to] or not frame.msg:
            return
        yield from two_leaders([frame], self._groups, self._leaders)
        yield from two_votes([frame], self._votes)
        if len(self._leaders) > _MAX_TERMS:
            del self._leaders[next(iter(self._leaders))]
        if len(self._votes) > _MAX_TERMS:
            del self._votes[next(iter(self._votes))]

    def skip_acts(self, node: int) -> None:
        """Some of the node's acts may be missing before the next ones."""
        self._applied[node] = None

    def check_acts(self, node: int, acts: list[Act]) -> Iterator[Violation]:
        group, applied = self._groups[node], self._applied[node]
        yield from other_than_elsewhere({node: acts}, 0, self._first[group],
                                        self._restored)
        steps = [act for act in acts if act.kind != SNAPSHOT]
        if not steps:
            return
        if applied is None:
            applied = steps[0].index - 1
        yield from out_of_order(node, [Act(RESTORE, applied), *steps], 0)
        self._applied[node] = steps[-1].index
        if len(self._first[group]) > 3 * _NEAR * len(self._groups):
            self._forget(group)

    def _forget(self, group: int) -> None:
        """Keeps the entries after a lagging node's position, because that is
        where its log can differ."""
        near: set[int] = set()
        for node, applied in self._applied.items():
            if self._groups[node] == group and applied is not None:
                near.update(range(applied - _NEAR, applied + _NEAR))
        self._first[group] = {
            key: first
            for key, first in self._first[group].items()
            if key[1] in near
        }
