"""Reports nodes that crash, give up or seem to loop, with the source line."""

from __future__ import annotations

import pathlib
from typing import Callable, Sequence

from ..diagnosis.bug import show
from ..processes import backtrace
from ..processes.process import Log, LogLine
from .node_code import Code

# The first and last line of the host's report (handout/uv/watch.h).
_LOOP_START, _LOOP_END = "slow, or in a loop: ", "(addr2line "


class Crashes:
    def __init__(
        self,
        code: Code,
        programs: Sequence[pathlib.Path],
        say: Callable[[str], None],
    ):
        self._code = code
        self._programs = programs
        self._say = say
        self._loops: dict[int, LogLine] = {}  # each node's last reported one
        # Of crashed nodes: "state.c:12", or "".
        self.places: dict[int, str] = {}

    def ended(self, node: int, cause: str) -> None:
        self.places[node] = self._report(node, cause)

    def check_silent(self, node: int, log: Log) -> None:
        """Unlike in a grade, the host does not stop a node that loops."""
        lines = log.lines()
        starts = [
            at
            for at, line in enumerate(lines)
            if line.text.startswith(_LOOP_START)
        ]
        if (
            not starts
            or not lines[-1].text.startswith(_LOOP_END)
            or self._loops.get(node) == lines[starts[-1]]
        ):
            return
        self._loops[node] = lines[starts[-1]]
        texts = [line.text for line in lines[starts[-1]:]]
        where = backtrace.place(
            texts, self._programs[(node - 1) % len(self._programs)]
        )
        self._report(
            node,
            f"node {node} is {texts[0]}" + (f" ({where})" if where else ""),
        )

    def _report(self, node: int, text: str) -> str:
        """Returns the file's name and the line, if they are known."""
        place = self._code.place_in(node, text)
        self._say("\n  ".join([text, *(show("at", place) if place else ())]))
        return pathlib.Path(str(place)).name if place else ""
