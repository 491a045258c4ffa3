"""Reads a space-time diagram's arrows and lines back from its SVG."""

import re
from typing import NamedTuple

_LANE = re.compile(r'class="lane( stopped)?" d="M(\d+) (\d+)L\d+ \3"')
_ARROW = re.compile(
    r'class="sent" data-key="m(\d+)"[^>]*><path class="arrow cause \w+ (\w+)" '
    r'd="M(\d+) (\d+)C(?:\S+ ){4}(\d+) (\d+)"')


class Arrow(NamedTuple):
    frame: int
    fate: str
    sender: int
    receiver: int
    start_x: int
    end_x: int


class Drawn:
    def __init__(self, markup):
        self._strokes = [(int(y), int(x), bool(is_stopped))
                         for is_stopped, x, y in _LANE.findall(markup)]
        self._heights = sorted({y for y, _, _ in self._strokes})
        self.arrows = [
            Arrow(int(frame), fate, self._node(y), self._node(end_y), int(x),
                  int(end_x))
            for frame, fate, x, y, end_x, end_y in _ARROW.findall(markup)]
        assert len(self.arrows) == markup.count('class="sent"')

    def _node(self, y):
        distances = [abs(int(y) - height) for height in self._heights]
        return 1 + distances.index(min(distances))

    def is_dashed(self, node, at_x=10**9):
        """Each stroke runs to the right edge, and covers earlier ones."""
        return [is_stopped for y, x, is_stopped in self._strokes
                if y == self._heights[node - 1] and x <= at_x][-1]
