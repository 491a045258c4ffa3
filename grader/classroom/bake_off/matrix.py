"""What a bake-off comes to: the matrix and its quarrels in a terminal, as
JSON, and as a page for the lecture hall."""

from __future__ import annotations

import json
import pathlib
import re
import textwrap
from dataclasses import asdict, dataclass, field
from typing import Mapping, Sequence

from basics import privacy
from conclave.course.results import replace_file

from ..reports.page import _e
from .blame import BROKEN, OPEN, PASSES, UNTRIED, Blame, cell, pair_of
from .meet import Meeting, Pair
from .quarrels import MOST_TOLD, Quarrel

PAGE, DATA = "index.html", "matrix.json"
_MOST_NAME = 16    # characters of a name beside the matrix
_FRAME = pathlib.Path(__file__).resolve().parent / "page.html"
_LEGEND = {PASSES: "all seeds passed", BROKEN: "one author is at fault",
           OPEN: "failed, but neither author is known to be at fault",
           UNTRIED: "not run: one author's nodes loop forever"}
_KINDS = {PASSES: "good", BROKEN: "bad", OPEN: "open", UNTRIED: "none"}


@dataclass
class Matrix:
    """All of it."""

    lab: str
    about: str                  # "every pair meets in 20 seeds"
    names: list[str]            # who takes part, the reference last
    cells: list[str]            # a line of characters for each of them
    blamed: list[list[list[str]]]  # for each cell, whose fault it is
    left_out: dict[str, str]    # who does not take part, and why
    quarrels: list[Quarrel] = field(default_factory=list)


def made(lab: str, about: str, names: Sequence[str],
         met: Mapping[Pair, Meeting], blame: Blame,
         left_out: Mapping[str, str], quarrels: Sequence[Quarrel]) -> Matrix:
    """From what was found."""
    return Matrix(
        lab, about, list(names),
        ["".join(cell(blame, met, one, other) for other in names)
         for one in names],
        [[sorted(blame.get(pair_of(one, other), ())) for other in names]
         for one in names],
        dict(left_out), list(quarrels))


# In a terminal

def text(matrix: Matrix, width: int) -> list[str]:
    """Names over the columns where there is room, else numbers."""
    names = [_short(one) for one in matrix.names]
    most = max(map(len, names))
    lines = [matrix.about, *(f"left out: {name}: {why}" for name, why
                             in matrix.left_out.items()), ""]
    if most + sum(len(one) + 1 for one in names) <= width:
        lines.append(" " * most + "".join(f" {one}" for one in names))
        rows = ["".join(f" {one:^{len(name)}}" for one, name in
                        zip(row, names)) for row in matrix.cells]
        lines += [f"{name:<{most}}{row}" for name, row in zip(names, rows)]
    else:
        lines += _numbered(names, matrix.cells, most)
    used = set("".join(matrix.cells))
    lines += [""] + [f"  {sign if sign.strip() else '(blank)'}  {words}"
                     for sign, words in _LEGEND.items() if sign in used]
    for one in matrix.quarrels[:MOST_TOLD]:
        lines += ["", *_told(one, len(matrix.names))]
    if matrix.quarrels[MOST_TOLD:]:
        lines += ["", f"{len(matrix.quarrels) - MOST_TOLD} more are listed "
                      "on the page (--out)"]
    return [line.rstrip() for line in lines]


def _numbered(names: Sequence[str], cells: Sequence[str], most: int
              ) -> list[str]:
    """A character for each cell; the columns' numbers read from the top."""
    digits = len(str(len(names)))
    numbers = [f"{number:>{digits}}" for number in range(1, len(names) + 1)]
    margin = " " * (digits + most + 2)
    return [margin + "".join(one[place] for one in numbers)
            for place in range(digits)] + [
        f"{number} {name:<{most}} {row}"
        for number, name, row in zip(numbers, names, cells)]


def _short(name: str) -> str:
    return name if len(name) <= _MOST_NAME else name[:_MOST_NAME - 1] + "~"


def head(quarrel: Quarrel, count: int) -> str:
    """Who, and with whom."""
    if not quarrel.culprit:
        return " + ".join(quarrel.pair) + (
            f": {quarrel.failed} of {quarrel.seeds} seeds fail, but each "
            "author passes with the reference solution")
    if quarrel.others == [quarrel.culprit]:
        return f"{quarrel.culprit}, alone"
    others = [one for one in quarrel.others if one != quarrel.culprit]
    with_whom = ("everyone" if len(others) == count - 1 > 1
                 else ", ".join(others[:5])
                 + (f" and {len(others) - 5} more" if len(others) > 5 else ""))
    return f"{quarrel.culprit}, with {with_whom}"


def _told(one: Quarrel, count: int) -> list[str]:
    lines = [head(one, count)]
    for name, said in (("rule", one.rule), ("expected", one.expected),
                       ("seen", one.observed), ("refused", one.refusal)):
        if said:
            lines += textwrap.wrap(f"  {name:<9}{said}", 79,
                                   subsequent_indent=" " * 11,
                                   break_on_hyphens=False)
    lines += [f"  {'frames' if place == 0 else '':<9}{frame}"
              for place, frame in enumerate(one.frames)]
    return [*lines, f"  replay   {one.replay}"]


# Files

def write(matrix: Matrix, folder: pathlib.Path) -> None:
    """The page, and the same as JSON."""
    privacy.mkdir(folder)
    replace_file(folder / DATA, json.dumps(asdict(matrix), indent=1) + "\n")
    replace_file(folder / PAGE, page(matrix))


def page(matrix: Matrix) -> str:
    """One file of HTML that needs nothing else, and runs no script. Whatever a
    submission may have had a say in is escaped."""
    parts = {"LAB": _e(matrix.lab), "ABOUT": _e(matrix.about),
             "SIZE": "small" if len(matrix.names) > 25 else "large",
             "TABLE": _table(matrix), "LEGEND": _legend(matrix),
             "QUARRELS": "".join(
                 _section(number, one, len(matrix.names))
                 for number, one in enumerate(matrix.quarrels)),
             "LEFT": _left(matrix)}
    return re.sub(r"@([A-Z]+)@", lambda found: parts[found[1]],
                  _FRAME.read_text(encoding="utf-8"))


def _table(matrix: Matrix) -> str:
    """Each failure leads to what explains it."""
    heads = "".join(f'<th scope="col"><span>{_e(one)}</span></th>'
                    for one in matrix.names)
    where = _places(matrix.quarrels)
    rows = []
    for row, name in enumerate(matrix.names):
        cells = []
        for column, other in enumerate(matrix.names):
            sign = matrix.cells[row][column]
            blamed = matrix.blamed[row][column]
            kind = _KINDS[sign]
            if name in blamed:
                kind += " own"
            why = f"{name} + {other}: {_LEGEND[sign]}" + (
                f" ({', '.join(blamed)})" if blamed else "")
            key = blamed[0] if blamed else "+".join(pair_of(name, other))
            shown = {PASSES: "", BROKEN: "&times;"}.get(sign, _e(sign))
            if sign in (BROKEN, OPEN) and key in where:
                shown = f'<a href="#q{where[key]}">{shown}</a>'
            cells.append(f'<td class="{kind}" title="{_e(why)}">{shown}</td>')
        rows.append(f'<tr><th scope="row">{_e(name)}</th>{"".join(cells)}'
                    "</tr>")
    return (f"<table><thead><tr><td></td>{heads}</tr></thead><tbody>"
            + "\n".join(rows) + "</tbody></table>")


def _places(quarrels: Sequence[Quarrel]) -> dict[str, int]:
    """Culprit, or pair, -> the number of what explains it."""
    return {one.culprit or "+".join(one.pair): number
            for number, one in enumerate(quarrels)}


def _legend(matrix: Matrix) -> str:
    used = set("".join(matrix.cells))
    own = " (filled if the author in that row is at fault)"
    return "".join(
        f'<span><i class="{_KINDS[sign]} own"></i>{_e(words)}'
        f"{own if sign == BROKEN else ''}</span>"
        for sign, words in _LEGEND.items() if sign in used)


def _section(number: int, one: Quarrel, count: int) -> str:
    rows = "".join(
        f"<dt>{name}<dd>{said}" for name, said in (
            ("rule", _e(one.rule)), ("expected", _e(one.expected)),
            ("seen", _e(one.observed)), ("refused", _e(one.refusal)),
            ("frames", "<br>".join(map(_e, one.frames))),
            ("replay", f"<code>{_e(one.replay)}</code>")) if said)
    kind = "bad" if one.culprit else "open"
    return (f'<section id="q{number}" class="{kind}"><h2>'
            f"{_e(head(one, count))}</h2><dl>{rows}</dl></section>\n")


def _left(matrix: Matrix) -> str:
    if not matrix.left_out:
        return ""
    return "<section><h2>Left out</h2><dl>" + "".join(
        f"<dt>{_e(name)}<dd>{_e(why)}"
        for name, why in matrix.left_out.items()) + "</dl></section>"
