"""Writes the printable pages. Everything that comes from a student is escaped.

    RESULTS/interviews/index.html            links to the pages below
    RESULTS/interviews/questions/NAME.html   what the student sees
    RESULTS/interviews/keys/NAME.html        the same with answers, for staff
    RESULTS/interviews/questions.html, keys.html    the whole class, to print
"""

from __future__ import annotations

import html
import pathlib
import shutil
import urllib.parse
from typing import Dict, List, Mapping, Sequence

from conclave.reports.explanation import printable

from ..marks import manual
from ..reports.standing import Class
from ..results import store
from ..results.store import Graded
from ..roster.identity import label
from .questions import Question
from .search import Saved

_STYLE = pathlib.Path(__file__).with_name("sheets.css")
_MADE = ".made.json"  # student -> the digest of the submission on the sheet
_MAX_CHARACTERS = 600  # of one line
POINTS = 1 + 3 * (1 + 2)  # as the key's rubric gives them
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


def write(folder: pathlib.Path, told: Class, saved: Mapping[str, Saved],
          warnings: Sequence[str]) -> int:
    """Replaces all pages; returns the number of students with a sheet."""
    rows = [one for one in told.rows if one.student in saved and any(
        found.questions for found in saved[one.student].labs.values())]
    for kind, (title, _) in _KINDS.items():
        shutil.rmtree(folder / kind, ignore_errors=True)
        (folder / kind).mkdir()
        bodies = [_sheet(one, saved[one.student], kind) for one in rows]
        for one, body in zip(rows, bodies):
            _page(folder / kind / f"{one.student}.html",
                  f"{title}: {label(one)}", body)
        _page(folder / f"{kind}.html", title, "".join(bodies))
    _page(folder / "index.html", "Interviews", _index(rows, saved, warnings))
    store.write_json(folder / _MADE,
                     {one.student: one.meta["sha256"] for one in rows})
    manual.write_template(folder / manual.INTERVIEW_TEMPLATE,
                          f"Interview ({POINTS})", told.rows, told.comma)
    return len(rows)


def outdated(results: pathlib.Path, rows: Sequence[Graded]) -> List[str]:
    """A note if a sheet shows other code than the student's graded code."""
    made = store.read_json(results / store.INTERVIEWS / _MADE) or {}
    names = [label(one) for one in rows if one.meta["sha256"]
             and made.get(one.student, one.meta["sha256"])
             != one.meta["sha256"]]
    return [f"the interview sheets of {'; '.join(names)} show an earlier "
            f"submission; run --interviews {results}"] * bool(names)


def _e(text: str) -> str:
    return html.escape(printable(text[:_MAX_CHARACTERS].replace("\n", " "))
                       + "..." * (len(text) > _MAX_CHARACTERS))


def _page(path: pathlib.Path, title: str, body: str) -> None:
    store.write_text(path, (
        '<!DOCTYPE html>\n<html lang="en"><head><meta charset="utf-8">'
        '<meta name="viewport" content="width=device-width, initial-scale=1">'
        f"<title>{_e(title)}</title><style>\n{_STYLE.read_text()}</style>"
        f"</head><body>\n{body}</body></html>\n"))


def _index(rows: Sequence[Graded], saved: Mapping[str, Saved],
           warnings: Sequence[str]) -> str:
    lines = ['<h1>Interviews</h1><p>Print <a href="questions.html">all '
             'questions</a> and <a href="keys.html">all keys</a>. Enter the '
             f"points in {manual.INTERVIEW_TEMPLATE}.</p><ul>",
             *(f"<li>{_e(line)}</li>" for line in warnings), "</ul><table>"]
    for one in rows:
        page = f"{urllib.parse.quote(one.student)}.html"
        counts = ", ".join(f"{len(found.questions)} about {name}"
                           for name, found in saved[one.student].labs.items())
        lines.append(f"<tr><td>{_e(label(one))}</td><td>{counts}</td>"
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
        parts.append(
            f"<section><h2>{number}. {_e(one.function)} <small>{lab}, "
            f"{_e(one.file)}:{one.line}</small></h2>"
            + _code(one, kind == "keys")
            + (_answer(one.answer) if kind == "keys" else
               '<p class="ask">What can go wrong?</p>') + "</section>")
    return "\n".join(parts) + "</article>\n"


def _code(question: Question, only_change: bool) -> str:
    lines = []
    for number, code, _ in question.code:
        text = code.rstrip().expandtabs(4)
        if number == question.line:
            new = _e(question.new.expandtabs(4))
            if not question.new.strip("; \t"):
                new = text[:-len(text.lstrip())] + "<i>(removed)</i>"
            lines += [f"<del>{number:>5} &minus; {_e(text)}</del>",
                      f"<ins>{number:>5} + {new}</ins>"]
        elif text and not only_change:
            lines.append(f"<span>{number or '':>5}   {_e(text)}</span>")
    return f"<pre>{''.join(lines)}</pre>"


def _answer(answer: Dict[str, List[str]]) -> str:
    rows = [f"<tr><th>{heading}</th><td class=\"{heading.split()[0]}\">"
            + "<br>".join(map(_e, lines)) + "</td></tr>"
            for heading, lines in answer.items() if any(lines)]
    return f"<table>{''.join(rows)}</table>"
