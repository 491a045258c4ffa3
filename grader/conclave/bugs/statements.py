"""Finds the student-written statements in a file of the reference solution,
and puts a probe before each of them (grader/sim/commands/statements.c).

A statement is an expression or a jump between BEGIN SOLUTION and END SOLUTION.
Declarations do not count. Neither does code under #if, which differs between
machines.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import NamedTuple, Sequence

from ..common import c_source

PROBE = "sim_statement_ran"

_CONDITIONAL = re.compile(r"^#if.*?^#endif", re.S | re.M)
_SOLUTION = re.compile(r"// BEGIN SOLUTION.*?// END SOLUTION", re.S)
_TYPE = re.compile(r"struct|enum|union|const|static|unsigned|int|bool|char|"
                   r"long|short|double|float|void|\w+_t|\w+_fn|auto|"
                   r"constexpr|typeof(_unqual)?|_BitInt|alignas|static_assert")


@dataclass(frozen=True)
class Statement:
    """One statement, with its semicolon at `end` - 1."""

    function: str
    line: int
    text: str   # on one line, without the semicolon
    start: int  # offsets in the file
    end: int


class Parsed(NamedTuple):
    """Any statement but a block, as positions of tokens. Declarations,
    conditions and loops count too."""

    function: str
    first: int
    last: int
    own: range     # its tokens, without nested statements and the semicolon
    parent: range  # the same of the condition or loop around it, if any
    in_block: bool
    is_declaration: bool
    is_simple: bool  # an expression or a jump


def find(source: str) -> list[Statement]:
    """The statements of a file that compiles, in order."""
    regions = [one.span() for one in _SOLUTION.finditer(source)]
    parser = Parser(source)
    found = []
    for parsed in parser.statements:
        start, stop = parser.start(parsed.first), parser.start(parsed.last)
        if parsed.is_simple and any(first <= start < end
                                    for first, end in regions):
            found.append(Statement(
                parsed.function, source.count("\n", 0, start) + 1,
                " ".join(source[start:stop].split()), start, stop + 1))
    return found


def with_probes(source: str, statements: Sequence[Statement], first: int
                ) -> str:
    """The file with probes numbered from `first`. No line moves."""
    pieces, at = [f"void {PROBE}(unsigned); "], 0
    for number, one in enumerate(statements, first):
        pieces += [source[at:one.start],
                   f"{{ {PROBE}({number}); {source[one.start:one.end]} }}"]
        at = one.end
    return "".join([*pieces, source[at:]])


class Parser(c_source.Tokens):
    """Knows only as much of C as it takes to tell where statements begin."""

    def __init__(self, source: str):
        super().__init__(
            _CONDITIONAL.sub(lambda one: " " * len(one[0]), source))
        self.source = source  # with its conditional code
        self.statements: list[Parsed] = []
        at = 0
        while at < len(self.tokens):
            if self.tokens[at - 1:at + 1] == [")", "{"]:
                self._function = self.tokens[self.mate[at - 1] - 1]
                self._statement(at, range(0))
            at = self._skip(at)
        self.statements.sort(key=lambda parsed: parsed.first)

    def _skip(self, at: int) -> int:
        """The position after a token, or after all that a bracket opens."""
        return self.mate.get(at, at) + 1

    def _next(self, at: int, wanted: str) -> int:
        while self.tokens[at] != wanted:
            at = self._skip(at)
        return at

    def _statement(self, at: int, parent: range, in_block: bool = False
                   ) -> int:
        """Reads the statement at a position; returns the position after it."""
        token, second = self.tokens[at:at + 2]
        if token == "{":
            end, at = self.mate[at], at + 1
            while at < end:
                at = self._statement(at, parent, in_block=True)
            return end + 1
        if token == "case" or second == ":":
            return self._next(at, ":") + 1
        is_declaration, is_simple = bool(_TYPE.fullmatch(token)), False
        if token == "do":
            tail = self._statement(at + 1, range(at, at + 1))
            own = range(tail, self._next(tail, ";"))
            end = own.stop + 1
        elif second == "(" and self._has_body(at):
            own = range(at, self._skip(at + 1))
            end = self._statement(own.stop, own)
            if token == "if" and self.tokens[end] == "else":
                end = self._statement(end + 1, own)
        else:
            own = range(at, self._next(at, ";"))
            end = own.stop + 1
            is_simple = bool(own) and not is_declaration
        self.statements.append(Parsed(self._function, at, end - 1, own, parent,
                                      in_block, is_declaration, is_simple))
        return end

    def _has_body(self, at: int) -> bool:
        """Whether `NAME(...)` is a condition or a loop, macros included."""
        name, after = self.tokens[at], self.tokens[self._skip(at + 1)]
        return name in ("if", "for", "while", "switch") or \
            name.isidentifier() and name != "return" \
            and not _TYPE.fullmatch(name) \
            and (after == "{" or after.isidentifier())
