"""Plain text, for whoever reads it: what there is to say of the whole, every test
with its points and why those that failed did, and what the compiler said."""

from __future__ import annotations

from typing import List

from . import common
from .common import View


def render(view: View) -> str:
    return "\n".join(lines(view)) + "\n"


def lines(view: View) -> List[str]:
    """All of it."""
    found: List[str] = []
    if view.result.get("trouble"):
        found += [str(view.result["trouble"]), ""]
    said = common.notes(view)
    short = [one for one in said if "\n" not in one]
    found += short + [""] * bool(short)
    for lab in view.result["labs"]:
        found.append(f"{lab['title']}: {points(lab)} of {most(lab)} points")
        for test in lab["tests"]:
            found.append(f"  {test['score']:>3}/{common.max_score(test):<3} "
                         f"{test['name']}: {test['title']}")
            found += [f"          {line}"
                      for line in common.output(test).splitlines()]
        found.append("")
    return found + [one for one in said if one not in short]


def points(lab: common.Result) -> int:
    return sum(int(test["score"]) for test in lab["tests"])


def most(lab: common.Result) -> int:
    return sum(common.max_score(test) for test in lab["tests"])
