"""Explains an #include that fails although its file exists, or that names a .c file."""

from __future__ import annotations

import os
import pathlib
import re
from typing import Dict, List, Set, Tuple

from basics.sources import is_source, plain

from ..course import kit
from ..course._file_account import listed
from . import _definitions, includes
from ._collisions import Cause
from ._places import command
from .stage_files import Taken, show

# An error of gcc or clang about a file that was not found, with the quoted code.
_NOT_FOUND = re.compile(
    r"^[^\n]*error: (?:(?P<gcc>[^\n]+): No such file or directory[^\n]*|'(?P<clang>[^\n]+?)' "
    r"file not found[^\n]*)\n(?:(?![^\s:][^:\n]*:\d+:|In file |[^\s:][^:\n]*: In ).*\n)*", re.M)


def not_found(output: str) -> Set[str]:
    """The operands of the #include lines that the compiler complained about."""
    return {error["gcc"] or error["clang"] for error in _NOT_FOUND.finditer(output)}


def without(output: str, explained: Set[str]) -> str:
    """The compiler's output without its claim that these files do not exist."""
    return _NOT_FOUND.sub(
        lambda error: "" if (error["gcc"] or error["clang"]) in explained else error[0], output)


def operands(taken: Taken, name: str) -> List[str]:
    """Of the #include lines that are read when the file `name` is compiled."""
    return list(dict.fromkeys(
        included for file in _definitions.included_by(taken.files, name)
        for _, included, _ in includes.directives(taken.files[file])))


def _places(taken: Taken, operand: str) -> List[str]:
    return [f"{taken.path(name)}:{line}" for name, content in sorted(taken.files.items())
            for line, included, _ in includes.directives(content)
            if included.removeprefix("./") == operand.removeprefix("./")]


def _includes(places: List[str], operand: str) -> str:
    return f"{listed(places)} {'includes' if len(places) == 1 else 'include'} {show(operand)}"


def of_c_file(root: pathlib.Path, lab: str, taken: Taken, name: str) -> Cause:
    """For a C file of the lab that another file includes."""
    places, header = _places(taken, name), f"{name[:-2]}.h"
    if header in taken.files or header in kit.headers(root, lab):
        remedy = f'Write `#include "{header}"` instead at {listed(places)}.'
    elif f"{lab}/{name}" in kit.originals(root):
        remedy = f"Delete the #include at {listed(places)}."
    else:
        remedy = (f"Run {command('mv', taken.path(name), f'{taken.shown}/{header}')}, and write "
                  f'`#include "{header}"` instead at {listed(places)}.')
    return Cause(f"{_includes(places, name)}, but each .c file is also compiled on its own",
                 remedy, False)


def of_unreachable(root: pathlib.Path, taken: Taken, name: str, output: str
                   ) -> Dict[str, Tuple[str, Cause]]:
    """Maps the operand of each failing #include of the file `name` to the file
    that it means, and to the cause. The compiler stops at the first of them."""
    failed, used = not_found(output), operands(taken, name)
    if failed.isdisjoint(used):
        return {}
    failed.update(included for _, _, included in includes.unresolved(root, taken.files)
                  if not included.startswith("."))
    found = {}
    for operand in used:
        meant = includes.unreachable(root, taken.directory, operand) if operand in failed else None
        if meant:
            path = os.path.normpath(os.path.join(
                taken.shown, show(os.path.relpath(meant.path, taken.directory))))
            places = _places(taken, operand)
            found[operand] = path, Cause(f"{_includes(places, operand)}, but {meant.reason}",
                                         _remedy(taken, meant.path, path, operand, places))
    return found


def _remedy(taken: Taken, file: pathlib.Path, path: str, operand: str, places: List[str]) -> str:
    if file.is_symlink():
        return f"Replace the link {path} with the file."
    name = plain(file.name) if is_source(file.name) else f"{show(file.stem)}.h"
    if name.endswith(".c"):
        name = f"{name[:-2]}.h"
    steps = []
    if name not in taken.files and file.exists():
        is_of_other_lab = file.absolute().parent.parent == taken.directory.absolute().parent and \
            file.absolute().parent != taken.directory.absolute()
        steps.append(
            f"run {command('cp' if is_of_other_lab else 'mv', path, f'{taken.shown}/{name}')}")
    if name != operand or not steps:
        steps.append(f'write `#include "{name}"` instead at {listed(places)}')
    text = ", and ".join(steps)
    return f"{text[0].upper()}{text[1:]}."
