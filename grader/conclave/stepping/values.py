"""Formats values from the recorded copy of a node's memory
(grader/sim/commands/mirror.h). A value whose bytes were not recorded is
None."""

from __future__ import annotations

import struct
from typing import Sequence

from ..observed.byte_text import quoted
from . import dwarf, layout
from .dwarf import Die
from .layout import Scalar
from .program import Program

_CHUNK = struct.Struct("<4Q")
_ENTRY_HEAD = struct.Struct("<QI")  # a log entry's term and length
_MAX_TEXT_BYTES = 96
_MAX_ENTRY_BYTES = 128
_MAX_FIELDS = 12  # of a struct that is shown as one value


class Memory:
    """The watched memory at one probe."""

    def __init__(self, program: Program):
        self.base = 0  # the address of the node's image
        self._program = program
        self._chunks: dict[int, bytes] = {}

    def forget(self) -> None:
        self._chunks.clear()

    def store(self, address: int, words: Sequence[int]) -> None:
        self._chunks[address] = _CHUNK.pack(*words)

    def read(self, address: int, size: int) -> bytes:
        """Stops at the first byte that is not known."""
        skipped = address % _CHUNK.size
        start = address - skipped
        data = self._chunks.get(start, b"")
        while len(data) < skipped + size and start + len(data) in self._chunks:
            data += self._chunks[start + len(data)]
        return data[skipped:skipped + size]

    def word(self, address: int) -> int:
        return int.from_bytes(self.read(address, 8), "little")

    def text_at(self, scalar: Scalar, start: int) -> str | None:
        """A scalar of the object at the address `start`."""
        return self._text(scalar, self.read(
            start + scalar.offset,
            16 if scalar.span else min(scalar.size, _MAX_TEXT_BYTES)))

    def object_text(self, kind: Die | None, data: bytes) -> str | None:
        """A whole object, given its first bytes."""
        scalars = layout.scalars(kind)
        if scalars and (not scalars[0].path or layout.is_span(kind)):
            return self._field(scalars[0], data)
        fields = layout.fields(kind)
        parts = []
        for name, one in fields[:_MAX_FIELDS]:
            text = self._field(one, data[one.offset:])
            if text is not None:
                parts.append(f"{name}: {text}")
        if not parts:
            return None
        if len(parts) < len(fields):
            parts.append("…")
        return "{" + ", ".join(parts) + "}"

    def target_text(self, pointer: Scalar, address: int, text: str) -> str:
        """Adds what a pointer leads to, if its own text does not show that."""
        kind = pointer.type.type
        size = layout.size_of(kind)
        if size < 2 or not (text == layout.NON_NULL or text[0] == "&"):
            return text
        content = self.object_text(kind, self.read(address, min(size, 128)))
        return text if content is None else f"{text} → {content}"

    def _field(self, scalar: Scalar, data: bytes) -> str | None:
        """Within a whole object, a span's pointer stands for the span."""
        if scalar.span and data[:16] == bytes(16):
            return self._span(scalar.span, 0, data[8:16])
        text = self._text(scalar, data)
        if text == layout.NON_NULL and scalar.path \
                and layout.is_span(scalar.type.type):  # a command's keys
            return self.target_text(
                scalar, int.from_bytes(data[:8], "little"), text)
        return text

    def _text(self, scalar: Scalar, data: bytes) -> str | None:
        """`data` starts with the scalar."""
        if scalar.type.tag == dwarf.ARRAY:
            return layout.string_text(data[:min(scalar.size, _MAX_TEXT_BYTES)],
                                      scalar.size) if data else None
        if len(data) < scalar.size:
            return None
        raw = int.from_bytes(data[:scalar.size], "little")
        text = scalar.text(raw)
        if text != layout.NON_NULL:
            return text
        if scalar.span:
            return self._span(scalar.span, raw, data[8:16]) or text
        if layout.is_char(scalar.type.type):
            string = self.read(raw, _MAX_TEXT_BYTES)
            shown = layout.string_text(string, _MAX_TEXT_BYTES + 1)
            return text if not string else shown if shown[0] == '"' \
                else f"{text} → {shown}"
        return self._program.pointer_text(raw - self.base) or text

    def _span(self, kind: str, address: int, length: bytes) -> str | None:
        size = int.from_bytes(length, "little")
        if len(length) < 8 or size >> 32:
            return None
        if kind == layout.ENTRIES:
            return _entries(self.read(address, min(size, _MAX_ENTRY_BYTES)),
                            size)
        data = self.read(address, min(size, _MAX_TEXT_BYTES))
        return quoted(data, len(data) < size) if data or not size else None


def _entries(data: bytes, size: int) -> str:
    """The entries that next_entry has yet to return."""
    parts: list[str] = []
    at = 0
    while at + _ENTRY_HEAD.size <= len(data):
        term, length = _ENTRY_HEAD.unpack_from(data, at)
        at += _ENTRY_HEAD.size + length
        parts.append(f"term {term} "
                     + quoted(data[at - length:at], at > len(data)))
    return "[" + ", ".join(parts + (["…"] if at < size else [])) + "]"
