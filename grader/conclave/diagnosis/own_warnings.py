"""Restates the compiler's warnings in terms of files that the student has.

The grader compiles more than the submission: a prelude for each file,
stand-ins for missing code, and its own copies of headers.
"""

from __future__ import annotations

import os
import re

from . import compiler
from .compiler import Message

_PLACE = r"(?P<path>[^\s:][^:]*)(?::\d+){1,2}"
_LINE = re.compile(rf"(?P<place>{_PLACE}|<[\w -]+>): (?:warning|note): ")
_INLINED = re.compile(rf"\s+inlined from .* at (?P<place>{_PLACE})[:,]")
# See submissions/calls.py and submissions/salvage.py.
_GENERATED = re.compile(r"\.prelude$|(^|/)kits_[^/]*$")
_LIBRARIES = ("handout/", "/usr/")


def in_output(text: str, build: str) -> list[Message]:
    """`build` is the build directory, as the compiler's output names it."""
    text = text.replace(os.getcwd() + os.sep, "")
    callers = _callers(text)
    warnings = []
    for message in compiler.messages(text, "warning"):
        head = _LINE.match(message[0])
        if head and message[0] in callers:
            message = [callers[message[0]] + message[0][head.end("place"):],
                       *_without_first(message)]
        if not _is_generated(message[0], build):
            warnings.append(_without_generated(message, build))
    return warnings


def _callers(text: str) -> dict[str, str]:
    """Maps each warning in an inline function of the kit or of libc to the
    place of the call."""
    callers: dict[str, str] = {}
    caller = ""
    for line in text.splitlines():
        inlined, head = _INLINED.match(line), _LINE.match(line)
        if inlined:
            if not inlined["path"].startswith(_LIBRARIES):
                caller = caller or inlined["place"]
        elif head:
            if caller and line.startswith(_LIBRARIES):
                callers[line] = caller
            caller = ""
    return callers


def _without_first(message: Message) -> list[str]:
    """The notes, without the warning and the code that it quotes."""
    for at, line in enumerate(message):
        if at and _LINE.match(line):
            return message[at:]
    return []


def _is_generated(line: str, build: str) -> bool:
    found = _LINE.match(line)
    if found is None:
        return False
    path = found["path"]
    return path is None or bool(_GENERATED.search(path)) or \
        os.path.normpath(path).startswith(f"{os.path.normpath(build)}/")


def _without_generated(message: Message, build: str) -> Message:
    """Removes the notes about generated files, and their quoted code."""
    lines = []
    is_kept = True
    for line in message:
        if _LINE.match(line):
            is_kept = not _is_generated(line, build)
        if is_kept:
            lines.append(line)
    return lines
