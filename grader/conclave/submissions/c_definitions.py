"""Finds the line that defines a function or a global variable.

A linker's message names only the objects reliably: for a function in a header
it may name the including file.
"""

from __future__ import annotations

import functools
import re
from typing import Iterable, Iterator, Mapping, NamedTuple

from ..common import c_source
from . import includes
from .stage_files import Taken

_Token = re.Match[str]
_TAGS = "struct", "union", "enum"


class Definition(NamedTuple):
    line: int
    is_function: bool
    is_static: bool
    declaration: str = ""  # such as "extern int debug;", if one can be derived
    file: str = ""         # set by find()


def included_by(files: Mapping[str, bytes], name: str) -> list[str]:
    """A file, and each of `files` that it includes directly or indirectly."""
    found = [name] if name in files else []
    for file in found:
        for _, included, _ in includes.directives(files[file]):
            included = included.removeprefix("./")
            if included in files and included not in found:
                found.append(included)
    return found


def find(files: Mapping[str, bytes], name: str, symbol: str
         ) -> Definition | None:
    """The definition that the compiler sees in the C file `name`."""
    for file in included_by(files, name):
        definition = in_source(files[file]).get(symbol)
        if definition:
            return definition._replace(file=file)
    return None


def places(labs: Iterable[Taken], symbol: str) -> Iterator[str]:
    """The "PATH:LINE" of each definition that is not static."""
    for taken in labs:
        for name, content in taken.files.items():
            definition = in_source(content).get(symbol)
            if definition and not definition.is_static:
                yield f"{taken.path(name)}:{definition.line}"


@functools.lru_cache(maxsize=128)
def functions(content: bytes) -> dict[str, c_source.Function]:
    return c_source.functions_in(content.decode("utf-8-sig", "replace"))


@functools.lru_cache(maxsize=128)
def in_source(content: bytes) -> Mapping[str, Definition]:
    """All definitions of one file, by name."""
    source = content.decode("utf-8-sig", "replace")
    found: dict[str, Definition] = {}
    outside = list(source)  # with a semicolon in place of each function's body
    for name, function in functions(content).items():
        found[name] = Definition(function.first, True, function.is_static)
        outside[function.body:function.end] = ";".ljust(
            function.end - function.body)
    line, counted = 1, 0
    tokens = c_source.plain_tokens_in(
        c_source.with_plain_types(c_source.code_of("".join(outside))))
    for statement in _split(tokens, ";"):
        words = [token[0] for token in statement]
        if "typedef" in words or "extern" in words and "=" not in words:
            continue
        declarators = [_split(part, "=")[0] for part in _split(statement, ",")]
        declaration = _as_extern(source, declarators)
        for token in filter(None, map(_variable, declarators)):
            line += source.count("\n", counted, token.start())
            counted = token.start()
            found.setdefault(token[0], Definition(
                line, False, "static" in words or "constexpr" in words,
                declaration))
    return found


def _as_extern(source: str, declarators: list[list[_Token]]) -> str:
    """Returns "" if they also define a type, which cannot be repeated."""
    text = ", ".join(source[tokens[0].start():tokens[-1].end()]
                     for tokens in declarators if tokens)
    text = " ".join(text.removeprefix("extern ").split())
    return f"extern {text};" if "{" not in text and text.isprintable() else ""


def _with_depths(tokens: list[_Token]) -> Iterator[tuple[int, _Token]]:
    depth = 0
    for token in tokens:
        depth -= token[0] in c_source.CLOSE
        yield depth, token
        depth += token[0] in c_source.OPEN


def _split(tokens: list[_Token], separator: str) -> list[list[_Token]]:
    """Splits at each separator outside of brackets."""
    parts: list[list[_Token]] = [[]]
    for depth, token in _with_depths(tokens):
        if depth <= 0 and token[0] == separator:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def _variable(tokens: list[_Token]) -> _Token | None:
    """The name in "int a", "*b[2]" or "void (*c)(int)". There is none in
    "int f(void)" or "struct s { int d; }"."""
    outer = [token for depth, token in _with_depths(tokens) if depth == 0]
    words = [token[0] for token in outer]
    if "enum" in words and ":" in words:  # Its type is not a variable.
        end = words.index("{") if "{" in words else len(words)
        del outer[words.index(":"):end], words[words.index(":"):end]
    if "(" in words:
        inner = tokens[tokens.index(outer[words.index("(")]) + 1:][:3]
        is_pointer = re.fullmatch(r"\*\w+[)\[]", "".join(
            token[0] for token in inner))
        return inner[1] if is_pointer else None
    for at in reversed(range(len(words))):
        if words[at].isidentifier():
            is_tag = set(_TAGS) & set(words[max(at - 1, 0):at + 1])
            return None if is_tag else outer[at]
    return None
