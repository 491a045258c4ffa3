"""Chooses the earlier labs on which a lab is graded. It reads no file.

A *stack* is one choice of earlier labs: the student's own (OWN), or the
reference solution wherever it is available (ON_REFERENCE).
"""

from __future__ import annotations

from typing import NamedTuple, Sequence

from ..course.results import ON_REFERENCE, OWN

_BOTH = OWN, ON_REFERENCE


class EarlierLab(NamedTuple):
    folder: str
    is_started: bool
    has_reference: bool  # Its reference solution is available.
    is_reference: bool  # The student's files equal that solution.
    is_given: bool  # Both stacks use that solution.


class Choice(NamedTuple):
    stacks: tuple[str, ...]
    note: str = ""  # for the report
    lacks_own_run: str = ""  # why OWN is not among the stacks


WITHOUT_REFERENCE = Choice(
    (OWN,),
    (
        "official grading also runs this lab on the reference solution of the "
        "earlier labs, and the better result counts."
    ),
)


def choose(earlier: Sequence[EarlierLab]) -> Choice:
    """At least one of the earlier labs must have a reference solution."""
    if not all(lab.is_started for lab in earlier):
        return _with_unstarted(earlier)
    available = [lab for lab in earlier if lab.has_reference]
    is_complete = len(available) == len(earlier)
    if all(lab.is_reference for lab in available):
        note = "your earlier labs are identical to the reference solution."
        return Choice((OWN,), note if is_complete else "")
    if is_complete:
        return Choice(_BOTH)
    return Choice(
        _BOTH,
        (
            "it is graded with your earlier labs, and also with the "
            f"reference solution of {_folders(available, ' and ')}, which "
            "your instructor provided."
        ),
    )


def _with_unstarted(earlier: Sequence[EarlierLab]) -> Choice:
    unstarted = [lab for lab in earlier if not lab.is_started]
    names = _folders(unstarted)
    if not all(lab.has_reference for lab in unstarted):
        return Choice((OWN,), f"you have not started {names}.")
    absent = [lab for lab in unstarted if not lab.is_given]
    if absent:
        return Choice(
            (ON_REFERENCE,),
            f"you have not started {names}, so the reference solution is "
            "used instead.",
            f"you have not started {_folders(absent)}",
        )
    note = f"it runs on the supplied solution of {names}."
    written = [lab for lab in earlier if lab.has_reference and lab.is_started]
    if not written:
        return Choice((ON_REFERENCE,), note)
    if all(lab.is_reference for lab in written):
        return Choice((OWN,), note)
    return Choice(_BOTH, note)


def _folders(labs: Sequence[EarlierLab], separator: str = ", ") -> str:
    return separator.join(lab.folder for lab in labs)
