"""The optional last line of answers.md, in which a student reports the hours
that an assignment took. Nothing that decides a grade may read it."""

from __future__ import annotations

import re

HEADING = "## Hours"
_LINE = re.compile(r"[ \t#>*_-]{0,9}hours spent[^:\n]{0,80}:(.*)", re.I)
_NUMBER = r"(\d{1,3}(?:[.,]\d{1,2})?)"
_UNIT = r" ?(?:h|hrs?|hours?)"
_HOURS = re.compile(
    r"(?:(?:about|around|approximately|approx\.?|roughly|maybe|ca\.?|~|≈) ?)?"
    rf"{_NUMBER}(?:(?:{_UNIT})? ?(?:-|–|—|to) ?{_NUMBER})?"
    rf"(?:{_UNIT}(?: in total| total| or so)?(?: \(\D*\))?)?\.?")
_MOST_HOURS = 500
_MAX_LENGTH = 200


def split(text: str) -> tuple[str, str]:
    """The answers without that line and its heading, and what the student
    wrote in it. The number may also be on the next line."""
    lines = text.splitlines(keepends=True)
    for at in reversed(range(len(lines))):
        found = _LINE.match(lines[at])
        if found is None:
            continue
        value, rest = found[1].strip(), "".join(lines[at + 1:])
        if not value.strip("*_") and hours(rest) is not None:
            value, rest = rest.strip(), ""
        before = "".join(lines[:at])
        if before.rstrip().endswith(HEADING):
            before = before.rstrip().removesuffix(HEADING)
        if not rest.strip():
            end = "\r\n" if "\r\n" in before else "\n"
            before, rest = before.rstrip() + end, ""
        return before + rest, value[:_MAX_LENGTH]
    return text, ""


def hours(value: str) -> float | None:
    """The middle of a range counts. None if the text is unclear."""
    if len(value) > _MAX_LENGTH:
        return None
    found = _HOURS.fullmatch(" ".join(
        re.sub("[*_`]", "", value).lower().split()))
    if found is None:
        return None
    least, most = (float(number.replace(",", "."))
                   for number in (found[1], found[2] or found[1]))
    return (least + most) / 2 if 0 < least <= most <= _MOST_HOURS else None
