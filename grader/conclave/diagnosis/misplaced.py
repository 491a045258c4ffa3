"""Explains compile errors whose cause is not at the line that they name.

Each note states a fact about the student's source. No note depends on the
compiler's wording.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from ..common import c_source

# The head of a definition has a type before its name. `if (...) {` and a loop
# macro do not.
_DEFINITION = re.compile(
    r"^[ \t]*(?!(?:else|do|return)\b)(?:\w+[ \t*]+)+(?P<name>\w+)\s*"
    r"\([^;{}]*\)\s*\{", re.MULTILINE)
_UNCLOSED = {  # An open comment runs into the next one, or to the file's end.
    r'"(\\.|[^"\\])*$': "this string lacks its closing quote",
    r"/\*([^\n]*(?=\n).*\s/\*|(?!.*\*/))": "this comment probably lacks '*/'"}


class Note(NamedTuple):
    line: int
    text: str


def _line_at(code: str, offset: int) -> int:
    return code.count("\n", 0, offset) + 1


def unclosed(source: str, line: int) -> Note | None:
    """A string or a comment that starts by this line, and swallows code."""
    for found in c_source.COMMENT.finditer(source):
        for pattern, text in _UNCLOSED.items():
            if re.match(pattern, found[0], re.DOTALL):
                first = _line_at(source, found.start())
                return Note(first, text) if first <= line else None
    return None


def unbalanced(source: str) -> Note | None:
    """A brace without a partner, which also causes the file's later errors."""
    code = c_source.code_of(source)
    opened: list[int] = []
    for brace in re.finditer("[{}]", code):
        if brace[0] == "{":
            opened.append(brace.start())
        elif opened:
            opened.pop()
        else:
            return _surplus(source, _line_at(code, brace.start()))
    if not opened:
        return None
    start = opened[0]
    # With its braces closed, the file is readable again.
    closed = c_source.functions_in(code + "}" * len(opened))
    for name, function in closed.items():
        if function.body == start:
            return Note(function.first, f"{name}() is left open: it lacks a "
                        f"'}}'{_likely_block(code, start)}")
    return Note(_line_at(code, start), "this '{' is never closed")


def _surplus(source: str, line: int) -> Note:
    text = "this '}' closes nothing"
    ended = [(function.last, name) for name, function
             in c_source.functions_in(source).items() if function.last <= line]
    if ended:
        last, name = max(ended)
        text += (f"; {name}() has already ended at line {last}, so it lacks a "
                 "'{' or has a '}' too many")
    return Note(line, text)


def _likely_block(code: str, start: int) -> str:
    """Guesses from the indentation which inner block lacks its brace."""
    first = _line_at(code, start)
    blocks = []  # the line and the indentation of each open brace
    statement = 0  # the indentation of the current statement's first line
    parentheses = 0
    for number, text in enumerate(
            code.expandtabs().split("\n")[first - 1:], first):
        indent = len(text) - len(text.lstrip())
        if parentheses <= 0:
            statement = indent
        parentheses += text.count("(") - text.count(")")
        for brace in re.findall("[{}]", text):
            if brace == "{":
                blocks.append((number, statement))
            elif blocks:
                line, opened_at = blocks.pop()
                if text.lstrip().startswith("}") and indent < opened_at:
                    return (", probably for the block that starts at line "
                            f"{line}")
    return ""


def at_error(source: str, line: int) -> Note | None:
    """A misplaced or misused function that a line defines or names."""
    code = c_source.without_attributes(c_source.code_of(source))
    lines = code.split("\n")
    if not 0 < line <= len(lines):
        return None
    functions = c_source.functions_in(source)
    for outer, function in functions.items():
        if not function.first <= line <= function.last:
            continue
        for inner in _DEFINITION.finditer(code, function.body, function.end):
            if _line_at(code, inner.start()) <= line \
                    <= _line_at(code, inner.end()):
                return Note(line, f"{inner['name']}() is defined inside "
                            f"{outer}(); move it above line {function.first}")
        for name in re.findall(r"(?<![.>\w])\w+", lines[line - 1]):
            if name in functions and name != outer:
                note = _misuse(code, line, name, functions[name], function)
                if note:
                    return note
    return None


def _misuse(code: str, line: int, name: str, used: c_source.Function,
            user: c_source.Function) -> Note | None:
    # Another file may declare a function that is not static.
    if used.first > line and used.is_static \
            and not re.search(rf"\b{name}\b", code[:user.start]):
        return Note(used.first, f"{name}() is defined here, below its use at "
                    f"line {line}; move it above line {user.first}")
    is_void = re.search(rf"\bvoid\s+{name}\b", code[used.start:used.body])
    if is_void and re.search(rf"\w\s*\([^;()]*,\s*{name}\s*\(",
                             code.split("\n")[line - 1]):
        return Note(line, f"{name}(...) calls the function, which returns "
                    f"nothing; to pass the function itself, write only {name}")
    return None
