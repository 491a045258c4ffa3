"""Restores the layout of functions from which partial.py has cut code.

Only white space changes. This handles the C of the reference solutions, so
that a learner needs no clang-format.
"""

from __future__ import annotations

import re

from conclave.common import c_source

from .c_edits import items

COLUMNS = 80
_MAX_ALIGNED = 48  # A line that would start further right is only indented.
_INDENT = "    "
_HEADS = "if", "for", "while", "switch", "list_each"
_COMMENT = re.compile(r"/\*.*?\*/|//[^\n]*", re.DOTALL)
# A line may break after these operators, and prefers the earlier groups.
_BREAKS = (",", ";"), ("?", ":"), ("||",), ("&&",), ("=",), (
    "==", "!=", "<", "<=", ">", ">="), ("+", "-")


def tidy(source: str, originals: str) -> str:
    """Code that occurs in `originals` keeps its line breaks."""
    functions = sorted(c_source.functions_in(source).values(),
                       key=lambda function: -function.start)
    for function in functions:
        if source[function.start:function.end] not in originals:
            head = source[function.start:function.body].rstrip()
            body = _Body(source[function.body:function.end], originals)
            text = "\n".join([_statement(head, 0, originals), *body.lines()])
            source = source[:function.start] + text + source[function.end:]
    for item in reversed(items(source)):
        text = c_source.without_comments(source[slice(*item.text)])
        start = item.text[1] - len(text.lstrip())
        if source[:start].endswith(" "):
            source = f"{source[:start].rstrip()}\n{source[start:]}"
    source = re.sub(r"(?m)^ +\n| +$", "", source)
    source = re.sub(r"(?m)^(};?\n)(?=[\w/])", r"\1\n", source)
    source = re.sub(r"(?m)(?:^.*\S +/\*.*\*/\n)+", _aligned, source)
    return re.sub(r"\n{3,}", "\n\n", source).strip("\n") + "\n"


def _aligned(run: re.Match[str]) -> str:
    """Aligns the trailing comments of adjacent lines, if they then fit."""
    rows = re.findall(r"(.*\S) +(/\*.*)", run[0])
    width = max(len(code) for code, _ in rows)
    lines = [f"{code:<{width}} {comment}" for code, comment in rows]
    if max(map(len, lines)) > COLUMNS:
        return run[0]
    return "\n".join([*lines, ""])


class _Body:
    """Finds the token at which each line of a function's body starts."""

    def __init__(self, text: str, originals: str):
        self._text, self._originals = text, originals
        self._tokens = c_source.tokens_in(text)
        self._words = [token[0] for token in self._tokens]
        self._partner = c_source.paired(self._words)
        self._starts: list[tuple[int, int]] = []  # a token, and its depth
        self._line(0, 0)

    def _line(self, at: int, depth: int) -> int:
        """Reads a statement that starts a line, and returns its end."""
        words = self._words
        if words[at] == "case" or words[at + 1] == ":":
            self._starts.append((at, depth - 1))
            at = words.index(":", at) + 1
            return self._read(at, depth - 1) if words[at] == "{" else at
        self._starts.append((at, depth))
        return self._read(at, depth)

    def _read(self, at: int, depth: int) -> int:
        words = self._words
        if words[at] == "{":
            end, at = self._partner[at], at + 1
            while at < end:
                at = self._line(at, depth + 1)
            self._starts.append((end, depth))
            return end + 1
        if words[at] in _HEADS:
            end = self._branch(self._partner[at + 1] + 1, depth)
            if (words[at], words[end]) != ("if", "else"):
                return end
            self._continue(end, depth)
            if words[end + 1] == "if":
                return self._read(end + 1, depth)
            return self._branch(end + 1, depth)
        if words[at] == "do":
            at = self._branch(at + 1, depth)
            self._continue(at, depth)
        while words[at] != ";":
            at = max(at, self._partner.get(at, at)) + 1
        return at + 1

    def _branch(self, at: int, depth: int) -> int:
        if self._words[at] == "{":
            return self._read(at, depth)
        return self._line(at, depth + 1)

    def _continue(self, at: int, depth: int) -> None:
        """An `else`, or the `while` of a `do`, stays next to a brace."""
        if self._words[at - 1] != "}":
            self._starts.append((at, depth))

    def lines(self) -> list[str]:
        lines: list[str] = []
        ends = [at for at, _ in self._starts[1:]] + [len(self._tokens)]
        done = 0
        for (first, depth), end in zip(self._starts, ends):
            start = self._tokens[first].start()
            gap, done = self._text[done:start], self._tokens[end - 1].end()
            is_close = self._words[first] == "}"
            comments = list(_COMMENT.finditer(gap))
            if comments and "\n" not in gap[:comments[0].start()]:
                lines[-1] += " " + comments.pop(0)[0]
            if "\n\n" in gap and self._words[first - 1] != "{" and \
                    not is_close:
                lines.append("")
            indent = _INDENT * (depth + 1 if is_close else depth)
            for comment in comments:
                lines.append(indent + re.sub(r"\n *", f"\n{indent} ",
                                             comment[0]))
            lines.append(_statement(self._text[start:done], depth,
                                    self._originals))
        return lines


def _statement(text: str, depth: int, originals: str) -> str:
    indent = _INDENT * depth
    if f"\n{indent}{text}" in originals:
        return indent + text
    line, done = indent, 0
    for token in c_source.tokens_in(text):
        gap, done = text[done:token.start()], token.end()
        line += "".join(f" {comment}" for comment in _COMMENT.findall(gap))
        if gap and line[-1] not in "([{" and token[0] not in ")]},;":
            line += " "
        line += token[0]
    if line.endswith(",};"):
        return _one_field_per_line(line, indent)
    hanging = "return " if text.startswith("return ") else _INDENT
    return _wrapped(line, len(indent + hanging))


def _one_field_per_line(line: str, indent: str) -> str:
    head, _, fields = line.removesuffix("};").partition("{")
    rows = [_wrapped(indent + _INDENT + field, len(indent + 2 * _INDENT))
            for field in re.split(r"(?<=,) (?=\.)", fields)]
    return "\n".join([head + "{", *rows, indent + "};"])


def _wrapped(text: str, hanging: int) -> str:
    """Breaks the last line, outside as many brackets as possible, until it
    fits. The rest is aligned with its bracket."""
    start = text.rfind("\n") + 1
    if len(text) - start <= COLUMNS:
        return text
    columns, choices = [hanging], []
    for token in c_source.tokens_in(text):
        end = token.end()
        if token[0] in c_source.OPEN:
            column = end - text.rfind("\n", 0, end) - 1
            columns.append(column if column <= _MAX_ALIGNED else hanging)
        elif token[0] in c_source.CLOSE and len(columns) > 1:
            columns.pop()
        for rank, operators in enumerate(_BREAKS):
            if token[0] in operators and text[end:end + 1] == " " and \
                    start < end <= start + COLUMNS:
                depth = len(columns) + (1 if token[0] == "=" else 0)
                choices.append((depth, rank, -end, columns[-1]))
    if not choices:
        return text
    _, _, negated, column = min(choices)
    end = -negated
    return _wrapped(f"{text[:end]}\n{' ' * column}{text[end + 1:]}", hanging)
