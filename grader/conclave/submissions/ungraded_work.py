"""In the kit's own tree, commands run the reference solution by default. A
user who has edited labs/ must not take the result for their own."""

from __future__ import annotations

import pathlib
import shlex
from typing import Sequence

from basics import lab_names, sources

from . import begun


def _edited(root: pathlib.Path, submission: pathlib.Path) -> list[str]:
    """The labs with work that running `submission` leaves out."""
    if submission.resolve() != root / "solution":
        return []
    return [folder for folder in lab_names.folders_in(root / "labs")
            if begun.is_started(root, folder, sources.read(
                root / "labs" / folder, sources.is_c_file))]


def _listed(folders: Sequence[str]) -> str:
    return ", ".join(f"labs/{folder}" for folder in folders)


def after_score(root: pathlib.Path, submission: pathlib.Path,
                names: Sequence[str], stages: Sequence[str]) -> list[str]:
    """The note for a grade of the command line's `names`, whose nodes consist
    of the labs in `stages`."""
    folders = _edited(root, submission)
    if not folders:
        return []
    edited = [lab_names.name_of(folder) for folder in folders]
    wanted = names if names and set(edited) & set(stages) else edited
    return ["This score is for the reference solution, and not for your "
            f"edits in {_listed(folders)}. To grade those, run: "
            + shlex.join(["grader/grade", *wanted])]


def before_grade(root: pathlib.Path, submission: pathlib.Path) -> list[str]:
    folders = _edited(root, submission)
    if not folders:
        return []
    return ["This grades the reference solution, and not your edits in "
            f"{_listed(folders)}.",
            "To grade those, run: make grade SUBMISSION=labs"]


def before_run(root: pathlib.Path, submission: pathlib.Path) -> list[str]:
    """The note for a make target that takes SUBMISSION."""
    folders = _edited(root, submission)
    if not folders:
        return []
    return ["This runs the reference solution, and not your edits in "
            f"{_listed(folders)}. To run those, add SUBMISSION=labs."]
