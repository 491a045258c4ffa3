"""What an unpacked submission holds: where its stages are, and its hash.

    top, notes, untouched = gather(folder, stages, labs, kit)

People hand in more than they are asked for, and in other folders. Each C file is
looked at for itself (lab_of_file.py), and of several versions one is chosen or asked
for (versions.py). So neither the order nor the company of the pieces matters. The
notes say what was taken for what, and what was left out.
"""

from __future__ import annotations

import hashlib
import os
import pathlib
import shutil
from typing import Callable, Dict, List, NamedTuple, Optional, Sequence, Tuple

from basics import on_disk
from basics.lab_names import name_of
from conclave.submissions.stage_files import (bare, is_source, newest_first,
                                              show)

from . import archives, lab_of_file
from .entries import printable
from .lab_of_file import Found, Kit, Piece
from .unpack import Refused
from .versions import choose, shown

MAX_LISTED = 5      # of files that are left out
AS_HANDED_OUT = "is unchanged from the starter code"
Chosen = Dict[str, List[Piece]]  # stage -> its files


class Gathered(NamedTuple):
    top: pathlib.Path         # the directory that holds 1-rpc/, ...
    notes: List[str]
    untouched: Dict[str, str]  # the note about each graded lab with only starter code


def gather(folder: pathlib.Path, stages: Sequence[str], labs: Sequence[str],
           kit: pathlib.Path) -> Gathered:
    """Raises Refused."""
    kits = Kit(kit, stages)
    found = lab_of_file.find(folder, kits)
    if not found.pieces and not found.loose:
        raise Refused(f"the submission has no C file{_what_else(folder)}",
                      f"submit the lab directories, such as {stages[0]}/, in "
                      "a tar.gz or zip file (`make submission` creates one)")
    asked = [one for one in stages if name_of(one) in labs]
    lab_of_file.tell(found)
    _claim(found, asked, folder)
    held = [one for one in stages
            if any(piece.stage == one for piece in found.pieces)]
    if not held:
        raise Refused("the submission has C files, but none in a lab "
                      f"directory such as {stages[0]}/", "submit the lab directories")
    if asked and not set(asked) & set(held):  # none asked for: all
        raise Refused(f"the submission has {' and '.join(held)}, but not the "
                      "lab that is being graded", f"submit {' and '.join(asked)}")
    chosen, notes = _choose(found, held, asked, kits, folder)
    untouched = {stage: f"{stage}/ {AS_HANDED_OUT}" for stage, mine in chosen.items()
                 if stage in asked and all(one.code in kits.given for one in mine)}
    notes += untouched.values()
    told = _left_out(found, chosen, kits, folder)
    top, moved = _put_together(chosen, folder)
    return Gathered(top, moved + notes + told + _name_plainly(chosen, top), untouched)


def _claim(found: Found, asked: Sequence[str], folder: pathlib.Path) -> None:
    """Files that nothing says more of are of the one lab that is graded, if
    there is nothing else of it."""
    if len(asked) != 1 or any(one.stage == asked[0] for one in found.pieces):
        return
    places = sorted({one.folder for one in found.loose})
    if len(places) > 1:
        names = " and in ".join(shown(one, folder) for one in places[:3])
        raise Refused(f"the submission has C files in {names}",
                      f"put them in one directory, {asked[0]}/")
    found.pieces += [Piece(one.path, asked[0], one.name, one.code)
                     for one in found.loose]
    found.loose.clear()


def _choose(found: Found, held: Sequence[str], asked: Sequence[str], kits: Kit,
            folder: pathlib.Path) -> Tuple[Chosen, List[str]]:
    """Each stage's files. What contradicts itself in a lab that has no say in
    the grade is left out. Refused."""
    last = max((kits.stages.index(one) for one in asked),
               default=len(kits.stages))
    chosen: Chosen = {}
    notes: List[str] = []
    # Of several versions of an earlier lab, the one next to the graded work counts.
    homes = {one.folder.parent for one in found.pieces
             if one.stage in asked[-1:] and one.code not in kits.given and not one.is_spare}
    for stage in held:
        mine = [one for one in found.pieces if one.stage == stage]
        try:
            chosen[stage] = choose(stage, mine, kits, folder)
        except Refused as error:
            near = [one for one in mine if one.folder.parent in homes]
            if stage not in asked and len({one.folder for one in near}) == 1:
                chosen[stage] = choose(stage, near, kits, folder)
                continue
            if kits.stages.index(stage) <= last:
                raise
            notes.append(f"{stage}/ was ignored: {error}")
    return chosen, notes


def _listed(found: Sequence[Piece], folder: pathlib.Path) -> str:
    return ", ".join(printable(one.path.relative_to(folder).as_posix())
                     for one in found[:MAX_LISTED])


def _what_else(folder: pathlib.Path) -> str:
    """What there is instead of C files: ", but work.rar, a RAR archive"."""
    files = on_disk.files_below(folder)
    if not files:
        return ", or any other file"
    with archives.opened(files[0]) as file:
        kind = archives.what_else(file.read(archives.HEAD_BYTES),
                                  files[0].name)
    more = f" and {len(files) - 1} more" * (len(files) > 1)
    return f", only {printable(files[0].name)} ({kind}){more}"


def _left_out(found: Found, chosen: Chosen, kits: Kit, folder: pathlib.Path
              ) -> List[str]:
    """What nobody will look at, but for copies of what counts, and of what
    labs came with."""
    taken = {one.path for mine in chosen.values() for one in mine}
    codes = {one.code for mine in chosen.values() for one in mine}
    notes: Dict[str, None] = {}
    for one in found.pieces:
        if one.path in taken or one.stage not in chosen or \
                one.code in codes | kits.given:
            continue
        whose = {mine.name: mine for mine in chosen[one.stage]}.get(
            one.name, chosen[one.stage][0])
        if whose.folder != one.folder:
            notes.setdefault(
                f"{shown(one.folder, folder)} was ignored: "
                f"{shown(whose.folder, folder)} was used for {one.stage}"
                if not {piece.folder for piece in chosen[one.stage]}
                & {one.folder} else f"{_listed([one], folder)} was ignored: "
                                    f"{_listed([whose], folder)} was used")
    places = [place for place in map(_place, chosen.values())
              if place is not None and place != folder]
    for one in found.loose:
        if one.path not in taken and one.code not in kits.given | codes and \
                not any(place in one.path.parents for place in places):
            notes.setdefault(f"{_listed([one], folder)} was ignored: it is "
                             "not in a lab directory")
    for name in _edited(found, kits):
        notes.setdefault(f"{printable(name.relative_to(folder).as_posix())} "
                         "was replaced by the kit's version")
    told = sorted(notes)
    more = len(told) - MAX_LISTED
    return told if more <= 0 else \
        [*told[:MAX_LISTED], f"and {more} more files outside the lab "
                             "directories"]


def _edited(found: Found, kits: Kit) -> List[pathlib.Path]:
    """C files in copies of the kit that are not as they came."""
    edited = []
    for copy in found.copies:
        for path in on_disk.files_below(copy):
            if is_source(path.name):
                own = kits.root / path.relative_to(copy.parent)
                if not on_disk.is_file(own) or bare(own.read_bytes()) != \
                        bare(path.read_bytes()):
                    edited.append(path)
    return edited


def _put_together(chosen: Chosen, folder: pathlib.Path
                  ) -> Tuple[pathlib.Path, List[str]]:
    """The folder with all stages: where they lie, if they lie there alone and
    under their names; else a new one. Refused if there are none."""
    places = {stage: _place(mine) for stage, mine in chosen.items()}
    tops = {path.parent if path is not None and path.name == stage else None
            for stage, path in places.items()}
    if len(tops) == 1 and None not in tops:
        (here,) = tops
        assert here is not None
        return here, []
    top = folder / "labs"
    while on_disk.exists(top):
        top = top.with_name(f"{top.name}-")
    top.mkdir()
    notes = []
    for stage, mine in chosen.items():
        place = places[stage]
        if place is None or any(place in one.path.parents
                                for other, theirs in chosen.items()
                                for one in theirs if other != stage) or \
                place in top.parents:
            (top / stage).mkdir()
            for one in mine:
                shutil.copy2(one.path, top / stage)
            where = sorted({shown(one.folder, folder) for one in mine})
            if len(where) > 1:
                notes.append(f"{stage}/ was assembled from "
                             f"{' and '.join(where[:MAX_LISTED])}")
        else:
            if place.name != stage:
                notes.append(f"{shown(place, folder)} was used as {stage}/")
            os.replace(place, top / stage)
    return top, notes


def _name_plainly(chosen: Chosen, top: pathlib.Path) -> List[str]:
    """Calls files as the grader takes them, so that equal work is equal under
    whichever names it came."""
    notes = []
    for stage, mine in chosen.items():
        for one in mine:
            new = top / stage / one.name
            if one.path.name != one.name and not on_disk.exists(new):
                os.replace(new.with_name(one.path.name), new)
                notes.append(f"{stage}/{show(one.path.name)} was renamed to "
                             f"{one.name}")
    return notes[:MAX_LISTED]


def _place(mine: Sequence[Piece]) -> Optional[pathlib.Path]:
    """The one folder whose files would be taken as they were chosen."""
    folders = {one.folder for one in mine}
    if len(folders) != 1:
        return None
    (folder,) = folders
    first: Dict[str, pathlib.Path] = {}
    for name in sorted(filter(is_source, os.listdir(folder)),
                       key=newest_first):
        first.setdefault(lab_of_file.plain(name), folder / name)
    return folder if set(first.values()) == {one.path for one in mine} else None


def content_hash(top: pathlib.Path, counts: Callable[[str], bool] =
                 lambda _: True) -> str:
    """Of the names and contents of files below a folder, however it came here;
    of those alone whose names count."""
    digest = hashlib.sha256()
    for name in sorted(path.relative_to(top).as_posix()
                       for path in on_disk.files_below(top) if counts(path.name)):
        content = (top / name).read_bytes()
        digest.update(f"{len(name.encode())} {len(content)}\n".encode())
        digest.update(name.encode() + content)
    return digest.hexdigest()
