"""Explains two definitions of one name: where both are, and what to type."""

from __future__ import annotations

import re
from typing import Dict, Iterator, List, Mapping, NamedTuple, Optional, Tuple

from ..common import c_source
from ..course._file_account import listed
from . import _definitions
from ._definitions import Definition
from ._places import keep_one
from .calls import File
from .doubles import Double
from .salvage import Salvage
from .stage_files import Taken


class Cause(NamedTuple):
    """Why a file was left out; see Entry."""

    reason: str
    remedy: str
    is_needed: bool = True  # False if the node may do without the file


def unused_work(unused: bytes, used: bytes, skeleton: Optional[bytes]) -> List[str]:
    """The functions that are written in one file, and still stubs in the other."""
    given, ours, theirs = map(_functions, (skeleton or b"", unused, used))
    return [name for name in ours if name in theirs
            and c_source.origin(name, theirs[name], given) == c_source.STUB
            and c_source.origin(name, ours[name], given) == c_source.WRITTEN]


def _functions(content: bytes) -> Dict[str, c_source.Function]:
    return c_source.functions_in(content.decode("utf-8-sig", "replace"))


class Collisions:
    def __init__(self, labs: Mapping[str, Taken], salvage: Salvage):
        self._labs, self._salvage = labs, salvage

    def of_double(self, file: File, double: Double) -> Iterator[Cause]:
        """For a file that was left out because of the linker's error."""
        copy = self.of_copy(file)
        if copy:
            yield copy
            return
        for symbol, other in dict([*reversed(double.others), (double.name, double.stays)]).items():
            lab, _, name = other.partition("/")
            if lab not in self._labs or name not in self._labs[lab].files:
                owner = f"the reference solution of {lab}" if name else "the kit"
                yield self.of_reserved(file, symbol, f"{owner} defines this name")
            elif other == double.stays or not self.of_copy((lab, name)):
                yield self._of_two_files(symbol, file, (lab, name))

    def of_reserved(self, file: File, symbol: str, why: str) -> Cause:
        """For a name that belongs to code which the student cannot change."""
        definition, place = self._find(file, symbol)
        if symbol == "main":
            if self._salvage.skeleton(*file) is None:
                remedy = f"If the file is a program of its own, move it out of " \
                    f"{self._labs[file[0]].shown}/. Otherwise delete main()."
            else:
                remedy = "Delete main()."
            return Cause(f"{place} defines main(): a node has its own", remedy, False)
        return Cause(f"{place} defines {_called(symbol, definition)}: {why}",
                     f"Rename yours, for example to `my_{symbol}`, wherever you define or use it.")

    def of_copy(self, file: File) -> Optional[Cause]:
        """For a file that is evidently another version of a file in its lab."""
        lab, name = file
        taken = self._labs[lab]
        if self._salvage.skeleton(*file) is not None:
            return None
        others = sorted((other for other in taken.files if other.endswith(".c") and other != name),
                        key=lambda other: self._salvage.skeleton(lab, other) is None)
        for other in others:
            skeleton = self._salvage.skeleton(lab, other)
            is_kept = skeleton is not None or (lab, other) not in self._salvage.left_out
            if is_kept and _is_version(name, other, taken.files):
                reason = f"it is another version of {taken.path(other)}"
                work = unused_work(taken.files[name], taken.files[other], skeleton)
                if work:
                    reason += f", which lacks your code for {work[0]}()"
                return Cause(reason, keep_one(taken.path(name), taken.path(other)), bool(work))
        return None

    def _find(self, file: File, symbol: str) -> Tuple[Optional[Definition], str]:
        """A definition, and its place. One that a macro makes is not found."""
        taken = self._labs[file[0]]
        found = _definitions.find(taken.files, file[1], symbol)
        return found, f"{taken.path(found.file)}:{found.line}" if found else taken.path(file[1])

    def _of_two_files(self, symbol: str, goes: File, stays: File) -> Cause:
        ours, here = self._find(goes, symbol)
        theirs, there = self._find(stays, symbol)
        if ours and here == there:
            return self._of_header(symbol, self._labs[goes[0]], ours, here)
        reason = f"both {there} and {here} define {_called(symbol, ours or theirs)}"
        skeleton = self._salvage.skeleton(*stays)
        if symbol in unused_work(self._labs[goes[0]].files[goes[1]],
                                 self._labs[stays[0]].files[stays[1]], skeleton):
            return Cause(reason, f"Delete the unfinished definition at {there}.")
        is_shared = symbol in _definitions.in_source(skeleton or b"") or any(
            re.search(rf"\b{symbol}\s*\([^{{}}]*?\)\s*;".encode(), content)
            for taken in self._labs.values() for name, content in taken.files.items()
            if name.endswith(".h"))
        if is_shared or not (ours and theirs):
            return Cause(reason, f"Delete the definition at {here}, or give it another name.")
        remedy = "To give each file its own, write `static` before both definitions."
        if ours.declaration:
            remedy += (" To share one variable, replace the definition at "
                       f"{here} with `{ours.declaration}`.")
        return Cause(reason, remedy)

    def _of_header(self, symbol: str, taken: Taken, definition: Definition, place: str) -> Cause:
        users = [taken.path(name) for name in sorted(taken.files) if name.endswith(".c")
                 and definition.file in _definitions.included_by(taken.files, name)]
        reason = (f"{place} defines {_called(symbol, definition)}, and so each file that includes "
                  f"it has a definition: {listed(users)}")
        if definition.is_function:
            return Cause(reason, f"Write `static` before the definition at {place}, and before "
                                 "any prototype of the function.")
        remedy = f"To give each file its own variable, write `static` before it at {place}."
        if definition.declaration:
            remedy = (f"Move the definition at {place} to {users[0]}, below the #include lines, "
                      f"and write `{definition.declaration}` in its place. Or, to give each file "
                      "its own variable, write `static` before the definition.")
        return Cause(reason, remedy)


def _called(symbol: str, definition: Optional[Definition]) -> str:
    if definition is None:
        return symbol
    return f"{symbol}()" if definition.is_function else f"the variable {symbol}"


def _is_version(name: str, other: str, files: Mapping[str, bytes]) -> bool:
    """Whether a file defines most of another's functions, and also resembles it
    in its name or its lines."""
    ours, theirs = (set(c_source.exported_functions(files[file].decode(errors="replace")))
                    for file in (name, other))
    if 2 * len(ours & theirs) <= len(theirs):
        return False
    lines, others = (set(files[file].splitlines()) for file in (name, other))
    return other.lower().removesuffix(".c") in name.lower() or \
        2 * len(lines & others) > max(len(lines), len(others))
