"""Draws a view as SVG, for the page and for the assignments' figures.

The nodes form a ring on the left, and their logs a table on the right. All
messages on a link share one label. page/picture.css has the colors.
"""

from __future__ import annotations

import itertools
import math
from html import escape
from typing import Dict, Iterator, List, NamedTuple, Sequence, Tuple

from ..observed.raft_state import NO_VOTE
from .view import MessageView, NodeView, View

WIDTH, HEIGHT = 1240, 500
_RING_WIDTH = 700
_NODE_SIZE = 136 + 96j  # Points and sizes are complex numbers: x + yj.
_TABLE_X = 724
_CELLS_X = _TABLE_X + 76
_MIN_COLUMNS, _MAX_COLUMNS = 8, 12
_ROW_HEIGHT = 46
_CLIENT_HEIGHT = 24
_TERM_COLORS = 8


class _Box(NamedTuple):
    center: complex
    size: complex

    def overlap(self, other: _Box) -> float:
        gap, reach = self.center - other.center, (self.size + other.size) / 2
        return max(0, reach.real + 3 - abs(gap.real)) \
            * max(0, reach.imag + 3 - abs(gap.imag))

    def rect(self, radius: int, style: str = "") -> str:
        corner = self.center - self.size / 2
        return (f'<rect class="{style}" x="{corner.real:.0f}" '
                f'y="{corner.imag:.0f}" width="{self.size.real:.0f}" '
                f'height="{self.size.imag:.0f}" rx="{radius}"/>')


def _text(at: complex, text: object, style: str = "") -> str:
    return (f'<text class="{style}" x="{at.real:.0f}" y="{at.imag:.0f}">'
            f"{escape(str(text))}</text>")


def _path(style: str, *points: complex) -> str:
    steps = "L".join(f"{one.real:.0f} {one.imag:.0f}" for one in points)
    return f'<path class="{style}" d="M{steps}"/>'


def _button(style: str, key: object, name: str, parts: Sequence[str]) -> str:
    return (f'<g class="{escape(style)}" data-key="{escape(str(key))}" '
            f'tabindex="0" role="button" aria-label="{escape(name)}">'
            f'{"".join(parts)}</g>')


def draw(view: View, has_logs: bool, caption: Sequence[str] = (),
         css: str = "") -> str:
    """A figure that stands alone has lines of a caption, and its own CSS."""
    places = _ring(len(view["nodes"]))
    sides = {node: chr(ord("A") + number)
             for number, side in enumerate(view["sides"]) for node in side}
    width = WIDTH if has_logs else _RING_WIDTH
    height = HEIGHT + 30 * len(caption) + 20 * bool(caption)
    busy = [set(one["link"]) for one in view["messages"]]
    parts = [_path("wire" if sides.get(one) == sides.get(other) else "cut",
                   places[one], places[other])
             for one, other in itertools.combinations(places, 2)
             if {one, other} not in busy]
    arrows, labels = _messages(view["messages"], places)
    parts += arrows + [_node(one, places[one["id"]], sides.get(one["id"], ""))
                       for one in view["nodes"]] + labels
    if has_logs:
        parts += _table(view)
    parts += [_text(complex(width / 2, HEIGHT + 20 + 30 * row), line, "large")
              for row, line in enumerate(caption)]
    if css:
        parts[:0] = [f"<style>{css}</style>",
                     '<rect class="paper" width="100%" height="100%"/>']
    size = f' width="{width}" height="{height}"' * bool(css)
    return "\n".join([f'<svg xmlns="http://www.w3.org/2000/svg"{size} '
                      f'viewBox="0 0 {width} {height}">', *parts, "</svg>\n"])


def _ring(count: int) -> Dict[int, complex]:
    """Clockwise from the top, stretched to the picture's height."""
    angles = [2 * math.pi * number / count for number in range(count)]
    lowest = max(1 - math.cos(angle) for angle in angles) or 1
    return {node: complex(
        round(_RING_WIDTH / 2 + 276 * math.sin(angle)),
        round(62 + (HEIGHT - 126) * (1 - math.cos(angle)) / lowest))
        for node, angle in enumerate(angles, 1)}


def _node(node: NodeView, at: complex, side: str) -> str:
    lines = [f"Node {node['id']}", node["role"]]
    if node["role"] != "down" and node["term"] is not None:
        lines += [f"term {node['term']}", "no vote" if node["vote"] == NO_VOTE
                  else f"voted for {node['vote']}"]
    parts = [_Box(at, _NODE_SIZE).rect(16)]
    parts += [_text(at + 21j * (row - (len(lines) - 1) / 2), line, style)
              for row, (line, style)
              in enumerate(zip(lines, ("large bold", "role bold", "", "")))]
    if side:
        corner = at - _NODE_SIZE / 2 + 6 + 4j
        parts += [_Box(corner, 28 + 28j).rect(14, f"badge side-{side}"),
                  _text(corner, side, "inverse bold")]
        lines.append(f"side {side}")
    if node["syncs"] is not None:
        lines.append("sync waiting" if node["syncs"] else "disk stalled")
        parts += [_Box(at + 53j, 112 + 20j).rect(10, "badge"),
                  _text(at + 53j, lines[-1], "inverse small")]
    return _button(f"node {node['role']}", node["id"], ", ".join(lines), parts)


def _messages(messages: Sequence[MessageView], places: Dict[int, complex]
              ) -> Tuple[List[str], List[str]]:
    """The arrows and the labels. A label shows its link's newest message."""
    links: Dict[Tuple[int, ...], List[MessageView]] = {}
    for one in sorted(messages, key=lambda one: (one["late"], one["link"])):
        links.setdefault(tuple(one["link"]), []).append(one)
    taken = [_Box(at, _NODE_SIZE) for at in places.values()]
    ends = {link: _arrow(places[link[0]], places[link[1]]) for link in links}
    taken += [_Box(end, 14 + 14j) for _, end in ends.values()]
    arrows, labels = [], []
    for (sender, receiver), held in links.items():
        start, end = ends[sender, receiver]
        ahead = (end - start) / abs(end - start)
        live = [one for one in held if not one["late"]]
        style, text = "late", f"{len(held)} late"
        if live:
            text = live[-1]["label"] + f" +{len(live) - 1}" * (len(live) > 1)
            style = live[-1]["kind"] + " negative" * (
                live[-1]["label"] in ("no", "rejected", "error"))
        arrows.append(_path(f"arrow {style}", start, end, end - ahead
                            * (12 + 6j), end, end - ahead * (12 - 6j)))
        size = complex(24 + 9.5 * len(text), 30) if live else 56 + 22j
        # With messages in both directions, each label is nearer its sender.
        shares = (.3, .2, .4) if (receiver, sender) in links \
            else (.5, .4, .6, .3, .7, .2, .8)
        box = min((_Box(start + (end - start) * share + ahead * aside, size)
                   for aside in (0, 14j, 28j, 42j) for share in shares),
                  key=lambda box: round(sum(map(box.overlap, taken))))
        taken.append(box)
        labels.append(_button(
            f"message {style}", f"{sender}>{receiver}",
            f"from node {sender} to node {receiver}: {text}",
            [box.rect(int(size.imag / 2)),
             _text(box.center, text, "bold" if live else "small")]))
    return arrows, labels


def _arrow(source: complex, target: complex) -> Tuple[complex, complex]:
    """From the edge of one node to the other's, right of the center line."""
    ahead = (target - source) / abs(target - source)
    edge = 8 + 1 / max(abs(ahead.real) / _NODE_SIZE.real,
                       abs(ahead.imag) / _NODE_SIZE.imag) / 2
    return source + ahead * (edge + 8j), target - ahead * (edge - 8j)


def _last_index(node: NodeView) -> int:
    return node["log"][-1][1] if node["log"] else node["base"]


def _table(view: View) -> Iterator[str]:
    last = max(map(_last_index, view["nodes"]))
    last = _MIN_COLUMNS if last <= _MIN_COLUMNS else max(last, _MAX_COLUMNS)
    indexes = range(max(1, last - _MAX_COLUMNS + 1), last + 1)
    pitch = (WIDTH - 6 - _CELLS_X) // len(indexes)
    columns = {index: _CELLS_X + pitch * (place + .5)
               for place, index in enumerate(indexes)}
    y = 1j * max(16, 160 - 24 * len(view["nodes"]))
    yield _text(_TABLE_X + y, "index", "left dim")
    yield from (_text(x + y, index, "dim") for index, x in columns.items())
    y -= 10j
    for node in view["nodes"]:
        y += 1j * _ROW_HEIGHT
        yield f'<g class="row {escape(node["role"])}">'
        yield _text(_TABLE_X + y, f"Node {node['id']}", "left bold role")
        yield from _log(node, columns, y, complex(pitch - 5, _ROW_HEIGHT - 9))
        yield "</g>"
    y += 40j
    yield _text(_TABLE_X + y, "Each entry shows its term. Filled: the node "
                "has committed it.", "left dim small")
    y += 12j
    room = int(HEIGHT - 12 - y.imag) // _CLIENT_HEIGHT
    for request, reply in view["clients"][-room:]:
        y += 1j * _CLIENT_HEIGHT
        yield _text(_TABLE_X + y, f"{request} → {reply or 'waiting'}", "left")


def _log(node: NodeView, columns: Dict[int, float], y: complex,
         size: complex) -> Iterator[str]:
    covered = [x for index, x in columns.items() if index <= node["base"]]
    if 0 < _last_index(node) < min(columns):
        yield _text(_CELLS_X + 4 + y, f"ends at index {_last_index(node)}",
                    "left dim")
        return
    for index, x in columns.items():
        term = next((term for first, last, term in node["log"]
                     if first <= index <= last), None)
        if term is None:
            yield _Box(x + y, size).rect(6, "slot")
            continue
        yield (f'<g class="cell term{term % _TERM_COLORS}'
               f'{" committed" * (index <= node["commit"])}">'
               f'{_Box(x + y, size).rect(6)}'
               f'{_text(x + y, term, "large bold")}</g>')
    if covered:
        box = _Box((covered[0] + covered[-1]) / 2 + y,
                   size + covered[-1] - covered[0])
        yield box.rect(6, "badge") + _text(
            box.center, "snapshot" if box.size.real > 90 else "S", "inverse")
