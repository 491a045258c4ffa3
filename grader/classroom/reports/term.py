"""One table for a whole term.

    grader/grade-class --term lab1-results=20 lab2-results=30 --drop 1 \\
        --out term.csv

Each lab counts as a share of its points, by its weight; each student's worst
ones can be dropped. Who handed in nothing has 0 there. People are the same if
an id or an address is, or else the name, where nobody else of a lab has it.
"""

from __future__ import annotations

import pathlib
from collections import Counter
from dataclasses import dataclass, field
from typing import Dict, List, Optional, Sequence, Set, Tuple

from ..common import sheet
from ..common.times import plain
from ..common.trouble import Trouble
from ..intake.platforms import lasting, numbers_itself
from ..marks.marks import Mark
from ..results import store
from ..results.store import Graded
from ..roster import matching
from . import closing


@dataclass
class _Row:
    """Somebody's term."""

    name: str
    ids: List[str]
    shares: Dict[int, float] = field(default_factory=dict)  # lab -> per cent


def write(words: Sequence[str], drop: int, out: pathlib.Path) -> List[str]:
    """The table; what there is to say. Trouble."""
    labs = [_lab(word) for word in words]
    if drop >= len(labs):
        raise Trouble(f"--drop {drop} leaves none of {len(labs)} labs")
    if out.is_dir() or out.suffix.lower() != ".csv":
        raise Trouble(f"{out}: --out is the table to be written, such as "
                      "term.csv")
    rows: List[_Row] = []
    by_key: Dict[str, _Row] = {}
    for at, (results, _) in enumerate(labs):
        told = closing.read(results)
        names = Counter(_name(one) for one in told.graded)
        for one in told.graded:
            _enter(at, one, told.mark_of(one.student), rows, by_key,
                   names[_name(one)] == 1)
    rows.sort(key=lambda row: plain(row.name))
    weights = [weight for _, weight in labs]
    table: List[List[object]] = [[
        "name", "id", *(results.name for results, _ in labs), "dropped",
        "total, %"], ["weight", "", *weights, "", ""]]
    for row in rows:
        shares = [row.shares.get(at, 0.0) for at in range(len(labs))]
        dropped = _dropped(shares, weights, drop)
        table.append([row.name, " ".join(row.ids), *shares, ", ".join(
            labs[at][0].name for at in dropped), _total(shares, weights,
                                                        dropped)])
    store.write_text(out, sheet.table(table, matching.comma(labs[0][0])))
    return [f"{len(rows)} students in {len(labs)} labs: {out}"]


def _lab(word: str) -> Tuple[pathlib.Path, float]:
    """A folder of results and its weight: "lab1-results=20"."""
    name, sign, text = word.rpartition("=")
    if not sign or (pathlib.Path(word) / store.STUDENTS).is_dir():
        name, text = word, "1"
    try:
        weight = float(text.rstrip("% "))
    except ValueError:
        weight = -1.0
    if not 0 < weight < 1e6:
        raise Trouble(f"{word}: the weight is a number above 0, such as "
                      f"{name}=20")
    folder = pathlib.Path(name)
    if not (folder / store.STUDENTS).is_dir():
        raise Trouble(f"{name} holds no results: there is no folder "
                      f"{store.STUDENTS}/ in it")
    return folder.resolve(), weight


def _name(one: Graded) -> str:
    """What somebody is called, whatever the order of the words."""
    name = str(one.meta.get("name") or lasting(
        one.student, str(one.meta.get("submission", ""))))
    return " ".join(sorted(plain(name).replace(",", " ").replace("_", " ")
                           .split()))


def _enter(at: int, one: Graded, mark: Mark, rows: List[_Row],
           by_key: Dict[str, _Row], is_alone: bool) -> None:
    """Puts a mark into its owner's row."""
    ids = [str(each) for each in one.meta.get("ids", ())]
    if one.meta.get("id") and not numbers_itself(
            str(one.meta.get("submission", ""))) \
            and not one.meta.get("absent"):
        ids.append(str(one.meta["id"]))
    keys = [f"id {each.lower()}" for each in ids]
    name = [f"name {_name(one)}"] * is_alone
    row: Optional[_Row] = next(
        (by_key[key] for key in keys + name if key in by_key
         and at not in by_key[key].shares), None)
    if row is None:
        row = _Row(str(one.meta.get("name") or one.student), [])
        rows.append(row)
    known: Set[str] = set(row.ids)
    row.ids += [each for each in dict.fromkeys(ids) if each not in known]
    for key in keys + name:
        by_key.setdefault(key, row)
    row.shares[at] = round(100 * mark.final / mark.max_score, 2) \
        if mark.max_score else 0.0


def _dropped(shares: Sequence[float], weights: Sequence[float], drop: int
             ) -> List[int]:
    """Those without which the total is best: one after the other."""
    dropped: List[int] = []
    for _ in range(drop):
        dropped.append(max(
            (at for at in range(len(shares)) if at not in dropped),
            key=lambda at: (_total(shares, weights, [*dropped, at]), at)))
    return sorted(dropped)


def _total(shares: Sequence[float], weights: Sequence[float],
           dropped: Sequence[int]) -> float:
    counted = [at for at in range(len(shares)) if at not in dropped]
    return round(sum(shares[at] * weights[at] for at in counted)
                 / sum(weights[at] for at in counted), 2)
