"""Shows in an assignment where the course's deadlines end the lab."""

from __future__ import annotations

import pathlib
import re
import textwrap

from conclave.course import deadline_steps, tasks
from conclave.course.markdown import masked, unmasked
from conclave.course.itinerary import Deadline, Itinerary
from conclave.course.tasks import Task

from . import overview, second_page
from .second_page import Pages
from .assignments import literal

# What the first round of each lab builds, under a heading with the lab's name.
_OPENINGS = pathlib.Path(__file__).with_name("openings.md")
# The headings that belong to the next step, and not to the one above them.
_NEXT_STEP = re.compile(
    r"^(?:## |### (?:Step|Optional step|Limits|Lesson|Provided)\b)", re.M)
_PART = re.compile(r"^## Parts? \w(?:(?:, | and )\w)*\b", re.M)
_PART_POINTS = re.compile(r"^(## .*) \([\d and]+ points?\)$", re.M)
_QUESTION = re.compile(r"^(\d+)\. (.*\n)((?:\n*[ \t]+.*\n)*)\n*", re.M)
_ANSWER = re.compile(r"\n## Question (\d+)\n(?:(?!\n## )(?s:.))*")


def work(itinerary: Itinerary, deadline: Deadline) -> str:
    """What a deadline adds to the earlier deadlines of its lab."""
    if not deadline.steps:
        return "no new step"
    first, last = deadline.steps[0], deadline.steps[-1]
    text = f"1 step ({first.name})" if first is last else \
        f"{len(deadline.steps)} steps ({first.name} to {last.name})"
    hours = itinerary.hours(deadline)
    return f"{text}, an estimated {hours}" if hours else text


def is_divided(itinerary: Itinerary, lab: str) -> bool:
    """Whether a lab's assignment must say which of its steps are due when."""
    sections = itinerary.plan.sections_of(lab)
    return bool(sections and itinerary.assigned(lab)) and (
        len(sections) > 1 or bool(sections[0].through)
        or itinerary.assigned(lab)
        != deadline_steps.required(itinerary.directory(lab)))


def with_runnable_checks(text: str, itinerary: Itinerary, lab: str) -> str:
    """If the course removes all of a step's tests, the step's check runs
    without the course file."""
    directory = itinerary.directory(lab)
    for task in tasks.of_lab(directory):
        if not itinerary.tests_of(task):
            for word in tasks.spellings(directory, task):
                command = f"grader/grade {lab}/{word}`"
                text = text.replace(f"Check: `{command}",
                                    f"Check: `CONCLAVE_COURSE= {command}")
    return text


def mark_assignment(text: str, itinerary: Itinerary, lab: str) -> Pages:
    """Numbers the steps as `make learn` does, and marks each deadline's end.
    What follows the last assigned step moves to a second page. An unassigned
    step before that one stays, because later steps build on it."""
    deadlines = [deadline for deadline in itinerary.deadlines(lab)
                 if deadline.steps]
    headings: dict[str, str] = {}
    for deadline in deadlines:
        count = len(headings) + len(deadline.steps)
        for position, step in enumerate(deadline.steps, len(headings) + 1):
            headings[step.word] = f"Step {position} of {count}"

    def heading(found: re.Match[str]) -> str:
        if found["optional"] and found["label"] not in headings:
            return found[0]
        start = headings.get(found["label"], "Step without points")
        return f"### {start}:{found[0].partition(':')[2]}"

    text = tasks.HEADING.sub(heading, masked(text))
    text, questions = _split_questions(text, _questions(itinerary, lab))
    for deadline, following in zip(deadlines, deadlines[1:]):
        end = _end_of(text, deadline.steps[-1])
        above, below = (overview.date(itinerary.plan, due.section)
                        for due in (deadline, following))
        text = (f"{text[:end]}## Due on {below}\n\nThe steps above are due "
                f"earlier, on {above}.\n\n{text[end:]}")
    end = _end_of(text, deadlines[-1].steps[-1])
    if "### Step without points:" not in text[end:]:
        return Pages(unmasked(text))
    first, second = _two_pages(text, end, questions, itinerary, lab)
    return Pages(unmasked(first), unmasked(second))


def _two_pages(text: str, end: int, questions: str, itinerary: Itinerary,
               lab: str) -> Pages:
    """`end` is the offset after the last assigned step."""
    title, whole_lab, assigned = _split_opening(text[:end])
    general, steps = second_page.split_steps(text[end:])
    moved = [step["label"] for step in tasks.HEADING.finditer(steps)]
    for task in tasks.of_lab(itinerary.directory(lab)):
        if task.word in moved:
            moved += tasks.spellings(itinerary.directory(lab), task)
    first, declared = second_page.split_declared(_joined(
        assigned, general, "## Beyond your course",
        f"[A second page]({tasks.SECOND_PAGE}) has the steps that your course "
        "does not assign."), moved)
    steps = _with_part_heading(steps, assigned)
    exception = ", unless they say so" if itinerary.optional_points(lab) \
        else ""
    return second_page.with_links(Pages(
        _joined(title, _first_round_opening(itinerary, lab)
                or _summary(itinerary, lab), first),
        _joined(f"{title} (unassigned steps)",
                "This page continues the [assignment](README.md). You can do "
                f"and check its steps, but they give no points{exception}. "
                "The opening below describes the whole lab.", whole_lab,
                declared, _PART_POINTS.sub(r"\1", steps), questions)))


def _with_part_heading(steps: str, above: str) -> str:
    """Repeats the heading of the part in which the first page ends. The steps
    would otherwise belong to that page's last part, which has none."""
    parts = _PART.findall(above)
    if _PART.match(steps):
        return steps
    heading = f"{parts[-1]}, continued" if parts else "## The next steps"
    if steps.startswith("## "):
        return f"{heading}: {steps.removeprefix('## ')}" if parts else steps
    return f"{heading}\n\n{steps}"


def _joined(*paragraphs: str) -> str:
    return "\n\n".join(text.strip() for text in paragraphs if text) + "\n"


def _split_opening(text: str) -> tuple[str, str, str]:
    """The title, the text before the next heading, and the rest."""
    title, _, rest = text.partition("\n")
    following = _NEXT_STEP.search(rest)
    assert following is not None  # The text has a step.
    return title, rest[:following.start()].strip(), rest[following.start():]


def _summary(itinerary: Itinerary, lab: str) -> str:
    titles = literal(tasks.summary(itinerary.assigned(lab)))
    return f"Your course assigns {titles}."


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
    start = next(found.end() for found in tasks.HEADING.finditer(text)
                 if found["label"] == step.word)
    following = _NEXT_STEP.search(text, start)
    return following.start() if following else len(text)


def _questions(itinerary: Itinerary, lab: str) -> list[int]:
    return [number for deadline in itinerary.deadlines(lab)
            for number in deadline.questions]


def _split_questions(text: str, assigned: list[int]) -> Pages:
    """The questions keep their numbers, which the model answers use. They
    become paragraphs, because Markdown would renumber a list with gaps."""
    section = deadline_steps.QUESTIONS.search(text)
    others = [_paragraph(question)
              for question in _QUESTION.finditer(section[0] if section else "")
              if int(question[1]) not in assigned]
    if not (section and others):
        return Pages(text)
    kept = _QUESTION.sub(
        lambda found: _paragraph(found) if int(found[1]) in assigned else "",
        section[0])
    if not assigned:
        kept = "## Questions\n\nYour course assigns no written question here."
    return Pages(_joined(text[:section.start()], kept, text[section.end():]),
                 _joined("## More questions", *others))


def _paragraph(question: re.Match[str]) -> str:
    number, first_line, rest = question.groups()
    return f"**Question {number}.** {first_line}{textwrap.dedent(rest)}\n"


def mark_answers(text: str, itinerary: Itinerary, lab: str) -> str:
    """answers.md with only the assigned questions."""
    assigned = _questions(itinerary, lab)
    return unmasked(_ANSWER.sub(
        lambda old: old[0] if int(old[1]) in assigned else "", masked(text)))
