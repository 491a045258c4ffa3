"""Explains where code that a student wrote into a kit's header can go."""

from __future__ import annotations

import re
from dataclasses import dataclass

from ..common import c_source
from ..course.file_account import listed

REASON = ("the kit's code and the tests are compiled with that version; your "
          "edits have no effect")
# The struct whose braces are still open at the end of a text.
_OPEN_STRUCT = re.compile(
    r"\b((?:struct|union)\s+\w+)\s*\{(?:[^{}]|\{[^{}]*\})*\Z")
_TYPES = re.compile(
    r"void|bool|char|short|int|long|float|double|u?int\d+_t|size_t")
_MAX_LINES = 2000  # The comparison takes quadratic time.
_MAX_QUOTED = 80   # characters

_Lines = list[tuple[int, str]]  # the number and the text of each


@dataclass(frozen=True)
class HeaderEdit:
    remedy: str
    names: frozenset[str]  # on the added, changed and removed lines
    changes_includes: bool


def compare(original: bytes, edited: bytes) -> HeaderEdit | None:
    """None if only comments and layout differ."""
    if original == edited:
        return None
    old, new = _code(original), _code(edited)[:_MAX_LINES]
    if _tokens(old) == _tokens(new):
        return None
    import difflib  # Few builds need it.
    texts = [text for _, text in new]
    matcher = difflib.SequenceMatcher(
        None, [text for _, text in old], texts, autojunk=False)
    remedies, changed, moved, altered = [], [], [], []
    for kind, old_start, old_end, start, end in matcher.get_opcodes():
        removed, added = old[old_start:old_end], new[start:end]
        if _tokens(removed) == _tokens(added):
            continue
        changed += removed + added
        struct = _OPEN_STRUCT.search("\n".join(texts[:start]))
        if kind != "insert":
            altered.append(_span(added or new[start - 1:start] or [(1, "")]))
        elif struct:
            remedies.append(_own_field(struct[1], *added[0]))
        else:
            moved.append(_span(added))
    if moved:
        remedies.append(
            f"Move what you added at {listed(moved)} to a new header in the "
            "same directory, and include that header wherever you need it.")
    if altered:
        remedies.append("Adapt your code to the kit's declarations, without "
                        f"your change at {listed(altered)}.")
    names = [name for name in _tokens(changed) if not _TYPES.fullmatch(name)]
    return HeaderEdit(" ".join(remedies), frozenset(names),
                      any(re.match("# ?include", text) for _, text in changed))


def _own_field(struct: str, line: int, field: str) -> str:
    return (f"You cannot add a field to {struct} (line {line}). Keep the "
            "value in your .c file instead. If one variable is enough, write "
            f"`static {field[:_MAX_QUOTED]}` there. Otherwise define a struct "
            f"of your own, with the value and a pointer to the {struct}.")


def _code(content: bytes) -> _Lines:
    """The lines with code, without characters that a terminal would obey."""
    source = c_source.without_comments(content.decode(errors="replace"))
    lines = []
    for number, line in enumerate(source.split("\n"), 1):
        text = "".join(filter(str.isprintable, " ".join(line.split())))
        if text:
            lines.append((number, text))
    return lines


def _tokens(lines: _Lines) -> list[str]:
    return re.findall(r"\w+|\S", " ".join(text for _, text in lines))


def _span(lines: _Lines) -> str:
    first, last = lines[0][0], lines[-1][0]
    return f"line {first}" if first == last else f"lines {first}-{last}"
