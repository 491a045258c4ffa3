"""One-line changes to a student's C code, each a candidate for a question.

The operators remove one precaution: a bound, half of a condition, a guard, a
call, a sync or an update. They work on tokens, so a few results
do not compile.
"""

from __future__ import annotations

import bisect
import random
import re
from dataclasses import dataclass
from typing import Collection, Dict, Iterator, List, Mapping, Tuple

from conclave.common import c_source
from conclave.common.c_source import CLOSE, OPEN

_ASSIGN = ("=", "+=", "-=", "|=", "&=")
_STOPS = (";", ",", "?", ":", "return", "||", *_ASSIGN)
_JUMPS = {"return", "continue", "break", "goto"}
_KEYWORDS = {*_JUMPS, "if", "else", "for", "while", "do", "switch", "sizeof"}
_BOUND = re.compile(r"(?i)(\w+_)?(min|max)(_?u?\d+)?")
_SYNC = re.compile(r"await_\w*(sync|durable|leadership)\w*")
# Removing logs, cleanup, encoding or a reply says little about the protocol.
_NOISE = re.compile(r"LOG|log_term|printf|fatal|abort|assert|free|mem[cs]|"
                    r"\b(put|buf|answer)_\w+\(|[=,] get_u\d")
_TOPIC = re.compile(
    r"term|commit|vote|sync|durable|match|leader|version|expir|session|"
    r"sequence|time_ms|applied|crc|checksum|truncat|compact", re.I)
# How often each operator is drawn, compared with the others.
_WEIGHTS = {"bound": 20, "sync": 12, "call": 12, "guard": 6, "operand": 2,
            "update": 1}
_TOPIC_WEIGHT = 10

Edit = Tuple[str, int, int, str]  # operator, first and last token, new text


@dataclass(frozen=True)
class Mutant:
    """A file with one line replaced. Lines count from 1."""

    file: str
    line: int
    new: str
    operator: str
    function: str
    first: int  # the lines of the function
    last: int
    removed: str = ""

    def apply(self, text: str) -> str:
        lines = text.split("\n")
        lines[self.line - 1] = self.new
        return "\n".join(lines)


def text_of(source: bytes) -> str:
    return source.decode("utf-8-sig", "replace").replace("\r\n", "\n")


def without_comments(text: str) -> str:
    """The code with its line numbers. Comments would give answers away."""
    text = c_source.without_comments(text)
    return "\n".join(line.rstrip() for line in text.split("\n"))


def squeezed(code: str) -> str:
    return "".join(code.split())


def candidates(files: Mapping[str, str], given: str, rng: random.Random
               ) -> List[Mutant]:
    """The changes to lines that are not in `given`, the squeezed starter code,
    in a random order that favors lines about the protocol."""
    keys: Dict[Mutant, float] = {}
    for name, text in sorted(files.items()):
        lines = text.split("\n")
        for mutant in _File(name, text).mutants():
            old = lines[mutant.line - 1]
            if squeezed(old) not in given and not _NOISE.search(old):
                keys[mutant] = rng.expovariate(_WEIGHTS[mutant.operator] * (
                    _TOPIC_WEIGHT if _TOPIC.search(old) else 1))
    return sorted(keys, key=keys.__getitem__)


class _File:
    """The tokens of one file, with its brackets paired."""

    def __init__(self, name: str, text: str):
        self.name, self.text = name, text
        self.found = c_source.tokens_in(text)
        self.tokens = [one[0] for one in self.found]
        self.starts = [0, *(one.end() for one in re.finditer("\n", text))]
        self.mate = c_source.paired(self.tokens)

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
                edits = list(self._edits(at))
            except LookupError:  # macros or #if have unbalanced the brackets
                continue
            for operator, first, last, new in edits:
                line = self._line(first)
                if first > last or line != self._line(last):
                    continue
                before = self.text[self.starts[line - 1]:
                                   self.found[first].start()]
                after = self.text[self.found[last].end():].partition("\n")[0]
                if not new and self.tokens[first] in ("&&", "||") \
                        and before.strip():
                    before = before.rstrip()
                elif not new:
                    after = after.lstrip()
                yield Mutant(self.name, line, (before + new + after).rstrip(),
                             operator, self.tokens[name], self._line(name),
                             self._line(self.mate[body]),
                             self._source(first, last))

    def _edits(self, at: int) -> Iterator[Edit]:
        token, before = self.tokens[at], self.tokens[at - 1]
        if token in ("&&", "||"):
            first = self._reach(at, -1, (*_STOPS, token))
            last = self._reach(at, 1, (*_STOPS, token))
            if self.tokens[first - 1] != token:
                yield "operand", first, at, ""
            yield ("operand", at, last, "") if self._one_line(at, last) else \
                ("operand", at + 1, last, str(token == "&&").lower())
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
                before in ("=", "return", "(", "&&", "||"):
            end = self.mate[at + 1]
            sign, value = self.tokens[end + 1], self.tokens[end + 2]
            yield ("sync", at, end + 2, str(sign == "==").lower()) \
                if sign in ("==", "!=") and value == "OK" else \
                ("sync", at, end, "OK")
        elif _BOUND.fullmatch(token) and self.tokens[at + 1] == "(":
            comma, end = self._reach(at + 1, 1, (",",)) + 1, self.mate[at + 1]
            if comma != end:
                yield "bound", at, end, self._source(at + 2, comma - 1)
                yield "bound", at, end, self._source(comma + 1, end - 1)
        elif before in (";", "{", "}", "else", ")") and token.isidentifier() \
                and token not in _KEYWORDS and not self._one_line(at - 1, at):
            end, after = self._reach(at, 1, (";",)) + 1, self.tokens[at + 1]
            new = ";" * (before in ("else", ")"))
            if self.tokens[end] != ";":
                return
            if after == "(" and self.mate[at + 1] == end - 1:
                yield "call", at, end, new
            elif after in (".", "->", "["):
                yield "update", at, end, new

    def _conditional(self, at: int) -> Iterator[Edit]:
        """a < b ? a : b is a bound as well."""
        first = self._reach(at, -1, _STOPS)
        colon = self._reach(at, 1, (":",)) + 1
        last = self._reach(colon, 1, (";", ","))
        one, two = self.tokens[at + 1:colon], self.tokens[colon + 1:last + 1]
        condition = self.tokens[first:at]
        if any(condition in ([*one, sign, *two], [*two, sign, *one])
               for sign in ("<", "<=", ">", ">=")):
            for value, arm in (("true", self._source(at + 1, colon - 1)),
                               ("false", self._source(colon + 1, last))):
                yield ("bound", first, last, arm) \
                    if self._one_line(first, last) else \
                    ("bound", first, at - 1, value)

    def _reach(self, at: int, step: int, stops: Collection[str]) -> int:
        """The last token before a stop or the enclosing bracket."""
        inner, outer = (OPEN, CLOSE) if step > 0 else (CLOSE, OPEN)
        at += step
        while self.tokens[at] not in stops and self.tokens[at] not in outer:
            at = (self.mate[at] if self.tokens[at] in inner else at) + step
        return at - step

    def _source(self, first: int, last: int) -> str:
        return self.text[self.found[first].start():self.found[last].end()]

    def _line(self, at: int) -> int:
        return bisect.bisect_right(self.starts, self.found[at].start())

    def _one_line(self, first: int, last: int) -> bool:
        return self._line(first) == self._line(last)
