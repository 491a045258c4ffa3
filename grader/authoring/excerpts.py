"""Chooses the definitions that a model answer shows.

They are those that the step changes or lists, and then everything else that a
reader needs for them: the functions that the step's text names, the helpers,
types and variables that the learner's starting files lack, and the provided
ones that the new lines use.
"""

from __future__ import annotations

import difflib
import re
from typing import NamedTuple

from conclave.common import c_source
from conclave.course.tasks import Task

from .c_edits import Item, functions_in, items, reachable, words


class Excerpts(NamedTuple):
    """Row numbers in one file, from 0. Each inner list is one definition."""

    new: list[int]
    own: list[list[int]]      # the step's code
    earlier: list[list[int]]  # what that code needs
    unchanged: list[str]      # the listed functions that stay as they are


def choose(task: Task, file: str, before: str, after: str, skeleton: str,
           has_skeleton: bool) -> Excerpts:
    """Without `has_skeleton`, the learner has only the lab's interface."""
    new = sorted(_new_rows(before, after))
    old = {item.code for item in items(before)}
    listed = {name for place, name in task.code if place == file}
    defined = [item for item in items(after) if not _is_prototype(item)]
    own = [item for item in defined
           if item.code not in old or item.names & listed]

    given = {item.code for item in items(skeleton)}
    written = [item for item in defined if item.code not in given]
    in_text = set(re.findall(r"`((?:struct )?\w+)", task.text))
    named = [item for item in written if item.names & in_text]
    if has_skeleton:
        # The learner has written these too, to the same contract.
        known = set(functions_in(skeleton))
    else:
        known, written = set(c_source.exported_functions(skeleton)), defined
    needed = reachable(own + named, [item for item in written
                                     if not item.names & known])

    rows = c_source.without_comments(after).split("\n")
    new_code = Item(frozenset(), words("\n".join(rows[at] for at in new)),
                    (0, 0), (0, 0))
    used = [item for item in defined if item.names & new_code.mentions
            and (item in needed or item.code in given)]
    earlier = used + [item for item in defined
                      if item in needed and item not in used]
    return Excerpts(
        _with_comments(after, new), [_rows(after, item) for item in own],
        [_rows(after, item) for item in earlier if item not in own],
        [name for item in own if item.code in old for name in item.names])


def _is_prototype(item: Item) -> bool:
    return item.code[-2:] == (")", ";") and "=" not in item.code \
        and item.code[0] != "typedef"


def _rows(source: str, item: Item) -> list[int]:
    """With the comment directly above it, but without a file's or a section's
    heading."""
    start, end = item.text
    code = c_source.without_comments(source[start:end])
    gap = source.rfind("\n\n", start, end - len(code.lstrip()))
    if gap >= 0:
        start = gap
    start = end - len(source[start:end].lstrip())
    return list(range(source.count("\n", 0, start),
                      source.count("\n", 0, end - 1) + 1))


def _with_comments(source: str, rows: list[int]) -> list[int]:
    """Adds the comments that are directly above these rows."""
    text = source.split("\n")
    code = c_source.without_comments(source).split("\n")
    found = set(rows)
    for at in reversed(range(len(text))):
        if at + 1 in found and text[at].strip() and not code[at].strip():
            found.add(at)
    return sorted(found)


def _new_rows(before: str, after: str) -> set[int]:
    """The rows of `after` with new code. A function is compared only with its
    own earlier form."""
    old, new = (re.sub(r" +", "", c_source.without_comments(text)).split("\n")
                for text in (before, after))
    earlier = c_source.functions_in(before)
    pairs = []
    for name, function in c_source.functions_in(after).items():
        former = earlier.get(name)
        pairs.append((
            [*range(former.first - 1, former.last)] if former else [],
            [*range(function.first - 1, function.last)]))
    old_inside, new_inside = zip(*pairs, ([], []))
    pairs.append((sorted(set(range(len(old))).difference(*old_inside)),
                  sorted(set(range(len(new))).difference(*new_inside))))
    found: set[int] = set()
    for old_rows, new_rows in pairs:
        rows = [at for at in new_rows if new[at]]
        # From the end, so that closing braces match their own.
        rows.reverse()
        matcher = difflib.SequenceMatcher(
            None, [old[at] for at in reversed(old_rows) if old[at]],
            [new[at] for at in rows], autojunk=False)
        for kind, _, _, start, end in matcher.get_opcodes():
            # A new case of a switch ends with its break.
            if kind == "insert" and start > 0 and \
                    new[rows[end - 1]] == new[rows[start - 1]] == "break;":
                start, end = start - 1, end - 1
            if kind != "equal":
                found.update(rows[start:end])
    return found
