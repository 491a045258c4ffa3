"""The numeric keys of a configuration, read from the node's own table."""

from __future__ import annotations

import functools
import pathlib
import re
from typing import Iterator, Mapping, NamedTuple

SOURCE = pathlib.Path(__file__).resolve().parents[3] \
    / "handout" / "runtime" / "config.c"


class Key(NamedTuple):
    lowest: int
    highest: int
    default: int


@functools.lru_cache(maxsize=None)
def keys() -> dict[str, Key]:
    """The rows of `numbers` in SOURCE. A value is a number, a shift of one, or
    a macro for either."""
    source = SOURCE.read_text(encoding="utf-8")
    macros = dict(re.findall(r"^#define (\w+) +([^/\n]+)", source, re.M))

    def value(text: str) -> int:
        number, _, shift = macros.get(text, text).partition("<<")
        return int(number.strip("u ")) << int(shift or 0)

    return {name: Key(*map(value, texts)) for name, *texts in re.findall(
        r"^    NUMBER\((\w+), (.+), (.+), (.+)\),", source, re.M)}


class Defaults(Mapping[str, int]):
    """Each key's default. The source is read only on first use, because tools
    that never start a node need not have it."""

    def __getitem__(self, name: str) -> int:
        return keys()[name].default

    def __iter__(self) -> Iterator[str]:
        return iter(keys())

    def __len__(self) -> int:
        return len(keys())
