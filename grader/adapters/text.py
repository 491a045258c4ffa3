"""Plain text: the total, the points lost by cause, remarks, every test with its
points and why it failed, and what the compiler said."""

from __future__ import annotations

from typing import List

from conclave.course import causes, scoring

from . import common
from .common import View


def render(view: View) -> str:
    return "\n".join(lines(view)) + "\n"


def lines(view: View) -> List[str]:
    """All of it."""
    first = common._first_notes(view)
    said = [one for one in common.notes(view) if one not in first]
    short = [one for one in said if "\n" not in one]
    total = causes.total(view.result, *common.total(view))
    steps = view.result.get("adjustments", {}).get("steps", ())
    found: List[str] = []
    for paragraph in (
            str(view.result.get("trouble") or ""),
            f"Total: {total}" * bool(view.result["labs"]), *first,
            common.by_cause(view),
            "\n  ".join(["Adjustments by your instructor:", *steps]) * bool(steps),
            "\n".join(short)):
        found += [*paragraph.splitlines(), ""] * bool(paragraph)
    for lab in view.result["labs"]:
        found += [*_lab(lab, "adjustments" in view.result), ""]
    return found + [one for one in said if one not in short]


def _lab(lab: common.Result, is_adjusted: bool) -> List[str]:
    score = lab["score"] if is_adjusted else points(lab)
    found = [f"{lab['title']}: {score:g} of {most(lab):g} points"]
    for test in lab["tests"]:
        if not (causes.is_kept(test) or common.is_waiting(test)):
            found.append(f"  {test['score']:>3g}/{common.max_score(test):<3g} "
                         f"{test['name']}: {test['title']}"
                         + " (overridden)" * bool(test.get("overridden")))
            found += [f"          {line}"
                      for line in common.output(test).splitlines()]
    found += [f"  {line}" for line in common.waiting_lines(lab)]
    safety = scoring.deduction_of(lab)
    if safety.withheld:
        found.append(f"  {-safety.withheld:>3g}     {safety.line()}")
    kept = common.kept_line(lab)
    return found + [f"  {kept}"] * bool(kept)


def points(lab: common.Result) -> common.Points:
    return sum(test["score"] for test in lab["tests"]) - scoring.deduction_of(lab).withheld


def most(lab: common.Result) -> common.Points:
    return sum(common.max_score(test) for test in lab["tests"])
