"""Explains where the code that a student wrote into a header of the kit can go."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import FrozenSet, List, Optional, Tuple

from ..common import c_source
from ..course._file_account import listed

# The struct whose braces are still open at the end of a text.
_OPEN_STRUCT = re.compile(r"\b((?:struct|union)\s+\w+)\s*\{(?:[^{}]|\{[^{}]*\})*\Z")
_TYPES = re.compile(r"void|bool|char|short|int|long|float|double|u?int\d+_t|size_t")
_MAX_LINES = 2000  # The comparison takes quadratic time.


@dataclass(frozen=True)
class HeaderEdit:
    reason: str
    remedy: str
    names: FrozenSet[str]  # on the added, changed and removed lines
    adds_include: bool

    @classmethod
    def between(cls, original: bytes, edited: bytes) -> Optional[HeaderEdit]:
        """None if only comments and layout differ."""
        if original == edited:
            return None
        old, new = _code(original), _code(edited)
        if _tokens(old) == _tokens(new):
            return None
        import difflib  # Few builds need it.
        del new[_MAX_LINES:]
        matcher = difflib.SequenceMatcher(
            None, [text for _, text in old], [text for _, text in new], autojunk=False)
        remedies, changed, moved, altered = [], [], [], []
        for kind, old_start, old_end, start, end in matcher.get_opcodes():
            removed, added = old[old_start:old_end], new[start:end]
            if _tokens(removed) == _tokens(added):
                continue
            changed += [text for _, text in (*removed, *added)]
            struct = _OPEN_STRUCT.search("\n".join(text for _, text in new[:start]))
            if struct and kind == "insert":
                remedies.append(_own_field(struct[1], *added[0]))
            elif kind == "insert":
                moved.append(_span(added))
            else:
                altered.append(_span(added or new[start - 1:start] or [(1, "")]))
        if moved:
            remedies.append(f"Move what you added at {listed(moved)} to a new header in the same "
                            "directory, and include that header wherever you need it.")
        if altered:
            remedies.append("Make your code fit the kit's declarations instead of your change "
                            f"at {listed(altered)}.")
        return cls("the kit's code and the tests are compiled with that version; your edits "
                   "have no effect", " ".join(remedies),
                   frozenset(name for text in changed for name in re.findall(r"\w+", text)
                             if not _TYPES.fullmatch(name)),
                   any(re.match(r"# ?include", text) for text in changed))


def _own_field(struct: str, line: int, field: str) -> str:
    return (f"You cannot add a field to {struct} (line {line}). Keep the value in your .c file "
            f"instead: in a variable, `static {field}`, if one is enough, or else in a struct of "
            f"your own next to the {struct} or a pointer to it.")


def _code(content: bytes) -> List[Tuple[int, str]]:
    """The numbers and texts of the lines with code."""
    lines = c_source.without_comments(content.decode(errors="replace")).split("\n")
    return [(number, "".join(letter for letter in " ".join(line.split()) if letter.isprintable()))
            for number, line in enumerate(lines, 1) if line.strip()]


def _tokens(lines: List[Tuple[int, str]]) -> List[str]:
    return [token for _, text in lines for token in re.findall(r"\w+|\S", text)]


def _span(lines: List[Tuple[int, str]]) -> str:
    first, last = lines[0][0], lines[-1][0]
    return f"line {first}" if first == last else f"lines {first}-{last}"
