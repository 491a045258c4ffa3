"""Moves the text about unassigned steps from an assignment to a second page.

The second page gets the sections of the steps after the last assigned one.
Outside the steps, a paragraph, list item or table row can declare the first
step that needs it, and then moves with that step:

    <!-- step 7a -->
"""

from __future__ import annotations

import itertools
import re
from typing import Collection, NamedTuple

from conclave.course import tasks

from .levels import BLOCK
from .links import slug

_SECTION = re.compile(r"^(?=## )", re.M)
_SUBSECTION = re.compile(r"^(?=###? )", re.M)
_TABLE_HEAD = re.compile(r"^\|.*\n\|[-|: ]+\n", re.M)
_EMPTY_TABLE = re.compile(_TABLE_HEAD.pattern + r"(?!\|)", re.M)
_NUMBER = re.compile(r"^\d+\. ", re.M)
_ANCHOR = re.compile(r"\]\(#([\w-]+)\)")


class Pages(NamedTuple):
    first: str
    second: str = ""


def split_steps(text: str) -> Pages:
    """Divides the text after the last assigned step. The sections without
    steps, such as "Grading", stay on the first page."""
    rest, *sections = _SECTION.split(text)
    first, second = "", rest
    for section in sections:
        if tasks.HEADING.search(section):
            second += section
        else:
            first += section
    return Pages(first, second)


def split_declared(text: str, unassigned: Collection[str]) -> Pages:
    """Takes out the blocks that declare one of these steps. The second page
    repeats the headings above them."""
    first = second = ""
    for section in _SUBSECTION.split(text):
        heading, _, body = section.partition("\n")
        kept, moved = _split_blocks(body, unassigned)
        if tasks.HEADING.match(heading) or not moved:
            first += section
            continue
        second += f"## {heading.lstrip('# ')}\n\n{moved.strip()}\n\n"
        if kept.strip():
            first += f"{heading}\n\n{kept.strip()}\n\n"
    return Pages(first, second)


def _split_blocks(text: str, unassigned: Collection[str]) -> tuple[str, str]:
    moved: list[str] = []

    def take(block: re.Match[str]) -> str:
        declared = tasks.DECLARED_STEP.search(block[0])
        if not (declared and declared[1] in unassigned):
            return block[0]
        if block[0].startswith("|"):
            head = _TABLE_HEAD.findall(text, 0, block.start())[-1:]
            moved.extend(f"\n{lines}" for lines in head
                         if f"\n{lines}" not in moved)
        is_paragraph = not (block["marker"] or block[0].startswith("|"))
        moved.append(f"\n{block[0]}\n" if is_paragraph else block[0])
        return ""

    kept = _EMPTY_TABLE.sub("", BLOCK.sub(take, text))
    return _tidy(kept), _tidy("".join(moved))


def _tidy(text: str) -> str:
    """Closes the gaps that blocks have left, also in a list's numbers."""
    numbers = itertools.count(1)
    return _NUMBER.sub(lambda _: f"{next(numbers)}. ",
                       re.sub(r"\n{3,}", "\n\n", text))


def with_links(pages: Pages) -> Pages:
    """Makes a link to a heading name the page that has the heading."""
    def linked(text: str, other: str) -> str:
        own = set(map(slug, re.findall(r"(?m)^#+ (.*\S)", text)))
        return _ANCHOR.sub(lambda link: link[0] if link[1] in own
                           else f"]({other}#{link[1]})", text)

    return Pages(linked(pages.first, tasks.SECOND_PAGE),
                 linked(pages.second, "README.md"))
