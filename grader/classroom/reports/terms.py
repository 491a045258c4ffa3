"""Two terms, or two labs' results, beside each other.

    grader/grade-class --report RESULTS --beside LAST-YEARS-RESULTS

RESULTS/terms.csv has a line for each test that either class was graded on, with
the share that passed it then and now. Files of this class that somebody of the
other had, equal but for blanks and comments, are told.
"""

from __future__ import annotations

import pathlib
import statistics
from typing import Dict, List, Sequence, Tuple

from ..common import sheet
from ..common.trouble import Trouble
from ..grading import grading
from ..marks import marks
from ..results import store, summary
from ..results.store import Graded
from . import items, similarity


def write(results: pathlib.Path, other: pathlib.Path) -> List[str]:
    """terms.csv, and a few lines for the terminal. Trouble."""
    now, then = summary.read_all(results), summary.read_all(other)
    if not then:
        raise Trouble(f"{other} has no results to compare with")
    path = results / "terms.csv"
    store.write_text(path, _table(now, then))
    said = [f"The other term had {_share(then)}; this one has {_share(now)}. "
            f"Pass rates per test: {path}"]
    return said + _copied(now, then)


def _table(now: Sequence[Graded], then: Sequence[Graded]) -> str:
    rates: Dict[str, Dict[str, items.Item]] = {
        when: {item.name: item for item in items.items(graded)}
        for when, graded in (("now", now), ("then", then))}
    text = sheet.line(["lab", "test", "title", "passed then, %",
                       "passed now, %", "difference"])
    for name in dict.fromkeys([*rates["now"], *rates["then"]]):
        both = [rates[when].get(name) for when in ("then", "now")]
        item = both[1] or both[0]
        assert item is not None
        shares = [None if one is None or not one.count
                  else round(100 * one.pass_rate, 1) for one in both]
        difference = None if None in shares else \
            round((shares[1] or 0.0) - (shares[0] or 0.0), 1)
        text += sheet.line([item.lab, name, item.title, *shares, difference])
    return text


def _share(graded: Sequence[Graded]) -> str:
    """The median of a class, as a share of its points."""
    shares = [100 * mark.earned / mark.max_score
              for mark in marks.mark_all(graded) if mark.max_score]
    return (f"{len(graded)} students with a median of "
            f"{statistics.median(shares or [0.0]):.0f} %")


def _copied(now: Sequence[Graded], then: Sequence[Graded]) -> List[str]:
    given = {similarity.digest(path.read_bytes())
             for path in grading.ROOT.glob("labs/*/*.c")}
    owners: Dict[str, List[Graded]] = {}
    for one in then:
        for code in similarity.files_of(one):
            owners.setdefault(code, []).append(one)
    rows = {one.student: one for one in now}
    found: Dict[Tuple[str, str], List[str]] = {}
    for one in now:
        for code, name in similarity.files_of(one).items():
            whose = owners.get(code, ())
            # Within a term, people hand in again what is theirs.
            if whose and code not in given and \
                    not any(_is_same(one, other) for other in whose):
                found.setdefault((one.student, whose[0].student), []).append(
                    name)
    return [f"possible plagiarism: {student} has the same "
            f"{similarity.listed(names)} as {other} in the other term"
            for (student, other), names in found.items()
            if similarity.is_telling(rows[student], names)]


def _is_same(one: Graded, other: Graded) -> bool:
    """Whether two results are one person's."""
    number = one.person.id
    return one.student == other.student or \
        bool(number) and number == other.person.id
