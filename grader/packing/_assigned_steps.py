"""Shows in an assignment where the course's deadlines end the lab."""

from __future__ import annotations

import pathlib
import re
from typing import Dict, List, Mapping, NamedTuple, Optional, Sequence

from conclave.course import deadline_steps, tasks
from conclave.course.course_file import Assignment, CourseFile
from conclave.course.discover import Course
from conclave.course.tasks import Task

_LABS = pathlib.Path(__file__).resolve().parents[2] / "labs"
# The headings that belong to the next step, and not to the one above them.
_NEXT_STEP = re.compile(
    r"^(?:## |### (?:Step|Optional step|Limits|Lesson|Provided)\b)", re.M)
_PART_POINTS = re.compile(r"^(## .*) \([\d and]+ points?\)$", re.M)
_QUESTION = re.compile(r"^(\d+)\. .*\n(?:[ \t]+.*\n)*", re.M)
_ANSWER = re.compile(r"\n## Question (\d+)\n(?:(?!\n## )(?s:.))*")


class Work(NamedTuple):
    """What a deadline adds to the earlier deadlines of its lab."""

    section: Assignment
    steps: List[Task]
    questions: List[int]
    hours: Optional[deadline_steps.Hours]

    def __str__(self) -> str:
        if not self.steps:
            return "no new step"
        first, last = self.steps[0], self.steps[-1]
        text = f"1 step ({first.id})" if first is last else \
            f"{len(self.steps)} steps ({first.id} to {last.id})"
        return f"{text}, an estimated {self.hours}" if self.hours else text

    @property
    def question_list(self) -> str:
        return ", ".join(map(str, self.questions)) or "none"


def by_deadline(plan: CourseFile, lab: str, sections: Mapping[str, Course]
                ) -> List[Work]:
    """`sections` is from course.by_deadline()."""
    found: List[Work] = []
    for section in plan.labs[lab].in_effect:
        course = sections[section.title]
        directory = _LABS / course.lab.folder
        steps = [step for step in deadline_steps.assigned(directory, course)
                 if not any(step in work.steps for work in found)]
        questions = [
            number for number in deadline_steps.questions(directory, course)
            if not any(number in work.questions for work in found)]
        found.append(Work(section, steps, questions, deadline_steps.hours(
            directory, course, len(steps), has_reading=not found)))
    return found


def mark_assignment(text: str, works: Sequence[Work]) -> str:
    """Numbers the steps as `make learn` does, and marks each deadline's end.
    The other steps and questions stay in place, without points."""
    headings: Dict[str, str] = {}
    for work in works:
        count = len(headings) + len(work.steps)
        for position, step in enumerate(work.steps, len(headings) + 1):
            headings[step.label] = f"Step {position} of {count}"

    def heading(found: re.Match[str]) -> str:
        if found["optional"]:
            return found[0]
        start = headings.get(found["label"], "Step without points")
        return f"### {start}:{found[0].partition(':')[2]}"

    text = tasks.STEP_HEADING.sub(heading, text)
    with_steps = [work for work in works if work.steps]
    for work, following in zip(with_steps, with_steps[1:]):
        end = _end_of(text, work.steps[-1])
        text = (f"{text[:end]}## Due on {following.section.due}\n\nThe steps "
                f"above are due on {work.section.due}. The next deadline adds "
                f"{following}.\n\n{text[end:]}")
    end = _end_of(text, with_steps[-1].steps[-1])
    if "### Step without points:" in text[end:]:
        text = (f"{text[:end]}## The end of this lab in your course\n\n"
                "Your course assigns only the steps above. The remaining "
                "steps give no points, but each still has its check. The "
                "other sections still apply, except where they describe those "
                "steps. A part's points come from those of its tests that "
                "need only the steps above.\n\n"
                + _PART_POINTS.sub(r"\1", text[end:]))
        text = text.replace("\nPlan **", "\nFor the whole lab, plan **", 1)
    return _with_questions(text, _questions(works))


def _end_of(text: str, step: Task) -> int:
    """The offset after a step and its milestone."""
    start = next(found.end() for found in tasks.STEP_HEADING.finditer(text)
                 if found["label"] == step.label)
    following = _NEXT_STEP.search(text, start)
    return following.start() if following else len(text)


def _questions(works: Sequence[Work]) -> List[int]:
    return [number for work in works for number in work.questions]


def _with_questions(text: str, assigned: Sequence[int]) -> str:
    """The questions keep their numbers, which the model answers use."""
    def question(found: re.Match[str]) -> str:
        if int(found[1]) in assigned:
            return found[0]
        return f"{found[1]}. (Not assigned in your course.)\n"

    return deadline_steps.QUESTIONS.sub(
        lambda section: _QUESTION.sub(question, section[0]), text)


def mark_answers(text: str, works: Sequence[Work]) -> str:
    """answers.md with only the assigned questions."""
    assigned = _questions(works)
    return _ANSWER.sub(
        lambda found: found[0] if int(found[1]) in assigned else "", text)
