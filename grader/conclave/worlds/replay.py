"""Repeats a simulated run without its test, with any build of the node.

The simulator is deterministic. A scripted test is therefore described by the
commands that it gave, and a randomized test by its seed and schedule. gdb, the
suspects, the memory checks and the step debugger all start from a Replay.
"""

from __future__ import annotations

import enum
import pathlib
import re
import signal
import subprocess
import tempfile
from dataclasses import dataclass
from typing import Any, Mapping, NamedTuple, Sequence

from ..common.failure import GraderError
from ..processes import process, reaper
from ..processes.sandbox import OPEN
from .sim_process import CRASHED_STATUS, MAX_OUTPUT_BYTES, launch
from .sim_script import Script

LIMIT_S = 60.0       # of CPU time; a sanitizer may hang at startup
# A diagnosis replays a failure about eight times. This is twice the steps of
# the core labs' longest passing run.
MAX_DIAGNOSED_STEPS = 200_000
_SEED_STEPS = 3_000  # about what one seed of a randomized test takes


class End(enum.Enum):
    """Why the simulator ended. A value completes "The replay ..."."""

    FINISHED = "finished"
    SEED_FAILED = "found a failing seed"
    NODE_CRASHED = "was ended by a node's crash"
    TIME_LIMIT = "exceeded its limit on CPU time"
    OUTPUT_LIMIT = "exceeded its limit on output"
    ERROR = "ended with an error"


_END_OF_STATUS = {0: End.FINISHED, 1: End.SEED_FAILED,
                  CRASHED_STATUS: End.NODE_CRASHED,
                  -signal.SIGXFSZ: End.OUTPUT_LIMIT}


class Output(NamedTuple):
    end: End
    text: str


class Unfinished(GraderError):
    """A replay gave no result."""

    def __init__(self, end: End):
        super().__init__(f"the replay {end.value}")
        self.end = end


class Reason(str, enum.Enum):
    """Why an upcall is the one that decided a test."""

    WRONG = "wrong"    # It violated the rule, or its node ended.
    ANSWER = "answer"  # It sent the last reply before the test failed.
    LAST = "last"      # It is only the last one.


class Found(NamedTuple):
    """The FOUND line of grader/sim/commands/replay.h."""

    wrong: int
    fatal: int
    fatal_us: int
    answer: int
    answer_us: int
    last: int
    hash: str

    def decisive(self, over_us: int, has_waited: bool) -> tuple[int, Reason]:
        """The upcall that decided a test which failed at `over_us`."""
        if self.wrong:
            return self.wrong, Reason.WRONG
        # If the test continued after an exit, it permits that exit.
        if self.fatal and (self.fatal == self.last
                           or self.fatal_us == over_us):
            return self.fatal, Reason.WRONG
        if self.answer and self.answer_us == over_us and not has_waited:
            return self.answer, Reason.ANSWER
        return self.last, Reason.LAST


@dataclass(frozen=True)
class Replay:
    """One run of a test. It has either a script or a plan."""

    test: str
    simulator: tuple[str, ...]  # the program and its options
    rule: str = ""              # the id of the rule that the run violated
    script: Script | None = None
    plan: tuple[str, ...] = ()  # arguments of `sim explore`, with the seed
    schedule: pathlib.Path | None = None  # the shrunk faults of that seed

    @property
    def trace_hash(self) -> str:
        """The hash that the replay must reach, or "" if it is not known."""
        return self.script.trace_hash if self.script else ""

    @property
    def steps(self) -> int:
        """An estimate of the work, which is the same on every machine."""
        return self.script.steps if self.script else _SEED_STEPS

    @property
    def arguments(self) -> list[str]:
        """The run, as `sim replay` and `sim cover` read it."""
        if self.script:
            return [f"script={self.script.path}", f"rule={self.rule}"]
        schedule = [f"schedule={self.schedule}"] if self.schedule else []
        return [*self.plan, *schedule]

    def command(self, node: pathlib.Path, *options: str) -> list[str]:
        """grader/sim/commands/replay.h lists the options."""
        rule = [] if self.script else [f"rule={self.rule}"]
        return [*self.simulator, "replay", str(node), *self.arguments, *rule,
                *options]

    def find(self, node: pathlib.Path, *options: str, limit_s: float = LIMIT_S,
             file_bytes: int = MAX_OUTPUT_BYTES) -> Found:
        """Runs to the end, which may be a node's crash. Raises Unfinished."""
        end, text = run(self.command(node, *options), limit_s=limit_s,
                        file_bytes=file_bytes)
        line = re.search(r"^FOUND( \w+=\w+)+$", text, re.MULTILINE)
        if line is None:
            raise Unfinished(End.ERROR if end is End.FINISHED else end)
        *numbers, trace_hash = re.findall(r"=(\w+)", line[0])
        return Found._make([*map(int, numbers), trace_hash])


def run(command: Sequence[str], input_text: str = "", *,
        checker: Mapping[str, str] | None = None, limit_s: float = LIMIT_S,
        file_bytes: int = MAX_OUTPUT_BYTES) -> Output:
    """Runs the simulator within limits. Raises GraderError if it cannot start.

    `checker` is the environment of a memory checker, if the command has one.
    The address space is then unlimited, and the text includes standard error.
    """
    with tempfile.TemporaryFile("w+") as commands, \
            tempfile.TemporaryFile("a+", errors="replace") as output:
        commands.write(input_text)
        commands.seek(0)
        child: subprocess.Popen[Any] = launch(
            subprocess.Popen, command, [], OPEN, checker is not None,
            file_bytes, stdin=commands, stdout=output,
            stderr=subprocess.DEVNULL if checker is None else output,
            env=process.environment(checker or {}), start_new_session=True)
        if reaper.wait(child, limit_s, lambda: None) == reaper.TIME_RAN_OUT:
            end = End.TIME_LIMIT
        else:
            end = _END_OF_STATUS.get(child.returncode, End.ERROR)
        output.seek(0)
        return Output(end, output.read())
