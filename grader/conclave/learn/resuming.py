"""The names that kit 1.12 had here, which are kept for scripts."""

from typing import List, Set

from . import next_step
from .progress import Progress
from .route import Step

is_past_the_course = next_step.is_past_the_course


def ordered(progress: Progress) -> List[Step]:
    return list(dict.fromkeys(next_step.candidates(progress) + progress.steps))


def extras_in_progress(progress: Progress) -> Set[str]:
    place = next_step._place(progress)
    return {place.lab} if place.is_extra else set()
