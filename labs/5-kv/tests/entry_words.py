"""What stands in this lab's entries, for people: docs/protocol.md has the bytes."""

from __future__ import annotations

from typing import List

from conclave import BadBytes, Reader

FORMAT = 2
_OPS = {1: "GET", 2: "MGET", 3: "EXISTS", 4: "TTL", 5: "DBSIZE", 16: "SET",
        17: "DEL", 18: "INCRBY", 19: "APPEND", 20: "CAS", 21: "EXPIRE",
        22: "CHECK", 32: "a new session", 33: "a timestamp"}
_INCRBY = 18
# The fields that a command may have, in their order, each by its bit.
_FIELDS = [(1, "session", "u64"), (1, "sequence", "u64"),
           (2, "expires_in_ms", "u64"), (4, "version", "u64"),
           (8, "amount", "i64"), (16, "value", "span")]
_SHOWN_BYTES = 24     # of a key or a value
_SHOWN_COMMANDS = 4


def entry_in_words(entry: bytes) -> str:
    """An entry's commands: 'SET x "new"; INCRBY n 7'."""
    reader = Reader(entry)
    if reader.number("u8") != FORMAT:
        raise BadBytes("not a lab 5 entry")
    reader.number("u64")  # its time
    reader.number("u32")  # how many commands
    return commands_in_words(reader.value("rest"))


def commands_in_words(data: bytes) -> str:
    """Commands, one behind the other."""
    reader = Reader(data)
    told: List[str] = []
    while not reader.ended:
        told.append(_command(reader))
    if len(told) > _SHOWN_COMMANDS:
        told[_SHOWN_COMMANDS:] = [f"{len(told) - _SHOWN_COMMANDS} more"]
    return "; ".join(told)


def _command(reader: Reader) -> str:
    op, bits = reader.number("u8"), reader.number("u8")
    fields = {name: reader.value(kind) for bit, name, kind in _FIELDS
              if bits & bit}
    keys = [reader.take(reader.number("u16"))
            for _ in range(reader.number("u16"))]
    words = [_OPS.get(op, f"command {op}"), *map(_short, keys)]
    if op == _INCRBY:
        words.append(str(fields.get("amount", 0)))
    if "value" in fields:
        words.append(f'"{_short(fields["value"])}"')
    return " ".join(words)


def _short(text: bytes) -> str:
    """Its beginning; of what nobody can read, the length."""
    shown = text[:_SHOWN_BYTES].decode(errors="replace")
    if not shown.isprintable() or "\N{REPLACEMENT CHARACTER}" in shown:
        return f"({len(text)} bytes)"
    return shown + "..." * (len(text) > _SHOWN_BYTES)
