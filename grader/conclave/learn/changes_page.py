"""Lists the checkpoints, shows the changes since one, and restores it.

After a failed check, the changed lines have their values in the failed run.
"""

from __future__ import annotations

import contextlib
from typing import Iterator, Sequence

from ..command.options import UsageError
from ..reports.explanation import short_path
from . import changed_values
from .checkpoints import Checkpoint
from .history import Change, Unfinished
from .screen import BOLD, RED, YELLOW, Line
from .session import Session

NO_CHECKPOINT = "There is no checkpoint yet. Each \"Done\" makes one."
_MAX_NAMED = 10
_WIDTH = 100
_START = -1  # in place of a checkpoint's number: the lab's starting files


def count(session: Session) -> int:
    return len(session.history.store.numbers())


def following(session: Session, number: int = 0) -> int:
    """The checkpoint to show after this one, or else first. Returns 0 if none
    is intact."""
    order = [checkpoint.number for checkpoint
             in session.history.checkpoints(session.step)] or [0]
    at = order.index(number) + 1 if number in order else 0
    return order[at % len(order)]


def opening(session: Session) -> int:
    """What to show first, or 0. A failed run has values to show even before
    the first checkpoint."""
    has_run = session.values or session.failed_step()
    return following(session) or (_START if has_run else 0)


def changed_labs(session: Session, number: int) -> list[str]:
    """The directories of the labs whose values the page needs."""
    labs = {session.step.folder}
    checkpoint = session.history.store.find(number) if number > 0 else None
    with contextlib.suppress(OSError):
        if checkpoint:
            labs.update(change.name.partition("/")[0] for change
                        in session.history.changes(checkpoint, session.step))
    return sorted(labs)


def why_none(session: Session) -> str:
    return " ".join(_problems(session)) or NO_CHECKPOINT


def listing(session: Session) -> list[Line]:
    history, command = session.history, session.progress.command
    rows = [Line(f"{checkpoint.number:4}  {checkpoint.title}")
            for checkpoint in history.store.intact()]
    if not rows:
        return [Line(why_none(session))]
    return [*rows, *map(Line, _problems(session)), Line(),
            Line("For the changes since checkpoint N, run: "
                 f'{command} ARGS="--changes N"')]


def lines(session: Session, number: int, width: int = _WIDTH) -> list[Line]:
    if number == _START:
        return [*(Line(problem, YELLOW) for problem in _problems(session)),
                *_since_start(session, width)]
    try:
        checkpoint = _find(session, number)
        changes = session.history.changes(checkpoint, session.step)
    except UsageError as error:
        return [Line(str(error))]
    except OSError as error:
        return [Line(f"Cannot read checkpoint {number}: {_cause(error)}", RED)]
    found = [Line(f"Checkpoint {number} of {count(session)}: changes since "
                  f"{checkpoint.title}", BOLD),
             *(Line(problem, YELLOW) for problem in _problems(session))]
    if changes:
        older = max((saved.number for saved in session.history.store.intact()
                     if saved.number < number), default=0)
        return found + _diffs(session, changes, width, older)
    found += [Line(), Line(f"{_unchanged(session, checkpoint)}.")]
    if session.values or session.failed_step():
        found += [Line(), *_since_start(session, width)]
    return found


def _since_start(session: Session, width: int) -> list[Line]:
    folder = session.step.folder
    changes = session.history.changes_since_start(session.step)
    if not changes:
        return [Line(f"{folder} is as it was handed out.")]
    return [Line(f"Your changes to the starting files of {folder}", BOLD),
            *_diffs(session, changes, width)]


def _diffs(session: Session, changes: Sequence[Change], width: int,
           older: int = 0) -> list[Line]:
    found = changed_values.introduction(session, older)
    for change in changes:
        state = " (new)" if change.old is None else \
            " (deleted)" if change.new is None else ""
        path = short_path(session.progress.submission / change.name)
        found += [Line(), Line(path + state, BOLD), *(
            changed_values.diff(change, session.values, width)
            or [Line("No line differs, except perhaps in its ending.")])]
    return found


def restore(session: Session, number: int | None = None) -> str:
    """Restores a checkpoint, by default the last "Done". Returns what it did.
    Raises UsageError."""
    checkpoint = _find(session, number)
    with explained(session, "restore", "restore"):
        changes, saved = session.history.restore(checkpoint, session.step)
    if changes:
        files = ", ".join(change.name for change in changes)
        result = (f"Restored {files} to when {checkpoint.title}. "
                  + way_back(session, saved))
    else:
        result = f"{_unchanged(session, checkpoint)} since {checkpoint.title}."
    return " ".join([*_problems(session), result])


@contextlib.contextmanager
def explained(session: Session, noun: str, verb: str) -> Iterator[None]:
    """Turns a failure to replace the student's files into a UsageError."""
    try:
        yield
    except OSError as error:
        raise UsageError(f"Cannot {verb}: {_cause(error)} Your code was not "
                         "changed.") from None
    except Unfinished as error:
        cause = _cause(error.__cause__) \
            if isinstance(error.__cause__, OSError) else "it was interrupted."
        raise UsageError(
            f"The {noun} stopped: {cause} Repeat it to finish it. "
            + way_back(session, error.saved)) from None


def way_back(session: Session, saved: int) -> str:
    return (f"The code that you had is saved as checkpoint {saved}. To get it "
            f'back, run: {session.progress.command} ARGS="--restore {saved}"')


def _unchanged(session: Session, checkpoint: Checkpoint) -> str:
    scope = session.history.scope(checkpoint, session.step)
    return f"Nothing has changed in {', '.join(scope)}"


def _find(session: Session, number: int | None) -> Checkpoint:
    """None is the last "Done". Raises UsageError."""
    history = session.history
    checkpoint = history.last_done(session.step) if number is None else \
        history.store.find(number)
    if checkpoint:
        return checkpoint
    if not history.store.intact():
        raise UsageError(why_none(session))
    problems = _problems(session)
    if number is None:
        problems.append('No "Done" is stored for this lab or those below it.')
    elif number not in history.store.numbers():
        problems.append(f"There is no checkpoint {number}; the last is "
                        f"{count(session)}.")
    raise UsageError(f"{' '.join(problems)} For all checkpoints, run: "
                     f"{session.progress.command} ARGS=--checkpoints")


def _problems(session: Session) -> list[str]:
    history, store = session.history, session.history.store
    found = []
    if history.conversion_error:
        found.append("Cannot convert the checkpoints of kit 1.8: "
                     + _cause(history.conversion_error))
    lost = [number for number in store.numbers() if not store.find(number)]
    if len(lost) == 1:
        found.append(f"Checkpoint {lost[0]} is damaged or missing "
                     f"({short_path(store.path(lost[0]))}).")
    elif lost:
        more = ", ..." if len(lost) > _MAX_NAMED else ""
        found.append(f"{len(lost)} checkpoints are damaged or missing "
                     f"({', '.join(map(str, lost[:_MAX_NAMED]))}{more}).")
    return found


def _cause(error: OSError) -> str:
    return f"{error.filename}: {error.strerror}." if error.filename else \
        f"{error.strerror}."
