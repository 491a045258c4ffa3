"""Reads what make has printed: what to show, and whose fault a failure is."""

from __future__ import annotations

import os
import pathlib
import re
from typing import IO, Mapping

from ..common import surroundings
from ..common.failure import GraderError
from ..processes import reaper
from . import missing, refusals

BUILD_LIMIT_S = 180.0          # of CPU time for one node
MAX_MESSAGES_BYTES = 64 << 10  # of the compiler's, shown and kept
MAX_SAID_LINES = 20            # of make's, where the kit does not build
STEP = re.compile(r"  (CC|LD|AR) ")
ERROR = re.compile(r"^(?P<file>[^\s:][^:]*):(?P<line>\d+):(?:\d+:)? "
                   r"(?:fatal )?error: (?P<text>.*)$", re.MULTILINE)
_LINK_ERROR = re.compile(
    r"(?P<text>undefined reference to .*|multiple definition of [^;]*)")


class NotBuilt(Exception):
    """The submission is at fault."""

    def __init__(self, sentence: str, messages: str = ""):
        super().__init__(sentence)
        self.sentence = sentence  # the first error
        self.messages = messages  # all that the compiler said


def blame(failed: str, text: str, root: pathlib.Path, paths: Mapping[str, str]
          ) -> Exception:
    """NotBuilt if the submission is at fault, else GraderError."""
    if reaper.TIME_RAN_OUT in failed:
        return NotBuilt(f"the compiler took more than {BUILD_LIMIT_S:g} "
                        "s of CPU time: check for a file that includes "
                        "itself", text)
    errors = [found for found in ERROR.finditer(text)]
    for found in errors:
        if any(one in text[:found.end()] for one in paths.values()):
            return NotBuilt(f"{found['file']}:{found['line']}: "
                            f"{found['text']}", text)
    lacks = missing.all_of(text, root, {
        pathlib.Path(ours).name: pathlib.Path(theirs)
        for ours, theirs in paths.items()})
    if lacks and not errors:
        return NotBuilt(lacks[0].sentence(), text)
    refused = [one for one in refusals.all_of(text) if one.file[0]]
    if refused and not errors:
        return NotBuilt(f"{'/'.join(refused[0].file)} {refused[0].text}", text)
    linked: "re.Match[str]" | None = _LINK_ERROR.search(text)
    if linked is not None and not errors:
        return NotBuilt(f"it does not link: {linked['text']}", text)
    return GraderError(f"the kit does not build{surroundings.settings()} "
                       f"make ({failed}) says\n{begin_of(text)}")


def begin_of(text: str) -> str:
    """As much as says what is wrong: it often is the same in each file."""
    return "\n".join(text.strip().splitlines()[:MAX_SAID_LINES])


def ends_of(output: IO[bytes]) -> str:
    """What was printed; of much, the beginning and the end."""
    half = MAX_MESSAGES_BYTES // 2
    size = output.seek(0, os.SEEK_END)
    output.seek(0)
    if size <= MAX_MESSAGES_BYTES:
        return output.read().decode(errors="replace")
    head = output.read(half)
    output.seek(size - half)
    return (head + b"\n[...]\n" + output.read()).decode(errors="replace")


def without_chatter(text: str) -> str:
    """Make's own lines and progress say nothing to a student, unless make has
    nothing to work with. A source's bytes may come back in the tools' words:
    nothing that a terminal obeys is left."""
    text = "".join(one if one.isprintable() or one in "\n\t" else "?"
                   for one in text)
    lines = [line for line in text.splitlines()
             if not re.match(r"make(\[\d+\])?: (?!\*\*\* No rule)|"
                             + STEP.pattern, line)]
    return "\n".join(lines) + ("\n" if lines else "")
