"""Explains two definitions of one name: where both are, and what to type."""

from __future__ import annotations

import re
from typing import Iterator, Mapping

from ..common import c_source
from ..course.file_account import listed
from . import c_definitions
from .c_definitions import Definition
from .places import Cause, keep_one
from .calls import File
from .doubles import Double
from .salvage import Salvage
from .stage_files import Taken


def unused_work(unused: bytes, used: bytes, skeleton: bytes | None
                ) -> list[str]:
    """The functions that are written in one file, and stubs in the other."""
    given, ours, theirs = map(c_definitions.functions,
                              (skeleton or b"", unused, used))
    return [name for name in ours if name in theirs
            and c_source.origin(name, theirs[name], given) == c_source.STUB
            and c_source.origin(name, ours[name], given) == c_source.WRITTEN]


class Collisions:
    def __init__(self, labs: Mapping[str, Taken], salvage: Salvage):
        self._labs, self._salvage = labs, salvage

    def of_double(self, file: File, double: Double) -> Iterator[Cause]:
        """For a file that was left out because of the linker's error."""
        copy = self.of_copy(file)
        if copy:
            yield copy
            return
        for symbol, other in (double.name, double.stays), *double.others:
            lab, _, name = other.partition("/")
            if not name:
                yield self.of_reserved(file, symbol, "the kit defines it too")
            elif lab not in self._labs or name not in self._labs[lab].files:
                yield self.of_reserved(
                    file, symbol, f"the solution of {lab} defines it too")
            elif other == double.stays or not self.of_copy((lab, name)):
                yield self._of_two_files(symbol, file, (lab, name))

    def of_reserved(self, file: File, symbol: str, why: str) -> Cause:
        """For a name that belongs to code which the student cannot change."""
        definition, place = self._find(file, symbol)
        if symbol != "main":
            return Cause(
                f"{place} defines {_called(symbol, definition)}: {why}",
                f"Rename yours, for example to `my_{symbol}`, wherever you "
                "define or use it.", is_forbidden=True)
        remedy = "Delete main()."
        if self._salvage.skeleton(*file) is None:
            remedy = ("If the file is a separate program, move it out of "
                      f"{self._labs[file[0]].shown}/. Otherwise delete "
                      "main().")
        return Cause(f"{place} defines main(): a node has its own", remedy,
                     is_forbidden=True)

    def of_copy(self, file: File) -> Cause | None:
        """For a file that is evidently a version of another in its lab."""
        lab, name = file
        taken, salvage = self._labs[lab], self._salvage
        if salvage.skeleton(*file) is not None:
            return None
        left_out = salvage.left_out
        of_kit = [other for other in taken.files
                  if salvage.skeleton(lab, other) is not None]
        kept = [other for other in taken.files if (lab, other) not in left_out]
        for other in dict.fromkeys(of_kit + kept):
            if other != name and _is_version(name, other, taken.files):
                reason = f"it is another version of {taken.path(other)}"
                work = unused_work(taken.files[name], taken.files[other],
                                   salvage.skeleton(lab, other))
                if work:
                    reason += f", which lacks your code for {work[0]}()"
                remedy = keep_one(taken.path(name), taken.path(other))
                return Cause(reason, remedy, is_singular=True)
        return None

    def work_in(self, file: File) -> list[str]:
        """The functions that a file implements, and the lab's own files have
        only as stubs."""
        lab, name = file
        files, work = self._labs[lab].files, []
        for other in files:
            skeleton = self._salvage.skeleton(lab, other)
            if skeleton is not None and other.endswith(".c"):
                work += unused_work(files[name], files[other], skeleton)
        return work

    def _find(self, file: File, symbol: str
              ) -> tuple[Definition | None, str]:
        """A definition and its place. One that a macro makes is not found."""
        taken = self._labs[file[0]]
        found = c_definitions.find(taken.files, file[1], symbol)
        if found is None:
            return None, taken.path(file[1])
        return found, f"{taken.path(found.file)}:{found.line}"

    def _of_two_files(self, symbol: str, goes: File, stays: File) -> Cause:
        ours, here = self._find(goes, symbol)
        theirs, there = self._find(stays, symbol)
        if ours and here == there:
            return _of_header(symbol, self._labs[goes[0]], ours, here)
        reason = f"both {there} and {here} define {_called(symbol, ours)}"
        skeleton = self._salvage.skeleton(*stays)
        unused, used = (self._labs[lab].files[name]
                        for lab, name in (goes, stays))
        if symbol in unused_work(unused, used, skeleton):
            return Cause(
                reason, f"Delete the unfinished definition at {there}.")
        if symbol in c_definitions.in_source(skeleton or b"") or \
                self._is_in_a_header(symbol) or not (ours and theirs):
            remove = f"Delete the definition at {here}"
            if ours and ours.declaration:
                remove = ("To share one variable, replace the definition at "
                          f"{here} with `{ours.declaration}`")
            return Cause(reason, f"{remove}. Or give it another name.")
        remedy = ("To give each file its own, write `static` before both "
                  "definitions.")
        if ours.declaration:
            remedy += (" To share one variable, replace the definition at "
                       f"{here} with `{ours.declaration}`.")
        return Cause(reason, remedy)

    def _is_in_a_header(self, symbol: str) -> bool:
        """Whether a header declares a name, so that it cannot be static."""
        declaration = re.compile(
            rf"\b{symbol}\s*\([^{{}};]*\)\s*;|\bextern\b[^;]*\b{symbol}\b"
            .encode())
        return any(declaration.search(content) for taken in self._labs.values()
                   for name, content in taken.files.items()
                   if name.endswith(".h"))


def _of_header(symbol: str, taken: Taken, definition: Definition, place: str
               ) -> Cause:
    users = [taken.path(name) for name in sorted(taken.files)
             if name.endswith(".c") and definition.file
             in c_definitions.included_by(taken.files, name)]
    reason = (f"{place} defines {_called(symbol, definition)}, and so each "
              f"file that includes it has a definition: {listed(users)}")
    if definition.is_function:
        remedy = (f"Write `static` before the definition at {place}, and "
                  "before any prototype of the function.")
    elif definition.declaration:
        remedy = (f"Move the definition at {place} to {users[0]}, below the "
                  f"#include lines, and write `{definition.declaration}` in "
                  "its place. Or, to give each file its own variable, write "
                  "`static` before the definition.")
    else:
        remedy = ("To give each file its own variable, write `static` before "
                  f"the definition at {place}.")
    return Cause(reason, remedy)


def _called(symbol: str, definition: Definition | None) -> str:
    if definition is None:
        return symbol
    if definition.is_function:
        return f"{symbol}()"
    return f"the variable {symbol}"


def _exported(content: bytes) -> set[str]:
    return {name for name, function in c_definitions.functions(content).items()
            if not function.is_static}


def _is_version(name: str, other: str, files: Mapping[str, bytes]) -> bool:
    """Whether a file defines most functions of another C file, and also
    resembles it in its name or its lines."""
    ours, theirs = _exported(files[name]), _exported(files[other])
    if not other.endswith(".c") or 2 * len(ours & theirs) <= len(theirs):
        return False
    lines, others = (set(files[file].splitlines()) for file in (name, other))
    return other.lower().removesuffix(".c") in name.lower() or \
        2 * len(lines & others) > max(len(lines), len(others))
