"""A lab's tags and timeline, and how they are drawn."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Iterable, Iterator, Mapping, NamedTuple, Sequence

from ..common.failure import GraderError
from .shapes import Box, fits, letter_width, text

# With its outline in live.css, this radius gives each color a distinct shape.
_RADII = {"blue": 2, "green": 2, "red": 2, "gray": 2, "amber": 16,
          "purple": 16}
_LANES_X, _LANES_HEIGHT = 44, 230


@dataclass(frozen=True)
class Tag:
    label: str
    color: str
    meaning: str = ""  # of the color, for the legend and the text form

    def __post_init__(self) -> None:
        if self.color not in _RADII:
            raise GraderError(f"a Tag in demo.py has the color {self.color!r};"
                              f" use one of {', '.join(_RADII)}")

    def __str__(self) -> str:
        return f"{self.label}" + (f" ({self.meaning})" if self.meaning else "")


class Bar(NamedTuple):
    from_s: float
    to_s: float
    tag: Tag


@dataclass(frozen=True)
class Timeline:
    title: str
    from_s: float
    to_s: float
    bars: Mapping[int, Sequence[Bar]]  # Each of these nodes gets a lane.

    def visible(self, node: int) -> Iterator[Bar]:
        for from_s, to_s, tag in self.bars.get(node, ()):
            if to_s >= self.from_s and from_s <= self.to_s:
                yield Bar(max(from_s, self.from_s), min(to_s, self.to_s), tag)


def shape(tag: Tag, box: Box, *lines: str) -> str:
    room = max(11, int(box.size.real) - 4)
    parts = [box.rect(min(_RADII[tag.color], int(box.size.imag / 2)))]
    for number, line in enumerate(lines):
        most = len(line) if fits(line, room) else room // 8
        at = box.center + 18j * (number - (len(lines) - 1) / 2)
        parts.append(text(at, line, "small", most, room))
    return f'<g class="tag {tag.color}">{"".join(parts)}</g>'


def row(tags: Sequence[Tag], center: complex, width: float) -> Iterator[str]:
    for place, tag in enumerate(tags):
        pitch = width / len(tags)
        at = center + pitch * (place - (len(tags) - 1) / 2)
        yield shape(tag, Box(at, max(1, pitch - 3) + 19j), str(tag.label))


def lanes(timeline: Timeline, width: int) -> Iterator[tuple[int, str]]:
    """Rows for tables.py. A bar that is too short for its label has none."""
    yield 24, text(0, f"{timeline.title}, by node", "left", room=width)
    yield 22, (text(_LANES_X, f"{timeline.from_s:.1f} s", "left small")
               + text(width, f"{timeline.to_s:.1f} s", "right small"))
    scale = (width - _LANES_X) / max(timeline.to_s - timeline.from_s, .001)
    for node in sorted(timeline.bars):
        height = min(38, _LANES_HEIGHT // len(timeline.bars))
        lane = Box((width + _LANES_X) / 2,
                   complex(width - _LANES_X, height - 5))
        parts = [text(20, node, "large bold dim"), lane.rect(2, "slot")]
        for from_s, to_s, tag in timeline.visible(node):
            x = _LANES_X + scale * ((from_s + to_s) / 2 - timeline.from_s)
            size = complex(max(1, scale * (to_s - from_s) - 3), height - 7)
            label = str(tag.label)
            parts.append(shape(tag, Box(x, size),
                               label if fits(label, size.real - 5) else ""))
        yield height, "".join(parts)


def legend(tags: Iterable[Tag], width: int) -> Iterator[tuple[int, str]]:
    x, line = 0, ""
    kinds = {(tag.meaning, tag.color) for tag in tags if tag.meaning}
    for meaning, color in sorted(kinds):
        room = min(width - 32, sum(map(letter_width, meaning)))
        if x + 32 + room > width:
            yield 24, line
            x, line = 0, ""
        line += shape(Tag("", color), Box(x + 13, 24 + 15j), "")
        line += text(x + 32, meaning, "left dim small", room=room)
        x += room + 38
    if line:
        yield from ((24, line), (10, ""))
