"""The warnings of the current step's check. Those of the compiler about the
student's changed lines come first, so that older ones cannot hide them."""

from __future__ import annotations

import contextlib
import difflib
from typing import Sequence

from ..diagnosis import compiler
from .history import Change
from .session import Session

_MAX_ROWS = 12  # of the compiler's messages


def exist(session: Session) -> bool:
    outcome = session.outcome
    return bool(outcome and (outcome.warnings or outcome.compiled))


def lines(session: Session) -> list[str]:
    """All warnings, for the full report."""
    if session.outcome is None:
        return []
    new, old = by_age(session)
    if not (new or old):
        return list(session.outcome.warnings)
    compiled = [compiler.heading([*new, *old]),
                *compiler.first_that_fit([*new, *old], _MAX_ROWS, "warning")]
    others = session.outcome.warnings
    return [*compiled, *others] if new else [*others, *compiled]


def by_age(session: Session
           ) -> tuple[list[compiler.Message], list[compiler.Message]]:
    """The compiler's warnings about lines that have changed since the last
    "Done", and its other warnings."""
    messages = [list(message) for message in session.outcome.compiled] \
        if session.outcome else []
    places = _changed_places(session) if messages else []
    new, old = [], []
    for message in messages:
        text = "\n".join(message)
        if any(place in text for place in places):
            new.append(message)
        else:
            old.append(message)
    return new, old


def _changed_places(session: Session) -> list[str]:
    """Each changed line, as the compiler names it: "1-rpc/rpc.c:12:"."""
    changes: Sequence[Change] = ()
    with contextlib.suppress(OSError):
        last = session.history.last_done(session.step)
        changes = session.history.changes(last, session.step) if last else \
            session.history.changes_since_start(session.step)
    places = []
    for change in changes:
        matcher = difflib.SequenceMatcher(
            None, (change.old or b"").splitlines(),
            (change.new or b"").splitlines())
        for kind, _, _, start, end in matcher.get_opcodes():
            if kind != "equal":
                # A missing return is reported at the line that follows.
                places += [f"{change.name}:{number}:"
                           for number in range(start + 1, end + 2)]
    return places
