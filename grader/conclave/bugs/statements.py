"""Finds the student-written statements in a file of the reference solution,
and puts a probe before each of them (grader/sim/commands/statements.c).

A statement is an expression or a jump between BEGIN SOLUTION and END SOLUTION.
Declarations do not count. Neither does code under #if, which differs between
machines.
"""

from __future__ import annotations

import bisect
import re
from dataclasses import dataclass
from typing import List, Sequence

from ..common import c_source

PROBE = "sim_statement_ran"

_CONDITIONAL = re.compile(r"^#if.*?^#endif", re.S | re.M)
_SOLUTION = re.compile(r"// BEGIN SOLUTION.*?// END SOLUTION", re.S)
_TYPE = re.compile(r"struct|enum|union|const|static|unsigned|int|bool|char|"
                   r"long|short|double|float|void|\w+_t|\w+_fn")


@dataclass(frozen=True)
class Statement:
    """One statement, with its semicolon at `end` - 1."""

    function: str
    line: int
    text: str   # on one line, without the semicolon
    start: int  # offsets in the file
    end: int


def find(source: str) -> List[Statement]:
    """The statements of a file that compiles, in order."""
    regions = [one.span() for one in _SOLUTION.finditer(source)]
    return [one for one in _Parser(source).file()
            if any(start <= one.start < end for start, end in regions)]


def with_probes(source: str, statements: Sequence[Statement], first: int
                ) -> str:
    """The file with probes numbered from `first`. No line moves."""
    pieces, at = [f"void {PROBE}(unsigned); "], 0
    for number, one in enumerate(statements, first):
        pieces += [source[at:one.start],
                   f"{{ {PROBE}({number}); {source[one.start:one.end]} }}"]
        at = one.end
    return "".join([*pieces, source[at:]])


class _Parser:
    """Knows only as much of C as it takes to tell where statements begin."""

    def __init__(self, source: str):
        self._matches = c_source.tokens_in(_CONDITIONAL.sub(
            lambda one: " " * len(one[0]), source))
        self._tokens = [one[0] for one in self._matches]
        self._breaks = [one.start() for one in re.finditer("\n", source)]
        self._source = source
        self._function = ""
        self._found: List[Statement] = []
        self._mate = c_source.paired(self._tokens)

    def file(self) -> List[Statement]:
        at = 0
        while at < len(self._tokens):
            if self._tokens[at - 1:at + 1] == [")", "{"]:
                self._function = self._tokens[self._mate[at - 1] - 1]
                at = self._statement(at)
            else:
                at = self._skip(at)
        return self._found

    def _skip(self, at: int) -> int:
        """The position after a token, or after all that a bracket opens."""
        return self._mate.get(at, at) + 1

    def _next(self, at: int, wanted: str) -> int:
        while self._tokens[at] != wanted:
            at = self._skip(at)
        return at

    def _statement(self, at: int) -> int:
        """Reads the statement at a position; returns the position after it."""
        token, second = self._tokens[at:at + 2]
        if token == "{":
            end, at = self._mate[at], at + 1
            while at < end:
                at = self._statement(at)
            return end + 1
        if token == "do":
            return self._next(self._statement(at + 1), ";") + 1
        if token == "case" or second == ":":
            return self._next(at, ":") + 1
        if second == "(" and self._has_body(at):
            at = self._statement(self._skip(at + 1))
            has_else = token == "if" and self._tokens[at] == "else"
            return self._statement(at + 1) if has_else else at
        end = self._next(at, ";")
        if end > at and not _TYPE.fullmatch(token):
            start, stop = self._matches[at].start(), self._matches[end].start()
            self._found.append(Statement(
                self._function, bisect.bisect(self._breaks, start) + 1,
                " ".join(self._source[start:stop].split()), start, stop + 1))
        return end + 1

    def _has_body(self, at: int) -> bool:
        """Whether `NAME(...)` is a condition or a loop, macros included."""
        name, after = self._tokens[at], self._tokens[self._skip(at + 1)]
        return name in ("if", "for", "while", "switch") or \
            name.isidentifier() and name != "return" \
            and (after == "{" or after.isidentifier())
