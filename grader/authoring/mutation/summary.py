"""Compares one lab's outcomes with its explanations."""

from __future__ import annotations

import collections
import textwrap
from typing import Iterable, Mapping

from . import survivors
from .bench import (CHECK, ERROR, GRADED, HIDDEN, INVALID, SAME_CODE, SURVIVED,
                    Outcome)
from .population import Population
from .survivors import ELSEWHERE, Explanation

_VERDICTS = {
    GRADED: "lost points",
    CHECK: "failed only a step's check",
    HIDDEN: "failed only a hidden test",
    SAME_CODE: "compiled to the same code",
    INVALID: "did not compile",
    ERROR: "got no verdict",
    SURVIVED: "survived",
}


def problems(population: Population, explained: Mapping[str, Explanation],
             outcomes: Mapping[str, Outcome]) -> list[str]:
    """The lines that say what an author must do; none if nothing is wrong."""
    outdated = [f"{entry.place}: the code of {name} has changed "
                f"({entry.summary})"
                for name, entry in explained.items()
                if name not in population.mutants]
    errors: list[str] = []
    unexplained: list[str] = []
    for name, mutant in population.mutants.items():
        if name not in outcomes:
            continue
        verdict, detail = outcomes[name]
        entry = explained.get(name)
        if entry and entry.is_inherited and verdict != SURVIVED:
            entry = None
        if verdict == HIDDEN:
            detail = f"only a hidden test catches it: {detail}"
        detail = textwrap.shorten(detail, 190, placeholder=" ...")
        if verdict == ERROR:
            errors += [survivors.entry_for(mutant), f"    {detail}"]
        elif entry is None:
            if verdict in (SURVIVED, HIDDEN):
                unexplained += [survivors.entry_for(mutant), f"    {detail}"]
        elif verdict in (GRADED, CHECK) or \
                verdict == HIDDEN and entry.kind != ELSEWHERE:
            outdated.append(
                f"{entry.place}: {name} does not survive; {detail}")
    lines = []
    for heading, rows in (
            ("These got no verdict, which is a bug in the test or the grader:",
             errors),
            ("Remove or renew these explanations:", outdated),
            ("Catch these with a public test, or copy them to "
             f"{survivors.path_of(population.folder, population.through)}\n"
             f"and append CLASS: REASON ({', '.join(survivors.CLASSES)}):",
             unexplained)):
        if rows:
            lines += ["", *heading.split("\n"), *rows]
    return lines


def classes(names: Iterable[str], explained: Mapping[str, Explanation]) -> str:
    found = collections.Counter(
        explained[name].kind if name in explained
        else "without an explanation"
        for name in names)
    return ", ".join(f"{count} {kind}"
                     for kind, count in sorted(found.items()))


def counts(explained: Mapping[str, Explanation],
           outcomes: Mapping[str, Outcome]) -> list[str]:
    lines = []
    for verdict, text in _VERDICTS.items():
        names = [name for name in outcomes
                 if outcomes[name].verdict == verdict]
        if verdict in (SURVIVED, HIDDEN):
            text += f": {classes(names, explained)}"
        if names:
            lines.append(f"{len(names):6} {text}")
    return lines
