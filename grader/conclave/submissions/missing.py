"""Functions that nodes call and nothing defines: which they are, and where they
belong.

A stage without one of its files does not link, and what the linker names are
those who call: the wrong place to look. Where a function belongs, the kit's own
skeletons say (kit.originals), unless the lab has its own design (design.py).
"""

from __future__ import annotations

import pathlib
import re
from dataclasses import dataclass
from typing import Callable, Dict, List, Mapping, Optional

from ..common import c_source
from . import design, refusals
from .refusals import Kind

# What the linkers say of a program.
_LINKED = re.compile(r"(?P<file>[^\s:]+\.c)(?:\.o)?:[^\n]*undefined reference "
                     r"to \W(?P<name>\w+)")
_LINKED_BY_LLD = re.compile(r"undefined symbol: (?P<name>\w+)(?P<file>)")

Stages = Mapping[str, pathlib.Path]  # "3-replication" -> the submission's folder


@dataclass(frozen=True)
class _Home:
    """Where functions belong."""

    stage: str             # "3-replication"
    file: str = ""         # "replication.c" of the kit's, if one defines them
    is_there: bool = True  # the submission has it
    caller: str = ""       # who calls them, if no file of the kit's does
    is_own: bool = False   # the design is the student's: any file will do

    @property
    def path(self) -> str:
        return f"{self.stage}/{self.file}"


@dataclass(frozen=True)
class Missing:
    """Functions that belong to one place."""

    home: _Home
    names: List[str]

    def sentence(self, shown: Callable[[str], str] = str) -> str:
        """What is missing and what to do, with shown("1-rpc/rpc.c") for each path."""
        return _in_words(self.home, self.names, shown)


def all_of(text: str, root: pathlib.Path, stages: Stages) -> List[Missing]:
    """What is missing from the submission, if what make printed says so; what
    explains most comes first."""
    missing: Dict[str, str] = {}  # function -> a file that calls it
    for refusal in refusals.all_of(text):
        if not refusal.name.isidentifier():
            continue
        if refusal.kind is Kind.UNDEFINED:
            missing.setdefault(refusal.name, refusal.object)
        elif refusal.kind is Kind.SIMULATOR:  # Unless a stage defines it, it was meant.
            missing.setdefault(refusal.name, "")
    for pattern in (_LINKED, _LINKED_BY_LLD):
        for found in pattern.finditer(text):
            missing.setdefault(found["name"], found["file"])
    known = _Kit(root, stages) if missing else None
    groups: Dict[_Home, List[str]] = {}
    for name, caller in missing.items():
        home = known and known.home(name, caller)
        if home:
            groups.setdefault(home, []).append(name)
    return [Missing(home, groups[home]) for home in sorted(
        groups, key=lambda one: (one.is_there, not one.file))]


def _in_words(home: _Home, names: List[str], shown: Callable[[str], str]) -> str:
    more = len(names) - 1
    it = "them" if more else "it"
    what = f"{names[0]}() is missing"
    if more:
        what = (f"{names[0]}() and {more} more function{'s' * (more > 1)} are "
                "missing")
    if home.is_own:
        return (f"{what}: the lab's interface requires {it}, but no file in "
                f"{shown(home.stage + '/')} defines {it}. Check the spelling, or add the "
                "definition")
    if not home.is_there:
        return (f"{what}: {shown(home.path)} should define {it}, but the submission "
                "has no such file. Add your version, or the kit's skeleton "
                "if you have not started it")
    if home.file:
        return (f"{what}: {shown(home.path)} should define {it}, but does not. "
                "Check the spelling, or add the definition")
    return (f"{what}: {shown(home.caller)} calls {it}, but no file defines {it}. "
            "Check the spelling, or add the definition")


class _Kit:
    """What the kit says of these stages."""

    def __init__(self, root: pathlib.Path, stages: Stages):
        self._stages = stages
        self._own = {stage for stage, folder in stages.items()
                     if design.is_own(root, stage, folder)}
        self._functions = {
            name: c_source.exported_functions(content.decode(errors="replace"))
            for name, content in design.originals(root, stages).items()
            if name.endswith(".c") and name.partition("/")[0] in stages}

    def home(self, name: str, caller: str) -> Optional[_Home]:
        """Where a function belongs, as far as it can be known; None: it does
        not belong to the submission."""
        for path, names in self._functions.items():
            if name in names:
                stage, _, file = path.partition("/")
                return _Home(stage, file,
                             (self._stages[stage] / file).is_file(),
                             is_own=stage in self._own)
        for stage, folder in self._stages.items():
            if caller.startswith(f"{folder}/") or f"obj/{stage}/" in caller:
                return _Home(stage, caller=f"{stage}/"
                             f"{caller.rpartition('/')[2]}")
        return None
