"""Recognizes stray copies of the kit's labs, tests and sources.

People and sync programs leave copies such as `1-rpc-backup` or `1-rpc copy`.
A copy is ignored, and never removed. The sources in a student's lab directory
are not examined here; see sources.py.

The Makefile runs this file as a script, so it imports nothing from the kit.
"""

from __future__ import annotations

import contextlib
import functools
import os
import pathlib
import re
from typing import FrozenSet, Iterator, List, Sequence, Tuple

OWN_TESTS = "my-tests"
_SEARCHED = ("handout", OWN_TESTS, *(f"grader/{name}" for name in (
    "confine", "linear", "net", "proxy", "rules", "sim")))
_LAB = re.compile(r"[0-9]+-[a-z]+")
_DECLARED = re.compile(r"^(\w+)\.(?:app|below) *:?=", re.MULTILINE)
# What follows the original's name. Only a copy has a mark of the first kind.
_CERTAIN = re.compile(r"[ (].*|-[A-Z].*|.*conflict.*"
                      r"|[-.](copy|old|orig|bak|backup)\b.*")
_MARK = re.compile(r"[ (.-]|_?\d|_(copy|old|orig|bak|backup|base|local|remote)"
                   r"(_?\d+)?$", re.IGNORECASE)
_TEST = re.compile(r"^@.*?^(?:async )?def (\w+)", re.MULTILINE | re.DOTALL)


def glob(directory: pathlib.Path, pattern: str) -> List[pathlib.Path]:
    """A sorted glob without the copies, and without what they contain."""
    found = []
    for path in sorted(directory.glob(pattern)):
        parent = str(directory)
        for name in path.parts[len(directory.parts):]:
            if _is_copy(parent, name):
                break
            parent += f"/{name}"
        else:
            found.append(path)
    return found


def find(root: pathlib.Path) -> List[str]:
    """Every copy that could be taken for a part of the kit."""
    found = [f"{top}/{name}" for top in ("labs", "grader/conclave")
             for name in _listing(f"{root}/{top}")
             if _is_copy(f"{root}/{top}", name)]
    tests = [f"labs/{lab}/tests" for lab in _listing(f"{root}/labs")
             if f"labs/{lab}" not in found]
    for top in (*_SEARCHED, *tests):
        found += _copies_below(root, top)
    return sorted(found)


def for_make(copies: Sequence[str]) -> str:
    """Patterns for filter-out. make splits a name with a space, so the
    Makefile has to reject those itself."""
    return " ".join(f"{name} {name}/%" for name in copies
                    if len(name.split()) == 1)


def notes(copies: Sequence[str]) -> List[str]:
    if not copies:
        return []
    what = "it looks like a copy" if len(copies) == 1 else \
        "they look like copies"
    return [f"Ignoring {', '.join(copies)}: {what}. Nothing was deleted."]


@functools.lru_cache(maxsize=None)
def new_notes(root: pathlib.Path, build: str) -> List[str]:
    """Like notes(), but only for copies that no earlier command has named."""
    copies, record = find(root), root / build / "named-copies"
    named = _text(str(record)).splitlines()
    if copies != named:
        with contextlib.suppress(OSError):
            record.parent.mkdir(parents=True, exist_ok=True)
            record.write_text("\n".join(copies), errors="surrogateescape")
    return notes([name for name in copies if name not in named])


def _copies_below(root: pathlib.Path, top: str) -> Iterator[str]:
    directory = f"{root}/{top}"
    for name in _listing(directory):
        if _is_copy(directory, name):
            yield f"{top}/{name}"
        elif "." not in name and name != "__pycache__" and \
                not os.path.islink(f"{directory}/{name}"):
            yield from _copies_below(root, f"{top}/{name}")


@functools.lru_cache(maxsize=8)
def _lab_copies(labs: str, names: Tuple[str, ...]) -> FrozenSet[str]:
    """A lab that only has an invalid name is not a copy: its author gets an
    error message from course/discover.py."""
    valid = [name for name in names if _LAB.fullmatch(name)]
    copies = set()
    for name in names:
        declared = _DECLARED.findall(_text(f"{labs}/{name}/lab.mk"))
        for other in valid:
            number, _, lab = other.partition("-")
            if name not in valid:
                is_copy = lab in declared or other in name
            else:
                is_copy = name != other and lab in declared and \
                    name.startswith(f"{number}-")
            if is_copy and os.path.isdir(f"{labs}/{name}"):
                copies.add(name)
    return frozenset(copies)


def _is_copy(directory: str, name: str) -> bool:
    if directory.rpartition("/")[2] == "labs":
        return name in _lab_copies(directory, _listing(directory))
    if name.startswith("Copy of "):
        return os.path.exists(f"{directory}/{name.removeprefix('Copy of ')}")
    stem, dot, suffix = name.rpartition(".")
    if suffix not in ("c", "h", "S", "py"):
        stem, dot, suffix = name, "", ""
    for mark in _MARK.finditer(stem, 1):
        original = stem[:mark.start()] + dot + suffix
        if not os.path.exists(f"{directory}/{original}"):
            continue
        is_certain = bool(_CERTAIN.fullmatch(stem, mark.start()))
        if not suffix:
            return is_certain and os.path.isdir(f"{directory}/{name}")
        # A student may give any name to a second file of tests.
        if is_certain and OWN_TESTS not in directory.split("/")[-2:] or \
                _repeats(f"{directory}/{name}", f"{directory}/{original}"):
            return True
    return False


def _repeats(path: str, original: str) -> bool:
    """Whether a file repeats a test of the original, or most of its code."""
    text, other = _text(path), _text(original)
    if path.endswith(".py"):
        return not set(_TEST.findall(text)).isdisjoint(_TEST.findall(other))
    lines = {line for line in other.splitlines() if len(line.strip()) > 8}
    return 2 * len(lines & set(text.splitlines())) > len(lines)


def _listing(directory: str) -> Tuple[str, ...]:
    try:
        return tuple(os.listdir(directory))
    except OSError:
        return ()


def _text(path: str) -> str:
    try:
        with open(path, errors="surrogateescape") as file:
            return file.read()
    except OSError:
        return ""


if __name__ == "__main__":
    print(for_make(find(pathlib.Path())))
