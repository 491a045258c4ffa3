"""Writes the printable pages. Everything that comes from a student is escaped.

    RESULTS/interviews/index.html            links to the pages below
    RESULTS/interviews/questions/NAME.html   what the student sees
    RESULTS/interviews/keys/NAME.html        the same with answers, for staff
    RESULTS/interviews/questions.html, keys.html    the whole class, to print
    RESULTS/interviews/quiz.html, quiz-keys.html    a written quiz of the same
"""

from __future__ import annotations

import html
import itertools
import pathlib
import shutil
import urllib.parse
from typing import TYPE_CHECKING, Mapping, Sequence

from conclave.reports.explanation import printable

from ..marks import manual
from ..reports.standing import Class
from ..results import store
from ..results.store import Graded
from ..roster.identity import label

if TYPE_CHECKING:  # Every report loads this module, and needs no search.
    from .questions import Question
    from .search import Saved

_STYLE = pathlib.Path(__file__).with_name("sheets.css")
_MADE = ".made.json"  # student -> the digest of the submission on the sheet
_MAX_CHARACTERS = 600  # of one line
POINTS = 1 + 3 * (1 + 2)  # as the key's rubric gives them
ANSWER, EVENTS = "answer", "answer (2 points)"  # headings in a key
_KINDS = {
    "questions": ("Interview", "Each question shows your own code, without "
                  "its comments, and changes one line from "
                  "<del>&minus;</del> to <ins>+</ins>. What can go wrong "
                  "now? Describe a sequence of events in which the changed "
                  "code misbehaves."),
    "keys": ("Interview key (staff only)", "Give 1 point for explaining a "
             "function of the student's choice. Then ask three questions, and "
             "give each 1 point for what the line is for and 2 for events "
             f"that go wrong without it: {POINTS} points in all. Accept any "
             "correct scenario.")}

_QUIZ_QUESTIONS = 3
_QUIZ_CONTEXT = 5  # lines of code before the change, and after it
_QUIZ = (f"You have 15 minutes; the quiz has {POINTS} points. Each question "
         "shows your own code, without its comments, and with a bug in the "
         "line that is marked <ins>!</ins>. An event is a timeout, a "
         "client's request, a message that arrives, a crash or a restart. "
         "Messages and disk writes may be delayed for any time.")
_QUIZ_KEY = ("Give 1 point for a true description of the first function. "
             "Students see only the line marked <ins>+</ins>. Give each "
             "question 1 point for a repair that serves the line's purpose, "
             "and 2 for events that go wrong without the repair, or 1 if a "
             "needed event is missing. Accept any correct repair or scenario.")


def write(folder: pathlib.Path, told: Class, saved: Mapping[str, Saved],
          warnings: Sequence[str]) -> int:
    """Replaces all pages; returns the number of students with a sheet."""
    rows = [one for one in told.rows if one.student in saved and any(
        found.questions for found in saved[one.student].labs.values())]
    for kind, (title, _) in _KINDS.items():
        shutil.rmtree(folder / kind, ignore_errors=True)
        bodies = [_sheet(one, saved[one.student], kind) for one in rows]
        for one, body in zip(rows, bodies):
            _page(folder / kind / f"{one.student}.html",
                  f"{title}: {label(one)}", body)
        _page(folder / f"{kind}.html", title, "".join(bodies))
    for name, is_key in ("quiz", False), ("quiz-keys", True):
        _page(folder / f"{name}.html", "Quiz" + (" keys" if is_key else ""),
              "".join(_quiz(one, saved[one.student], is_key) for one in rows))
    _page(folder / "index.html", "Interviews", _index(rows, saved, warnings))
    store.write_json(folder / _MADE,
                     {one.student: one.grading.sha256 for one in rows})
    manual.write_template(folder / manual.INTERVIEW_TEMPLATE,
                          f"Interview ({POINTS}) [personal]", told.rows,
                          told.comma)
    return len(rows)


def outdated(results: pathlib.Path, rows: Sequence[Graded]) -> list[str]:
    """A note if a sheet shows other code than the student's graded code."""
    made = store.read_json(results / store.INTERVIEWS / _MADE) or {}
    names = [label(one) for one in rows if one.grading.sha256
             and made.get(one.student, one.grading.sha256)
             != one.grading.sha256]
    return [f"the interview sheets of {'; '.join(names)} show an earlier "
            f"submission; run --interviews {results}"] if names else []


def _e(text: str) -> str:
    return html.escape(printable(text[:_MAX_CHARACTERS].replace("\n", " "))
                       + ("..." if len(text) > _MAX_CHARACTERS else ""))


def _page(path: pathlib.Path, title: str, body: str) -> None:
    store.write_text(path, (
        '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        f"<title>{_e(title)}</title><style>\n{_STYLE.read_text()}</style>"
        f"</head><body>\n{body}</body></html>\n"))


def _index(rows: Sequence[Graded], saved: Mapping[str, Saved],
           warnings: Sequence[str]) -> str:
    lines = ['<h1>Interviews</h1><p>Print <a href="questions.html">all '
             'questions</a> and <a href="keys.html">all keys</a>, or a '
             'written <a href="quiz.html">quiz</a> for the whole class '
             'and <a href="quiz-keys.html">its keys</a>. Enter the '
             f"points in {manual.INTERVIEW_TEMPLATE}.</p><ul>",
             *(f"<li>{_e(line)}</li>" for line in warnings), "</ul><table>"]
    for one in rows:
        page = f"{urllib.parse.quote(one.student)}.html"
        counts = ", ".join(f"{len(found.questions)} about {name}"
                           for name, found in saved[one.student].labs.items())
        topics = ", ".join(question.rule for _, question
                           in _quiz_questions(saved[one.student]))
        lines.append(f"<tr><td>{_e(label(one))}</td><td>{counts}</td>"
                     f"<td>quiz: {_e(topics)}</td>"
                     f'<td><a href="questions/{page}">questions</a></td>'
                     f'<td><a href="keys/{page}">key</a></td></tr>')
    return "\n".join(lines) + "</table>\n"


def _sheet(row: Graded, saved: Saved, kind: str) -> str:
    title, about = _KINDS[kind]
    head = f'<article class="{kind}"><h1>{title}: {_e(label(row))}</h1>'
    parts = [f"{head}<p>{about}</p>"]
    questions = [(lab, one) for lab, found in saved.labs.items()
                 for one in found.questions]
    for number, (lab, one) in enumerate(questions, 1):
        if kind == "keys" and number > 1 and lab != questions[number - 2][0]:
            parts.append(f"</article>{head}")  # a page per lab
        body = _key(one) if kind == "keys" else (
            _code(one, len(one.code))
            + f'<p class="ask">{_e(one.task or "What can go wrong?")}</p>')
        parts.append(_section(row, number, lab, one, body))
    return "\n".join(parts) + "</article>\n"


def _quiz_questions(saved: Saved) -> list[tuple[str, Question]]:
    """The questions with a witness come first, from each lab in turn."""
    return sorted((one for turn in itertools.zip_longest(*(
        [(lab, question) for question in found.questions]
        for lab, found in saved.labs.items())) for one in turn if one),
        key=lambda one: not one[1].task)[:_QUIZ_QUESTIONS]


def _quiz(row: Graded, saved: Saved, is_key: bool) -> str:
    questions = _quiz_questions(saved)
    parts = [f'<article class="{"keys" if is_key else "quiz"}"><h1>Quiz'
             f'{" key (staff only)" if is_key else ""}: {_e(label(row))}</h1>'
             f"<p>{_QUIZ_KEY if is_key else _QUIZ}</p>"]
    for number, (lab, one) in enumerate(questions, 1):
        task = one.task or "List events in which this code misbehaves."
        asks = (([f"What does {one.function} do? (1 point)"]
                 if number == 1 else [])
                + ["Repair the marked line. (1 point)",
                   f"Now assume that it is not repaired. {task} (2 points)"])
        hidden = [other for other_lab, other in questions
                  if (other_lab, other.file) == (lab, one.file)]
        body = _key(one) if is_key else (
            _code(one, _QUIZ_CONTEXT, hidden)
            + "".join(f'<p class="write">{_e(ask)}</p>' for ask in asks))
        parts.append(_section(row, number, lab, one, body))
    return "\n".join(parts) + "</article>\n"


def _section(row: Graded, number: int, lab: str, question: Question,
             body: str) -> str:
    """A printed page can start with any section, so each has the name."""
    return (f'<section><h2><small class="name">{_e(label(row))}</small>'
            f"{number}. {_e(question.function)} <small>{lab}, "
            f"{_e(question.file)}:{question.line}</small></h2>"
            f"{body}</section>")


def _key(question: Question) -> str:
    return _code(question, 0) + _answer(
        {"question": [question.task], **question.answer})


def _code(question: Question, context: int, hidden: Sequence[Question] = ()
          ) -> str:
    """The change, with up to `context` lines on each side. The original lines
    of the `hidden` questions are left out, because they are the answers."""
    rows = [(number, code.rstrip().expandtabs(4))
            for number, code, _ in question.code if code.strip()]
    changed = [at for at, (number, _) in enumerate(rows)
               if question.replaces(number)]
    sign = "!" if hidden else "+"
    lines = []
    for at, (number, text) in enumerate(rows):
        if at in changed:
            if not hidden:
                lines.append(f"<del>{number:>5} &minus; {_e(text)}</del>")
        elif changed[0] - context <= at <= changed[-1] + context:
            if any(other.replaces(number) for other in hidden):
                text = "(see another question)"
            lines.append(f"<span>{number or '':>5}   {_e(text)}</span>")
        if at == changed[-1]:
            new = list(map(_e, question.new.expandtabs(4).split("\n")))
            if not question.new.strip("; \t"):
                new = [text[:-len(text.lstrip())] + (
                    "<i>(missing)</i>" if hidden else "<i>(removed)</i>")]
            lines += [f"<ins>{question.line:>5} {sign} {one}</ins>"
                      for one in new]
    return f"<pre>{''.join(lines)}</pre>"


def _answer(answer: dict[str, list[str]]) -> str:
    rows = [f"<tr><th>{heading}</th><td"
            + (' class="answer">' if heading in (ANSWER, EVENTS) else ">")
            + "<br>".join(map(_e, lines)) + "</td></tr>"
            for heading, lines in answer.items() if any(lines)]
    return f"<table>{''.join(rows)}</table>"
