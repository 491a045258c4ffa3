"""The table of the nodes' Raft state at a failure.

    node      role      term  vote   commit  applied  log (* = self-reported)
    1         follower  3     none*  2*      2        1-2:t1 3:t2*
    2 (test)  leader    3            2                sent 2:t1 3-4:t3
    initial log of node 1: 1-2:t1 3:t2

A value without a mark comes from the record. If the node contradicts the
record, the cell has both values.
"""

from __future__ import annotations

import re
from typing import Mapping, Sequence

from ..language.scene import Scene
from ..observed import raft_state
from ..observed.frames import Method
from ..observed.history import listed
from ..observed.raft_state import NO_VOTE, RaftState, Run, runs_of
from ..observed.record import Moment

WIDTH = 88
_COLUMNS = ("node", "role", "term", "vote", "commit", "applied", "log")
_LEGEND = " (* = self-reported)"
_NARROW = 22  # characters of a lab's column that fits next to the log
_MAX_RUNS = 4  # of one log
# Some tests start near term 2^32. Only the last digits of such terms differ.
_LARGE_TERM = re.compile(r"(?<!\d)4294967(\d{3})(?!\d)")
_EMPTY = ("", "0", "0*")  # a column that has nothing else is left out

Row = dict[str, str]


def long_and_short(scene: Scene, moment: Moment,
                   given: Mapping[int, Sequence[int]],
                   extra: Mapping[str, Mapping[int, str]]
                   ) -> tuple[list[str], list[str]]:
    """The lines of both tables; `given` has the terms of the initial logs.

    `extra` has a lab's own columns. Commit and applied indexes that are all 0
    are shown only if a leader has sent entries. In the short table, nodes in
    the same state share a row, and the initial logs are left out.
    """
    rows = []
    for node in scene.ids:
        row = _row(scene, moment, node)
        if row:
            rows.append(
                {**row, **{name: extra[name].get(node, "") for name in extra}})
    if not any(row.get("term") for row in rows):
        return [], []
    used = {name for row in rows for name in row if row[name] not in _EMPTY}
    used.add("term")
    if "commit" in used or any(
            frame.method == Method.APPEND_ENTRIES and frame.msg
            and frame.msg.get("entries")
            for frame in scene.record.frames[:moment.frames]):
        used |= {"commit", "applied"}
    if any(extra.values()):  # they need the room
        widest = max(len(cell) for cells in extra.values()
                     for cell in cells.values())
        used -= {"applied", "log"} if widest > _NARROW else {"applied"}
    columns = [name for name in (*_COLUMNS[:-1], *extra, _COLUMNS[-1])
               if name in used]
    cells = [[_short(row.get(name, "")) for name in columns] for row in rows]
    return (_aligned([columns, *cells]) + _given_logs(given),
            _aligned([columns, *_merged(cells)]))


def _aligned(cells: Sequence[list[str]]) -> list[str]:
    widths = [max(map(len, column)) for column in zip(*cells)]
    lines = ["  ".join(map(str.ljust, line, widths)).rstrip()
             for line in cells]
    if any("*" in line for line in lines):
        lines[0] += _LEGEND
    return lines


def _merged(rows: Sequence[list[str]]) -> list[list[str]]:
    """Joins the rows that differ only in the node's id."""
    ids: dict[tuple[str, ...], list[str]] = {}
    for name, *values in rows:
        node, space, remark = name.partition(" ")
        ids.setdefault((space + remark, *values), []).append(node)
    return [[",".join(nodes) + remark, *values]
            for (remark, *values), nodes in ids.items()]


def _short(text: str) -> str:
    return _LARGE_TERM.sub(r"..\1", text)


def _given_logs(given: Mapping[int, Sequence[int]]) -> list[str]:
    nodes: dict[str, list[str]] = {}
    for node, terms in sorted(given.items()):
        if terms:
            nodes.setdefault(_runs(runs_of(enumerate(terms, 1))),
                             []).append(str(node))
    lines: list[str] = []
    for log, ids in nodes.items():
        text = f"{listed('node', ids)}: {_short(log)}"
        if lines and len(lines[-1]) + len(text) + 2 <= WIDTH:
            lines[-1] += f"; {text}"
        else:
            lines.append(f"initial log of {text}")
    return lines


def _row(scene: Scene, moment: Moment, node: int) -> Row:
    """The cells of a node; none if it has taken no part."""
    record = scene.record
    notes = [(time_us, text.partition(" ")[0]) for time_us, who, text
             in record.notes[:moment.notes] if who == str(node)]
    starts = [time_us for time_us, what in notes if what == "start"]
    seen = raft_state.recorded(
        node, record.frames[:moment.frames],
        record.acts.get(node, [])[:moment.acts.get(node, 0)]
        if scene.is_virtual else [],
        max(starts, default=0), node in scene.seats)
    if not starts:
        return {} if seen.term is None else \
            {**_cells(seen, None), "node": f"{node} (test)"}
    said = raft_state.self_reported(moment.reports.get(node, ""))
    row = {**_cells(seen, said), "node": str(node)}
    ends = sum(who == node and time_us <= moment.time_us
               for time_us, who, _ in scene.ends)
    if said is None and ends >= len(starts):
        row["role"] = f"down (was {seen.role})" if seen.role else "down"
    return row


def _cells(seen: RaftState, said: RaftState | None) -> Row:
    if said is None:
        return {**{name: _text(getattr(seen, name))
                   for name in _COLUMNS[1:-1]},
                "log": _shown_log(seen)}
    # The record lags if the node has sent nothing since its term changed.
    if seen.term is None or (said.term or 0) > seen.term:
        seen = RaftState(applied=seen.applied)
    return {
        "role": _cell(seen.role if seen.role == said.role
                      else None, said.role),
        "term": _cell(seen.term, said.term),
        "vote": _cell(seen.vote, said.vote),
        "commit": _cell(seen.commit if (seen.commit or 0) >= (said.commit or 0)
                        else None, said.commit),
        "applied": _cell(seen.applied, said.applied),
        "log": _own_log(said)}


def _text(value: object) -> str:
    return "" if value is None else "none" if value == NO_VOTE else str(value)


def _cell(seen: object, said: object) -> str:
    if seen == said:
        return _text(seen)
    return ((f"{_text(seen)}, says " if seen is not None else "")
            + f"{_text(said)}*")


def _runs(runs: Sequence[Run], first: int | None = None) -> str:
    """The last runs: "1-3:t1 4:t2". `first` is where the whole log begins."""
    shown = runs[-_MAX_RUNS:]
    is_cut = shown[0].first > (runs[0].first if first is None else first)
    return ("... " if is_cut else "") + " ".join(
        f"{run.first}{f'-{run.last}' if run.last > run.first else ''}:t"
        f"{run.term}"
        for run in shown)


def _own_log(said: RaftState) -> str:
    parts = [f"snapshot to {said.base}"] if said.base else []
    if said.log:
        parts.append(_runs(said.log, said.base + 1))
    return f"{', '.join(parts)}*" if parts else "empty*"


def _shown_log(seen: RaftState) -> str:
    """What a node's messages show of its log."""
    frame = seen.last_frame
    if frame is None or frame.msg is None:
        return ""
    msg = frame.msg
    if frame.type == "REPLY":
        text = f"acknowledged up to {seen.acknowledged}" if msg["success"] \
            else "rejected the last AppendEntries"
        return text + (f" in term {msg['term']}"
                       if msg["term"] != seen.term else "")
    if frame.method == Method.REQUEST_VOTE:
        return f"ends with {msg['last_log_index']}:t{msg['last_log_term']}" \
            if msg["last_log_index"] else "empty"
    if frame.method == Method.INSTALL_SNAPSHOT:
        return (f"sent a snapshot to {msg['last_included_index']}"
                f":t{msg['last_included_term']}")
    sent = runs_of(sorted(seen.sent.items()))
    return f"sent {_runs(sent)}" if sent else ""
