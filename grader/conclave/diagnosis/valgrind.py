"""Finds uses of uninitialized memory with Valgrind."""

from __future__ import annotations

import pathlib
import re
import shutil
import tempfile
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..common.defects import Defect
from .bug import UNINITIALIZED, Bug
from .rerun import Rerun
from .sources import Place, Sources

if TYPE_CHECKING:
    from xml.etree import ElementTree

MAX_UNSET = 3  # variables that a report offers as the uninitialized one

# A jump of more than half a coroutine's stack is a switch to another one.
_COMMAND = ("valgrind", "-q", "--command-line-only=yes", "--vgdb=no",
            "--leak-check=no", "--max-stackframe=131072", "--xml=yes",
            "--run-libc-freeres=no", "--num-callers=24")
_QUICK = ("--read-inline-info=no", "--keep-stacktraces=none")
# The output of a crashed process is cut off, so errors are parsed one by one.
_ERROR = re.compile(r"<error>.*?</error>", re.DOTALL)


class DidNotRun(Exception):
    """Valgrind does not work here. The text is its last message."""


def is_installed() -> bool:
    return shutil.which("valgrind") is not None


@dataclass(frozen=True)
class Valgrind:
    """The plain simulator and an unoptimized node."""

    simulator: pathlib.Path
    node: pathlib.Path

    def notices(self, rerun: Rerun) -> bool:
        """Whether uninitialized memory is used. This is faster than find."""
        return bool(self._errors(rerun, False))

    def find(self, rerun: Rerun, sources: Sources) -> Bug | None:
        """The first use that leads to a line of the student's. DidNotRun."""
        bugs = (bug_of(one, sources) for one in self._errors(rerun, True))
        return next((bug for bug in bugs if bug.place is not None), None)

    def _errors(self, rerun: Rerun, explains: bool
                ) -> list[ElementTree.Element]:
        with tempfile.TemporaryDirectory(dir=self.node.parent) as folder:
            # Valgrind reads line numbers only from nodes that are files.
            output = rerun.run([
                *_COMMAND, f"--xml-file={folder.replace('%', '%%')}/%p.xml",
                *(["--track-origins=yes"] if explains else _QUICK),
                str(self.simulator), "--no-fill",
                *(["--copies", folder] if explains else [])], self.node, {})
            xml = "".join(path.read_text(errors="replace") for path
                          in sorted(pathlib.Path(folder).glob("*.xml")))
        from xml.etree import ElementTree
        errors = [ElementTree.fromstring(one) for one in _ERROR.findall(xml)
                  if "<kind>Uninit" in one]
        if not errors and not rerun.completed(output) and rerun.scripted and \
                not re.search("^ok$", output.text, re.MULTILINE):
            raise DidNotRun(
                ("no output", *output.text.strip().splitlines())[-1])
        return errors


def bug_of(error: ElementTree.Element, sources: Sources) -> Bug:
    """From one error in Valgrind's XML: a stack, and the origin's stack."""
    stacks = [_places(stack, sources) for stack in error.findall("stack")]
    used = stacks[0] if stacks else []
    origin = stacks[1] if len(stacks) > 1 else []
    bug = Bug(UNINITIALIZED, used, defect=Defect.UNINITIALIZED)
    if origin and "heap" in error.findtext("auxwhat", ""):
        bug.history["allocated"] = origin[0]
    elif origin:
        bug.detail = f"a local variable of {origin[0].function}()"
        # Valgrind knows only the function, so list the likely variables.
        unset = sources.unset_locals(origin[0])
        if len(unset) <= MAX_UNSET:
            bug.history = {f"perhaps '{name}', declared": place
                           for place, name in unset.items()}
        # A value that the function has passed on is used at an innocent line.
        if all(one.function != origin[0].function for one in used):
            bug.origin = next(iter(unset)) if len(unset) == 1 else origin[0]
    return bug


def _places(stack: ElementTree.Element, sources: Sources) -> list[Place]:
    return [place for frame in stack for place in sources.places(
        "{}/{}:{} ({})".format(*(frame.findtext(name, "") for name
                                 in ("dir", "file", "line", "fn"))))]
