"""Edits of C source that do not depend on its layout or its comments.

    FILE FUNCTION: BODY            replaces a function's body
    FILE OLD => NEW                replaces tokens that occur exactly once
    FILE in FUNCTION: OLD => NEW   looks for them only in that function

In OLD, `...` is the shortest run of tokens with balanced brackets.
"""

from __future__ import annotations

import difflib
import functools
import re
from typing import Iterator, NamedTuple, Sequence

from conclave.common import c_source
from conclave.common.c_source import CLOSE, OPEN

Files = dict[str, str]
Span = tuple[int, int]
_RULE = re.compile(r"(\S+\.c)\s+(?:(?:in (\w+):)?(.+?)\s=>(.*)|(\w+):(.*))",
                   re.DOTALL)
_REST_OF_LINE = re.compile(r"(?:\\\n|[^\n])*")
_TRAILER = re.compile(r"[ \t]*(?:/\*.*?\*/|//[^\n]*)?\n?", re.DOTALL)
_TAGS = "struct", "enum", "union"
functions_in = functools.lru_cache(maxsize=None)(c_source.functions_in)


class BadEdit(Exception):
    """An edit does not fit the code."""


@functools.lru_cache(maxsize=256)
def _tokens(source: str) -> list[re.Match[str]]:
    """Includes the directives, which begin with "@"."""
    return c_source.tokens_in(source.replace("#", "@"))


def words(source: str) -> tuple[str, ...]:
    return tuple(one[0] for one in _tokens(source))


def _match(code: Sequence[str], at: int, pieces: Sequence[Sequence[str]]
           ) -> int | None:
    """Where the pieces end, if the first one begins at `at`."""
    end, depth = at + len(pieces[0]), 0
    if code[at:end] != pieces[0]:
        return None
    if len(pieces) == 1:
        return end
    while end < len(code) and depth >= 0:
        if not depth and (found := _match(code, end, pieces[1:])):
            return found
        depth += (code[end] in OPEN) - (code[end] in CLOSE)
        end += 1
    return None


def _find(source: str, function: str | None, pieces: Sequence[str]
          ) -> list[Span]:
    """The ranges of tokens that match."""
    tokens, wanted = _tokens(source), [words(one) for one in pieces]
    scope = functions_in(source).get(function or "")
    if function and not scope or not all(wanted):
        return []
    code = tuple(one[0] if not scope or scope.start <= one.start() < scope.end
                 else "" for one in tokens)
    return [(at, end) for at, word in enumerate(code)
            if word == wanted[0][0] and (end := _match(code, at, wanted))]


def _replace(source: str, span: Span, new: str) -> str:
    offsets = [one.span() for one in _tokens(source)] + [(len(source),) * 2]
    start = offsets[span[0]][0]
    end = offsets[span[1] - 1][1] if span[1] > span[0] else start
    return source[:start] + new + source[end:]


def apply(files: Files, rule: str) -> Files:
    """Raises BadEdit."""
    parsed = _RULE.fullmatch(rule)
    if not parsed or parsed[1] not in files:
        raise BadEdit(f"'{rule[:60]}': expected a C file of the lab, and then "
                      "FUNCTION: BODY or OLD => NEW")
    file, scope, old, new, name, body = parsed.groups()
    source = files[file]
    function = functions_in(source).get(name)
    if function:
        return {**files, file: f"{source[:function.body]}{{\n    "
                f"{body.strip()}\n}}{source[function.end:]}"}
    found = _find(source, scope, old.split("...")) if old else []
    if len(found) != 1:
        raise BadEdit(f"'{' '.join(rule.split())[:70]}': the file has this "
                      f"code {len(found)} times")
    return {**files, file: _replace(source, found[0], new.strip())}


def transplant(old: str, new: str, target: str) -> str:
    """Makes the change from `old` to `new` in a third version of the file.
    Raises BadEdit if that version lacks one of the changed lines."""
    before, after = ({
        number: line.strip() for number, line
        in enumerate(c_source.without_comments(one).split("\n"), 1)
        if line.strip()} for one in (old, new))
    numbers, lines = list(before), list(before.values())
    edits = []
    for kind, start, end, first, last in difflib.SequenceMatcher(
            None, lines, list(after.values()), False).get_opcodes():
        if kind == "equal":
            continue
        number = numbers[min(start, len(numbers) - 1)]
        scope = next((name for name, one in functions_in(old).items()
                      if one.first < number <= one.last
                      and numbers[end - 1] <= one.last), None)
        for above, below in ((3, 3), (2, 2), (1, 1), (0, 0), (1, 0), (0, 1),
                             (2, 0), (0, 2)):
            parts = ["\n".join(one) for one in (
                lines[max(0, start - above):start], lines[start:end],
                lines[end:end + below])]
            found = _find(target, scope, ["\n".join(parts)])
            if len(found) == len(_find(old, scope, ["\n".join(parts)])) == 1:
                break
        else:
            raise BadEdit(f"the code of line {number} is not there")
        at = found[0][0] + len(words(parts[0]))
        edits.append(((at, at + len(words(parts[1]))), "\n".join(
            ["", *list(after.values())[first:last], ""])))
    for span, text in sorted(edits, reverse=True):
        target = _replace(target, span, text)
    return target


class Item(NamedTuple):
    """A declaration, a definition or a directive."""

    names: frozenset[str]  # that it declares; a tag is "struct peer"
    code: tuple[str, ...]
    tokens: Span
    text: Span             # with its comments

    @property
    def mentions(self) -> set[str]:
        """A name after "." or "->" is ".name"."""
        return {f"{before} {word}" if before in _TAGS else
                ("." if before in (".", "->") else "") + word
                for before, word in zip(("", *self.code), self.code)}


def _declared(code: Sequence[str]) -> Iterator[str]:
    if code[0] == "@":
        yield from code[2:3] if code[1] == "define" else ()
        return
    depth, is_value = 0, False
    for at, (word, following) in enumerate(zip(code, code[1:])):
        before = code[at - 1] if at else ""
        depth += (word in OPEN) - (word in CLOSE)
        if not depth and word in ("=", ","):
            is_value = word == "="
        if not word.isidentifier() or is_value:
            continue
        if before in _TAGS:
            if following in ("{", ";"):
                yield f"{before} {word}"
        elif not depth and following in "([=,;" and code[at + 1:at + 3] != (
                "(", "*") or depth == 1 and (
                code[at - 2:at] == ("(", "*") and "{" not in code[:at]
                or code[0] == "enum" and code[-1] == ";" and before in "{,"):
            yield word


@functools.lru_cache(maxsize=None)
def items(source: str, within: Span | None = None) -> list[Item]:
    """Those of a file, or the fields in a range of its tokens."""
    tokens, code = _tokens(source), words(source)
    ends = {one.end for one in functions_in(source).values()}

    def after(pattern: re.Pattern[str], at: int) -> int:
        return next(pattern.finditer(source, tokens[at].end())).end()

    found, depth = [], 0
    first, last = within or (0, len(code))
    for at in range(first, last):
        depth += (code[at] in OPEN) - (code[at] in CLOSE)
        if code[first] == "@":
            is_last = at + 1 == last or \
                tokens[at + 1].start() > after(_REST_OF_LINE, first)
        else:
            is_last = not depth and (code[at] == ";"
                                     or tokens[at].end() in ends)
        if is_last:
            own = code[first:at + 1]
            found.append(Item(
                frozenset(_declared(own)), own, (first, at + 1),
                (first and after(_TRAILER, first - 1), after(_TRAILER, at))))
            first = at + 1
    return found


def reachable(roots: Sequence[Item], others: Sequence[Item]) -> list[Item]:
    """The roots, and those of the others that they use, even indirectly."""
    found = list(roots)
    for item in found:
        mentions = item.mentions
        found += [one for one in others
                  if one.names & mentions and one not in found]
    return found


def _fields(source: str, item: Item) -> list[Item]:
    if "struct" not in item.code[:2] or "{" not in item.code[:4]:
        return []
    start = item.code.index("{")
    end = c_source.paired(list(item.code))[start]
    return items(source, (item.tokens[0] + start + 1, item.tokens[0] + end))


@functools.lru_cache(maxsize=None)
def without_unused(source: str, skeleton: str) -> str:
    """Removes the items and fields that the skeleton lacks, unless code that
    differs from the skeleton's uses them."""
    given = {name: one for one in items(skeleton) for name in one.names}
    same = {one.code for one in items(skeleton)}
    changed = [one for one in items(source) if one.code not in same]
    used = reachable([one for one in changed if not one.names
                      or one.names & given.keys() and one.code[-2] != ")"],
                     changed)
    unused = [one for one in changed if one not in used]
    accessed = {word for one in used for before, word, following
                in zip(one.code, one.code[1:], one.code[2:])
                if before in (".", "->") or before + following == ",)"}
    for item in used:
        kept = accessed.union(*(field.names for name in item.names
                                if name in given
                                for field in _fields(skeleton, given[name])))
        unused += [one for one in _fields(source, item)
                   if one.names and not one.names & kept]
    for start, end in sorted((one.text for one in unused), reverse=True):
        source = source[:start] + source[end:]
    return without_unused(source, skeleton) if unused else source
