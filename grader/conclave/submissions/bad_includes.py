"""Explains an #include of a .c file, and one of a file that is misplaced."""

from __future__ import annotations

import os
import pathlib
import re

from basics.sources import is_source, plain

from ..course import kit
from ..course.file_account import listed
from . import c_definitions, includes
from .places import Cause, command
from .stage_files import Taken, show

# The error about a file that was not found. The lines up to the next
# message quote the code.
_NOT_FOUND = re.compile(
    r"^[^:\n]*(?::\d+)+: (?:fatal )?error: "
    r"(?P<operand>.+): No such file or directory"
    r".*\n(?:(?![^\s:][^:\n]*:(?:\d+:| In )|In file ).*\n)*", re.M)
_GUARD = re.compile(rb"#\s*(ifndef|pragma\s+once)")


def without(output: str, operands: set[str]) -> str:
    """The compiler's output without its claims that these do not exist."""
    return _NOT_FOUND.sub(
        lambda error: "" if error["operand"] in operands else error[0],
        output)


def of_c_file(root: pathlib.Path, lab: str, taken: Taken, name: str) -> Cause:
    """For a C file of the lab that another file includes."""
    places, header = _places(taken, name), f"{name[:-2]}.h"
    instead = f'`#include "{header}"` instead at {listed(places)}'
    if header in taken.files or header in kit.headers(root, lab):
        remedy = f"Write {instead}."
    elif f"{lab}/{name}" in kit.originals(root):
        remedy = f"Delete the #include at {listed(places)}."
    else:
        rename = command("mv", taken.path(name), taken.path(header))
        remedy = f"Run {rename}, and write {instead}."
    return Cause(f"{_includes(places, name)}, but each .c file is also "
                 "compiled on its own", remedy)


def of_unreachable(root: pathlib.Path, taken: Taken, name: str, output: str
                   ) -> dict[str, tuple[str, Cause]]:
    """Maps the operand of each failing #include of a C file to the path that
    it means, and to the cause. The compiler stops at the first of them."""
    failed = {error["operand"] for error in _NOT_FOUND.finditer(output)}
    operands = [operand
                for file in c_definitions.included_by(taken.files, name)
                for _, operand, _ in includes.directives(taken.files[file])]
    if failed.isdisjoint(operands):
        return {}
    failed.update(operand for _, _, operand
                  in includes.unresolved(root, taken.files)
                  if not operand.startswith("."))
    found = {}
    for operand in dict.fromkeys(filter(failed.__contains__, operands)):
        meant = includes.unreachable(root, taken.directory, operand)
        if meant:
            relative = show(os.path.relpath(meant.path, taken.directory))
            path = os.path.normpath(f"{taken.shown}/{relative}")
            places = _places(taken, operand)
            found[operand] = path, Cause(
                f"{_includes(places, operand)}, but {meant.reason}",
                _remedy(taken, meant, path, operand, places))
    return found


def guard_remedy(taken: Taken, name: str, erroneous: str) -> str:
    """If `erroneous`, the path of a C file's error, is a header that the file
    reads twice; else ""."""
    files = c_definitions.included_by(taken.files, name)
    operands = [operand for file in files
                for _, operand, _ in includes.directives(taken.files[file])]
    for header in files:
        path = taken.path(header)
        if operands.count(header) > 1 and path == erroneous and \
                not _GUARD.search(taken.files[header]):
            return ("That header is included twice. Write `#pragma once` as "
                    f"the first line of {path}.")
    return ""


def _places(taken: Taken, operand: str) -> list[str]:
    places = []
    for name, content in sorted(taken.files.items()):
        places += [f"{taken.path(name)}:{line}"
                   for line, other, _ in includes.directives(content)
                   if other.removeprefix("./") == operand.removeprefix("./")]
    return places


def _includes(places: list[str], operand: str) -> str:
    verb = "includes" if len(places) == 1 else "include"
    return f"{listed(places)} {verb} {show(operand)}"


def _remedy(taken: Taken, meant: includes.Unreachable, path: str, operand: str,
            places: list[str]) -> str:
    file = meant.path
    if file.is_symlink():
        return f"Replace the link {path} with the file."
    name = plain(file.name if is_source(file.name) else f"{file.stem}.h")
    name = f"{name[:-2]}.h"
    instead = f'`#include "{name}"` instead at {listed(places)}'
    # Moving the file must not overwrite another.
    if not file.exists() or (taken.directory / name).exists():
        return f"Write {instead}."
    move = command("cp" if meant.is_in_other_lab else "mv", path,
                   f"{taken.shown}/{name}")
    return f"Run {move}." if name == operand else \
        f"Run {move}, and write {instead}."
