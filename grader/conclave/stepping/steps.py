"""Records a run, and makes the data that reports/page/steps.js reads.

The run is repeated three times. The graded node gives the steps and their
trace hashes. The node with probes then counts the work of each step, and
finally records the steps that window.py chooses. Both must reproduce the
hashes.
"""

from __future__ import annotations

import bisect
import json
import pathlib
import struct
from dataclasses import dataclass
from typing import Any, Dict, Hashable, List, Optional, Sequence, Set, Tuple

from ..observed.raft_state import self_reported
from . import window
from .program import Program
from .recording import NotRecorded, Record, Recording, Replay, Step
from .trail import Trail, Value

MAX_BYTES = 620_000  # of JSON; the rest of 1 MB is for the timeline
_DIFFERS = ("the run with probes had another trace hash than the graded run; "
            "look for uninitialized memory or a dependence on addresses")

Row = List[Any]
Event = Tuple[int, Optional[int]]  # a time, and a node if one is known


@dataclass(frozen=True)
class Request:
    """What to record."""

    replay: Replay
    graded: pathlib.Path    # the node
    probed: pathlib.Path    # the same with probes
    program: Program
    trace_hash: str         # of the whole graded run, if it is known
    end_us: int             # of the test
    has_waited: bool = False        # the test timed out
    focus: Optional[Event] = None   # where to open if no step was wrong
    until_us: Optional[int] = None  # where to open in any case
    linked: Sequence[Event] = ()


def record(request: Request) -> Dict[str, Any]:
    """NotRecorded."""
    graded = request.replay.plain(request.graded)
    if request.trace_hash not in ("", graded.found.hash):
        raise NotRecorded("a replay had another trace hash than the graded "
                          "run, so the code is not deterministic")
    times = [one.time_us for one in graded.steps]
    focus, why = _focus(request, graded, times)
    if focus == 0:
        raise NotRecorded("no node had started by that time")
    last = max(focus, bisect.bisect_right(times, request.end_us))
    links = [_step_at(graded, times, one) for one in request.linked]

    def run(details: Dict[int, int], mark: int, end: int,
            asks_raft: bool) -> Recording:
        return request.replay.probed(request.probed, request.program, details,
                                     mark, end, asks_raft)

    # Asking a faulty store for its log may crash it, or change the run.
    for asks_raft in True, False:
        survey = run({focus: 0}, focus, last, asks_raft)
        if not survey.repeats(graded, last):
            continue
        for share in 1, 0.5, 0.2, 0.05:
            choice = window.choose(survey, request.program, focus, links[::-1],
                                   share)
            end = max(choice.details)
            detailed = run(choice.details, choice.first - 1, end, asks_raft)
            if not detailed.repeats(graded, end):
                break
            data = _Encoder(request.program, survey, detailed).data(choice)
            if len(json.dumps(data, separators=(",", ":"))) <= MAX_BYTES:
                return {**data, "open": focus, "why": why, "links": links}
        else:
            raise NotRecorded(
                "the source files and their values exceed the page's 1 MB")
    raise NotRecorded(_DIFFERS)


def _step_at(run: Recording, times: Sequence[int], event: Event) -> int:
    """The node's last step up to that time, or 0."""
    time_us, node = event
    earlier = run.steps[:bisect.bisect_right(times, time_us)]
    return next((one.number for one in reversed(earlier) if one.node == node),
                len(earlier))


def _focus(request: Request, run: Recording,
           times: Sequence[int]) -> Tuple[int, str]:
    if request.until_us is not None:
        return _step_at(run, times,
                        (min(request.until_us, request.end_us), None)), "asked"
    last = _step_at(run, times, (request.end_us, None))
    step, why = run.found.decisive(request.end_us, request.has_waited)
    if why == "wrong" and times[step - 1] <= request.end_us:
        has_ended = step == run.found.fatal \
            or not run.steps[step - 1].outcome[1]
        is_focus = request.focus is not None \
            and times[step - 1] == request.focus[0]
        # A randomized test names its last step, whatever check has failed.
        if has_ended or is_focus or step != run.found.last:
            return step, why
    if request.has_waited:
        return last, "waits"
    if request.focus is not None:
        return _step_at(run, times, request.focus), "event"
    return (step, why) if why == "answer" else (last, "last")


class _Table:
    """Numbers distinct rows."""

    def __init__(self, *first: Hashable):
        self.rows = {row: number for number, row in enumerate(first)}

    def __call__(self, row: Hashable) -> int:
        return self.rows.setdefault(row, len(self.rows))


class _Encoder:
    """page/steps.js describes the rows."""

    def __init__(self, program: Program, survey: Recording,
                 detailed: Recording):
        self._program, self._survey, self._detailed = program, survey, detailed
        self._places = _Table(None)
        self._values, self._variables = _Table(), _Table()
        self._named: Set[int] = set()  # steps that some row refers to

    def data(self, choice: window.Choice) -> Dict[str, Any]:
        program, every = self._program, self._survey.steps
        steps = [self._step(self._detailed.steps[number - 1], skipped)
                 for number, skipped in sorted(choice.details.items())]
        files = [{"path": one.path, "text": one.text, "ran": self._ran(number)}
                 for number, one in enumerate(program.sources)]
        return {
            "files": files, "steps": steps, "count": len(every),
            "window": [choice.first, choice.last],
            "functions": [[one.name, one.file, one.line,
                           program.last_line(one)]
                          for one in program.functions],
            "places": list(self._places.rows),
            "values": list(self._values.rows),
            "variables": list(self._variables.rows),
            "times": {number: [every[number - 1].time_us,
                               every[number - 1].node]
                      for number in sorted(
                          self._named - {0} - set(choice.details))}}

    def _ran(self, file: int) -> Dict[int, List[int]]:
        """For each line that has code, some steps in which it ran: the last
        before the window, and those on both sides of the opening step."""
        lines: Dict[int, Tuple[int, int, int]] = {}
        for function in self._program.functions:
            blocks = self._program.block_lines(function) \
                if function.file == file else {}
            for pc, numbers in blocks.items():
                before, _ = self._detailed.block_steps(pc)
                last, following = self._survey.block_steps(pc)
                for line in numbers + [function.line] * (pc == min(blocks)):
                    old = lines.get(line, (0, 0, 0))
                    first = min(old[2] or following, following or old[2])
                    lines[line] = max(old[0], before), max(old[1], last), first
        self._named.update(*lines.values())
        return {line: sorted(set(steps) - {0})
                for line, steps in lines.items()}

    def _place(self, pc: int) -> int:
        function = self._program.function_at(pc) if pc else None
        return self._places(function
                            and (function.number, self._program.line_at(pc)))

    def _writer(self, step: int, pc: int, caller: int) -> Tuple[int, int, int]:
        self._named.add(step)
        return step, self._place(pc), self._place(caller)

    def _value(self, value: Value) -> int:
        more = self._writer(*value.writer) if value.writer[0] \
            else [value.old] * bool(value.old)
        return self._values((value.kind, value.name, value.text, *more))

    def _step(self, step: Step, skipped: int) -> Dict[str, Any]:
        row: Dict[str, Any] = {
            "n": step.number, "node": step.node, "time": step.time_us,
            "cause": step.cause, "peer": step.peer, "skipped": skipped,
            "crashed": not step.outcome[1],
            "frames": [], "sent": [], "acts": [], "after": []}
        trail, text = Trail(self._program), b""
        for record in self._detailed.records(step.number):
            kind = record[0]
            if kind == b'"':
                text += struct.pack("<QQQ", *record[4:7])[:record[1]]
                continue
            if kind in b"FBHRWCEUPT":
                trail.take(record, text.decode(errors="replace"))
            elif kind in b"nrvw@":
                self._state(row["after"], record,
                            text.decode(errors="replace"))
            else:
                _add_event(row, record, text)
            text = b""
        trail.end_turn()
        self._named.update(one.previous for one in trail.turns)
        row.update(
            turns=trail.turns,
            calls=[[one.function.number, one.parent, one.turn,
                    int(one.is_resumed),
                    *(self._value(Value("l", *local))
                      for local in one.locals.items())]
                   for one in trail.calls],
            visits=[[one.call, one.line,
                     *map(self._value, one.values.values())]
                    for one in trail.visits])
        return {key: value for key, value in row.items()
                if value or key in ("node", "time", "cause", "peer")}

    def _state(self, changes: List[Row], record: Record, text: str) -> None:
        kind, _, node, pc, a, b, c, d, e = record
        if kind == b"n":
            changes.append(["node", node, a, b])
        elif kind == b"v":
            static, scalar = self._program.variables[a]
            name = static.name + scalar.path
            number = self._variables((name, scalar.text(0), a))
            changes.append(["set", node, number, scalar.text(b),
                            *self._writer(c, d, e)])
        elif kind == b"w":
            self._named.add(b)
            changes.append(["waits", node, pc, a, text, b])
        elif kind == b"@":
            changes[-1].append(self._place(pc))
        elif (raft := self_reported(text)) is not None:
            runs = [[one.first, one.last, str(one.term)] for one in raft.log]
            changes.append(["raft", node, raft.role, str(raft.term), raft.vote,
                            raft.commit, raft.applied, raft.base, runs])


def _add_event(row: Dict[str, Any], record: Record, text: bytes) -> None:
    """Adds a step's cause, or something that it asked of its host."""
    kind, is_disk, _, _, a, b = record[:6]
    what, _, data = text.partition(b"\0")
    if kind == b"<":
        row["before"], row["after"] = row["after"], []
    elif kind == b"s":
        row["sent"].append(a)
    elif kind == b"c" and a:
        row["frames"].append(a)
    elif kind == b"c":
        row["text"], row["failed"] = _readable(text), b
    elif is_disk:
        row["acts"].append(f"disk: {_readable(what)}")
    elif what == b"answer":
        row["acts"].append(f"answers a client: {_readable(data)}")
    elif what in _ACTS:
        row["acts"].append(_ACTS[what].format(a))


_ACTS = {b"apply": "applies entry {}",
         b"snapshot": "takes a snapshot up to entry {}",
         b"restore": "restores a snapshot up to entry {}",
         b"fatal": "calls node_fatal"}


def _readable(data: bytes) -> str:
    """Without RESP's lengths and line ends."""
    words = [one for one in data.split(b"\r\n")
             if not (one[:1] in b"*$" and one[1:].isdigit())]
    return "".join(chr(one) if 32 <= one < 127 else "·"
                   for one in b" ".join(words)).strip()
