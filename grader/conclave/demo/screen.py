"""What the demo's view shows: text, made of what is known of the nodes.

Nothing here touches a terminal; terminal.py puts the lines there.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from itertools import zip_longest
from typing import Dict, List, Optional, Sequence

from ..observed.frames import method_name
from ..reports.lanes import Faults
from .faults import Fault, clauses, in_force
from .lab import Column
from .overview import Overview
from .watch import Health
from .words import listed

LEAST_WIDTH = 20          # columns of a terminal that a view makes sense in
_FULL_ROOM = 5            # rows that a full view leaves for what is typed
_LEAST_ROOM = 3           # that any view leaves

_COLOURS = {"leader": "1;32", "candidate": "33", "down": "31",
            "paused": "35", "silent": "33", "title": "1", "faint": "2",
            "alarm": "1;31", "spare": "2", "removed": "2"}


@dataclass
class Scene:
    """All that the view tells."""

    title: str
    ids: Sequence[int]
    addresses: Dict[int, str]
    states: Dict[int, str]                 # "up", "paused" or "down"
    health: Dict[int, Health]
    faults: Faults
    columns: Sequence[Column] = ()         # of the lab
    load: str = ""                         # how the load goes, if there is one
    page: str = ""                         # its address
    authors: Dict[int, str] = field(default_factory=dict)  # if they differ
    overview: Overview = field(default_factory=Overview)
    crashes: Dict[int, str] = field(default_factory=dict)  # "state.c:12", or ""
    leader: str = ""                       # the role that needs confirmation
    disk_ms: Dict[int, int] = field(default_factory=dict)  # added to each sync
    delays_ms: Dict[int, int] = field(default_factory=dict)  # added to a node's links

    def in_force(self) -> List[Fault]:
        return in_force(self.faults, self.delays_ms, self.disk_ms, self.overview.faults)

    def role(self, node: int) -> str:
        """One word."""
        if self.states[node] != "up":
            return self.states[node]
        health = self.health[node]
        if not health.answers:
            return "silent"
        if health.role == "follower":
            return self.overview.roles.get(node, health.role)
        return health.role


_NODE, _CLIENTS, _ROLE, _LINKS = (
    Column("node", width=4), Column("clients", width=15, needs=66),
    Column("role", width=9), Column("links", width=0, needs=34))
_AUTHOR = Column("author", width=10, needs=50)
_WORDS = (_CLIENTS, _AUTHOR, _ROLE, _LINKS)  # they stand at the left


@dataclass
class Paint:
    """Colours, or none."""

    is_on: bool
    codes: Dict[str, str] = field(default_factory=lambda: _COLOURS)

    def __call__(self, kind: str, text: str) -> str:
        code = self.codes.get(kind)
        return f"\x1b[{code}m{text}\x1b[0m" if self.is_on and code else text


def _link_faults(faults: Faults, node: int) -> List[str]:
    """What is wrong with a node's links, in words."""
    others = [one for one in faults.ids if one != node]
    cut = faults.having("cut")
    away = [one for one in others if (node, one) in cut]
    back = [one for one in others if (one, node) in cut]
    both = [one for one in away if one in back]
    parts = []
    if both:
        parts.append("cut off" if both == others and len(others) > 1
                     else "cut from " + listed(both))
    only = [one for one in away if one not in both]
    if only:
        parts.append("cannot reach " + listed(only))
    only = [one for one in back if one not in both]
    if only:
        parts.append("unreachable from " + listed(only))
    delays: Dict[int, List[int]] = {}
    for (one, other), delay_ms in faults.having("delay_ms").items():
        if one == node:
            delays.setdefault(int(delay_ms), []).append(other)
    for delay_ms, to in sorted(delays.items()):
        whom = "all" if to == others else listed(to)
        parts.append(f"{delay_ms} ms to {whom}")
    withheld = set().union(*(faults.withheld((node, other)) for other in others))
    return parts + [f"its {method_name(method)} is dropped" for method in sorted(withheld)]


def faults_text(scene: Scene, node: int) -> str:
    disk = f"; disk +{scene.disk_ms[node]} ms" if scene.disk_ms.get(node) else ""
    own = f"; {scene.overview.faults[node]}" if node in scene.overview.faults else ""
    return (", ".join(_link_faults(scene.faults, node)) or "fine") + disk + own


def _cell(scene: Scene, node: int, column: Column) -> str:
    if column is _NODE:
        return str(node)
    if column is _CLIENTS:
        return scene.addresses[node]
    if column is _AUTHOR:
        return scene.authors[node][:_AUTHOR.width]
    if column is _ROLE:
        role = scene.role(node)
        return f"{role}?" if role == scene.leader and not scene.health[node].serves else role
    if column is _LINKS:
        return faults_text(scene, node)
    health = scene.health[node]
    value = health.told.get(column.name) \
        if scene.states[node] == "up" and health.answers else None
    return "-" if value is None else str(value)


def table(scene: Scene, width: int, paint: Paint, is_whole: bool = False) -> List[str]:
    """A head and a line for each node; columns that do not fit are left out.
    With `is_whole`, a node's faults may make its line longer than `width`."""
    chosen = [one for one in (_NODE, _CLIENTS, *[_AUTHOR][not scene.authors:],
                              _ROLE, *scene.columns, _LINKS)
              if one.needs <= width or is_whole and one is _LINKS]
    lines = [paint("faint", _row(chosen, [one.name for one in chosen], width))]
    for node in scene.ids:
        text = _row(chosen, [_cell(scene, node, one) for one in chosen],
                    None if is_whole else width)
        lines.append(paint(scene.role(node), text))
    return lines


def panels(scene: Scene, width: int, paint: Paint) -> List[str]:
    """The lab's own tables, one below the other."""
    return [paint("faint" * (not row), line[:width])
            for panel in scene.overview.panels
            for row, line in enumerate(panel.lines())]


def _panels_in_a_row(scene: Scene, width: int, paint: Paint) -> List[str]:
    """The same side by side, if they fit: that leaves more rows for typing."""
    tables = [panel.lines() for panel in scene.overview.panels]
    widths = [max(map(len, lines)) for lines in tables]
    rows = ["    ".join(map(str.ljust, cells, widths)).rstrip()
            for cells in zip_longest(*tables, fillvalue="")]
    if not rows or max(map(len, rows)) > width:
        return panels(scene, width, paint)
    return ["", paint("faint", rows[0]), *rows[1:]]


def _row(columns: Sequence[Column], cells: Sequence[str], width: Optional[int]) -> str:
    parts = []
    for column, cell in zip(columns, cells):
        parts.append(cell.ljust(column.width) if column in _WORDS
                     else cell.rjust(column.width))
    row = "  ".join(parts).rstrip()
    return row if width is None or len(row) <= width else row[:width - 1] + "…"


def _compact(scene: Scene, width: int) -> str:
    """Everything in one line."""
    parts = []
    for node in scene.ids:
        text = f"{node} {scene.role(node)}"
        if _link_faults(scene.faults, node) or scene.disk_ms.get(node):
            text += "*"
        parts.append(text)
    return " | ".join(parts)[:width]


def view(scene: Scene, width: int, height: int, paint: Paint) -> List[str]:
    """The lines above what is typed, for a terminal of some size. Faults that
    the table cuts off are listed in full below it."""
    if height < _LEAST_ROOM + 1:
        return []
    sentence = " ".join(clauses(scene.in_force()))
    faults = fold(sentence, width) if sentence else []
    rows = table(scene, width, paint)
    if rows != table(scene, width, paint, is_whole=True):
        rows += faults
    if height < len(rows) + _LEAST_ROOM or width < LEAST_WIDTH:
        has_room = height >= 1 + len(faults) + _LEAST_ROOM
        return [_compact(scene, width), *(faults if has_room else ())]
    if height < len(rows) + 3 + _FULL_ROOM:
        return rows
    lines = [paint("title", scene.title[:width]), *rows]
    more = _panels_in_a_row(scene, width, paint)
    if height >= len(rows) + 3 + len(more) + _FULL_ROOM:
        lines += more
    # A part of an address is of no use.
    hints = scene.page and f"in a browser: {scene.page}", scene.page, ""
    lines.append(scene.load[:width] or next(hint for hint in hints if len(hint) <= width))
    return lines + [paint("faint", "-" * width)]


def fold(text: str, width: int) -> List[str]:
    """A text as lines that fit, broken at blanks where that is possible."""
    lines: List[str] = []
    for line in text.split("\n"):
        while len(line) > width:
            at = line.rfind(" ", 1, width + 1)
            lines.append(line[:at if at > 0 else width])
            line = line[at + 1 if at > 0 else width:]
        lines.append(line)
    return lines
