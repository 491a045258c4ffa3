"""The tests that students have written, for lab 12, among what they handed in.

content.py knows C files alone. Hunts are Python, one file for each part, and
are known by their names: those in a folder 12-hunt/ come first.
"""

from __future__ import annotations

import os
import pathlib
import shutil
import tempfile
from typing import Sequence

from basics.lab_names import name_of
from conclave.submissions import hunts

from . import content
from .unpack import Refused

_LAB = name_of(hunts.FOLDER)


def gather(folder: pathlib.Path, stages: Sequence[str], labs: Sequence[str],
           kit: pathlib.Path) -> content.Gathered:
    """As content.gather; the tests are in 12-hunt/ there. Refused."""
    if _LAB not in labs:
        return content.gather(folder, stages, labs, kit)
    parts = [path.stem for path in (kit / "labs" / hunts.FOLDER).glob("*.py")
             if path.stem != "parts"]
    found: dict[str, bytes] = next((files for files in (
        hunts.take(path, parts) for path in _folders(folder)) if files), {})
    rest = [one for one in labs if one != _LAB]
    if not found and not rest:
        raise Refused("the submission has none of "
                      f"{', '.join(sorted(parts))} (.py)",
                      f"submit the directory {hunts.FOLDER}/")
    try:
        gathered = content.gather(folder, stages, rest or labs, kit)
    except Refused:
        if not found:
            raise
        top = pathlib.Path(tempfile.mkdtemp(dir=folder, prefix="written-"))
        shutil.copymode(folder, top)
        gathered = content.Gathered(top, [], {})
    into = gathered.top / hunts.FOLDER
    if found:
        shutil.rmtree(into, ignore_errors=True)
        into.mkdir()
    for name, text in found.items():
        (into / name).write_bytes(text)
    return gathered


def _folders(folder: pathlib.Path) -> list[pathlib.Path]:
    """All of them, the likeliest first."""
    found = [pathlib.Path(where) for where, _, _ in os.walk(folder)]
    return sorted(found, key=lambda path: (path.name != hunts.FOLDER,
                                           len(path.parts), path))
