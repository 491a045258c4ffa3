"""Measures which of the student's code runs in which test (`sim cover`)."""

from __future__ import annotations

import pathlib
import re
import subprocess
import tempfile
from typing import Any, Collection, Dict, FrozenSet, List, NamedTuple, Sequence

from ..processes import process, reaper
from ..processes.sandbox import OPEN
from ..worlds.sim_process import MAX_OUTPUT_BYTES, launch
from .rerun import LIMIT_S

_LINE = re.compile(r"(?:.*/)?(?P<file>[^/]+/[^/]+):(?P<line>\d+)")


class Event(NamedTuple):
    """A basic block ran, or a comparison had one of its three outcomes."""

    offset: int  # in the node's image
    kind: str    # "b" for a block, or "<", "=" or ">"


class Line(NamedTuple):
    """Where an offset is in the source."""

    file: str  # "2-election/election.c"
    function: str
    number: int


def measure(simulator: pathlib.Path, node: pathlib.Path,
            runs: Sequence[Sequence[str]]) -> List[FrozenSet[Event]]:
    """The events of each run, which is given as arguments (cover.h). The list
    is shorter if the simulator is stopped early. GraderError."""
    with tempfile.TemporaryFile("w+") as commands, \
            tempfile.TemporaryFile("a+", errors="replace") as output:
        commands.writelines("\t".join(one) + "\n" for one in runs)
        commands.seek(0)
        child: subprocess.Popen[Any] = launch(
            subprocess.Popen, [str(simulator), "cover", str(node)], [], OPEN,
            False, MAX_OUTPUT_BYTES, stdin=commands, stdout=output,
            env=process.environment({}), start_new_session=True)
        reaper.wait(child, LIMIT_S, lambda: None)
        output.seek(0)
        answers = [line.split()[1:] for line in output
                   if line.startswith("covered") and line.endswith("\n")]
    events = {word: Event(int(word[1:], 16), word[0])
              for word in set().union(*answers)}
    return [frozenset(map(events.__getitem__, one)) for one in answers]


def locate(node: pathlib.Path, offsets: Collection[int]) -> Dict[int, Line]:
    """Leaves out the offsets that addr2line does not know. OSError."""
    # An offset is a return address, so it is just after the probe's call.
    output = subprocess.run(
        ["addr2line", "-fe", str(node)], text=True, errors="replace",
        input="".join(f"{one - 1:x}\n" for one in offsets),
        capture_output=True).stdout.splitlines()
    return {offset: Line(found["file"], function, int(found["line"]))
            for offset, function, place in zip(offsets, output[::2],
                                               output[1::2])
            for found in [_LINE.match(place)] if found}
