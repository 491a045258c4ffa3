"""Reads DWARF 4 and 5 from a 64-bit little-endian ELF file, as gcc and clang
write it. It keeps only the attributes that name variables, types and lines."""

from __future__ import annotations

import struct
from typing import Any, Callable, Iterator, NamedTuple, Sequence

# Tags
ARRAY, ENUM, PARAMETER, BLOCK, MEMBER, POINTER = 0x01, 0x04, 0x05, 0x0b, \
    0x0d, 0x0f
STRUCT, TYPEDEF, UNION, BASE, CONST = 0x13, 0x16, 0x17, 0x24, 0x26
SIGNATURE = 0x15
FUNCTION, VARIABLE, VOLATILE, RESTRICT, ATOMIC = 0x2e, 0x34, 0x35, 0x37, 0x47

_ATTRIBUTES = {
    0x02: "location", 0x03: "name", 0x0b: "size", 0x0c: "old_bit_offset",
    0x0d: "bits", 0x10: "lines", 0x11: "low", 0x12: "length", 0x1c: "value",
    0x2f: "last", 0x37: "count", 0x38: "offset", 0x3a: "file", 0x3b: "line",
    0x3e: "encoding", 0x40: "frame_base", 0x47: "declaration", 0x49: "type",
    0x3c: "is_extern", 0x6b: "bit_offset", 0x72: "strings", 0x73: "addresses"}

# Forms
_WIDTHS = {0x01: 8, 0x05: 2, 0x06: 4, 0x07: 8, 0x0b: 1, 0x0c: 1, 0x0e: 4,
           0x10: 4,
           0x11: 1, 0x12: 2, 0x13: 4, 0x14: 8, 0x17: 4, 0x1e: 16,
           0x1f: 4,
           0x20: 8, 0x25: 1, 0x26: 2, 0x27: 3, 0x28: 4, 0x29: 1, 0x2a: 2,
           0x2b: 3,
           0x2c: 4}
_BLOCKS = {0x03: 2, 0x04: 4, 0x0a: 1, 0x09: 0, 0x18: 0}  # width of the length
_NUMBERS = (0x0d, 0x0f, 0x15, 0x1a, 0x1b, 0x22, 0x23)
_STRING_SECTIONS = {0x0e: ".debug_str", 0x1f: ".debug_line_str"}
_STRING_INDEXES = (0x1a, 0x25, 0x26, 0x27, 0x28)
_ADDRESS_INDEXES = (0x1b, 0x29, 0x2a, 0x2b, 0x2c)
_SIGNED, _STRING, _PRESENT, _IMPLICIT = 0x0d, 0x08, 0x19, 0x21

_OP_ADDR, _OP_ADDRX = b"\x03", b"\xa1"
_COMPRESSED = 0x800
_OBJECT = 1  # the type of a symbol

_Abbreviation = tuple[int, bool, list[tuple[str, int, int]]]


class BadDwarf(Exception):
    """The file is damaged, or uses a feature that is not supported."""


class Die:
    """A debugging information entry. An attribute that it lacks is None."""

    # The attributes that Image resolves; _ATTRIBUTES has the others.
    name: Any
    type: Any
    file: Any
    low: Any
    address: Any

    def __init__(self, tag: int):
        self.tag = tag
        self.children: list[Die] = []

    def __getattr__(self, name: str) -> Any:
        return None


class Row(NamedTuple):
    """From this address on, the code belongs to a line; 0 is no line."""

    address: int
    file: str
    line: int


class Unit(NamedTuple):
    """A compiled file. Each entry's `type` is an entry, its `file` is a path,
    and a static variable has an `address`."""

    entries: list[Die]
    rows: list[Row]


class Reader:
    """A position in some bytes."""

    def __init__(self, data: bytes, at: int = 0):
        self.data, self.at = data, at

    def take(self, count: int) -> bytes:
        self.at += count
        if self.at > len(self.data):
            raise BadDwarf("a section ends too early")
        return self.data[self.at - count:self.at]

    def fixed(self, width: int) -> int:
        return int.from_bytes(self.take(width), "little")

    def leb(self, is_signed: bool = False) -> int:
        value = 0
        for shift in range(0, 70, 7):
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 127) << shift
            if byte < 128:
                return value - (128 << shift) if is_signed and byte & 64 \
                    else value
        raise BadDwarf("a number is too long")

    def text(self) -> str:
        length = self.data.index(0, self.at) - self.at
        return self.take(length + 1)[:-1].decode(errors="replace")


class Image:
    """An ELF file. Every method raises BadDwarf."""

    def __init__(self, data: bytes):
        if data[:6] != b"\x7fELF\x02\x01":
            raise BadDwarf("the node is not a 64-bit little-endian ELF file")
        self.sections: dict[str, bytes] = {}
        self.text_address = 0
        self.machine: int = _checked(self._read_sections, data)

    def units(self, offsets: Sequence[int]) -> list[Unit]:
        """Reads the units that start at these offsets of .debug_info."""
        return [_checked(self._unit_at, start) for start in offsets]

    def variables(self) -> dict[str, int]:
        """The address of each variable, or 0 if its name is ambiguous."""
        found: dict[str, int] = {}
        for name, address in _checked(lambda: [
                (Reader(self.sections[".strtab"], at).text(), address)
                for at, kind, address
                in struct.iter_unpack("<IB3xQ8x", self.sections[".symtab"])
                if kind & 15 == _OBJECT]):
            found[name] = 0 if name in found else address
        return found

    def _read_sections(self, data: bytes) -> int:
        machine, at, count, names = struct.unpack_from("<18xH20xQ12xHH", data)
        heads = [struct.unpack_from("<I4xQQQQ", data, at + 64 * index)
                 for index in range(count)]
        for name_at, flags, address, start, size in heads:
            name = Reader(data, heads[names][3] + name_at).text()
            if flags & _COMPRESSED:
                raise BadDwarf("the debug information is compressed")
            self.sections[name] = data[start:start + size]
            if name == ".text":
                self.text_address = address
        return int(machine)

    def _unit_at(self, start: int) -> Unit:
        info = Reader(self.sections[".debug_info"], start)
        entries = self._entries(info, start, info.fixed(4) + info.at)
        return self._unit(next(entries)[1], dict(entries))

    def _unit(self, top: Die, entries: dict[int, Die]) -> Unit:
        files, rows = self._line_table(top.lines)
        for die in entries.values():  # a declaration precedes its definition
            declaration = entries.get(die.declaration)
            if die.file is not None:
                die.file = files[die.file]
            if die.type is not None:
                die.type = entries[die.type]
            for name in ("name", "type", "file",
                         "line") if declaration else ():
                setattr(die, name, getattr(die, name)
                        or getattr(declaration, name))
            location = die.location if isinstance(die.location, bytes) else b""
            if location[:1] == _OP_ADDR and len(location) == 9:
                die.address = Reader(location, 1).fixed(8)
            elif location[:1] == _OP_ADDRX:
                die.address = self._address(top, Reader(location, 1).leb())
        return Unit(list(entries.values()), rows)

    def _entries(self, info: Reader, start: int, end: int
                 ) -> Iterator[tuple[int, Die]]:
        """Each entry of a unit, with its offset in the unit."""
        version = info.fixed(2)
        unread = self._abbreviations(struct.unpack(
            "<2xI" if version >= 5 else "<Ix",
            info.take(6 if version >= 5 else 5))[0])
        known: dict[int, _Abbreviation] = {}
        parents = [Die(0)]
        while info.at < end:
            at, code = info.at - start, info.leb()
            if code == 0:
                parents.pop()
                continue
            while code not in known:
                known.update([next(unread)])
            tag, has_children, attributes = known[code]
            die = Die(tag)
            for name, form, implicit in attributes:
                setattr(die, name, self._value(info, form, implicit))
            parents[-1].children.append(die)
            top = parents[0].children[0]
            for name, form, _ in attributes:
                if name == "name" and form in _STRING_INDEXES:
                    die.name = self._string(top, die.name)
                elif name == "low" and form in _ADDRESS_INDEXES:
                    die.low = self._address(top, die.low)
            if has_children:
                parents.append(die)
            yield at, die

    def _abbreviations(self, at: int) -> Iterator[tuple[int, _Abbreviation]]:
        reader = Reader(self.sections[".debug_abbrev"], at)
        for code in iter(reader.leb, 0):
            tag, has_children = reader.leb(), reader.fixed(1)
            attributes = [
                (_ATTRIBUTES.get(name, "other"), form,
                 reader.leb(True) if form == _IMPLICIT else 0)
                for name,
                form in iter(lambda: (reader.leb(), reader.leb()), (0, 0))]
            yield code, (tag, bool(has_children), attributes)

    def _value(self, reader: Reader, form: int, implicit: int = 0) -> Any:
        if form in _STRING_SECTIONS:
            return Reader(self.sections[_STRING_SECTIONS[form]],
                          reader.fixed(4)).text()
        if form == _PRESENT:
            return True
        if form in _WIDTHS:
            return reader.fixed(_WIDTHS[form])
        if form in _BLOCKS:
            width = _BLOCKS[form]
            return reader.take(reader.fixed(width) if width else reader.leb())
        if form in _NUMBERS:
            return reader.leb(form == _SIGNED)
        if form in (_STRING, _IMPLICIT):
            return reader.text() if form == _STRING else implicit
        raise BadDwarf(f"form {form:#x} is not supported")

    def _string(self, top: Die, index: int) -> str:
        at = Reader(self.sections[".debug_str_offsets"], top.strings
                    + 4 * index)
        return Reader(self.sections[".debug_str"], at.fixed(4)).text()

    def _address(self, top: Die, index: int) -> int:
        return Reader(self.sections[".debug_addr"], top.addresses
                      + 8 * index).fixed(8)

    def _file_table(self, reader: Reader, version: int) -> list[str]:
        if version < 5:
            folders, files = [".", *iter(reader.text, "")], [""]
            for name in iter(reader.text, ""):
                folder, _, _ = reader.leb(), reader.leb(), reader.leb()
                files.append(_join(folders[folder], name))
            return files
        tables = []
        for _ in "folders", "files":
            forms = [(reader.leb(), reader.leb())
                     for _ in range(reader.fixed(1))]
            count = reader.leb() if forms else 0
            tables.append([{key: self._value(reader, form) for key,
                            form in forms}
                           for _ in range(min(count, len(reader.data)))])
        return [_join(tables[0][one[2]][1], one[1]) for one in tables[1]]

    def _line_table(self, at: int | None) -> tuple[list[str], list[Row]]:
        if at is None:
            raise BadDwarf("a file has no line numbers")
        reader = Reader(self.sections[".debug_line"], at)
        end = reader.fixed(4) + reader.at
        version = reader.fixed(2)
        reader.take(6 if version >= 5 else 4)
        head = "<B2xbBB" if version >= 4 else "<BxbBB"
        unit, base, span, first = struct.unpack(head, reader.take(
            struct.calcsize(head)))
        operands = reader.take(first - 1)
        files = self._file_table(reader, version)
        rows = []
        address, file, line = 0, 1, 1
        while reader.at < end:
            op = reader.fixed(1)
            if op >= first:  # a special opcode
                address += (op - first) // span * unit
                line += base + (op - first) % span
            elif op == 0:
                extended = reader.take(reader.leb())
                if extended[0] == 1:  # end_sequence
                    rows.append(Row(address, "", 0))
                    address, file, line = 0, 1, 1
                elif extended[0] == 2:  # set_address
                    address = int.from_bytes(extended[1:], "little")
            elif op == 2:  # advance_pc
                address += unit * reader.leb()
            elif op == 3:  # advance_line
                line += reader.leb(True)
            elif op == 4:  # set_file
                file = reader.leb()
            elif op == 8:  # const_add_pc
                address += unit * ((255 - first) // span)
            elif op == 9:  # fixed_advance_pc
                address += reader.fixed(2)
            else:
                for _ in range(operands[op - 1]):
                    reader.leb()
            if op >= first or op == 1:  # 1 is copy
                rows.append(Row(address, files[file], line))
        return files, rows


def _join(folder: str, name: str) -> str:
    return name if name.startswith("/") else f"{folder}/{name}"


def _checked(read: Callable[..., Any], *arguments: Any) -> Any:
    """Reports every consequence of damaged input in one way."""
    try:
        return read(*arguments)
    except (LookupError, ValueError, TypeError, AttributeError,
            ArithmeticError,
            RuntimeError, StopIteration, struct.error) as error:
        raise BadDwarf(f"it is incomplete or damaged: {error!r}") from error
