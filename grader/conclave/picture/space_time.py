"""A space-time diagram: a line for each node, its events in the order in which
they happened, and an arrow from each send to its receipts."""

from __future__ import annotations

from dataclasses import dataclass
from functools import lru_cache
from html import escape
from typing import Collection, Iterator, Mapping, NamedTuple, Sequence

from . import tag_rows
from .shapes import Box, tips, letter_width, path, svg, text

HEIGHT, NODES_WIDTH, _WIDTH = 462, 128, 1070  # without the legend
MOST_EVENTS = 400
_MOST_SHRINK = 1.35  # A wider diagram scrolls.
_PAUSE_US = 400_000  # A longer time without events leaves a gap.
# Where a curve's two control points are, from 0 to 1. The first is straight.
_BENDS = [(1 / 3, 2 / 3), (.5, .85), (.8, 1), (1, 1), (1.08, 1), (.15, .85),
          (0, 1), (.15, .5), (0, .2), (0, 0)]
_NOTE = "Time is not to scale. Dashed: not there yet. Cross: lost."


@dataclass(eq=False)
class Event:
    node: int | None  # None: it concerns the whole network
    time_us: int
    tag: tag_rows.Tag | None = None  # None: a dot. Up to 3 lines.
    source: Event | None = None  # where its arrow starts
    fate: str = "delivered"  # of its arrow; or "flying" or "lost"
    is_cut: bool = False  # One line joins all such events.
    is_running: bool | None = None  # if the node stops or starts here
    frame: int = 0  # the number of its arrow's message in the proxy's record
    detail: str = ""  # that message in words

    def __str__(self) -> str:
        what = " ".join(str(self.tag or "a message").split())
        return what if self.node is None else f"{what} at node {self.node}"


class SpaceTime(NamedTuple):
    events: Sequence[Event]
    note: str = ""
    stopped: Collection[int] = ()  # nodes that do not run at the left edge
    faults: str = ""  # that last now

    def sentences(self) -> Iterator[str]:
        for event in self.events:
            ending = {"flying": ", not there yet", "lost": ", lost"}
            yield (f"{event}{ending.get(event.fate, '')}"
                   + (f", from {event.source}" if event.source else "")
                   + (", on the cut." if event.is_cut else "."))
        if self.faults:
            yield self.faults


def _lines(tag: tag_rows.Tag) -> list[str]:
    return str(tag.label).split("\n")


def _size(event: Event) -> complex:
    if not event.tag:
        return 8 + 8j
    lines = _lines(event.tag)
    widest = max(sum(map(letter_width, line)) for line in lines)
    return complex(max(14 + .92 * widest, widest + 6) // 2 * 2,
                   8 + 18 * len(lines))


def _reach(event: Event) -> float:
    """Arrows enter a receipt this far left of its center, and leave as far to
    the right. Those of a broadcast then pass between the boxes."""
    return max(0, _size(event).real / 2 - 9) if event.source else 0


def _columns(events: Sequence[Event]) -> dict[Event, float]:
    """Each event is right of all earlier ones, and clear of its neighbors."""
    columns: dict[Event, float] = {}
    free = {event.node: 4.0 for event in events}
    x, latest_us = 0.0, None
    for event in events:
        arrival = 0.0
        if event.source:
            arrival = columns.get(event.source, 0) + _reach(event.source)
            arrival += 26 + _reach(event)
        if event.fate == "lost":
            columns[event] = arrival + 20
            continue
        half = _size(event).real / 2 + 2
        if latest_us is not None and event.time_us - latest_us > _PAUSE_US:
            x += 22
            if event.source:  # Its arrow goes around what it has missed.
                x = max(x, *free.values()) + half
        x = max(x + 5, arrival, free[event.node] + half)
        if event.node is None:  # Its line passes between the boxes.
            x = max([x, *free.values()]) + 2
            free = dict.fromkeys(free, x + 3)
        columns[event], free[event.node] = x, x + half
        latest_us = event.time_us
    return columns


@lru_cache(maxsize=4 * MOST_EVENTS)  # The demo draws four times a second.
def _bend(end: complex, boxes: tuple[Box, ...]) -> list[complex]:
    """The control points of the straightest curve from 0 that avoids boxes."""
    fewest, best = float("inf"), []
    for first, second in _BENDS:
        via = [complex(end.real * first, end.imag / 3),
               complex(end.real * second, end.imag * 2 / 3)]
        points = [
            end * t ** 3 + 3 * t * (1 - t) * (via[0] * (1 - t) + via[1] * t)
            for t in (step / 24 for step in range(1, 24))]
        hits = sum(box.overlap(Box(point, 8 + 14j))
                   for box in boxes for point in points)
        if hits < fewest:
            fewest, best = hits, via
        if not hits:
            break
    return best


def _arrow(event: Event, source: Box, target: Box,
           boxes: Sequence[Box]) -> str:
    """Two events of one node are joined by an arc, on the side that faces
    away from the sender. It has no head, because it is no message."""
    assert event.source
    color = event.source.tag.color if event.source.tag else "gray"
    style = f"cause {color} {event.fate}"
    is_arc = source.center.imag == target.center.imag
    origin = event.source.source if is_arc else event.source
    down = 1j if origin and (origin.node or 0) < (event.node or 0) else -1j
    start = source.center + _reach(event.source) + down * source.size.imag / 2
    if is_arc:
        end = target.center + down * target.size.imag / 2
        via = [start + 12 + 30 * down, end - 12 + 30 * down]
    else:
        end = target.center - _reach(event) - down * (
            target.size.imag / 2 + 1 if event.fate == "delivered" else 30)
        left, right = start.real - 90, end.real + 90
        near = tuple(Box(center - start, size) for center, size in boxes
                     if left < center.real < right
                     and center not in (source.center, target.center))
        via = [start + point for point in _bend(end - start, near)]
    points = " ".join(f"{at.real:.0f} {at.imag:.0f}" for at in (*via, end))
    curve = f'd="M{start.real:.0f} {start.imag:.0f}C{points}"/>'
    if is_arc:
        return f'<path class="arrow {style} arc" {curve}'
    return (f'<g class="sent" data-key="m{event.frame}" tabindex="-1" '
            f'role="img" aria-label="{escape(event.detail or str(event))}">'
            f'<path class="arrow {style}" {curve}<path class="reach" {curve}'
            + "".join(tips(style, via[1], end, event.fate == "lost"))
            + "</g>")


def _lanes(boxes: Mapping[Event, Box], lanes: Mapping[int | None, float],
           width: float, stopped: Collection[int]) -> Iterator[str]:
    for node, y in lanes.items():
        if node is not None:
            yield path("lane stopped" if node in stopped else "lane",
                       y * 1j, width + y * 1j)
    for event, box in boxes.items():
        if event.node is None:
            yield path("lane stopped", box.center,
                       complex(box.center.real, max(lanes.values()) + 30))
        elif event.is_running is not None:
            end = complex(width, box.center.imag)
            yield path("lane erased", box.center, end)
            yield path("lane" if event.is_running else "lane stopped",
                       box.center, end)
    cut = sorted((box.center for event, box in boxes.items() if event.is_cut),
                 key=lambda point: point.imag)
    if cut:
        yield path("snapshot-cut", cut[0] - 48j,
                   *(point + step for point in cut for step in (-26j, 26j)),
                   cut[-1] + 48j)
        yield text(cut[0] - 26 - 42j, "cut", "warning bold")


def _key(diagram: SpaceTime) -> str:
    """It is HTML, so that it wraps in a narrow window."""
    parts = [f'<p class="lasting">{escape(diagram.faults)}</p>']
    for meaning, color in sorted({(event.tag.meaning, event.tag.color)
                                  for event in diagram.events
                                  if event.tag and event.tag.meaning}):
        sample = list(tag_rows.row([tag_rows.Tag("", color)], 13 + 10j, 27))
        parts.append(
            f'<span>{svg(26, 20, "", sample)}{escape(meaning)}</span>')
    parts.append(f"<p>{_NOTE} {escape(diagram.note)}</p>")
    return f'<div class="key" aria-hidden="true">{"".join(parts)}</div>'


def draw(diagram: SpaceTime, heights: Mapping[int, float]) -> str:
    """The events as an SVG element, and the legend. `heights` has the place
    of each node's line. The page gives the first element a fixed height."""
    columns = _columns(diagram.events)
    needed = max((x + _size(event).real / 2 + 16
                  for event, x in columns.items()), default=1)
    shrink = min(max(1, needed / _WIDTH, len(heights) / 5), _MOST_SHRINK)
    width = max(needed, _WIDTH * shrink)
    stretch = min(1.8, width / needed)
    lanes: dict[int | None, float] = {None: 15}
    lanes.update((node, round(y * shrink)) for node, y in heights.items())
    boxes = {event: Box(complex(round(x * stretch), lanes[event.node]),
                        _size(event)) for event, x in columns.items()}
    labelled = [box for event, box in boxes.items() if event.tag]
    parts = [_unspoken(_lanes(boxes, lanes, width, diagram.stopped))]
    for event, box in boxes.items():
        if event.source:  # One that is no longer shown is at the left edge.
            source = boxes.get(event.source) or Box(
                lanes[event.source.node] * 1j, 0)
            parts.append(_arrow(event, source, box, labelled))
    parts.append(_unspoken(_shapes(boxes)))
    return svg(round(width), round(HEIGHT * shrink),
               'class="space-time" role="group" aria-label="Messages" '
               f'data-unused="{max(0, 1 - needed * stretch / width):.3f}"',
               parts) + _key(diagram)


def _shapes(boxes: Mapping[Event, Box]) -> Iterator[str]:
    """Faults and repairs have their own style, which no lab's tag has."""
    for event, box in boxes.items():
        if event.tag:
            shape = tag_rows.shape(event.tag, box, *_lines(event.tag))
            is_fault = event.node is None or event.is_running is not None
            yield f'<g class="injected">{shape}</g>' if is_fault else shape
        elif event.fate == "delivered":
            yield box.rect(4, "badge")


def _unspoken(parts: Iterator[str]) -> str:
    """A screen reader gets the text form instead."""
    return f'<g aria-hidden="true">{"".join(parts)}</g>'
