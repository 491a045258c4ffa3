"""Shows in an assignment where the course's deadlines end the lab."""

from __future__ import annotations

import pathlib
import re
import textwrap
from typing import Dict, List, Tuple

from conclave.course import deadline_steps, tasks
from conclave.course.itinerary import Deadline, Itinerary
from conclave.course.tasks import Task

from .assignments import literal

# What the first round of each lab builds, under a heading with the lab's name.
_OPENINGS = pathlib.Path(__file__).with_name("openings.md")
# The headings that belong to the next step, and not to the one above them.
_NEXT_STEP = re.compile(
    r"^(?:## |### (?:Step|Optional step|Limits|Lesson|Provided)\b)", re.M)
_PART_POINTS = re.compile(r"^(## .*) \([\d and]+ points?\)$", re.M)
_QUESTION = re.compile(r"^(\d+)\. .*\n(?:[ \t]+.*\n)*", re.M)
_ANSWER = re.compile(r"\n## Question (\d+)\n(?:(?!\n## )(?s:.))*")


def work(itinerary: Itinerary, deadline: Deadline) -> str:
    """What a deadline adds to the earlier deadlines of its lab."""
    if not deadline.steps:
        return "no new step"
    first, last = deadline.steps[0], deadline.steps[-1]
    text = f"1 step ({first.id})" if first is last else \
        f"{len(deadline.steps)} steps ({first.id} to {last.id})"
    hours = itinerary.hours(deadline)
    return f"{text}, an estimated {hours}" if hours else text


def question_list(deadline: Deadline) -> str:
    return ", ".join(map(str, deadline.questions)) or "none"


def is_divided(itinerary: Itinerary, lab: str) -> bool:
    """Whether a lab's assignment must say which of its steps are due when."""
    sections = itinerary.plan.sections_of(lab)
    return bool(sections and itinerary.assigned(lab)) and (
        len(sections) > 1 or bool(sections[0].through)
        or bool(itinerary.unassigned(lab)))


def mark_assignment(text: str, itinerary: Itinerary, lab: str) -> str:
    """Numbers the steps as `make learn` does, and marks each deadline's end.
    The other steps and questions stay in place, without points."""
    deadlines = [deadline for deadline in itinerary.deadlines(lab)
                 if deadline.steps]
    headings: Dict[str, str] = {}
    for deadline in deadlines:
        count = len(headings) + len(deadline.steps)
        for position, step in enumerate(deadline.steps, len(headings) + 1):
            headings[step.label] = f"Step {position} of {count}"

    def heading(found: re.Match[str]) -> str:
        if found["optional"]:
            return found[0]
        start = headings.get(found["label"], "Step without points")
        return f"### {start}:{found[0].partition(':')[2]}"

    text = _with_questions(tasks.STEP_HEADING.sub(heading, text),
                           _questions(itinerary, lab))
    # A lab of kit 1.7 may have no headings for its steps.
    if not tasks.STEP_HEADING.search(text):
        return text
    for deadline, following in zip(deadlines, deadlines[1:]):
        end = _end_of(text, deadline.steps[-1])
        text = (f"{text[:end]}## Due on {following.section.due}\n\nThe steps "
                f"above are due on {deadline.section.due}. The next deadline "
                f"adds {work(itinerary, following)}.\n\n{text[end:]}")
    end = _end_of(text, deadlines[-1].steps[-1])
    if "### Step without points:" not in text[end:]:
        return text
    title, whole_lab, assigned = _split_opening(text[:end])
    first_round = _first_round_opening(itinerary, lab)
    have_checks = ", but each still has its check" \
        if deadlines[-1].section.through else ""
    paragraphs = [
        title, first_round, _summary(itinerary, lab), assigned.rstrip(),
        "## The end of this lab in your course",
        "Your course assigns only the steps above. The remaining steps give "
        f"no points{have_checks}. The other sections still apply, except "
        "where they describe those steps. A part's points come from those of "
        "its tests that need only the steps above."]
    if not first_round:
        paragraphs += ["This is the opening of the whole lab:",
                       textwrap.indent(whole_lab, "> ", lambda line: True)]
    paragraphs.append(_PART_POINTS.sub(r"\1", text[end:]))
    return "\n\n".join(filter(None, paragraphs))


def _split_opening(text: str) -> Tuple[str, str, str]:
    """The title, the text before the next heading, and the rest."""
    title, _, rest = text.partition("\n")
    following = _NEXT_STEP.search(rest)
    assert following is not None  # The text has a step.
    return title, rest[:following.start()].strip(), rest[following.start():]


def _summary(itinerary: Itinerary, lab: str) -> str:
    titles = literal(tasks.summary(itinerary.assigned(lab)))
    hours = itinerary.hours(*itinerary.deadlines(lab))
    return f"Your course assigns {titles}." + \
        (f" Plan **{hours}**." if hours else "")


def _first_round_opening(itinerary: Itinerary, lab: str) -> str:
    """Empty unless the course assigns all of the lab's first round."""
    if all(task.is_deferred for task in itinerary.unassigned(lab)):
        for section in _OPENINGS.read_text("utf-8").split("## "):
            name, _, opening = section.partition("\n")
            if name == lab:
                return opening.strip()
    return ""


def _end_of(text: str, step: Task) -> int:
    """The offset after a step and its milestone."""
    start = next(found.end() for found in tasks.STEP_HEADING.finditer(text)
                 if found["label"] == step.label)
    following = _NEXT_STEP.search(text, start)
    return following.start() if following else len(text)


def _questions(itinerary: Itinerary, lab: str) -> List[int]:
    return [number for deadline in itinerary.deadlines(lab)
            for number in deadline.questions]


def _with_questions(text: str, assigned: List[int]) -> str:
    """The questions keep their numbers, which the model answers use."""
    def question(found: re.Match[str]) -> str:
        if int(found[1]) in assigned:
            return found[0]
        return f"{found[1]}. (Not assigned in your course.)\n"

    return deadline_steps.QUESTIONS.sub(
        lambda section: _QUESTION.sub(question, section[0]), text)


def mark_answers(text: str, itinerary: Itinerary, lab: str) -> str:
    """answers.md with only the assigned questions."""
    assigned = _questions(itinerary, lab)
    return _ANSWER.sub(
        lambda found: found[0] if int(found[1]) in assigned else "", text)
