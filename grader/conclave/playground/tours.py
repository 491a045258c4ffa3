"""The narrated tours.

scripts/ has their scenarios. recordings/ has what the reference solution
shows, so that pages and figures need neither a build nor that solution.
`make docs` regenerates the recordings and the figures.

A recording's first line has the title. Each further line has a
step's line number, a caption, and the parts of the view that have changed.
From a question to its outcome, a step's last line ends with a QuestionView.

An assignment's figure shows the tour's first question, without the outcome.
"""

from __future__ import annotations

import functools
import json
import pathlib
import string
from typing import TYPE_CHECKING, Any, Iterable, NamedTuple, Sequence

from basics.atomic import replace_file

from ..common.build_directory import build_word
from ..scenarios.questions import Question, view_at

if TYPE_CHECKING:
    from ..picture.view import View
    from .recorder import Outcome
    from .runner import Runner

_HERE = pathlib.Path(__file__).resolve().parent


class Tour(NamedTuple):
    lab: str
    tasks: Sequence[int]  # those that it illustrates


# In the order of the course.
TOURS = {
    "lost-reply": Tour("rpc", [9, 10]),
    "first-election": Tour("election", [1, 2, 4]),
    "split-vote": Tour("election", [5, 6]),
    "stale-candidate": Tour("election", [3]),
    "broken-link": Tour("election", [7]),
    "replication": Tour("replication", [1, 4, 5, 6]),
    "minority": Tour("replication", [8]),
    "figure7": Tour("replication", [2, 9]),
    "figure8": Tour("replication", [7]),
    "sync": Tour("persistence", [1, 2, 4]),
    "snapshot": Tour("persistence", [8, 10, 13, 14]),
    "deposed-read": Tour("kv", [7, 8, 9]),
    "retry": Tour("kv", [10]),
    "write-back": Tour("register", [3, 4, 5]),
    "dead-coordinator": Tour("transactions", [1, 7, 9]),
    "gossip": Tour("gossip", [3, 4, 6]),
}


def text_of(name: str) -> str:
    return (_HERE / "scripts" / f"{name}.scenario").read_text(encoding="utf-8")


def recording(name: str) -> pathlib.Path:
    return _HERE / "recordings" / f"{name}.jsonl"


def _rows(path: pathlib.Path) -> list[Any]:
    with path.open(encoding="utf-8") as file:
        return list(map(json.loads, file))


def recorded(title: str, steps: Iterable[tuple[int, str, Outcome]],
             questions: Sequence[Question] = ()) -> str:
    """The recording of some steps, each with its line and its caption."""
    rows: list[Any] = [title]
    last: Any = {}
    for line, caption, outcome in steps:
        for text, view in (*outcome.film, (caption, outcome.view)):
            rows.append([line, text, {key: value for key, value in view.items()
                                      if value != last.get(key)}])
            last = view
        rows[-1] += filter(None, [view_at(questions, line)])
    return "".join(json.dumps(row, separators=(",", ":")) + "\n"
                   for row in rows)


def page_of(recording: pathlib.Path, remark: str) -> str:
    from . import document  # `make learn` rarely has to write a page.
    title, *rows = _rows(recording)
    steps: dict[int, list[tuple[str, View]]] = {}
    view: Any = {}
    questions = {}
    for line, caption, changes, *question in rows:
        questions[line] = question[0] if question else None
        view = {**view, **changes}
        steps.setdefault(line, []).append((caption, view))
    return document.html({
        "code": remark,
        "steps": [{**document.step(title, list(steps), line, pictures),
                   "question": questions[line]}
                  for line, pictures in steps.items()]})


@functools.lru_cache(maxsize=None)
def page(name: str) -> str:
    return page_of(recording(name), f"To take over: make play TOUR={name}")


def pages() -> dict[str, str]:
    """The pages of the students' package, by path."""
    return {f"docs/tours/{name}.html": page(name) for name in TOURS}


def tour_for(root: pathlib.Path,
             task: str) -> tuple[str, pathlib.Path] | None:
    """The title and the page of the tour for a task, such as "election/3b"."""
    name = {f"{tour.lab}/{number}": name for name, tour in TOURS.items()
            for number in tour.tasks}.get(task.rstrip(string.ascii_lowercase))
    if name is None:
        return None
    path = root / "docs" / "tours" / f"{name}.html"
    if not path.is_file():
        path = root / build_word() / "tours" / path.name
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, page(name))
    return _rows(recording(name))[0], path


def generated(runner: Runner, *names: str) -> dict[pathlib.Path, str]:
    """The recordings and the figures of some tours, or of all."""
    from ..scenarios.syntax import parse  # `make learn` needs no parser.
    from . import document
    files = {}
    for name in names or TOURS:
        scenario = parse(text_of(name))
        captions = scenario.captions()
        steps = dict(zip(captions, runner.run(scenario, *captions,
                                              has_films=True)))
        files[recording(name)] = recorded(
            scenario.title,
            ((line, captions[line], steps[line]) for line in steps),
            scenario.questions)
        first = scenario.questions[0]
        files[runner.root / f"docs/images/tour-{name}.svg"] = \
            document.figure(first.text, first.answers, steps[first.line].view)
    return files
