"""Orders the changes to a lab's code by how well they fit a puzzle."""

from __future__ import annotations

import re
import textwrap
from typing import Mapping

from ..common import c_source
from . import mutants
from .catalog import Puzzle
from .mutants import Mutant

_CALL = re.compile(r"\b(\w+)\s*\(")
_FAR = 5  # the distance of a function that no match calls
# Among changes that fit equally well, the narrower ones come first.
_OPERATORS = ("half sync operand bound count guard branch truth loop call "
              "update assignment role").split()


class Code:
    """The C files and headers of one lab, without their comments."""

    def __init__(self, sources: Mapping[str, bytes], starter: str):
        """`starter` is the squeezed code that was handed out."""
        self.files = {name: mutants.without_comments(mutants.text_of(source))
                      for name, source in sorted(sources.items())
                      if name.endswith((".c", ".h"))}
        self._starter = starter
        self._mutants = [one for name, text in self.files.items()
                         for one in mutants.of_file(name, text)]
        self._functions: dict[str, str] = {}
        for text in self.files.values():
            for name, one in c_source.functions_in(text).items():
                self._functions[name] = self._functions.get(name, "") \
                    + text[one.start:one.end]

    def is_starter(self, mutant: Mutant) -> bool:
        return mutants.squeezed(mutant.old) in self._starter

    def _lines(self, mutant: Mutant, first: int, last: int) -> list[str]:
        return self.files[mutant.file].split("\n")[first - 1:last]

    def diff(self, mutant: Mutant) -> list[str]:
        """The statement around a change. A line starts with a sign."""
        first, last = mutant.statement
        new = mutant.new if mutant.new.strip("; \t") \
            else re.sub(r"(?s)\S.*", "/* removed */", mutant.old)
        rows = [(sign, line.expandtabs(4)) for sign, lines in (
            (" ", self._lines(mutant, first, mutant.line - 1)),
            ("-", mutant.old.split("\n")), ("+", new.split("\n")),
            (" ", self._lines(mutant, mutant.end + 1, last)))
            for line in lines if line.strip()]
        lines = textwrap.dedent("\n".join(line for _, line in rows))
        return [f"{sign} {line}"
                for (sign, _), line in zip(rows, lines.split("\n"))]

    def _expanded(self, mutant: Mutant) -> str:
        """The removed code, the values of its variables, and the functions
        that these call."""
        body, text = self._functions.get(mutant.function, ""), mutant.removed
        for name in sorted(set(re.findall(r"(?<![.\w])(?<!->)\w+", text))):
            # Ignoring the outcome of a wait does not remove the wait.
            text += "".join(one for one in re.findall(
                rf"\b{name} *=[^=][^;]*;", body) if "await_" not in one)
        return text + "".join(self._functions.get(name, "")
                              for name in _CALL.findall(text))

    def _distances(self, pattern: str) -> dict[str, int]:
        """How many calls lead to each function from one that matches; up to
        four calls count as two."""
        found = {name: 0 for name, body in self._functions.items()
                 if re.search(pattern, body)}
        for distance in 1, 2, 2, 2:
            for name in list(found):
                for called in _CALL.findall(self._functions.get(name, "")):
                    found.setdefault(called, distance)
        return found

    def candidates(self, puzzle: Puzzle) -> list[Mutant]:
        """The changes that can be about a puzzle's rule, best first."""
        distances = self._distances(puzzle.near)
        ranks: dict[Mutant, tuple[int, int]] = {}
        for one in self._mutants:
            texts = (one.removed, self._expanded(one),
                     "".join(self._lines(one, *one.statement)))
            fit = next((at for at, text in enumerate(texts)
                        if re.search(puzzle.look, text)), None)
            if fit is not None:
                ranks[one] = (
                    2 * fit + (2 if self.is_starter(one) else 0)
                    + distances.get(one.function, _FAR),
                    _OPERATORS.index(one.operator))
        distinct: dict[tuple[str, int, str], Mutant] = {}
        for one in sorted(ranks, key=ranks.__getitem__):
            distinct.setdefault((one.file, one.line, one.new), one)
        return list(distinct.values())
