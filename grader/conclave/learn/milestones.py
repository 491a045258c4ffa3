"""The points at which a learner's code can run as a cluster of real processes.

The assignment has each one's command and things to try (course/tasks.py).
"""

from __future__ import annotations

import re
from typing import List, NamedTuple, Optional

from ..reports.explanation import short_path
from ..submissions.build import build_word
from .progress import Progress
from .route import Step
from .session import Session


class Milestone(NamedTuple):
    title: str
    args: List[str]  # for make
    things_to_try: List[str]


def of(progress: Progress, step: Step) -> Optional[Milestone]:
    """Each milestone has its own data, because the labs' files differ."""
    text = step.task.milestone
    command = re.search(r"`make (demo[^`]*)`", text)
    if not command:
        return None
    args = [word for word in command[1].split()
            if not word.startswith("SUBMISSION=")]
    args += [f"SUBMISSION={short_path(progress.submission)}",
             f"DATA={build_word()}/demo-{step.lab}"]
    return Milestone(text.split("**")[1], args, [
        " ".join(item.split()) for item in text.split("\n- ")[1:]])


def just_reached(session: Session) -> Optional[Milestone]:
    step = session.just_done()
    return of(session.progress, step) if step else None


def latest(session: Session) -> Optional[Milestone]:
    progress = session.progress
    passed = [of(progress, step) for step in progress.steps
              if step.task.milestone and progress.verdict(step).passed]
    return just_reached(session) or (passed[-1] if passed else None)
