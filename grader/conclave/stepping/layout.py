"""Splits a C type into the scalars that the debugger shows, and formats
them."""

from __future__ import annotations

import functools
import json
import math
import struct
from typing import Iterator, List, NamedTuple, Optional, Tuple

from . import dwarf
from .dwarf import Die

# The fields of these types of the kit mean nothing to a student.
_HIDDEN = {"cancel", "cancel_watch", "cond", "event", "list", "map",
           "map_node",
           "timer", "wire_in"}
_ONLY_LENGTH = {"buf", "bytes"}
_QUALIFIERS = (dwarf.TYPEDEF, dwarf.CONST, dwarf.VOLATILE, dwarf.RESTRICT,
               dwarf.ATOMIC)
_BOOLEAN, _FLOAT, _SIGNED, _CHAR = 2, 4, 5, 6  # encodings
MAX_ELEMENTS = 64  # a longer array is a table or a buffer, and is not listed


class Scalar(NamedTuple):
    """At most 8 bytes of a variable. The start of a char array is one, too."""

    path: str    # within the variable: "[2].match"
    offset: int  # the same
    size: int
    type: Die
    shift: int = 0  # of a bit field
    bits: int = 0

    def text(self, raw: int) -> str:
        """Formats the value in the lowest bytes of `raw`."""
        bits = self.bits or 8 * self.size
        value = raw >> self.shift & (1 << bits) - 1
        kind = self.type
        if kind.tag == dwarf.POINTER:  # an address differs from run to run
            return "non-NULL" if value else "NULL"
        if kind.tag == dwarf.ARRAY:
            text, end, _ = value.to_bytes(self.size, "little").partition(b"\0")
            return json.dumps(text.decode("latin-1")) + "…" * (
                not end and size_of(kind) > self.size)
        if kind.tag == dwarf.ENUM:
            return next((str(one.name) for one in kind.children
                         if (one.value - value) % (1 << bits) == 0),
                        str(value))
        if kind.encoding == _BOOLEAN and value < 2:
            return "true" if value else "false"
        if kind.encoding == _FLOAT and self.size in (4, 8):
            return format(struct.unpack("<f" if self.size == 4 else "<d",
                                        value.to_bytes(self.size,
                                                       "little"))[0], "g")
        if kind.encoding in (_SIGNED, _CHAR):
            return str(value - (value >> bits - 1 << bits))
        return "UINT64_MAX" if value == (1 << 64) - 1 else str(value)


def bare(kind: Optional[Die]) -> Optional[Die]:
    """Without typedefs and qualifiers; None is void."""
    while kind is not None and kind.tag in _QUALIFIERS:
        kind = kind.type
    return kind


def is_constant(kind: Optional[Die]) -> bool:
    while kind is not None and kind.tag != dwarf.CONST and \
            kind.tag in (*_QUALIFIERS, dwarf.ARRAY):
        kind = kind.type
    return kind is not None and kind.tag == dwarf.CONST


def _lengths(array: Die) -> List[int]:
    """Of each dimension; 0 if it is flexible or variable."""
    return [one.count if isinstance(one.count, int) else
            one.last + 1 if isinstance(one.last, int) else 0
            for one in array.children]


@functools.lru_cache(maxsize=None)
def size_of(kind: Optional[Die]) -> int:
    kind = bare(kind)
    if kind is None:
        return 0
    if kind.tag == dwarf.ARRAY:
        return size_of(kind.type) * math.prod(_lengths(kind))
    return 8 if kind.tag == dwarf.POINTER else int(kind.size or 0)


@functools.lru_cache(maxsize=None)
def scalars(kind: Optional[Die]) -> Tuple[Scalar, ...]:
    """All of a variable, except for long arrays."""
    return tuple(_within(kind, "", 0, 0, size_of(kind), MAX_ELEMENTS))


@functools.lru_cache(maxsize=None)
def scalars_within(kind: Optional[Die], offset: int,
                   size: int) -> Tuple[Scalar, ...]:
    """Those that lie entirely in some bytes of a variable."""
    return tuple(one for one in _within(kind, "", 0, offset, offset + size,
                                        math.inf)
                 if offset <= one.offset and one.offset + one.size <= offset
                 + size)


def _within(kind: Optional[Die], path: str, at: int, low: int, high: int,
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
                    kind.name in _ONLY_LENGTH and member.name != "len":
                continue
            name = f"{path}.{member.name}" if member.name else path
            if member.bits:
                yield _bit_field(member, name, at)
            else:
                yield from _within(member.type, name, at
                                   + (member.offset or 0),
                                   low, high, longest)


def _elements(array: Die, lengths: List[int], path: str, at: int, low: int,
              high: int, longest: float) -> Iterator[Scalar]:
    element = bare(array.type)
    stride = size_of(element) * math.prod(lengths[1:])
    if element is not None and element.name == "char" and len(lengths) == 1:
        yield Scalar(path, at, min(8, lengths[0]), array)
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
