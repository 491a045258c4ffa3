"""What the demo knows from the nodes' source: which steps are not written yet,
and the line of a crash.

Steps are recognized from the source, because trying a command is not safe: an
entry that crashes an unfinished state machine would do so after every restart.
"""

from __future__ import annotations

import pathlib
import re
from typing import Mapping, Sequence

from basics.lab_names import name_of

from ..common.c_source import without_comments
from ..diagnosis.sources import Place, Sources
from ..language.node import GAVE_UP
from .lab import Requirement

_FATAL_CALL = re.compile(r'\bnode_fatal\(\s*"([^"\\%][^"\\]*)')
_CONVERSION = re.compile(r"%[-.*\dlhz]*[a-z]?")

# By a lab's directory name: where its files are, and their contents.
Stages = Mapping[str, tuple[pathlib.Path, Mapping[str, bytes]]]


class Code:
    def __init__(
        self, requirements: Sequence[Requirement], authors: Sequence[Stages]
    ):
        """The nodes run the authors' code in turn."""
        self._authors = authors
        self.unwritten: list[Requirement] = []
        for stages in authors:
            for folder, (_, files) in stages.items():
                self.unwritten += _unwritten(
                    requirements, name_of(folder), files
                )

    def missing_for(self, words: Sequence[str]) -> Requirement | None:
        """The last unwritten step that a command needs."""
        line = " ".join(re.sub(r"\s", "_", word) or "_" for word in words)
        for requirement in reversed(self.unwritten):
            if re.match(
                f"(?:{requirement.commands})(?: |$)", line, re.IGNORECASE
            ):
                return requirement
        return None

    def labs_of(self, node: int) -> list[str]:
        """Those that a node runs from its author's directory."""
        return list(map(name_of, self._stages(node)))

    def _stages(self, node: int) -> Stages:
        return self._authors[(node - 1) % len(self._authors)]

    def place_in(self, node: int, text: str) -> Place | None:
        """The first line of the node's lab code that a text names, or else the
        only call of node_fatal that can have printed the text."""
        stages = self._stages(node)
        calls = _fatal_calls(stages, text)
        places = Sources(stages).places(
            f"{text} {calls[0]}" if len(calls) == 1 else text
        )
        return places[0] if places else None


def _fatal_calls(stages: Stages, text: str) -> list[str]:
    """Those whose format starts like the message, as "5-kv/state.c:12"."""
    calls = []
    for folder, (_, files) in stages.items():
        for file, content in files.items():
            source = without_comments(content.decode(errors="replace"))
            for call in _FATAL_CALL.finditer(source):
                pattern = ".*".join(map(re.escape, _CONVERSION.split(call[1])))
                if re.search(f"{GAVE_UP}: {pattern}", text):
                    line = source.count("\n", 0, call.start()) + 1
                    calls.append(f"{folder}/{file}:{line}")
    return calls


def _unwritten(
    requirements: Sequence[Requirement], lab: str, files: Mapping[str, bytes]
) -> list[Requirement]:
    """The lab's steps after the last one whose name the code uses. Code that
    is further along may do without a name, as in a `default:` case."""
    names: set[str] = set()
    for file, content in files.items():
        if file.endswith(".c"):
            names.update(
                re.findall(
                    r"\w+", without_comments(content.decode(errors="replace"))
                )
            )
    unwritten: list[Requirement] = []
    for requirement in requirements:
        if names and requirement.step.startswith(f"{lab}/"):
            unwritten = (
                [] if requirement.name in names else [*unwritten, requirement]
            )
    return unwritten
