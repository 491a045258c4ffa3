"""The playground's HTML, and the data of one step (`Step` in page/api.js)."""

from __future__ import annotations

import pathlib
import re
import textwrap
from typing import Any, Dict, List

from ..reports.bundle import bundle
from ..reports.timeline import embed
from ..scenarios.syntax import LABS, Scenario
from . import picture
from .view import View

_PAGE = pathlib.Path(__file__).resolve().parent / "page"


def _part(name: str) -> str:
    return (_PAGE / name).read_text(encoding="utf-8")


def html(data: Dict[str, Any]) -> str:
    """`data` is a `Setup` of page/api.js."""
    parts = {"STYLE": _part("picture.css") + _part("play.css"),
             "SCRIPT": bundle(_PAGE / "main.js"), "DATA": embed(data)}
    return re.sub(r"@(STYLE|SCRIPT|DATA)@", lambda found: parts[found[1]],
                  _part("play.html"))


def captions(scenario: Scenario) -> Dict[int, str]:
    """The narration, by line."""
    return {move.line: move.args[0] for move in scenario.moves
            if move.verb == "say"}


def positions(scenario: Scenario) -> List[int]:
    """The lines after which the user can stop; 0 is the start."""
    return [0, *(move.line for move in scenario.moves
                 if move.verb != "ending")]


def stops(scenario: Scenario) -> List[int]:
    """Where Back and Next lead: each caption, and each move after the last."""
    said = list(captions(scenario))
    last = max(said, default=-1)
    return said + [line for line in positions(scenario) if line > last]


def _has_logs(scenario: Scenario) -> bool:
    return scenario.lab != LABS[0] or bool(scenario.logs)


def step(scenario: Scenario, line: int, view: View) -> Dict[str, Any]:
    return {**view, "picture": picture.draw(view, _has_logs(scenario)),
            "line": line, "stops": stops(scenario), "title": scenario.title,
            "caption": captions(scenario).get(line, "")}


def figure(scenario: Scenario, line: int, view: View) -> str:
    """An SVG file of a narrated step."""
    has_logs = _has_logs(scenario)
    caption = textwrap.wrap(captions(scenario)[line], 100 if has_logs else 60)
    return picture.draw(view, has_logs, caption, _part("picture.css"))
