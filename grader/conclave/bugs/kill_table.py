"""The kill table: which seeded bug was caught by which test, and how soon.

On the terminal a line a bug as it ends; all of them stand in kill-table.md in
the build folder, with the command that made the table.
"""

from __future__ import annotations

import pathlib
import statistics
from typing import TYPE_CHECKING, List, Sequence

from ..course.results import TestResult, replace_file
from .planted import CAUGHT

if TYPE_CHECKING:
    from ..engine.trial import Trial
    from .planted import Catch, Planted

_widths = [12, 12]  # of the bug's name and its test, on the terminal


def expect(bugs: Sequence[Planted]) -> None:
    """These will end: makes room for their names."""
    _widths[0] = max((len(bug.name) for bug in bugs), default=0)
    _widths[1] = max((len(name) for bug in bugs for name in bug.caught_by[:1]),
                     default=0)


def verdict(catch: Catch) -> str:
    """Caught, missed, or how often."""
    if catch.troubles:
        return "no verdict"
    if catch.runs == 1:
        return "caught" if catch.always else "MISSED"
    return f"{catch.caught} of {catch.runs}"


def line(catch: Catch) -> str:
    """One bug, for the terminal."""
    bug = catch.bug
    text = (f"{verdict(catch):<10}  {bug.number:>4}  {bug.name:<{_widths[0]}}"
            f"  {bug.caught_by[0]:<{_widths[1]}}")
    if catch.cost is not None:
        text += f"  costs {catch.cost:3}"
    if catch.caught:
        text += (f"  {'+'.join(catch.worlds()):<4}  {catch.seconds():6.2f} s  "
                 f"{'; '.join(catch.rules())}")
    elif catch.troubles:
        text += f"  {catch.troubles[0]}"
    return text.rstrip()


def summary(catches: Sequence[Catch]) -> str:
    """How many were caught, and how soon."""
    seconds = [catch.seconds() for catch in catches if catch.caught]
    text = (f"{sum(catch.always for catch in catches)} of {len(catches)} "
            "bugs are caught by the test that must catch them")
    runs = max((catch.runs for catch in catches), default=0)
    if runs > 1:
        text += f", each from {runs} first seeds"
    if seconds:
        text += (f"; seconds until caught: median "
                 f"{statistics.median(seconds):.2f}, worst {max(seconds):.2f}")
    return text + "."


def closing(catches: Sequence[Catch], chosen: Sequence[Planted]) -> List[str]:
    """The last lines on the terminal."""
    lines = [""]
    for catch in catches:
        if not catch.always and not catch.troubles:
            lines.append(f"missed: {catch.bug.name}: {catch.bug.what}")
        for name, (count, runs) in catch.others().items():
            if count < runs:
                lines.append(f"{catch.bug.name}: {name}, named second, caught "
                             f"it {count} of {runs} times")
    lines += [f"left out: {bug.name}: {bug.left_out}" for bug in chosen
              if not bug.changes]
    return lines + [summary(catches)]


def write(folder: pathlib.Path, command: str, catches: Sequence[Catch],
          known: Sequence[Planted]) -> None:
    """Makes kill-table.md in a folder."""
    left_out = [bug for bug in known if not bug.changes]
    lines = [
        "# Kill table", "",
        "Each seeded bug of `solution/bugs/`, planted in the reference, and "
        "the test that must",
        f"catch it. Made by `{command}`.", "",
        summary(catches), "",
        "| bug | name | breaks | must be caught by | caught | by rule | costs "
        "| world | seeds | seconds |",
        "|---:|---|---|---|---|---|---:|---|---:|---:|"]
    lines += [_row(catch) for catch in catches]
    lines += ["", "`bug` is the number in the list of known mistakes, `ours` "
              "one that was added to it.", "`costs` are the points of its lab "
              "that it loses, with tests that are not run since they",
              "need one that fails. A bug in a stage below its lab costs them "
              "on those stages;", "where the lab is graded on the reference's "
              "too, only tests of `own_stages` cost points.",
              "`seeds` and `seconds` are those that the test took until it "
              "failed: of the seeds the most,",
              "of the seconds the median over the first seeds.", ""]
    also = [row for row in map(_also, catches) if row]
    if also:
        lines += ["## Other tests that catch it", "", *also, ""]
    if left_out:
        lines += ["## Left out", ""]
        lines += [f"- {bug.number}, {bug.what} {bug.left_out}"
                  for bug in left_out] + [""]
    replace_file(folder / "kill-table.md", "\n".join(lines))


def _row(catch: Catch) -> str:
    bug = catch.bug
    cells = [bug.number, bug.name, bug.breaks,
             f"`{bug.caught_by[0]}`", verdict(catch),
             "; ".join(catch.rules()).replace("|", "\\|"),
             "-" if catch.cost is None else str(catch.cost)]
    cells += ["+".join(catch.worlds()), str(catch.seeds()),
              f"{catch.seconds():.2f}"] if catch.caught else ["-"] * 3
    return "| " + " | ".join(cells) + " |"


def _also(catch: Catch) -> str:
    others = [f"`{name}` ({count} of {runs})"
              for name, (count, runs) in catch.others().items()]
    return f"- {catch.bug.name}: {', '.join(others)}" if others else ""


def cost(trials: Sequence[Trial], results: Sequence[TestResult]) -> int:
    """The points that a student would lose: of the tests that fail, and of
    those that are not run since they need one that does."""
    lost = {one.name for one in results if one.status in CAUGHT}
    for trial in trials:  # what is needed comes first
        lab = trial.name.split("/")[0]
        if any(f"{lab}/{name}" in lost for name in trial.spec.needs):
            lost.add(trial.name)
    return sum(trial.spec.points for trial in trials if trial.name in lost)
