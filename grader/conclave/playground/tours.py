"""The narrated tours.

scripts/ has their scenarios. recordings/ has the reference solution's view at
each caption, so that pages and figures need neither a build nor that solution.
`make docs` regenerates the recordings and the figures.
"""

from __future__ import annotations

import json
import pathlib
from typing import TYPE_CHECKING, Dict, Optional, Tuple

from ..course.results import replace_file
from ..scenarios import syntax
from ..submissions.build import build_word
from . import document

if TYPE_CHECKING:
    from .runner import Runner

_HERE = pathlib.Path(__file__).resolve().parent
# In the order of the course, with the tasks that each one illustrates.
TOURS = {
    "first-election": ("election/1", "election/2", "election/4"),
    "split-vote": ("election/5", "election/6"),
    "stale-candidate": ("election/3",),
    "replication": ("replication/1", "replication/4", "replication/5",
                    "replication/6"),
    "minority": ("replication/8",),
    "figure7": ("replication/2", "replication/9"),
    "figure8": ("replication/7",),
    "snapshot": ("persistence/8", "persistence/10", "persistence/13",
                 "persistence/14"),
}
# The step, counted from 1, that an assignment shows.
_FIGURES = {"first-election": 3, "stale-candidate": 3, "replication": 4,
            "figure8": 5, "snapshot": 5}


def text_of(name: str) -> str:
    return syntax.read(_HERE / "scripts" / (name + syntax.SUFFIX))


def _recording(name: str) -> pathlib.Path:
    return _HERE / "recordings" / f"{name}.jsonl"


def page(name: str) -> str:
    scenario = syntax.parse(text_of(name))
    views = _recording(name).read_text(encoding="utf-8").splitlines()
    return document.html({
        "code": f"A recording. To take over, run: make play TOUR={name}",
        "steps": [document.step(scenario, line, json.loads(view))
                  for line, view in zip(document.stops(scenario), views)]})


def pages() -> Dict[str, str]:
    """The pages of the students' package, by path."""
    return {f"docs/tours/{name}.html": page(name) for name in TOURS}


def tour_for(root: pathlib.Path,
             task: str) -> Optional[Tuple[str, pathlib.Path]]:
    """The title and the page of the tour for a task, such as "election/3"."""
    name = next((name for name in TOURS if task in TOURS[name]), None)
    if name is None:
        return None
    path = root / "docs" / "tours" / f"{name}.html"
    if not path.is_file():
        path = root / build_word() / "tours" / path.name
        path.parent.mkdir(parents=True, exist_ok=True)
        replace_file(path, page(name))
    return syntax.parse(text_of(name)).title, path


def generated(runner: Runner) -> Dict[pathlib.Path, str]:
    """The recordings and the figures, as they should be."""
    files = {}
    for name in TOURS:
        scenario = syntax.parse(text_of(name))
        stops = document.stops(scenario)
        views = [one.view for one in runner.run(scenario, *stops)]
        files[_recording(name)] = "".join(
            json.dumps(view, separators=(",", ":")) + "\n" for view in views)
        if name in _FIGURES:
            at = _FIGURES[name] - 1
            files[runner.root / f"docs/images/tour-{name}.svg"] = \
                document.figure(scenario, stops[at], views[at])
    return files
