"""The messages that students name and describe themselves.

handout/apps/messages/named_message.h has the syntax. A node declares them in
its log. They change only how frames are shown, never how frames are judged.
"""

from __future__ import annotations

import io
import re
from typing import Iterator, NamedTuple, Sequence

from ..common.controls import escaped
from .byte_text import quoted

FIRST_METHOD = 32768
_LAST_METHOD = 65535
_DECLARATION = re.compile(r"\S+ +n\d+ +t\d+ +message +(\d{5}) "
                          r"(name(?==\w{1,24}$)|request|reply)=(.{0,400})")
_TOKEN = re.compile(r"(\w+)(?::(\w+)|(\*?\[))|[^\s,]+?")
_BYTES = {"u8": 1, "u16": 2, "u32": 4, "u64": 8, "i64": 8, "span": 4}
_COUNTED, _TO_THE_END = "[", "*["
_SHOWN_RECORDS = 3
_SHOWN_BYTES = 24

# (method, "name", "request" or "reply") -> what the node declared
_declared: dict[tuple[int, str], str] = {}


class _Field(NamedTuple):
    name: str
    kind: str
    record: Sequence[_Field] = ()


def declare(line: str) -> bool:
    """Reads a line of a node's log. Returns whether it is a declaration."""
    found = _DECLARATION.fullmatch(line)
    if not found or not FIRST_METHOD <= int(found[1]) <= _LAST_METHOD:
        return False
    _declared[int(found[1]), found[2]] = escaped(found[3])
    return True


def forget() -> None:
    """Call this before the nodes of another cluster start."""
    _declared.clear()


def names() -> dict[int, str]:
    return {method: text for (method, what), text in _declared.items()
            if what == "name"}


def name_of(method: int) -> str | None:
    return _declared.get((method, "name"))


def body_text(method: int, kind: str, body: bytes, size: int) -> str:
    """Describes the body of a "request" or "reply" of `size` bytes, of which
    the record may hold only the start."""
    description = _declared.get((method, kind))
    if description is None or len(body) < size:
        return f"{size} bytes"
    try:
        fields = _parse(_TOKEN.finditer(description), is_record=False)
        stream = io.BytesIO(body)
        text = ", ".join(_text(one, stream, size) for one in fields)
        if stream.tell() < size:
            raise ValueError("bytes are left after the last field")
    except ValueError as error:
        return f"{size} bytes (message_fields: {error})"
    return text


def _parse(tokens: Iterator[re.Match[str]], is_record: bool) -> list[_Field]:
    fields: list[_Field] = []
    for token in tokens:
        name, kind, bracket = token.groups()
        if token[0] == "]" and is_record and fields:
            return fields
        if bracket:
            fields.append(_Field(name, bracket, _parse(tokens, True)))
        elif kind in _BYTES:
            fields.append(_Field(name, kind))
        else:
            raise ValueError(
                f"cannot read '{token.string[token.start():].split()[0]}'")
    if is_record:
        raise ValueError("a ] is missing")
    return fields


def _text(field: _Field, stream: io.BytesIO, size: int) -> str:
    def take(count: int) -> bytes:
        if stream.tell() + count > size:
            raise ValueError(f"the body ends inside '{field.name}'")
        return stream.read(count)

    def number(kind: str) -> int:
        return int.from_bytes(take(_BYTES[kind]), "little",
                              signed=kind == "i64")

    if field.kind == "span":
        data = take(number("span"))
        return f"{field.name} " + quoted(data[:_SHOWN_BYTES],
                                         len(data) > _SHOWN_BYTES)
    if field.kind in _BYTES:
        return f"{field.name} {number(field.kind)}"
    count = size if field.kind == _TO_THE_END else number("u32")
    records: list[str] = []
    while len(records) < count and stream.tell() < size:
        records.append(" ".join(_text(one, stream, size)
                                for one in field.record))
    if field.kind == _COUNTED and len(records) < count:
        raise ValueError(f"the body ends inside '{field.name}'")
    if len(records) > _SHOWN_RECORDS:
        records[1:] = [f"{len(records) - 1} more"]
    return f"{field.name} [{'; '.join(records)}]"
