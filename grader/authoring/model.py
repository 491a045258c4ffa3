"""Model answers: a lab's partial solutions, made fit to read and to work on.

A self-study workspace runs `python3 -m authoring.model 2-election 4a` in its
kit, and reads the result of answer() as JSON (conclave/learn/model.py).
"""

from __future__ import annotations

import json
import pathlib
import re
import sys
from typing import Iterator, NamedTuple

from conclave.common import c_source
from conclave.course import starters, tasks
from skeleton import make_skeleton

from . import excerpts, layout
from .c_edits import Files, items, words
from .partial import Partial, without_markers

ROOT = pathlib.Path(__file__).resolve().parents[2]
_STRING_OR_COMMENT = re.compile(r'"(?:\\.|[^"\\\n])*"|(/\*(?s:.*?)\*/)')
_AFTER_HEADER = "\n\n", "\n/*", "\n#include", "\n#if"  # about the whole file
_NAME_IN_PROSE = re.compile(r"\b(?:\w+_\w+|[A-Z]{3,})\b")


class _Comment(NamedTuple):
    text: str
    subject: tuple[str, ...]  # the tokens of the code that it describes


def _comments(source: str) -> Iterator[tuple[int, _Comment]]:
    """Yields each comment with its offset."""
    for found in _STRING_OR_COMMENT.finditer(source):
        if not found[1]:
            continue
        start, end = found.span()
        before = source[source.rfind("\n", 0, start) + 1:start]
        # After a semicolon, a field's comment gives special values, which a
        # later step may introduce. It waits until its struct is complete.
        if before.strip() and ";" not in found[1]:
            subject = before
        elif before.isspace():
            # The next statement ends where no deeper line or brace follows.
            subject = re.split(rf"(?<=[;}}])\n(?!{before}[ }}])|\n\n",
                               source[end:], maxsplit=1)[0]
        elif not before and source[end:].startswith(_AFTER_HEADER):
            subject = source
        else:
            subject = next((source[slice(*item.text)] for item in items(source)
                            if item.text[1] > end), "")
        yield start, _Comment(found[1], words(subject))


def _names(source: str) -> set[str]:
    """Includes PING for FRAME_PING."""
    code = c_source.code_of(source)
    return {*re.findall(r"\w+", code), *re.findall(r"[A-Z]+", code)}


def readable(source: str, reference: str, file: str) -> str:
    """A comment stays if the skeleton has it, or if the code that it describes
    is complete and it names nothing that is still to come."""
    skeleton = make_skeleton(reference, file)
    if source == skeleton:
        return source
    source, final = without_markers(source), without_markers(reference)
    complete = {comment for _, comment in _comments(final)}
    later = _names(final) - _names(source)
    for start, comment in reversed(list(_comments(source))):
        is_current = comment in complete and \
            later.isdisjoint(_NAME_IN_PROSE.findall(comment.text))
        if not is_current and comment.text not in skeleton:
            source = f"{source[:start]} {source[start + len(comment.text):]}"
    return layout.tidy(source, final + skeleton)


def files(partial: Partial, state: Files) -> Files:
    """A state of the lab, with the private headers that it needs."""
    found = {file: readable(source, partial.sources[file], file)
             for file, source in state.items()}
    headers = [partial.lab / name
               for name in starters.private_headers(partial.lab.name)]
    for path in [*headers, *partial.directory.glob("*.h")]:
        found[path.name] = path.read_text(encoding="utf-8")
    return found


def answer(partial: Partial, label: str, has_skeleton: bool = True
           ) -> tuple[tuple[str, ...], Files, dict[str, excerpts.Excerpts]]:
    """The step's hints, the files after it, and what to show of them."""
    task = partial.tasks[partial.labels.index(label)]
    before = files(partial, partial.before(label))
    after = files(partial, partial.after(label))
    # The files that the step lists come first, in its order.
    order = dict.fromkeys([*dict(task.code), *partial.sources])
    return tasks.hints(partial.lab, task), after, {
        file: excerpts.choose(task, file, before[file], after[file],
                              make_skeleton(partial.sources[file], file),
                              has_skeleton) for file in order}


def main(folder: str, label: str, *options: str) -> None:
    json.dump(answer(Partial(ROOT / "solution" / folder), label,
                     "--own-design" not in options), sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
