"""Lists the checkpoints, shows the changes since one, and restores it."""

from __future__ import annotations

import contextlib
from typing import Iterator, List, Optional

from ..command.options import UsageError
from ..reports.explanation import short_path
from .checkpoints import Checkpoint
from .history import Unfinished
from .screen import BOLD, CYAN, GREEN, PLAIN, RED, YELLOW, Line
from .session import Session

NO_CHECKPOINT = "There is no checkpoint yet. Each \"Done\" makes one."
_MAX_NAMED = 10
_STYLES = {"+": GREEN, "-": RED, "@": CYAN}


def count(session: Session) -> int:
    return len(session.history.store.numbers())


def following(session: Session, number: int = 0) -> int:
    """The checkpoint to show after this one, or else first. Returns 0 if none
    is intact."""
    order = [checkpoint.number for checkpoint
             in session.history.checkpoints(session.step)] or [0]
    at = order.index(number) + 1 if number in order else 0
    return order[at % len(order)]


def why_none(session: Session) -> str:
    return " ".join(_problems(session)) or NO_CHECKPOINT


def listing(session: Session) -> List[Line]:
    history, command = session.history, session.progress.command
    rows = [Line(f"{checkpoint.number:4}  {checkpoint.title}")
            for checkpoint in history.store.intact()]
    if not rows:
        return [Line(why_none(session))]
    return [*rows, *map(Line, _problems(session)), Line(),
            Line("For the changes since checkpoint N, run: "
                 f'{command} ARGS="--changes N"')]


def lines(session: Session, number: int) -> List[Line]:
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
    for change in changes:
        state = " (new)" if change.old is None else \
            " (deleted)" if change.new is None else ""
        path = short_path(session.progress.submission / change.name)
        found += [Line(), Line(path + state, BOLD), *(
            [Line(text, _STYLES.get(text[:1], PLAIN))
             for text in change.diff()]
            or [Line("No line differs, except perhaps in its ending.")])]
    if not changes:
        found += [Line(), Line(f"{_unchanged(session, checkpoint)}.")]
    return found


def restore(session: Session, number: Optional[int] = None) -> str:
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


def _find(session: Session, number: Optional[int]) -> Checkpoint:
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


def _problems(session: Session) -> List[str]:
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
