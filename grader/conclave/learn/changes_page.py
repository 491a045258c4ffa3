"""Shows what has changed since a checkpoint, and restores it."""

from __future__ import annotations

from typing import List

from ..command.options import UsageError
from ..reports.explanation import short_path
from .screen import BOLD, CYAN, GREEN, PLAIN, RED, Line
from .session import Session

NO_CHECKPOINT = "There is no checkpoint yet. Each \"Done\" makes one."
_STYLES = {"+": GREEN, "-": RED, "@": CYAN}


def count(session: Session) -> int:
    return len(session.history.checkpoints(session.step))


def lines(session: Session, number: int) -> List[Line]:
    """Checkpoint 1 is the last "Done"."""
    every = session.history.checkpoints(session.step)
    if not 1 <= number <= len(every):
        return [Line(_unknown(number, len(every)))]
    checkpoint = every[number - 1]
    found = [Line(f"Checkpoint {number} of {len(every)}: changes since "
                  f"{checkpoint.title}", BOLD)]
    try:
        changes = session.history.changes(checkpoint, session.step)
    except OSError as error:
        return [*found, Line(f"Cannot read it: {_cause(error)}", RED)]
    for change in changes:
        state = " (new)" if change.old is None else \
            " (deleted)" if change.new is None else ""
        path = short_path(session.progress.submission / change.name)
        found += [Line(), Line(path + state, BOLD), *(
            [Line(text, _STYLES.get(text[:1], PLAIN))
             for text in change.diff()]
            or [Line("No line differs, except perhaps in its ending.")])]
    return found if changes else [*found, Line(), Line("Nothing has changed.")]


def restore(session: Session, number: int) -> str:
    """Returns what it did. Raises UsageError."""
    every = session.history.checkpoints(session.step)
    if not 1 <= number <= len(every):
        raise UsageError(_unknown(number, len(every)))
    checkpoint = every[number - 1]
    try:
        changes = session.history.restore(checkpoint, session.step)
    except OSError as error:
        raise UsageError(f"Cannot restore: {_cause(error)}") from None
    if not changes:
        return f"Nothing has changed since {checkpoint.title}."
    files = ", ".join(one.name for one in changes)
    saved = 1 + any(one.is_done for one in every)
    return (f"Restored {files} to when {checkpoint.title}. The code that you "
            f"had is saved as checkpoint {saved}.")


def _unknown(number: int, known: int) -> str:
    return f"There is no checkpoint {number}; the last is {known}." \
        if known else NO_CHECKPOINT


def _cause(error: OSError) -> str:
    return f"{error.filename}: {error.strerror}." if error.filename else \
        f"{error.strerror}."
