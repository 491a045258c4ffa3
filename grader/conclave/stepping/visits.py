"""Reads the page's data (encoder.py) as a list of executed lines."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, NamedTuple, Sequence

from ..common import c_source
from .encoder import THIS_STEP
from .trail import LOCAL_READ, READ, RETURN

Position = tuple[int, int]  # a step, and a position in its visits


class Host(NamedTuple):
    """A node, or the copies of it that a test starts to check its recovery."""

    node: int
    is_copy: bool


class Call(NamedTuple):
    host: Host
    file: int
    function: str
    number: int  # among the function's calls on that host; 0 if unknown


class Value(NamedTuple):
    kind: str  # see trail.py
    name: str
    text: str
    writer: Position | None = None  # of a read, if it was recorded


@dataclass(eq=False)
class Visit:
    """One execution of a line, or its part before or after a wait."""

    call: Call
    line: int
    step: int
    time_us: int
    previous_turn: int  # the step in which its coroutine last ran, or 0
    values: list[Value]
    returns: list[Visit] = field(default_factory=list)  # of its callees

    def of_kind(self, *kinds: str) -> list[Value]:
        return [value for value in self.values if value.kind in kinds]


def host_of(step: dict[str, Any]) -> Host:
    return Host(step["node"], bool(step.get("copy")))


class Visits:
    """All recorded visits, in the order in which they began."""

    def __init__(self, run: dict[str, Any]):
        self._run = run
        # The lines of each file, without comments and strings.
        self.code = [["", *c_source.code_of(file["text"]).split("\n")]
                     for file in run["files"]]
        self.at: dict[Position, Visit] = {}
        for step in run["steps"]:
            self._add_step(step)

    def _add_step(self, step: dict[str, Any]) -> None:
        number = step["n"]
        latest: dict[int, Visit] = {}  # by the position of its call
        for position, (index, line, *values) in enumerate(
                step.get("visits", ())):
            function, caller, turn, _, count = step["calls"][index]
            name, file = self._run["functions"][function][:2]
            visit = self.at[number, position] = Visit(
                Call(host_of(step), file, name, count), line, number,
                step["time"], step["turns"][turn][2],
                [_value(self._run["values"][row], number, position)
                 for row in values])
            if visit.of_kind(RETURN):
                returning = self._move_result(visit, latest.get(index))
                if caller >= 0:
                    self.at[number, caller].returns.append(returning)
            latest[index] = visit

    def _move_result(self, visit: Visit, previous: Visit | None) -> Visit:
        """A function returns at its closing brace, but a reader looks for the
        result at the line before it. Returns the visit with the result."""
        code = self.code[visit.call.file][visit.line]
        if previous is None or code.strip() != "}":
            return visit
        previous.values += visit.of_kind(RETURN)
        visit.values = []
        return previous


def _value(row: Sequence[Any], step: int, position: int) -> Value:
    kind, name, text, *more = row
    if kind not in (READ, LOCAL_READ) or len(more) < 2:
        return Value(kind, name, text)
    return Value(kind, name, text, (step, position - more[1])
                 if more[0] == THIS_STEP else (more[0], more[1]))
