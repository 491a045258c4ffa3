"""The playground's HTML, and the data of one step (`Step` in page/api.js)."""

from __future__ import annotations

import pathlib
import re
import string
from typing import Any, Sequence

from ..picture import picture
from ..picture.view import View
from ..reports.bundle import bundle
from ..reports.timeline import embed

_PAGE = pathlib.Path(__file__).resolve().parent / "page"


def _part(name: str) -> str:
    return (_PAGE / name).read_text(encoding="utf-8")


def picture_style() -> str:
    """It starts with the colors of the demo and the debugger."""
    light, dark = re.findall(r":root \{.*?\}",
                             _part("../../reports/page/common.css"), re.S)
    return (f"{light}\n@media (prefers-color-scheme: dark) {{ {dark} }}\n"
            + picture.stylesheet())


def html(data: dict[str, Any]) -> str:
    """`data` is a `Setup` of page/api.js."""
    parts = {"STYLE": picture_style() + _part("../../reports/page/access.css")
             + _part("play.css"),
             "SCRIPT": bundle(_PAGE / "main.js"), "DATA": embed(data)}
    return re.sub(r"@(STYLE|SCRIPT|DATA)@", lambda found: parts[found[1]],
                  _part("play.html"))


def step(title: str, stops: Sequence[int], line: int,
         pictures: Sequence[tuple[str, View]]) -> dict[str, Any]:
    """The last picture is the step's own. The others lead to it, and refer to
    their lines by number, because they share most of them."""
    *earlier, (caption, view) = pictures
    own = picture.draw(view)
    parts = own.split("\n")
    first = len(parts)
    numbers = {part: number for number, part in enumerate(parts)}

    def number_of(part: str) -> int:
        if numbers.setdefault(part, len(parts)) == len(parts):
            parts.append(part)
        return numbers[part]

    film = [[text, list(map(number_of, picture.draw(one).split("\n")))]
            for text, one in earlier]
    return {**view, "caption": caption, "picture": own, "film": film,
            "parts": parts[first:], "line": line, "stops": stops,
            "title": title}


def figure(question: str, answers: Sequence[str], view: View) -> str:
    """An SVG file of a step that asks a question."""
    lettered = map("{}. {}".format, string.ascii_uppercase, answers)
    return picture.figure(view, [question, *lettered], picture_style())
