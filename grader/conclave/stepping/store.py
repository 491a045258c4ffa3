"""Links each call that reads the store (handout/raft/store.h) to the last
recorded call that changed the same part of that node's store."""

from __future__ import annotations

from typing import Hashable, NamedTuple, Sequence

_LOG, _VOTE = "the log", "the stored term and vote"
_READS = {"store_base_index": _LOG, "store_last_index": _LOG,
          "store_term_at": _LOG, "store_entry": _LOG, "store_log_bytes": _LOG,
          "store_term": _VOTE, "store_voted_for": _VOTE}
_CHANGES = {"store_append": _LOG, "store_truncate_after": _LOG,
            "store_compact": _LOG, "store_set_vote": _VOTE}


class StoreRead(NamedTuple):
    position: int  # in its step's visits
    function: str
    part: str
    change_step: int  # 0 if no recorded line changed that part
    change_position: int


class StoreHistory:
    """Takes the recorded steps in order."""

    def __init__(self) -> None:
        self._last_changes: dict[tuple[Hashable, str], tuple[int, int]] = {}

    def reads(self, host: Hashable, step: int,
              calls: Sequence[tuple[str, int]]) -> list[StoreRead]:
        """`calls` has each called function and the position of its line."""
        reads = []
        for function, position in calls:
            if function in _CHANGES:
                self._last_changes[host, _CHANGES[function]] = step, position
            elif function in _READS:
                part = _READS[function]
                change = self._last_changes.get((host, part), (0, -1))
                reads.append(StoreRead(position, function, part, *change))
        return reads
