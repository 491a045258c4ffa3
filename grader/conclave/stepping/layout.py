"""Splits a C type into the scalars that the debugger shows, and formats
them."""

from __future__ import annotations

import functools
import math
import struct
from typing import Iterator, NamedTuple

from ..observed.byte_text import quoted
from . import dwarf
from .dwarf import Die

# The fields of these types of the kit mean nothing to a student.
_HIDDEN = {"cancel", "cancel_watch", "cond", "event", "list", "map",
           "map_node", "timer"}
# These start with a pointer to some bytes, and their number.
_SPANS = {"buf", "bytes", "wire_in"}
TEXT, ENTRIES = "text", "entries"  # what a span holds
NON_NULL = "non-NULL"  # an address differs from run to run
FRESH = b"\xa5"  # this and the next are from grader/sim/world/memory.h
MAY_BE_FRESH = " (or uninitialized)"  # follows a small number with those bytes
_FILLS = {FRESH: "uninitialized", b"\xdd": "freed"}
_QUALIFIERS = (dwarf.TYPEDEF, dwarf.CONST, dwarf.VOLATILE, dwarf.RESTRICT,
               dwarf.ATOMIC)
_BOOLEAN, _FLOAT, _SIGNED, _CHAR = 2, 4, 5, 6  # encodings
MAX_ELEMENTS = 64  # a longer array is a table or a buffer, and is not listed


class Scalar(NamedTuple):
    """A number, a pointer, or a whole char array."""

    path: str    # within the variable: "[2].match"
    offset: int  # the same
    size: int
    type: Die
    shift: int = 0  # of a bit field
    bits: int = 0
    span: str = ""  # TEXT or ENTRIES, if it is the pointer of a span

    @property
    def is_real(self) -> bool:
        return bool(self.type.encoding == _FLOAT)

    @functools.lru_cache(maxsize=1 << 16)
    def text(self, raw: int) -> str:
        """Formats the first 8 bytes, without following a pointer."""
        data = raw.to_bytes(min(self.size, 8), "little")
        if self.type.tag == dwarf.ARRAY:
            return string_text(data, self.size)
        fill = _fill_of(data)
        if fill and not self.bits and (
                self.size >= 4 or self.type.encoding == _BOOLEAN):
            return fill
        # A small number may have the same bytes by chance.
        return (self._number(raw)
                + (MAY_BE_FRESH if fill == _FILLS[FRESH] else ""))

    def _number(self, raw: int) -> str:
        bits = self.bits or 8 * self.size
        value = raw >> self.shift & (1 << bits) - 1
        kind = self.type
        if kind.tag == dwarf.POINTER:
            return NON_NULL if value else "NULL"
        if is_char(kind) and 32 <= value < 127:
            return f"{value} {chr(value)!r}"
        if kind.tag == dwarf.ENUM:
            return next((str(one.name) for one in kind.children
                         if (one.value - value) % (1 << bits) == 0),
                        str(value))
        if kind.encoding == _BOOLEAN and value < 2:
            return "true" if value else "false"
        if self.is_real and self.size in (4, 8):
            data = value.to_bytes(self.size, "little")
            if self.size == 4:
                return format(struct.unpack("<f", data)[0], ".9g")
            return repr(struct.unpack("<d", data)[0]).removesuffix(".0")
        if kind.encoding in (_SIGNED, _CHAR):
            return str(value - (value >> bits - 1 << bits))
        return "UINT64_MAX" if value == (1 << 64) - 1 else str(value)


def _fill_of(data: bytes) -> str | None:
    return None if data.strip(data[:1]) else _FILLS.get(data[:1])


def string_text(data: bytes, size: int) -> str:
    """A C string, given the first bytes of its array."""
    text, end, _ = data.partition(b"\0")
    return _fill_of(data[:8]) or quoted(text, not end and len(data) < size)


def bare(kind: Die | None) -> Die | None:
    """Without typedefs and qualifiers; None is void."""
    while kind is not None and kind.tag in _QUALIFIERS:
        kind = kind.type
    return kind


def is_char(kind: Die | None) -> bool:
    kind = bare(kind)
    return kind is not None and kind.name == "char"


def is_span(kind: Die | None) -> bool:
    kind = bare(kind)
    return kind is not None and kind.tag == dwarf.STRUCT \
        and kind.name in _SPANS


def is_flexible(kind: Die | None) -> bool:
    """Whether a struct ends with a flexible array."""
    kind = bare(kind)
    return kind is not None and kind.tag == dwarf.STRUCT \
        and any(size_of(one.type) == 0 for one in kind.children[-1:])


def is_constant(kind: Die | None) -> bool:
    while kind is not None and kind.tag != dwarf.CONST and \
            kind.tag in (*_QUALIFIERS, dwarf.ARRAY):
        kind = kind.type
    return kind is not None and kind.tag == dwarf.CONST


def _lengths(array: Die) -> list[int]:
    """Of each dimension; 0 if it is flexible or variable."""
    return [one.count if isinstance(one.count, int) else
            one.last + 1 if isinstance(one.last, int) else 0
            for one in array.children]


@functools.lru_cache(maxsize=None)
def size_of(kind: Die | None) -> int:
    kind = bare(kind)
    if kind is None:
        return 0
    if kind.tag == dwarf.ARRAY:
        return size_of(kind.type) * math.prod(_lengths(kind))
    return 8 if kind.tag == dwarf.POINTER else int(kind.size or 0)


@functools.lru_cache(maxsize=None)
def scalars(kind: Die | None) -> tuple[Scalar, ...]:
    """All of a variable, except for long arrays."""
    return tuple(_within(kind, "", 0, 0, size_of(kind), MAX_ELEMENTS))


@functools.lru_cache(maxsize=None)
def scalars_within(kind: Die | None, offset: int,
                   size: int) -> tuple[Scalar, ...]:
    """Those that overlap some bytes of a variable. One byte of a char array is
    an element."""
    return tuple(
        Scalar(f"{one.path}[{offset - one.offset}]", offset, 1,
               bare(one.type.type) or one.type)
        if size == 1 and one.type.tag == dwarf.ARRAY else one
        for one in _within(kind, "", 0, offset, offset + size, math.inf)
        if offset < one.offset + one.size and one.offset < offset + size)


@functools.lru_cache(maxsize=None)
def fields(kind: Die | None) -> tuple[tuple[str, Scalar], ...]:
    """The names and scalars of a summary, in which a span is only its text."""
    spans = {one.path.rpartition(".")[0] for one in scalars(kind) if one.span}
    named = []
    for scalar in scalars(kind):
        owner = scalar.path.rpartition(".")[0]
        if scalar.span or owner not in spans:
            named.append(((owner if scalar.span else scalar.path).lstrip("."),
                          scalar))
    return tuple(named)


def _within(kind: Die | None, path: str, at: int, low: int, high: int,
            longest: float) -> Iterator[Scalar]:
    """The scalars of an object at offset `at` that overlap low to high."""
    kind, size = bare(kind), size_of(kind)
    if kind is None or at >= high or at + size <= low or size == 0:
        return
    if kind.tag == dwarf.ARRAY:
        yield from _elements(kind, _lengths(kind), path, at, low, high,
                             longest)
    elif kind.tag not in (dwarf.STRUCT, dwarf.UNION):
        if size <= 8:
            yield Scalar(path, at, size, kind)
    elif kind.name not in _HIDDEN:
        for member in kind.children:
            if member.tag != dwarf.MEMBER or \
                    is_span(kind) and member.name == "cap":
                continue
            name = f"{path}.{member.name}" if member.name else path
            if member.bits:
                yield _bit_field(member, name, at)
                continue
            for one in _within(member.type, name, at + (member.offset or 0),
                               low, high, longest):
                if is_span(kind) and one.type.tag == dwarf.POINTER:
                    one = one._replace(span=TEXT)
                elif one.span and kind.name == "append_entries":
                    one = one._replace(span=ENTRIES)
                yield one


def _elements(array: Die, lengths: list[int], path: str, at: int, low: int,
              high: int, longest: float) -> Iterator[Scalar]:
    element = bare(array.type)
    stride = size_of(element) * math.prod(lengths[1:])
    if is_char(element) and len(lengths) == 1:
        yield Scalar(path, at, lengths[0], array)
    elif stride and lengths[0] <= longest:
        for index in range(max(0, (low - at) // stride),
                           min(lengths[0], -((at - high) // stride))):
            name, start = f"{path}[{index}]", at + index * stride
            yield from _within(element, name, start, low, high, longest) \
                if len(lengths) == 1 else \
                _elements(array, lengths[1:], name, start, low, high, longest)


def _bit_field(member: Die, path: str, at: int) -> Scalar:
    first = member.bit_offset
    if first is None:  # DWARF 4 counts from the most significant bit
        first = 8 * (member.offset
                     + member.size) - member.old_bit_offset - member.bits
    return Scalar(path, at + first // 8,
                  min(8, (first % 8 + member.bits + 7) // 8),
                  bare(member.type) or member, first % 8, member.bits)
