"""Measures which of the student's code runs in which test (`sim cover`)."""

from __future__ import annotations

import pathlib
import re
import subprocess
from typing import Collection, NamedTuple, Sequence

from ..worlds import replay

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


def measure(node: pathlib.Path, replays: Sequence[replay.Replay]
            ) -> list[frozenset[Event]]:
    """The events of each replay. GraderError."""
    end, text = replay.run(
        [*replays[0].simulator, "cover", str(node)],
        "".join("\t".join(one.arguments) + "\n" for one in replays))
    if end is not replay.End.FINISHED:
        raise replay.Unfinished(end)
    answers = [line.split()[1:] for line in text.splitlines()
               if line.startswith("covered")]
    events = {word: Event(int(word[1:], 16), word[0])
              for word in set().union(*answers)}
    return [frozenset(map(events.__getitem__, one)) for one in answers]


def locate(node: pathlib.Path, offsets: Collection[int]) -> dict[int, Line]:
    """Leaves out the offsets that addr2line does not know. OSError."""
    # An offset is a return address, so it is just after the probe's call.
    output = subprocess.run(
        ["addr2line", "-fe", str(node)], text=True, errors="replace",
        input="".join(f"{one - 1:x}\n" for one in offsets),
        capture_output=True).stdout.splitlines()
    lines = {}
    for offset, function, place in zip(offsets, output[::2], output[1::2]):
        found = _LINE.match(place)
        if found:
            lines[offset] = Line(found["file"], function, int(found["line"]))
    return lines
