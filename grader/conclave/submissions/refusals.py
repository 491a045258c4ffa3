"""Reads the diagnostics of `sim check` (grader/sim/commands/symbols.h) from
make's output."""

from __future__ import annotations

import enum
import re
from typing import NamedTuple

_LINE = re.compile(
    r"^(?P<file>\S+?)(?:\.o)? (?P<text>.*) "
    r"\[(?P<kind>[a-z-]+)(?::(?P<name>\S+))?\]$", re.MULTILINE)
_OF_STAGE = re.compile(r"\S*/obj/([^/]+)/(.+\.c)")


class Kind(enum.Enum):
    UNDEFINED = "undefined"  # a call of a function that nothing defines
    SIMULATOR = "simulator"  # a call of one that only the simulator defines
    FORBIDDEN = "forbidden"  # a call that no lab may make
    RESERVED = "reserved"    # a definition of a name that the kit needs
    THREAD_LOCAL = "thread-local"


class Refusal(NamedTuple):
    object: str  # its path without ".o", or else the linked node's
    kind: Kind
    name: str    # of the function, if there is one
    text: str    # "calls usleep(): it stops the whole node"

    @property
    def why(self) -> str:
        return self.text.partition(": ")[2]

    @property
    def file(self) -> tuple[str, str]:
        """("1-rpc", "retry.c"), or ("", "") for an object of the kit."""
        found = _OF_STAGE.fullmatch(self.object)
        return (found[1], found[2]) if found else ("", "")


def all_of(output: str) -> list[Refusal]:
    kinds = {kind.value: kind for kind in Kind}
    return [Refusal(line["file"], kinds[line["kind"]], line["name"] or "",
                    line["text"])
            for line in _LINE.finditer(output) if line["kind"] in kinds]
