"""Finds copies of the shipped solutions, whatever their names and layout.

Code is reduced to its keywords and operators, and is cut into overlapping
sequences of tokens. Those of the starter code and of the assignment's examples
do not count. A submission is a copy if it contains nearly all of a solution's
remaining sequences, or of those in some of its files.
"""

from __future__ import annotations

import functools
import re
from typing import AbstractSet, Iterable, Mapping, NamedTuple

from basics import step_names
from conclave.common import c_source

from ..grading.grading import ROOT
from . import shipped

_LENGTH = 24      # tokens of one sequence
# Students who follow the same recipes write much the same code, and the
# shorter it is, the more often it is equal. docs/benchmarks.md has the rates.
LEAST_COUNT = 250  # of equal sequences; lab 2 has more only from step 4c on
_SHARE = 0.95
_FILES_COUNT = 400  # if only some files of a lab are equal
_LONG_SHARE, _LONG_COUNT = 0.85, 1000  # a long lab may differ in more
# A formatter or a linter may add or remove these.
_IGNORED = frozenset("{ } const constexpr static inline".split())
_KEYWORDS = frozenset("break case continue default do else enum for goto if "
                      "return sizeof struct switch union while".split())
_EXAMPLE = re.compile(r"^ *```c?\n(.*?)^ *```", re.MULTILINE | re.DOTALL)
Solutions = Mapping[str, Mapping[str, frozenset[str]]]  # by name, then by file


class Match(NamedTuple):
    solution: str           # its name in shipped.py
    files: tuple[str, ...]  # of that solution
    found: int              # of these files' sequences
    total: int

    def evidence(self) -> str:
        return (f"{self.found} of {self.total} sequences of {_LENGTH} tokens "
                "are equal, ignoring names, layout and starter code")

    def source(self, lab: str = "") -> str:
        kind, _, name = self.solution.partition("-")
        if kind == "variant":
            return f"the solution '{name}' in solution/right"
        if kind == "selftest":
            return f"the solution '{name}' in solution/selftest"
        if kind == "model":
            step = step_names.shown(f"{lab}/{name}") if lab else name
            return f"the kit's model answer after step {step}"
        return "the reference solution" + (f" of kit {name}" if name else "")


@functools.lru_cache(maxsize=1 << 14)
def _symbol(token: str) -> str:
    """One character for a token. Names and constants all get the same."""
    if token in _IGNORED:
        return ""
    if token not in _KEYWORDS and re.match(r"""[\w"']""", token):
        return "x"
    return chr(int.from_bytes(token.encode(errors="replace"), "big") % 55291)


@functools.lru_cache(maxsize=64)
def functions(code: str) -> tuple[str, ...]:
    """The symbols of a file, split after each outermost block."""
    found: list[str] = []
    symbols: list[str] = []
    depth = 0
    for match in c_source.plain_tokens_in(code):
        token = match[0]
        symbols.append(_symbol(token))
        if token == "{":
            depth += 1
        elif token == "}":
            depth = max(0, depth - 1)
            if not depth:
                found.append("".join(symbols))
                symbols.clear()
    return (*found, "".join(symbols))


def cut(*texts: str) -> frozenset[str]:
    """The sequences in some strings of symbols."""
    found: set[str] = set()
    for text in texts:
        found.update([text[at:at + _LENGTH]
                      for at in range(len(text) - _LENGTH + 1)])
    return frozenset(found)


def _sequences(code: str) -> frozenset[str]:
    return cut("".join(functions(code)))


_of_function = functools.lru_cache(maxsize=None)(_sequences)


def _of_shipped(code: str) -> frozenset[str]:
    """No sequence spans two functions, so their order does not matter. The
    solutions share most functions, which are thus read only once."""
    return frozenset().union(*map(_of_function, code.split("\n}\n")))


@functools.lru_cache(maxsize=None)
def given(stage: str) -> frozenset[str]:
    """The sequences of the starter code and of the pages' examples."""
    texts = shipped.all_starter_code(stage)
    for page in (*ROOT.glob(f"labs/{stage}/*.md"), ROOT / "docs/runtime.md"):
        texts += _EXAMPLE.findall(page.read_text("utf-8", "replace"))
    return frozenset().union(*map(_of_shipped, texts))


@functools.lru_cache(maxsize=None)
def dictated(stage: str) -> frozenset[str]:
    """given(), and the reference solutions, which the recipes describe."""
    found = set(given(stage))
    for files in shipped.references(stage).values():
        found.update(*map(_of_shipped, files.values()))
    return frozenset(found)


@functools.lru_cache(maxsize=None)
def _solutions(stage: str) -> Solutions:
    own = functools.cache(lambda code: _of_shipped(code) - given(stage))
    solutions = {**shipped.solutions(stage), **shipped.model_answers(stage)}
    return {name: {file: own(code) for file, code in files.items()
                   if own(code)}
            for name, files in solutions.items()}


def own_count(stage: str, code: str) -> int:
    """The number of a file's sequences that the starter code does not have."""
    return len(cut(*functions(code)) - given(stage))


def matches(solutions: Solutions, written: AbstractSet[str]) -> list[Match]:
    count = functools.cache(lambda theirs: len(theirs & written))
    result = []
    for name, files in solutions.items():
        alike = {file: theirs for file, theirs in files.items()
                 if count(theirs) >= _SHARE * len(theirs)}
        for some, least in (files, LEAST_COUNT), (alike, _FILES_COUNT):
            found = sum(map(count, some.values()))
            total = sum(map(len, some.values()))
            share = _LONG_SHARE if found >= _LONG_COUNT else _SHARE
            if found >= max(least, share * total):
                result.append(Match(name, tuple(some), found, total))
    return result


def find(stage: str, sources: Iterable[str]) -> Match | None:
    """The solution that a lab's sources resemble most, if they are a copy."""
    written = frozenset().union(*map(_sequences, sources))
    if len(written) < LEAST_COUNT:
        return None
    found = matches(_solutions(stage), written)
    found.sort(key=lambda match: (match.total - match.found) - match.found)
    return found[0] if found else None
