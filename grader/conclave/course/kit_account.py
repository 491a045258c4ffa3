"""Accounts for files outside a submission: edits of the kit, and copies."""

from __future__ import annotations

import os
import pathlib
import re
from typing import Iterable, Mapping

from basics import strays

from . import copied_tests, kit
from .file_account import Account, Entry, Use, listed

_INCLUDE = re.compile(rb'^[ \t]*#[ \t]*include[ \t]*["<]([^">]+)', re.M)


def shown(path: pathlib.Path | str) -> str:
    """A path relative to the working directory, if it is inside it."""
    relative = os.path.relpath(path)
    return str(path) if relative.startswith("..") else relative


def copies(root: pathlib.Path | None,
           test_directories: Iterable[pathlib.Path] = (),
           found: list[str] | None = None) -> Account:
    """The ignored copies in the kit at `root` and in directories of tests.
    `found` is strays.find(root), if the caller has it."""
    if found is None:
        found = strays.find(root) if root else []
    paths = [f"{root}/{name}" for name in found]
    tops = [root / "labs", root / strays.OWN_TESTS] if root else []
    for directory in test_directories:
        paths += strays.below(str(directory))
        tops.append(directory)
    entries = []
    for path in paths:
        if strays.hidden_by(*os.path.split(path)):
            continue  # It is the kit's own lab, and holds nobody's work.
        original = shown(strays.original_of(path))
        entries.append(Entry(
            shown(path), Use.LEFT_OUT, f"it is a copy of {original}",
            "Move any new work into the original, and delete the copy.",
            is_singular=True))
    for top in tops:
        for file, problem in copied_tests.below(top).items():
            entries.append(Entry(shown(file), Use.LEFT_OUT, f"it {problem}",
                                 is_singular=True))
    return Account(tuple(dict.fromkeys(entries)))


def edits(root: pathlib.Path, sources: Mapping[str, bytes]) -> list[Entry]:
    """A local grade uses an edited file of the kit, but official grading never
    does. `sources` are the student's files, by their paths."""
    entries = []
    for name in kit.edited_names(root):
        path = shown(root / name)
        reason = (f"{path} was edited locally; official grading uses the "
                  "original")
        remedy = "Restore it, and grade again to see your real score."
        users = name.endswith(".h") and \
            _includers(root, sources, os.path.basename(name))
        if users:
            reason += (", so code that needs your edit will not compile there "
                       f"({listed(users)})")
            remedy = ("Move your declarations to a header in your lab's "
                      "directory, restore the original, and grade again.")
        entries.append(Entry(path, Use.USED, reason, remedy))
    return entries


def _includers(root: pathlib.Path, sources: Mapping[str, bytes],
               header: str) -> list[str]:
    """The C files that include a header, directly or through other headers."""
    headers = {path.name: path.read_bytes()
               for top in ("handout", "labs")
               for path in (root / top).rglob("*.h")
               if path.is_file()}
    includes: dict[str, set[str]] = {
        name: _included(content) for name, content in headers.items()}
    reaching = {header}
    while True:
        more = {name for name in includes if includes[name] & reaching}
        if more <= reaching:
            return [name for name, content in sources.items()
                    if name.endswith(".c") and _included(content) & reaching]
        reaching |= more


def _included(source: bytes) -> set[str]:
    return {name.decode(errors="replace").rpartition("/")[2]
            for name in _INCLUDE.findall(source)}
