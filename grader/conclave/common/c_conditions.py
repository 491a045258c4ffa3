"""Decides which branches of `#if` and its relatives the compiler reads.

A macro that the text does not mention is presumed to be undefined. Only the
compiler knows the value of a reserved name, such as `__linux__`.
"""

from __future__ import annotations

import operator
import re
from dataclasses import dataclass
from typing import Callable, Iterable

UNKNOWN, PRESUMED, CERTAIN = range(3)

_MAX_TOKENS = 200  # of a condition, which is otherwise unknown
_TOKEN = re.compile(r"\d[\w']*|\w+|&&|\|\||[<>=!]=|\S")
_NUMBER = re.compile(
    r"\(?(-?)(0x[\da-f]{1,16}|0b[01]{1,64}|0[0-7]{0,22}|[1-9]\d{0,19})"
    r"(?:[ul]|wb)*\)?", re.IGNORECASE)
_TRUTH = {"true": "1", "false": "0"}
_RESERVED = re.compile(r"_[A-Z_]")
_DEFINITION = re.compile(r"\s*(\w+)(.*)", re.DOTALL)
# From the lowest precedence to the highest.
_BINARY: tuple[dict[str, Callable[[int, int], int]], ...] = (
    {"||": lambda left, right: bool(left or right)},
    {"&&": lambda left, right: bool(left and right)},
    {"==": operator.eq, "!=": operator.ne},
    {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge},
    {"+": operator.add, "-": operator.sub})

Directive = tuple[str, str]  # its keyword, and the rest of its line
Answer = tuple[int, int]     # a value, and how sure it is


@dataclass
class _Group:
    """An `#if` whose `#endif` has not come yet."""

    outer: Answer       # whether the code around it is compiled
    was_taken: Answer   # whether one of its branches so far is


def _either(left: Answer, right: Answer) -> Answer:
    true = [sure for value, sure in (left, right) if value]
    return (1, max(true)) if true else (0, min(left[1], right[1]))


def _not(answer: Answer) -> Answer:
    return not answer[0], answer[1]


def _both(left: Answer, right: Answer) -> Answer:
    return _not(_either(_not(left), _not(right)))


def _value_of(literal: str) -> int | None:
    number = _NUMBER.fullmatch(_TRUTH.get(literal, literal).replace("'", ""))
    if number is None:
        return None
    return int(number[1] + number[2],
               8 if re.match(r"0\d", number[2]) else 0)


class Preprocessor:
    """Reads a file's directives in order."""

    def __init__(self, include: Callable[[str], Iterable[Directive]]):
        """`include` returns the directives of a header, or none."""
        self.is_compiled: Answer = 1, CERTAIN  # after the last directive
        self._include = include
        self._groups: list[_Group] = []
        self._macros: dict[str, tuple[str | None, int]] = {}
        self._included: set[str] = set()
        self._tokens: list[str] = []  # of a condition, in reverse order

    def read(self, keyword: str, rest: str) -> None:
        if keyword in ("if", "ifdef", "ifndef"):
            self._groups.append(_Group(self.is_compiled, (0, CERTAIN)))
            self._branch(keyword, rest)
        elif keyword in ("else", "elif", "elifdef", "elifndef"):
            self._branch(keyword[2:], rest)
        elif keyword == "endif" and self._groups:
            self.is_compiled = self._groups.pop().outer
        elif keyword in ("define", "undef"):
            self._define(keyword, rest)
        elif keyword == "include" and self.is_compiled[0]:
            name = rest.strip().strip('"<>')
            if name not in self._included:
                self._included.add(name)
                for directive in self._include(name):
                    self.read(*directive)

    def _branch(self, keyword: str, rest: str) -> None:
        if self._groups:
            group = self._groups[-1]
            holds = self._evaluate({
                "if": rest, "ifdef": f"defined {rest}",
                "ifndef": f"!defined {rest}"}.get(keyword, "1"))
            self.is_compiled = _both(group.outer,
                                     _both(_not(group.was_taken), holds))
            group.was_taken = _either(group.was_taken, holds)

    def _define(self, keyword: str, rest: str) -> None:
        found, (is_compiled, sure) = _DEFINITION.match(rest), self.is_compiled
        if found and is_compiled:
            self._macros[found[1]] = (
                found[2].strip() if keyword == "define" else None, sure)
        elif found:
            text, was_sure = self._macro(found[1])
            self._macros[found[1]] = text, min(sure, was_sure)

    def _macro(self, name: str) -> tuple[str | None, int]:
        return self._macros.get(
            name, (None, UNKNOWN if _RESERVED.match(name) else PRESUMED))

    def _evaluate(self, condition: str) -> Answer:
        self._tokens = [one for one in _TOKEN.findall(condition)
                        if one != "\\"][::-1]
        if len(self._tokens) > _MAX_TOKENS:
            return 0, UNKNOWN
        try:
            answer = self._binary(0)
        except (IndexError, RecursionError):
            return 0, UNKNOWN
        return (0, UNKNOWN) if self._tokens else answer

    def _binary(self, level: int) -> Answer:
        if level == len(_BINARY):
            return self._operand()
        value, sure = self._binary(level + 1)
        while self._tokens and self._tokens[-1] in _BINARY[level]:
            apply = _BINARY[level][self._tokens.pop()]
            right = self._binary(level + 1)
            value, sure = apply(value, right[0]), min(sure, right[1])
        return value, sure

    def _operand(self) -> Answer:
        token = self._tokens.pop()
        if token == "!":
            return _not(self._operand())
        if token == "(":
            answer = self._binary(0)
            return answer if self._tokens.pop() == ")" else (0, UNKNOWN)
        if token == "defined":
            name = self._tokens.pop()
            if name == "(":
                name, _ = self._tokens.pop(), self._tokens.pop()
            text, sure = self._macro(name)
            return text is not None, sure
        token = _TRUTH.get(token, token)
        text, sure = self._macro(token) if token.isidentifier() \
            else (token, CERTAIN)
        value = _value_of("0" if text is None else text)
        return (0, UNKNOWN) if value is None else (value, sure)
