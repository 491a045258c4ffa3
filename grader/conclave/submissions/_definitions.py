"""Finds the line that defines a function or a global variable.

A linker's message names only the objects reliably: with clang it has no line
for a variable, and for a function in a header it may name the including file.
"""

from __future__ import annotations

import functools
import re
from typing import Dict, Iterator, List, Mapping, NamedTuple, Optional, Tuple

from ..common import c_source
from . import includes

_Tokens = List["re.Match[str]"]


class Definition(NamedTuple):
    file: str
    line: int
    is_function: bool
    is_static: bool
    declaration: str = ""  # such as "extern int debug;", if one can be derived


def included_by(files: Mapping[str, bytes], name: str) -> List[str]:
    """A file, and each of `files` that it includes directly or indirectly."""
    found = [name] if name in files else []
    for file in found:
        for _, included, _ in includes.directives(files[file]):
            included = included.removeprefix("./")
            if included in files and included not in found:
                found.append(included)
    return found


def find(files: Mapping[str, bytes], name: str, symbol: str) -> Optional[Definition]:
    """The definition that the compiler sees when it compiles the file `name`."""
    for file in included_by(files, name):
        definition = in_source(files[file]).get(symbol)
        if definition:
            return definition._replace(file=file)
    return None


@functools.lru_cache(maxsize=128)
def in_source(content: bytes) -> Mapping[str, Definition]:
    """By name. The field `file` is empty."""
    source = content.decode("utf-8-sig", "replace")
    functions = c_source.functions_in(source)
    found: Dict[str, Definition] = {}
    outside = list(source)
    for name, function in functions.items():
        found[name] = Definition("", function.first, True, function.is_static)
        outside[function.body:function.end] = ";".ljust(function.end - function.body)
    line, counted = 1, 0
    for statement in _split(c_source.tokens_in("".join(outside)), ";"):
        words = [token[0] for token in statement]
        if "typedef" in words or "extern" in words and "=" not in words:
            continue
        declarators = [_split(part, "=")[0] for part in _split(statement, ",")]
        # A definition of a type cannot be repeated in a declaration.
        texts = [source[part[0].start():part[-1].end()] for part in declarators if part]
        declaration = " ".join(", ".join(texts).removeprefix("extern").split())
        declaration = "" if "{" in declaration else f"extern {declaration};"
        for token in _variables(declarators):
            line += source.count("\n", counted, token.start())
            counted = token.start()
            found.setdefault(token[0], Definition("", line, False, "static" in words, declaration))
    return found


def _with_depths(tokens: _Tokens) -> Iterator[Tuple[int, "re.Match[str]"]]:
    depth = 0
    for token in tokens:
        depth -= token[0] in c_source.CLOSE
        yield depth, token
        depth += token[0] in c_source.OPEN


def _split(tokens: _Tokens, separator: str) -> List[_Tokens]:
    """Splits at each separator outside of brackets."""
    parts: List[_Tokens] = [[]]
    for depth, token in _with_depths(tokens):
        if depth <= 0 and token[0] == separator:
            parts.append([])
        else:
            parts[-1].append(token)
    return parts


def _variables(declarators: List[_Tokens]) -> Iterator["re.Match[str]"]:
    """The names in "int a", "*b[2]" and "void (*c)(int)", but none in "int f(void)"."""
    for tokens in declarators:
        words = [token[0] for token in tokens]
        outer = [token for depth, token in _with_depths(tokens) if depth == 0]
        if any(token[0] == "(" for token in outer):
            at = words.index("(")
            if words[at + 1:at + 2] == ["*"] and words[at + 3:at + 4] in ([")"], ["["]):
                yield tokens[at + 2]
            continue
        names = [token for token in outer if token[0].isidentifier()]
        is_tag = len(names) > 1 and names[-2][0] in ("struct", "union", "enum") and \
            "}" not in words[tokens.index(names[-2]):tokens.index(names[-1])]
        if names and not is_tag and names[-1][0] not in ("struct", "union", "enum"):
            yield names[-1]
