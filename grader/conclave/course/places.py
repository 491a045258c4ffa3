"""Finds a task's functions in a student's code, whatever its design.

tasks.ini names the skeleton's files and functions. A student may move a
function to another file, or have no such function at all.
"""

from __future__ import annotations

import functools
import pathlib
from typing import Collection, Mapping, Sequence

from ..common import c_source

Function = tuple[str, str]    # its file and its name
Place = tuple[str, int, str]  # a file, a line and a function

_MAX_BYTES = 1 << 22  # of a file that is read


def with_blocks_closed(text: str) -> str:
    """A half-typed block would hide its function and all that follow. This
    closes it at the next brace in the first column, and moves no line."""
    code = c_source.code_of(text) if text.count("{") > text.count("}") else ""
    missing = code.count("{") - code.count("}")
    return text.replace("\n}", "\n}" + "}" * missing)


@functools.lru_cache(maxsize=64)
def _functions_in(text: str, headers: tuple[tuple[str, str], ...]
                  ) -> Mapping[str, c_source.Function]:
    by_name = dict(headers)
    return c_source.functions_in(with_blocks_closed(text),
                                 lambda name: by_name.get(name, ""))


def _read(path: pathlib.Path) -> str:
    try:
        if path.is_symlink() or not path.is_file():
            return ""
        with path.open(encoding="utf-8", errors="replace") as file:
            return file.read(_MAX_BYTES)
    except OSError:
        return ""


def find(directory: pathlib.Path, functions: Sequence[Function]
         ) -> list[Place]:
    """Returns the places of those functions that have a compiled definition in
    their own file, or else in exactly one other file."""
    files = {path.name: _read(path) for path
             in (sorted(directory.glob("[!.#]*.[ch]")) if functions else ())}
    headers = tuple(one for one in files.items() if one[0].endswith(".h"))
    found = []
    for home, name in functions:
        places = [(file, one.first, name) for file, text in files.items()
                  if name in text
                  and (one := _functions_in(text, headers).get(name))
                  and one.is_compiled]
        places = [one for one in places if one[0] == home] or places
        if len(places) == 1:
            found += places
    return found


def to_edit(directory: pathlib.Path, functions: Sequence[Function],
            new: Collection[Function]) -> list[Place]:
    """Returns the places at which to work on a task, which is the first to
    edit the functions in `new`. In a design that lacks some of the task's
    functions, nothing shows that the task returns to the others."""
    found = find(directory, functions)
    names = {name for _, name in new}
    return [one for one in found
            if len(found) == len(functions) or one[2] in names]
