"""Names the recorded values that are known to be outcomes (outcome.h).

C gives an outcome the type int, so -1 may as well be NO_NODE. A value is known
to be an outcome if one of the functions below returned it, or if the source
names it. It stays known while plain assignments and returns copy it.
"""

from __future__ import annotations

import pathlib
import re

from ..common import c_source
from .visits import Value, Visit, Visits
from .trail import LOCAL_READ, LOCAL_WRITE, READ, RESULT, RETURN, WRITE

# These return OK or the reason of a cancel token.
WAITS = frozenset("""
    await_app_begun await_cond await_cond_for await_event await_event_for
    await_first_of await_quorum await_sleep await_sleep_us await_some_of
    await_yield cancel_reason""".split())
# For these, only a negative result is an outcome.
ONLY_NEGATIVE = frozenset(
    "await_first_of await_quorum await_race cancel_reason frame_next".split())
FUNCTIONS = WAITS | ONLY_NEGATIVE | frozenset("""
    await_disk_append await_disk_list await_disk_read await_disk_remove
    await_disk_rename await_disk_room await_disk_size await_disk_sync
    await_disk_sync_dir await_disk_truncate await_disk_write
    stream_write wire_end word_to_int word_to_uint
    await_all await_call await_call_retry await_future await_group_add
    await_group_all await_group_quorum await_next_client await_next_server
    await_retry await_rpc_call await_rpc_handler await_rpc_ping await_serve
    await_ticks link_send
    get_append_entries get_append_reply get_install_snapshot get_request_vote
    get_snapshot_reply get_vote_reply await_store_open await_store_sync
    await_vote_call await_machine_restore await_snapshot_open
    await_snapshot_send await_snapshot_take
    get_local_read get_local_read_reply get_local_write
    get_change get_heartbeat get_update get_update_reply get_view await_note
    counters_restore answers_restore
    await_group await_map await_map_swap await_shards_move await_lock
    await_resolve await_shard""".split())

_HEADER = "handout/runtime/outcome.h"
_ENUMERATOR = re.compile(r"(\w+) = (-?\w+),")
_OPERAND = re.compile(r"\s*(\*?\w+(?:(?:\.|->)\w+)*)\s*")
_MAX_LINES = 8    # of one statement
_MAX_COPIES = 50  # that are followed back


class Outcomes:
    def __init__(self, root: pathlib.Path, visits: Visits, own: set[str]):
        """`own` has the recorded functions, which return what they return
        whatever a header says."""
        self._visits, self._own = visits, own
        self._numbers: dict[str, str] = {}  # by name, in the header's order
        for name, value in _ENUMERATOR.findall(
                c_source.code_of((root / _HEADER).read_text())):
            self._numbers[name] = self._numbers.get(value, value)

    def name(self, visit: Visit, value: Value, depth: int = 0) -> str:
        """Returns "" unless the value is known to be an outcome."""
        if value.text not in self._numbers.values() or depth > _MAX_COPIES:
            return ""
        if value.kind == RESULT:
            return self._result(visit, value, depth)
        if value.kind in (WRITE, LOCAL_WRITE):
            return self._copy(
                visit, rf"(?<![\w.>*]){re.escape(value.name)}\s*=(?!=)", value,
                depth)
        if value.kind == RETURN:
            return self._copy(visit, r"\breturn\b", value, depth)
        writer = self._visits.at.get(value.writer) if value.writer else None
        if writer is None:
            return ""
        return self._find(writer, value.name, value.text, depth, WRITE,
                          LOCAL_WRITE)

    def _find(self, visit: Visit, name: str, text: str, depth: int,
              *kinds: str) -> str:
        for value in visit.of_kind(*kinds):
            if (value.name, value.text) == (name, text):
                return self.name(visit, value, depth + 1)
        return ""

    def _result(self, visit: Visit, value: Value, depth: int) -> str:
        function = value.name.removesuffix("()")
        if function in self._own:
            names = {self._find(callee, "", value.text, depth, RETURN)
                     for callee in visit.returns
                     if callee.call.function == function}
            return names.pop() if len(names) == 1 else ""
        if function not in FUNCTIONS or \
                function in ONLY_NEGATIVE and value.text == "0":
            return ""
        aliases = [name for name, number in self._numbers.items()
                   if number == value.text]
        return aliases[-1] if function in WAITS else aliases[0]

    def _copy(self, visit: Visit, start: str, value: Value, depth: int) -> str:
        """Follows `x = y`, `x = f(...)` and the same after `return`."""
        lines = self._visits.code[visit.call.file][visit.line:][:_MAX_LINES]
        starts = list(re.finditer(start, lines[0]))
        source = _sole_operand("\n".join(lines)[starts[0].end():]) \
            if len(starts) == 1 else None
        if source is None:
            return ""
        if self._numbers.get(source) == value.text:
            return source
        return self._find(visit, source, value.text, depth, RESULT, READ,
                          LOCAL_READ)


def _sole_operand(code: str) -> str | None:
    """The name, or "f()", if the expression that starts here is no more."""
    operand = _OPERAND.match(code)
    if operand is None:
        return None
    name, rest = operand[1], code[operand.end():]
    if rest.startswith("("):
        end = c_source.paired(list(rest)).get(0)
        if end is None:
            return None
        name, rest = f"{name}()", rest[end + 1:].lstrip()
    return name if rest.startswith((";", ",", ")")) else None
