"""Finds each lab's answers.md, with the written answers, in a submission."""

from __future__ import annotations

import codecs
import pathlib
import re
from typing import Sequence

from basics import on_disk
from basics.lab_names import name_of
from basics.text import NOT_UTF8, SAVE_AS_UTF8
from conclave.course import hours_spent

from ..common.decoded import is_utf8
from .entries import printable
from .lab_of_file import Kit, is_backup

NAME = "answers.md"
_NAMES = re.compile(r"answers( ?\(\d+\))?\.(md|txt|md\.txt)", re.IGNORECASE)


def is_blank(content: bytes, stage: str, kit: pathlib.Path) -> bool:
    """Whether a file has no line but the template's, and the hours spent."""
    template = kit / "labs" / stage / NAME
    return _lines(content) <= _lines(
        template.read_bytes() if on_disk.is_file(template) else b"")


def _lines(content: bytes) -> "set[str]":
    text, _ = hours_spent.split(content.decode("utf-8-sig", "replace"))
    return {line.strip() for line in text.splitlines()} - {""}


def find(folder: pathlib.Path, stages: Sequence[str], labs: Sequence[str],
         kit: pathlib.Path) -> tuple[dict[str, bytes], list[str]]:
    """The answers to the labs that are graded, by lab directory, and notes.
    Call this before content.gather(), which moves directories."""
    paths = [path for path in on_disk.files_below(folder)
             if _NAMES.fullmatch(path.name)]
    if not paths:
        return {}, []
    names = Kit(kit, stages)
    asked = [one for one in stages if name_of(one) in labs]
    versions: dict[str, list[pathlib.Path]] = {}
    notes = []
    for path in paths:
        parts = path.relative_to(folder).parts[-2::-1]
        stage = next(filter(None, map(names.meant, parts)),
                     asked[0] if len(asked) == 1 else "")
        if not stage:
            notes.append(f"{_shown(path, folder)} was ignored: it is not in a "
                         "lab directory")
        elif stage in asked:
            versions.setdefault(stage, []).append(path)
    found = {}
    for stage, mine in versions.items():
        blank = {path for path in mine
                 if is_blank(path.read_bytes(), stage, kit)}
        best, *others = sorted(mine, key=lambda path: (
            path in blank, is_backup(path.relative_to(folder).parts),
            len(path.parts), path.name != NAME))
        found[stage] = best.read_bytes().removeprefix(codecs.BOM_UTF8)
        if not is_utf8(found[stage]):
            notes.append(f"{_shown(best, folder)} {NOT_UTF8}, so it may look "
                         f"garbled to the staff; {SAVE_AS_UTF8}")
        notes += [f"{_shown(path, folder)} was ignored: the answers in "
                  f"{_shown(best, folder)} were used" for path in others
                  if path not in blank
                  and path.read_bytes() != best.read_bytes()]
    return found, notes


def _shown(path: pathlib.Path, folder: pathlib.Path) -> str:
    return printable(path.relative_to(folder).as_posix())
