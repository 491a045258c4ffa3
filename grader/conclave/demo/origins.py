"""Decides which labs come from the reference solution, and says so."""

from __future__ import annotations

import os
import pathlib
from typing import Mapping, NamedTuple, Sequence

from basics import lab_names

from ..course import deadline_names
from ..course.course_file import BadCourse
from ..course.spec import Lab
from ..submissions import begun, reference
from ..submissions.submission import BadSubmission, Submission


class Mix(NamedTuple):
    given: list[str]  # the labs that come from the reference solution
    title: str  # "labs/ (reference: lab 3)"
    notices: list[str]


def parse(
    root: pathlib.Path, lab: Lab, labs: Mapping[str, Lab], text: str
) -> list[str]:
    """The labs that REFERENCE names. Raises BadSubmission."""
    names = []
    for word in text.replace(",", " ").split():
        try:
            name = lab_names.canonical(deadline_names.split(word)[1])
        except BadCourse as error:
            raise BadSubmission(f"REFERENCE: {error}") from None
        if name not in lab.stages:
            raise BadSubmission(
                f"REFERENCE names '{word}', which is not a lab of this demo; "
                f"choose from {', '.join(lab.stages)}"
            )
        if reference.folder(root, labs[name]) is None:
            raise BadSubmission(
                f"REFERENCE names {name}, but {reference.HANDED_OUT}/"
                f"{labs[name].folder} holds no solution. If your course has "
                "handed it out, unpack the archive in your top directory"
            )
        names.append(name)
    return names


def choose(
    root: pathlib.Path,
    lab: Lab,
    labs: Mapping[str, Lab],
    submission: Submission,
    requested: Sequence[str],
) -> Mix:
    """The reference solution replaces the requested labs, and those that are
    not started. Raises BadSubmission if it is not available."""

    def listed(names: Sequence[str]) -> str:
        return ", ".join(labs[name].folder for name in names)

    source = submission.folder.resolve()
    if source == root / "solution":
        return Mix([], "solution/", ["running the reference solution"])
    unstarted = begun.unstarted(root, submission, labs, lab.name)
    missing = [
        name
        for name in unstarted
        if reference.folder(root, labs[name]) is None
    ]
    if missing:
        raise BadSubmission(
            f"{listed(missing)} {'are' if missing[1:] else 'is'} still "
            "unchanged from the skeleton, so the nodes would not work. Write "
            "that code first, or unpack the reference solution if your course "
            "provides it"
        )

    given = [name for name in lab.stages if name in (*unstarted, *requested)]
    own = [name for name in lab.stages if name not in given]
    replaced = [name for name in given if name not in unstarted]
    unused = [
        name for name in own if reference.is_supplied(root, labs[name].folder)
    ]
    path = min(os.path.relpath(source), str(source), key=len)
    notices = [f"running {listed(own)} from {path}/"] if own else []
    if replaced:
        notices.append(
            f"using the reference solution instead of your {listed(replaced)}"
        )
    if unstarted:
        notices.append(
            f"using the reference solution for {listed(unstarted)}, which you "
            "have not started"
            if (root / "solution").is_dir()
            else f"using the supplied solution of {listed(unstarted)}"
        )
    if unused:
        notices.append(
            f"to run the supplied solution instead of your {listed(unused)}, "
            f"add REFERENCE={','.join([*replaced, *unused])}"
        )
    title = f"{source.name}/"
    if given:
        numbers = [lab_names.number_of(labs[name].folder) for name in given]
        title += f" (reference: lab {', '.join(map(str, numbers))})"
    return Mix(given, title if own else "the reference solution", notices)
