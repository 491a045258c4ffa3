"""Runs the recorder and reads its file; grader/sim/commands/recorder.h
describes both of its files."""

from __future__ import annotations

import pathlib
import re
import struct
import subprocess
import tempfile
from dataclasses import dataclass
from typing import (Any, Iterator, List, Mapping, NamedTuple, Optional,
                    Sequence, Tuple)

from ..processes import process, reaper
from ..processes.sandbox import OPEN
from ..worlds.sim_process import launch
from .program import Program

LIMIT_S = 20.0  # of CPU time, for code that the recorder does not count
_FILE_BYTES = 256 << 20
_RECORD = struct.Struct("<cBhIQQQII")
_BLOCK_STEPS = struct.Struct("<II")

# kind, size, node, pc, a, b, c, d, e
Record = Tuple[Any, ...]


class NotRecorded(Exception):
    """The text completes "The page has no steps, because"."""


class Found(NamedTuple):
    """The FOUND line of grader/sim/commands/replay.h."""

    wrong: int
    fatal: int
    fatal_us: int
    answer: int
    answer_us: int
    last: int
    hash: str

    @classmethod
    def parse(cls, text: str) -> Optional[Found]:
        line = re.search(r"^FOUND( \w+=\w+){7}$", text, re.MULTILINE)
        if line is None:
            return None
        *numbers, trace_hash = re.findall(r"=(\w+)", line[0])
        return cls._make([*map(int, numbers), trace_hash])

    def decisive(self, over_us: int, has_waited: bool) -> Tuple[int, str]:
        """The upcall that decided a test which failed at `over_us`, and why:
        it did something "wrong", sent the last "answer", or was the "last"."""
        if self.wrong:
            return self.wrong, "wrong"
        # If the test continued after an exit, it permits that exit.
        if self.fatal and (self.fatal == self.last
                           or self.fatal_us == over_us):
            return self.fatal, "wrong"
        if self.answer and self.answer_us == over_us and not has_waited:
            return self.answer, "answer"
        return self.last, "last"


class Step(NamedTuple):
    """One upcall."""

    number: int  # from 1
    node: int
    time_us: int
    cause: int   # enum upcall_kind
    peer: int
    probes: int  # how much of the student's code ran
    outcome: Tuple[int, int]  # the trace hash, and whether the step ended


class Recording:
    """One run of the recorder."""

    def __init__(self, path: pathlib.Path, program: Optional[Program],
                 found: Found):
        self.found = found
        functions = program.functions if program else []
        self._low = functions[0].low if functions else 0
        code_bytes = functions[-1].high - self._low if functions else 0
        with path.open("rb") as file:
            count, gave_up = _RECORD.unpack(file.read(_RECORD.size))[4:6]
            if gave_up:
                raise NotRecorded(
                    "the run exceeds the recorder's limit on work or memory")
            self._blocks = file.read(code_bytes * _BLOCK_STEPS.size)
            self._data = file.read(count * _RECORD.size)
        kinds = self._data[::_RECORD.size]
        self._starts = [one.start() * _RECORD.size
                        for one in re.finditer(b"S", kinds)]
        self.steps = [
            Step(number, node, time_us, cause, peer - (peer >> 31 << 32),
                 probes, (trace_hash, has_ended))
            for number, at in enumerate(self._starts, 1)
            for _, cause, node, _, time_us, trace_hash, probes, has_ended, peer
            in [_RECORD.unpack_from(self._data, at)]]
        self._starts.append(len(self._data))

    def records(self, step: int) -> Iterator[Record]:
        start, end = self._starts[step - 1:step + 1]
        return _RECORD.iter_unpack(self._data[start + _RECORD.size:end])

    def block_steps(self, pc: int) -> Tuple[int, int]:
        """When a block last ran up to the mark, and first ran after it."""
        last, following = _BLOCK_STEPS.unpack_from(
            self._blocks, (pc - self._low) * _BLOCK_STEPS.size)
        return last, following

    def repeats(self, other: Recording, last: int) -> bool:
        """Whether the nodes did the same in both runs, up to a step."""
        return [one.outcome for one in self.steps[:last]] == \
            [one.outcome for one in other.steps[:last]]


@dataclass(frozen=True)
class Replay:
    """How to repeat a run with any build of its node."""

    simulator: Sequence[str]  # the command and its options
    arguments: Sequence[str]  # of `sim replay`

    def plain(self, node: pathlib.Path) -> Recording:
        """Only the steps, of a node without probes. NotRecorded."""
        return self._run(node, None, [])

    def probed(self, node: pathlib.Path, program: Program,
               details: Mapping[int, int], mark: int, last: int,
               asks_raft: bool) -> Recording:
        """`details` maps a step to the probes to skip in it. NotRecorded."""
        return self._run(node, program, [
            *_watched(program), ("w", mark, last), ("r", int(asks_raft), 0),
            *(("d", *one) for one in sorted(details.items()))])

    def _run(self, node: pathlib.Path, program: Optional[Program],
             watched: List[Tuple[str, int, int]]) -> Recording:
        with tempfile.TemporaryDirectory(prefix="cv-steps-") as folder:
            watch, record, output = (pathlib.Path(folder, name)
                                     for name in ("watch", "record", "output"))
            watch.write_text("".join("%s %d %d\n" % one for one in watched))
            with output.open("w") as file:
                child: subprocess.Popen[Any] = launch(
                    subprocess.Popen,
                    [*self.simulator, "replay", str(node), *self.arguments,
                     f"watch={watch}", f"record={record}"], [], OPEN, False,
                    _FILE_BYTES, stdout=file, env=process.environment({}),
                    start_new_session=True)
            failure = reaper.wait(child, LIMIT_S, lambda: None)
            found = Found.parse(output.read_text(errors="replace"))
            if failure or found is None:
                raise NotRecorded(
                    f"the recorder did not finish ({failure or 'no result'})")
            return Recording(record, program, found)


def _watched(program: Program) -> Iterator[Tuple[str, int, int]]:
    for function in program.functions:
        yield "f", function.low, function.high
        words = {local.offset + one.offset + end & ~7
                 for local in function.locals
                 for one in local.scalars for end in (0, one.size - 1)}
        yield from (("l", word, 8) for word in sorted(words))
    for static, scalar in program.variables:
        yield "v", static.address + scalar.offset, scalar.size
