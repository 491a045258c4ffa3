"""Decodes this lab's entries and answers; formats.md has the bytes."""

from __future__ import annotations

from typing import Any, Iterator, NamedTuple

from conclave import BadBytes, Reader, short

FORMAT = 2
_HEAD_BYTES = 13  # format, time, number of commands
_OPS = {1: "GET", 2: "MGET", 3: "EXISTS", 4: "TTL", 5: "DBSIZE", 16: "SET",
        17: "DEL", 18: "INCRBY", 19: "APPEND", 20: "CAS", 21: "EXPIRE",
        22: "CHECK", 32: "a new session", 33: "a timestamp", 34: "FLUSHALL"}
# The fields that a command may have, in their order, each by its bit.
_FIELDS = [(1, "session", "u64"), (1, "sequence", "u64"),
           (2, "expires_in_ms", "u64"), (4, "version", "u64"),
           (8, "amount", "i64"), (16, "value", "span")]
_NUMBER, _VALUE, _VALUES, NO_SESSION = 2, 3, 4, 8  # enum kv_kind
_KINDS = {0: "OK", 1: "nil", 5: "wrong version", 6: "not a number",
          7: "too long", 8: "no such session", 9: "old sequence",
          10: "left out", 11: "too much", 12: "not served here",
          13: "shard full", 14: "locked"}
_SHOWN = 4  # commands or answers


class Command(NamedTuple):
    name: str
    keys: tuple[bytes, ...]
    fields: dict[str, Any]

    def __str__(self) -> str:
        words = [self.name, *map(short, self.keys)]
        if self.name == "INCRBY":
            words.append(str(self.fields.get("amount", 0)))
        if "value" in self.fields:
            words.append(f'"{short(self.fields["value"])}"')
        return " ".join(words)


def commands_of(data: bytes) -> tuple[list[Command], bool]:
    """The whole commands in `data`, and whether it ends inside another."""
    reader = Reader(data)
    found: list[Command] = []
    try:
        while not reader.ended:
            op, bits = reader.number("u8"), reader.number("u8")
            fields = {name: reader.value(kind) for bit, name, kind in _FIELDS
                      if bits & bit}
            keys = tuple(reader.take(reader.number("u16"))
                         for _ in range(reader.number("u16")))
            found.append(Command(_OPS.get(op, f"command {op}"), keys, fields))
    except BadBytes:
        return found, True
    return found, False


def entry_commands(entry: bytes) -> list[Command]:
    """Empty if the entry has another format."""
    is_ours = entry[:1] == bytes([FORMAT])
    return commands_of(entry[_HEAD_BYTES:])[0] if is_ours else []


def entry_text(entry: bytes) -> str:
    """An entry's commands: 'SET x "new"; INCRBY n 7'."""
    if entry[:1] != bytes([FORMAT]):
        raise BadBytes("not a lab 5 entry")
    return commands_text(entry[_HEAD_BYTES:])


def commands_text(data: bytes) -> str:
    commands, is_cut = commands_of(data)
    return _joined([*map(str, commands), *(["..."] if is_cut else [])])


def answers_of(data: bytes) -> Iterator[tuple[int, int, bytes]]:
    """The kind, the number and the value of each answer."""
    reader = Reader(data)
    while not reader.ended:
        kind, number = reader.number("u8"), reader.number("i64")
        reader.number("u64")  # the version
        value = reader.value("span")
        reader.number("u32")  # how many values follow
        yield kind, number, value


def answers_text(data: bytes) -> str:
    """The state machine's answers: 'OK; "new"; 7'."""
    return _joined([str(number) if kind == _NUMBER else
                    f'"{short(value)}"' if kind == _VALUE else
                    _KINDS.get(kind, f"answer {kind}")
                    for kind, number, value in answers_of(data)
                    if kind != _VALUES])


def _joined(texts: list[str]) -> str:
    if len(texts) > _SHOWN:
        texts[_SHOWN:] = [f"{len(texts) - _SHOWN} more"]
    return "; ".join(texts)
