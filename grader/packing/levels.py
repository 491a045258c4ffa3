"""Fits a package to the course's levels of guidance.

At `open`, a lab loses its hints.md and its section "Common mistakes", and labs
2 and 3 get starting files instead of skeletons. Pages lose each sentence, list
item or table row that refers to what is gone, and each marked passage:

    <!-- not open -->...<!-- end not open -->

The manual loses its marked passages if all of the package's labs are open.
With `hints = off`, a hints.md keeps only its recipes.
"""

from __future__ import annotations

import pathlib
import re
from typing import Callable, Sequence

from basics.manifest import OPEN_LABS
from conclave.course import contracts, guidance, hints_format, starters, tasks
from conclave.course.markdown import masked, unmasked
from conclave.course.course_file import CourseFile

from .archive import Entry

_MISTAKES = "Common mistakes"
_PASSAGE = r"<!-- not open -->(?s:.*?)<!-- end not open -->"
_MARKED = re.compile(_PASSAGE.replace("(?s:.*?)", r"\n(?s:.*?)") + "\n?|"
                     + _PASSAGE)
# A block of code, a table row, or a paragraph or list item with its marker.
_MARKER = r" *(?:[-*]|\d+\.) "
BLOCK = re.compile(
    rf"^ *```(?s:.*?)```\n|^\|.*\n|^(?P<marker>{_MARKER})?"
    rf"(?P<text>.+(?:\n(?!{_MARKER}| *```|\|).+)*)\n", re.MULTILINE)
_SENTENCE = re.compile(r".+?(?:[.!?]\)?\s+(?=[A-Z`\[(*])|\Z)", re.DOTALL)


def apply(files: dict[str, Entry], root: pathlib.Path, plan: CourseFile
          ) -> None:
    """Edits the files of a package."""
    folders = sorted({name.split("/")[1] for name in files
                      if re.match(r"labs/\d+-[^/]+/", name)})
    opened = [folder for folder in folders
              if guidance.level(root, plan, folder) == guidance.OPEN]
    for folder in folders:
        gone = [tasks.HINTS] if folder in opened or \
            not plan.hints and not _keep_recipes(files, folder) else []
        for name in gone:
            files.pop(f"labs/{folder}/{name}", None)
        if folder in opened:
            gone += [_MISTAKES, "#common-mistakes",
                     *_replace_skeleton(files, root, folder)]
            _edit(files, f"labs/{folder}/README.md", lambda text: _section(
                _MARKED.sub("", text), f"## {_MISTAKES}"))
        if gone:
            _edit(files, f"labs/{folder}/README.md",
                  lambda text: without_mentions(text, gone))
    if all(folder in opened for folder in folders
           if f"labs/{folder}/README.md" in files):
        for name in [name for name in files
                     if re.fullmatch(r"docs/.*\.md", name)]:
            _edit(files, name, lambda text: _MARKED.sub("", text))
    record = [" ".join([folder, *starters.private_headers(folder)]) + "\n"
              for folder in opened if folder in starters.STARTERS]
    if record:
        files[OPEN_LABS] = Entry("".join(record).encode())


def remove_self_study(files: dict[str, Entry]) -> None:
    """A class's manual does not explain how to get model answers."""
    for name in [name for name in files if re.fullmatch(r"docs/.*\.md", name)]:
        _edit(files, name, lambda text: without_mentions(
            _section(text, "### Studying alone"),
            ["#studying-alone", "`--model", "--use-model"]))


def _replace_skeleton(files: dict[str, Entry], root: pathlib.Path, folder: str
                      ) -> list[str]:
    """Returns what a page must no longer contain: the names of the private
    headers, and links to the skeleton's other files."""
    starting = starters.files(root, folder)
    gone = [name for name in files if starting and starters.is_of_skeleton(
        folder, name.removeprefix("labs/"))]
    for name in gone:
        del files[name]
    if f"labs/{folder}/lab.mk" in files:
        files.update((f"labs/{name}", Entry(content))
                     for name, content in starting.items())
    for header in starters.private_headers(folder):
        _edit(files, f"labs/{folder}/{contracts.LAB_PAGE}",
              lambda text: _section(text, f"### {header}"))
    return [*starters.private_headers(folder),
            *(f"]({name.rpartition('/')[2]}" for name in gone
              if name not in files)]


def _keep_recipes(files: dict[str, Entry], folder: str) -> bool:
    """Removes the hints from a lab's hints.md. Returns whether it has any
    recipe."""
    name = f"labs/{folder}/{tasks.HINTS}"
    text = files[name].content.decode() if name in files else ""
    text = "\n" + masked(hints_format.normalized(text))
    heading = f"\n{tasks.RECIPE_HEADING}\n"
    kept = [f"\n## {one.splitlines()[0]}\n{heading}"
            f"{one.partition(heading)[2].rstrip()}\n"
            for one in text.split("\n## ")[1:] if heading in one]
    if kept:
        files[name] = Entry(unmasked("".join([
            "# Recipes\n\nEach recipe is one way to reach the goal of a step "
            "in the [assignment](README.md).\n", *kept])).encode())
    return bool(kept)


def _edit(files: dict[str, Entry], name: str, change: Callable[[str], str]
          ) -> None:
    if name in files:
        before = files[name].content.decode()
        after = change(before)
        if after != before:
            files[name] = Entry(re.sub(r"\n{3,}", "\n\n", after).encode())


def _section(text: str, heading: str) -> str:
    """Removes a section, with its subsections."""
    depth = heading.count("#")
    section = rf"(?ms)^{re.escape(heading)} *\n.*?(?=^#{{1,{depth}}} |\Z)"
    return unmasked(re.sub(section, "", masked(text)))


def without_mentions(text: str, names: Sequence[str]) -> str:
    """Removes the sentences and table rows that contain one of the names."""
    named = re.compile("|".join(
        (r"(?<![\w-])" if name[0].isalpha() else "") + re.escape(name) + r"\b"
        for name in names))

    def kept(block: re.Match[str]) -> str:
        if not named.search(block[0]) or block[0].lstrip().startswith("```"):
            return block[0]
        rest = "".join(one for one in _SENTENCE.findall(block["text"] or "")
                       if not named.search(one)).rstrip()
        return rest and f"{block['marker'] or ''}{rest}\n"

    return BLOCK.sub(kept, text)
