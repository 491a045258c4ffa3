"""Help on request: a failed test's hint, the step's hints, and its recipe.

What a student gets depends on the level of guidance (course/guidance.py). At
`guided`, the recipe is part of the step's page, and a test's hint is part of
its report.
"""

from __future__ import annotations


from ..course import guidance
from . import markdown, screen
from .screen import BOLD, Line
from .session import Session

TEST_HINT, HINT, RECIPE = "test's hint", "hint", "recipe"
RECIPE_TITLE = "Recipe: one way to do it"


def _on_request(session: Session) -> list[tuple[str, str]]:
    """The title and the Markdown of each of the step's hints, in order."""
    progress, step = session.progress, session.step
    hints, recipe = progress.hints(step), progress.recipe(step)
    found = [(f"Hint {number} of {len(hints)}", text)
             for number, text in enumerate(hints, 1)]
    if recipe and progress.level(step) == guidance.GOALS:
        found.append((RECIPE_TITLE, recipe))
    return found


def upcoming(session: Session) -> str | None:
    """What the next request would show, if anything."""
    if any(map(session.hides_hint, session.failures())):
        return TEST_HINT
    for title, _ in _on_request(session)[
            session.hints_shown.get(session.step.id, 0):]:
        return RECIPE if title == RECIPE_TITLE else HINT
    return None


def is_exhausted(session: Session) -> bool:
    """Whether all of the step's own hints are shown, and its recipe."""
    return session.hints_shown.get(session.step.id, 0) >= \
        len(_on_request(session))


def request(session: Session) -> str | None:
    """Shows the next piece of help, and returns its kind."""
    kind, task = upcoming(session), session.step.id
    if kind == TEST_HINT:
        session.tests_hinted.update(one.test for one in session.failures())
    elif kind:
        session.hints_shown[task] = session.hints_shown.get(task, 0) + 1
    return kind


def show_all(session: Session) -> None:
    """Shows the step's hints and its recipe."""
    session.hints_shown[session.step.id] = len(_on_request(session))


def why_none(session: Session) -> str:
    """The reply to a request that shows nothing."""
    progress, step = session.progress, session.step
    if progress.level(step) == guidance.OPEN:
        return "This lab has no hints or recipes: its guidance is 'open'."
    if _on_request(session):
        return "There is no further hint."
    return "This step has no hints." if progress.plan.hints else \
        "Your course has turned hints off."


def lines(session: Session, width: int) -> list[Line]:
    """The step's help that the student has asked for."""
    step = session.step
    return [line for title, text in _on_request(session)[
        :session.hints_shown.get(step.id, 0)] for line in (
            Line(), Line(title, BOLD),
            *map(Line, markdown.render(text, screen.readme(step), width)))]


def switch(session: Session, level: str) -> str:
    """Sets the student's own level, and says what has happened."""
    progress = session.progress
    fixed = progress.course_level(session.step)
    if fixed not in (guidance.GOALS, level):
        return (f"This lab's guidance stays '{fixed}': only at 'goals' can "
                "you switch.")
    try:
        progress.set_guided(level == guidance.GUIDED)
    except OSError as error:
        return f"Cannot save your choice: {error.strerror}."
    return "From now on, each step shows its recipe at once." \
        if level == guidance.GUIDED else \
        "From now on, a step shows its recipe only on request."
