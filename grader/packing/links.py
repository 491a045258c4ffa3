"""Fits a package's pages to what it has, and cuts off the staff's parts."""

from __future__ import annotations

import os
import pathlib
import posixpath
import re
import urllib.parse
from typing import Collection, Mapping

from conclave.course import markdown, tasks

from .archive import Entry

# Code and escaped characters come first, because they may look like a link.
LINK = re.compile(
    r"\\.|(?P<ticks>`+|~{3,}).*?(?P=ticks)|(?P<image>!?)\[(?P<text>"
    r"(?:\\.|[^\[\]`\\]|`[^`]*`)*)\]\((?P<url>[^()\s]+)\)", re.DOTALL)
MAP = "docs/README.md"  # It gives the order of the manual's pages.
_PAGE = re.compile(r"docs/[^/]+\.md|labs/[^/]+/(README|hints|unassigned)\.md")
# The manual's commands that name the solution. A course's own text is kept.
_ON_SOLUTION = {
    "docs/checking.md": r"^(grader/grade kv) --solution(?= --only )",
    "docs/running.md": r"^(make node-(?:kv|transactions)) STAGES=solution$"}
_LAB_IN_COMMAND = re.compile(
    r"(?:grader/grade |make node-|make \w+ (?:LAB|TASK|TEST)=)([a-z]+)\b")


def target_of(page: str, link: re.Match[str]) -> str:
    """The path to which a match of LINK leads, or "" if it names no file."""
    if not link["url"] or re.match(r"[a-zA-Z][\w+.-]*:|//|#", link["url"]):
        return ""
    path = urllib.parse.unquote(re.split("[#?]", link["url"])[0])
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), path))


def slug(heading: str) -> str:
    """The id that GitHub and mdBook give a heading."""
    words = re.sub(r"[^\w -]", "", heading.strip("# ").lower())
    return words.replace(" ", "-")


def step_addresses(assignments: Mapping[str, str]) -> dict[str, str]:
    """For each step's name, its heading's address from a page in docs/."""
    addresses = {}
    for page, text in assignments.items():
        for heading in tasks.HEADING.finditer(markdown.masked(text)):
            name = heading[0].rstrip(" )").rpartition("(")[2]
            addresses[name] = f"../{page}#{slug(heading[0])}"
    return addresses


def with_step_links(text: str, addresses: Mapping[str, str]) -> str:
    """Makes each link whose text is a step's name open that step."""
    def corrected(link: re.Match[str]) -> str:
        address = addresses.get(link["text"])
        return f"[{link['text']}]({address})" if address else link[0]

    return LINK.sub(corrected, text)


def _packed_map(text: str, files: Collection[str]) -> str:
    """Leaves out the rows of absent pages, and sections with no other row."""
    def is_absent(line: str) -> bool:
        link = LINK.search(line) if line.startswith("|") else None
        target = target_of(MAP, link) if link else ""
        return bool(target) and target not in files

    packed, *sections = re.split(r"(?m)^(?=## )", text)
    for section in sections:
        lines = section.splitlines(keepends=True)
        kept = "".join(line for line in lines if not is_absent(line))
        if LINK.search(kept):
            packed += kept
    return packed


def fit(root: pathlib.Path, files: dict[str, Entry],
        absent_labs: Collection[str]) -> None:
    """Edits the pages. A link to a file that stays in `root` becomes text."""
    def kept(link: re.Match[str]) -> str:
        target = target_of(page, link)
        if not target.startswith(("docs/", "labs/", "solution/")) or \
                not os.path.exists(root / target):  # It may be code: f[i](x)
            return link[0]
        is_packed = target in files or any(
            name.startswith(f"{target}/") for name in files)
        return link[0] if is_packed else link["text"]

    pages = {page: files[page].content.decode(errors="surrogateescape")
             for page in filter(_PAGE.fullmatch, files)}
    # A course that ends a lab early renumbers its steps, or moves them.
    addresses = step_addresses(
        {page: text for page, text in pages.items()
         if page.startswith("labs/") and not page.endswith("/hints.md")})
    for page, text in pages.items():
        if page == MAP:
            text = _packed_map(text, files)
        elif page.startswith("docs/"):
            text = with_step_links(text, addresses)
        text = LINK.sub(kept, text.partition("\n<!-- staff only -->\n")[0])
        if page in _ON_SOLUTION:
            text = re.sub(_ON_SOLUTION[page], r"\1", text, flags=re.MULTILINE)
        lacking = set(_LAB_IN_COMMAND.findall(text)).intersection(absent_labs)
        if lacking and page.startswith("docs/"):
            text = text.replace("\n\n", (
                "\n\n> Some commands below name labs that this package lacks: "
                f"{', '.join(sorted(lacking))}. It has "
                "[these labs](../README.md#the-labs).\n\n"), 1)
        files[page] = Entry(text.encode(errors="surrogateescape"))
