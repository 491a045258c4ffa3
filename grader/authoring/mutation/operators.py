"""Lists every mechanical change to the functions of one C file.

    delete      removes an expression statement
    jump        removes a nested return, break, continue or goto
    operand     drops an operand of && or ||
    boundary    exchanges < and <=, or > and >=
    off-by-one  removes + 1 or - 1, or starts a loop at 1
    swap        exchanges adjacent statements, if one of them may suspend
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Iterator, NamedTuple

from conclave.bugs.statements import PROBE, Parsed, Parser

_JUMPS = ("return", "break", "continue", "goto")
_STOPS = (";", ",", "?", ":", "return", "||", "=", "+=", "-=", "|=", "&=")
_BOUNDARY = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
_END_OF_VALUE = re.compile(r"(?!return$)\w+|[)\]]")


@dataclass(frozen=True)
class Change:
    """`new` replaces the text `old` at the offset `start`."""

    function: str
    line: int
    operator: str
    start: int
    old: str
    new: str
    context: str    # the tokens of the statement, or of a jump's condition
    statement: int  # which one must run for the change to matter
    summary: str

    def apply(self, text: str) -> str:
        """No later line moves."""
        lost_lines = self.old.count("\n") - self.new.count("\n")
        return text[:self.start] + self.new + "\n" * lost_lines + \
            text[self.start + len(self.old):]


class _Edit(NamedTuple):
    operator: str
    first: int  # the tokens that it replaces
    last: int
    new: str
    summary: str


class Source(Parser):
    """A file that compiles."""

    def with_probes(self, first: int) -> str:
        """The text with a numbered probe before each of `statements`."""
        inserts = []
        for number, parsed in enumerate(self.statements, first):
            probe = f"{PROBE}({number});"
            if parsed.in_block:
                inserts.append((self.start(parsed.first), probe))
            else:
                inserts.append((self.start(parsed.first), "{" + probe))
                inserts.append((self.end(parsed.last), "}"))
        text = self.source
        for at, new in reversed(sorted(inserts, key=lambda insert: insert[0])):
            text = text[:at] + new + text[at:]
        return f"void {PROBE}(unsigned);\n#line 1\n{text}"

    def changes(self) -> Iterator[Change]:
        by_start = {parsed.first: parsed for parsed in self.statements}
        for number, parsed in enumerate(self.statements):
            if self.tokens[parsed.first] == "LOG":
                continue
            edits = list(self._deletion(parsed))
            if self.tokens[parsed.first] != "node_fatal":
                for at in parsed.own:
                    edits += self._at_token(at)
            if parsed.in_block and parsed.last + 1 in by_start:
                edits += self._swap(parsed, by_start[parsed.last + 1])
            for edit in edits:
                start = self.start(edit.first)
                is_jump = edit.operator == "jump"
                around = parsed.parent if is_jump else parsed.own
                yield Change(
                    parsed.function, self.source.count("\n", 0, start) + 1,
                    edit.operator, start, self._text(edit.first, edit.last),
                    edit.new, " ".join(self.tokens[at] for at in around),
                    number, " ".join(edit.summary.split()))

    def _deletion(self, parsed: Parsed) -> Iterator[_Edit]:
        if not parsed.is_simple:
            return
        summary = f"without {self._text_of(parsed.own)}"
        if self.tokens[parsed.first] not in _JUMPS:
            yield _Edit("delete", parsed.first, parsed.last, "{}", summary)
        elif parsed.parent:
            yield _Edit("jump", parsed.first, parsed.last, "{}",
                        f"{summary} in {self._text_of(parsed.parent)}")

    def _at_token(self, at: int) -> Iterator[_Edit]:
        token = self.tokens[at]
        if token in ("&&", "||"):
            first = self._reach(at, -1, (*_STOPS, token))
            last = self._reach(at, 1, (*_STOPS, token))
            if self.tokens[first - 1] != token:
                yield _Edit("operand", first, at, "",
                            f"without {self._text(first, at)}")
            yield _Edit("operand", at, last, "",
                        f"without {self._text(at, last)}")
        elif token in _BOUNDARY:
            yield _Edit("boundary", at, at, _BOUNDARY[token],
                        f"{_BOUNDARY[token]} in {self._operand_around(at)}")
        elif token in ("+", "-") and self.tokens[at + 1] == "1" and \
                _END_OF_VALUE.fullmatch(self.tokens[at - 1]):
            yield _Edit("off-by-one", at, at + 1, "",
                        f"without {token} 1 in {self._operand_around(at)}")
        elif token == "for":
            end = self._reach(at + 1, 1, (";",))
            if self.tokens[end - 1:end + 1] == ["=", "0"]:
                yield _Edit("off-by-one", end, end, "1",
                            f"from 1 in {self._text(at, self.mate[at + 1])}")

    def _swap(self, upper: Parsed, lower: Parsed) -> Iterator[_Edit]:
        above = self.tokens[upper.first:upper.last + 1]
        below = self.tokens[lower.first:lower.last + 1]
        if not any(token.startswith("await_") for token in above + below):
            return
        for parsed, tokens in ((upper, above), (lower, below)):
            if tokens[0] in ("LOG", *_JUMPS):
                return
            if parsed.is_declaration and not {"(", ".", "->"} & set(tokens):
                return  # It calls nothing and reads no field.
        if upper.is_declaration and "=" in above and \
                above[above.index("=") - 1] in below:
            return
        gap = self.source[self.end(upper.last):self.start(lower.first)]
        yield _Edit(
            "swap", upper.first, lower.last,
            self._text(lower.first, lower.last) + gap
            + self._text(upper.first, upper.last),
            f"{self._text_of(lower.own)} before {self._text_of(upper.own)}")

    def _operand_around(self, at: int) -> str:
        stops = (*_STOPS, "&&")
        return self._text(self._reach(at, -1, stops),
                          self._reach(at, 1, stops))

    def _text_of(self, tokens: range) -> str:
        return self._text(tokens.start, tokens.stop - 1)
