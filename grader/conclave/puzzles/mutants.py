"""Changes to one line of a student's C code, for puzzles and interviews.

The operators remove one precaution: a bound, half of a condition, a guard, a
call, a sync, a wait or an update. They work on tokens, so a few results do not
compile. An expression that continues on further lines is changed as a whole.
"""

from __future__ import annotations

import bisect
import re
from dataclasses import dataclass
from typing import Iterable, Iterator

from ..common import c_source

_ASSIGN = ("=", "+=", "-=", "|=", "&=")
_STOPS = (";", ",", "?", ":", "return", "||", *_ASSIGN)
_JUMPS = {"return", "continue", "break", "goto"}
_KEYWORDS = {*_JUMPS, "if", "else", "for", "while", "do", "switch", "sizeof"}
_BOUND = re.compile(r"(?i)(\w+_)?(min|max)(_?u?\d+)?")
_SYNC = re.compile(r"await_\w*(sync|durable|leadership)\w*")
# Removing logs, cleanup, encoding or a reply says little about the protocol.
_NOISE = re.compile(
    r"\b(LOG\w*|log_term|mem[cs]\w+|(put|buf|answer)_\w+|(?!is_)(\w+_)?"
    r"(free|fatal|abort|assert)|\w*printf) ?\(|[=,] get_u\d")
_HALF = re.compile(r"[/*] *2\b|\b2 *\*")
_COMPARISONS = {"==", "!=", "<", ">", "<=", ">="}
_MAX_LINES = 4  # of one change

Edit = tuple[str, int, int, str]  # operator, first and last token, new text


@dataclass(frozen=True)
class Mutant:
    """A file in which `new` replaces the text `old`, which is one line or a
    few. Lines count from 1."""

    file: str
    line: int
    old: str
    new: str
    operator: str
    function: str
    first: int  # the lines of the function
    last: int
    removed: str
    statement: tuple[int, int]  # the lines of the statement around it

    @property
    def end(self) -> int:
        """The last line that is replaced."""
        return self.line + self.old.count("\n")

    def apply(self, text: str) -> str:
        lines = text.split("\n")
        lines[self.line - 1:self.end] = [self.new + "\n" * (
            self.old.count("\n") - self.new.count("\n"))]
        return "\n".join(lines)


def text_of(source: bytes) -> str:
    return source.decode("utf-8-sig", "replace").replace("\r\n", "\n")


def without_comments(text: str) -> str:
    """The code with its line numbers. Comments would give answers away."""
    text = c_source.without_comments(text)
    return "\n".join(line.rstrip() for line in text.split("\n"))


def squeezed(code: str) -> str:
    return "".join(code.split())


def starter_code(sources: Iterable[bytes]) -> str:
    """A text in which to look up the squeezed lines that were handed out."""
    return "".join(squeezed(without_comments(text_of(source)))
                   for source in sources)


def of_file(name: str, text: str) -> list[Mutant]:
    """All changes to a text without comments. Two may have the same result."""
    return [one for one in _File(name, text).mutants()
            if not _NOISE.search(one.old)]


class _File(c_source.Tokens):
    """Finds the changes to one file."""

    def __init__(self, name: str, text: str):
        super().__init__(text)
        self.name = name
        self.starts = [0, *(one.end() for one in re.finditer("\n", text))]

    def mutants(self) -> Iterator[Mutant]:
        at = 1
        while at < len(self.tokens):
            if self.tokens[at - 1:at + 1] == [")", "{"] and \
                    {at - 1, at} <= self.mate.keys():
                yield from self._in_function(self.mate[at - 1] - 1, at)
                at = self.mate[at]
            at += 1

    def _in_function(self, name: int, body: int) -> Iterator[Mutant]:
        for at in range(body + 1, self.mate[body]):
            try:
                edits = [*self._edits(at), *self._blunt_edits(at)]
            except LookupError:  # macros or #if have unbalanced the brackets
                continue
            for operator, first, last, new in edits:
                if first > last:
                    continue
                start, end = self.start(first), self.end(last)
                if not new and self.tokens[first] in ("&&", "||"):
                    start = self.end(first - 1)
                elif not new and self.tokens[last] in ("&&", "||"):
                    end = self.start(last + 1)
                line = bisect.bisect_right(self.starts, start)
                before = self.source[self.starts[line - 1]:start]
                after = self.source[end:].partition("\n")[0]
                old = before + self.source[start:end] + after
                if old.count("\n") < _MAX_LINES:
                    yield Mutant(
                        self.name, line, old, (before + new + after).rstrip(),
                        operator, self.tokens[name], self._line(name),
                        self._line(self.mate[body]), self._text(first, last),
                        self._statement(first, last, body))

    def _statement(self, first: int, last: int, body: int) -> tuple[int, int]:
        while self.tokens[first - 1] not in (";", "{", "}"):
            first -= 1
        while last < self.mate[body] and self.tokens[last] != ";":
            last += 1
        return self._line(first), self._line(last)

    def _edits(self, at: int) -> Iterator[Edit]:
        token, before = self.tokens[at], self.tokens[at - 1]
        if token in ("&&", "||"):
            first = self._reach(at, -1, (*_STOPS, token))
            last = self._reach(at, 1, (*_STOPS, token))
            if self.tokens[first - 1] != token:
                yield "operand", first, at, ""
            yield "operand", at, last, ""
        elif token == "?":
            yield from self._conditional(at)
        elif token == "if":
            end = self.mate[at + 1]
            body = self.tokens[end + 1:self.mate[end + 1]] \
                if self.tokens[end + 1] == "{" else [self.tokens[end + 1]]
            if not _NOISE.search(" ".join(body[:2])):
                yield "guard", at + 2, end - 1, \
                    "false" if _JUMPS.intersection(body) else "true"
        elif _SYNC.fullmatch(token) and self.tokens[at + 1] == "(" and \
                before in ("=", "return", "(", "&&", "||", "?", ":"):
            end = self.mate[at + 1]
            sign, value = self.tokens[end + 1], self.tokens[end + 2]
            done = "PROPOSED_OK" if "leadership" in token else "OK"
            yield ("sync", at, end + 2, str(sign == "==").lower()) \
                if sign in ("==", "!=") and value == done else \
                ("sync", at, end, done)
        elif _BOUND.fullmatch(token) and self.tokens[at + 1] == "(":
            comma, end = self._reach(at + 1, 1, (",",)) + 1, self.mate[at + 1]
            if comma != end:
                yield "bound", at, end, self._text(at + 2, comma - 1)
                yield "bound", at, end, self._text(comma + 1, end - 1)
        elif before in (";", "{", "}", "else", ")") and token.isidentifier() \
                and token not in _KEYWORDS and not self._one_line(at - 1, at):
            end, after = self._reach(at, 1, (";",)) + 1, self.tokens[at + 1]
            new = ";" if before in ("else", ")") else ""
            if self.tokens[end] != ";":
                return
            if after == "(" and self.mate[at + 1] == end - 1:
                yield "call", at, end, new
            elif after in (".", "->", "["):
                yield "update", at, end, new
            elif after in (*_ASSIGN, "++"):
                yield "assignment", at, end, new

    def _blunt_edits(self, at: int) -> Iterator[Edit]:
        """Most of these only break the code, so a witness must select them."""
        tokens, token = self.tokens, self.tokens[at]
        if token == "majority" and tokens[at + 1] == "(":
            end = self.mate[at + 1]
            inner = self._text(at + 2, end - 1)
            yield "half", at, end, \
                f"({inner}) / 2" if " " in inner else f"{inner} / 2"
        elif token == ">" and _HALF.search(self._text(
                self._reach(at, -1, _STOPS), self._reach(at, 1, _STOPS))):
            yield "half", at, at, ">="
        elif tokens[at - 1:at + 1] == ["/", "2"]:
            if tokens[at + 1:at + 3] == ["+", "1"]:
                yield "half", at, at + 2, "2"
            else:
                yield "half", at, at, "2 - 1"
                yield "half", at, at, "2 + 1"
        elif token == "if":
            yield "branch", at + 2, self.mate[at + 1] - 1, "false"
            yield "branch", at + 2, self.mate[at + 1] - 1, "true"
        elif token == "while":
            end = self.mate[at + 1]
            if tokens[end + 1] != ";" or tokens[at - 1] == "}":
                yield "loop", at + 2, end - 1, "false"
        elif token == "FOLLOWER" and tokens[at - 1] in ("(", ","):
            yield "role", at, at, "raft.role"
        elif token == "++" and tokens[at - 1] == "=":
            yield "count", at, at, ""
        elif token in ("return", "="):
            end = self._reach(at, 1, (";", ","))
            value = tokens[at:end + 1]
            if ":" in value:
                value = value[value.index(":"):]
            if _COMPARISONS.intersection(value):
                yield "truth", at + 1, end, "true"
                yield "truth", at + 1, end, "false"

    def _conditional(self, at: int) -> Iterator[Edit]:
        """a < b ? a : b is a bound as well."""
        first = self._reach(at, -1, _STOPS)
        colon = self._reach(at, 1, (":",)) + 1
        last = self._reach(colon, 1, (";", ","))
        one, two = self.tokens[at + 1:colon], self.tokens[colon + 1:last + 1]
        condition = self.tokens[first:at]
        is_bound = any(condition in ([*one, sign, *two], [*two, sign, *one])
                       for sign in ("<", "<=", ">", ">="))
        for arm in (at + 1, colon - 1), (colon + 1, last):
            yield "bound" if is_bound else "branch", first, last, \
                self._text(*arm)

    def _line(self, at: int) -> int:
        return bisect.bisect_right(self.starts, self.start(at))

    def _one_line(self, first: int, last: int) -> bool:
        return self._line(first) == self._line(last)
