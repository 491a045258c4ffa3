"""Tells a student's own design of a lab from work on the kit's skeleton.

Labs 2 and 3 may be written from scratch (course/starters.py). The skeleton's
private headers and files then mean nothing for the submission. The files show
which kind a submission is, so the level of guidance can change during a lab.
"""

from __future__ import annotations

import pathlib
import re
from typing import Mapping

from ..common import c_source
from ..course import guidance, kit, starters
from .stage_files import _read_or_none, bare, is_source, plain

_INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*"([^"]+)"', re.MULTILINE)


def owns_header(root: pathlib.Path, folder: str, name: str, content: bytes
                ) -> bool:
    """Whether a header is the student's own, although the skeleton has one of
    that name. An edited copy of the skeleton's is not, except at `open`."""
    if name not in starters.private_headers(folder):
        return False
    given = kit.originals(root).get(f"{folder}/{name}", b"")
    if bare(content) == bare(given):
        return False
    declared = _declared(given)
    return 4 * len(declared & _declared(content)) <= 3 * len(declared) or \
        guidance.level(root, None, folder) == guidance.OPEN


def is_own(root: pathlib.Path, folder: str, directory: pathlib.Path) -> bool:
    """Whether the code in `directory` is not built on the skeleton of the lab
    `folder`, such as "3-replication"."""
    if folder not in starters.STARTERS or not directory.is_dir():
        return False
    files = {plain(path.name): _read_or_none(path) or b""
             for path in directory.iterdir() if is_source(path.name)}
    private = starters.private_headers(folder)
    if not private:
        return not starters.files(root, folder).keys() & {
            f"{folder}/{name}" for name in files}
    included = {name for content in files.values()
                for name in _INCLUDE.findall(_text(content))}
    return included.isdisjoint(private) or any(
        owns_header(root, folder, *one) for one in files.items())


def originals(root: pathlib.Path, stages: Mapping[str, pathlib.Path]
              ) -> Mapping[str, bytes]:
    """Returns kit.originals(), with the starting file instead of the skeleton
    for each of these labs that has its own design."""
    found = kit.originals(root)
    for folder, directory in stages.items():
        if is_own(root, folder, directory):
            found = starters.instead_of_skeleton(root, folder, found)
    return found


def _declared(header: bytes) -> set[str]:
    return set(re.findall(r"(\w+)\s*\(", c_source.code_of(_text(header))))


def _text(content: bytes) -> str:
    return c_source.without_comments(bare(content).decode(errors="replace"))
