"""Which of several versions of a file is graded.

    chosen = choose(stage, pieces, kits, folder)      Refused

What is as it was handed out, or empty, gives way to what somebody has written;
what lies in a backup, or deeper in a lab's folder, to what lies in the open.
If two are left that differ, nothing here knows which one is meant: it is
asked.
"""

from __future__ import annotations

import pathlib
from typing import Sequence

from conclave.submissions.stage_files import newest_first

from .entries import printable
from .lab_of_file import Kit, Piece, defined
from .unpack import Refused


def choose(stage: str, pieces: Sequence[Piece], kits: Kit,
           folder: pathlib.Path) -> list[Piece]:
    """One version of each file of a stage. Refused if that cannot be told."""
    versions: dict[str, list[Piece]] = {}
    for piece in pieces:
        versions.setdefault(piece.name, []).append(piece)
    left = [_best(stage, found, kits, folder)
            for _, found in sorted(versions.items())]
    # Equal copies are taken from where most of the work is.
    order: dict[pathlib.Path, list[int]] = {}
    for same in left:
        for one in same:
            count = order.setdefault(one.folder, [0, 0])
            count[0] -= one.code not in kits.given
            count[1] -= 1
    chosen = [min(same, key=lambda one: (
        order[one.folder], one.folder.parent.name != "labs",
        len(one.path.parts), one.path)) for same in left]
    return _without_doubles(chosen, kits)


def _best(stage: str, found: Sequence[Piece], kits: Kit, folder: pathlib.Path
          ) -> list[Piece]:
    """Of one file's versions those that count; they are the same."""
    for is_better in (lambda one: one.code != "",
                      lambda one: one.code not in kits.given,
                      lambda one: not one.is_spare):
        found = [one for one in found if is_better(one)] or found
    # Beside each other, "rpc.c" counts before "rpc (1).c", and that is told.
    first: dict[pathlib.Path, Piece] = {}
    for one in sorted(found, key=lambda one: newest_first(one.path.name)):
        first.setdefault(one.folder, one)
    left = sorted(first.values(), key=lambda one: one.path)
    places = {one.code: one for one in reversed(left)}
    name = f"{stage}/{left[0].name}"
    if len(places) > 1 and name not in kits.headers:
        names = " and in ".join(sorted(shown(one.folder, folder)
                                       for one in places.values())[:3])
        raise Refused(f"the submission has {name} in {names}, and they "
                      "differ", "submit only one of them")
    return left


def _without_doubles(chosen: Sequence[Piece], kits: Kit) -> list[Piece]:
    """Without skeletons from elsewhere whose functions somebody has written in
    another file."""
    worked = [one for one in chosen if one.code not in kits.given]
    mine = {name for one in worked for name in defined(one)}
    folders = {one.folder for one in worked}
    return [one for one in chosen
            if not worked or one in worked or one.folder in folders
            or not mine & defined(one)]


def shown(path: pathlib.Path, top: pathlib.Path) -> str:
    """A folder of a submission, for people."""
    name = printable(path.relative_to(top).as_posix())
    return "the top directory" if name == "." else f"{name}/"
