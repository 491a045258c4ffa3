"""Searches the recorded writes of one simulated disk for commands' bytes.

The search knows nothing about the files' format. It replays the writes, notes
each place where a command appears, and notes what later destroys that copy.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Iterable, Iterator, Sequence

from .disk_events import Change, Crash, Sync, Effect, Replacement

_MAX_BYTES = 64 << 20  # of all writes together, and of one file
_FRAGMENT_BYTES = 8
_MAX_CHANCE = 1 / 200  # that a short command would appear in random bytes

_Edit = Change | Replacement


@dataclass(frozen=True, eq=False)
class Wanted:
    """A command, or its beginning, and when it reached the node."""

    data: bytes
    since_us: int


@dataclass(eq=False)
class _File:
    edits: list[_Edit] = field(default_factory=list)
    content: bytearray = field(default_factory=bytearray)
    copies: list[Copy] = field(default_factory=list)


@dataclass(eq=False)
class Copy:
    """One place to which a command was written."""

    wanted: Wanted
    write: Change     # that completed it
    offset: int
    name: str         # of its file, when the copy last existed
    is_certain: bool  # otherwise these bytes may be there by chance
    destroyed_by: Effect | None = None
    destroyed_at: int = 0   # the position of that effect
    is_write_intact: bool = True  # also the bytes that were written with it

    def is_untouched(self) -> bool:
        return self.is_write_intact and self.name == self.write.name


class DiskSearch:
    """The files that a node sees after some effects, and all copies of the
    wanted commands. `known` has every command that the node has received."""

    def __init__(self, effects: Sequence[Effect], wanted: Iterable[Wanted],
                 known: Sequence[Wanted]):
        self.copies: dict[Wanted, list[Copy]] = {
            command: [] for command in wanted}
        self._known = known
        self._searched_bytes = dict.fromkeys(self.copies, 0)
        self._containing = {command: _containing(command, known)
                            for command in self.copies}
        self._writes = [effect for effect in effects
                        if isinstance(effect, Change) and effect.data]
        self._names: dict[str, _File] = {}
        self._namings: list[tuple[_Edit, _File]] = []
        self._files: dict[int, _File] = {}  # by the number of a change
        self._kept_bytes: dict[int, int] = {}  # of each undone change
        for position, effect in enumerate(effects):
            for file in self._apply(effect):
                self._check_copies(file, effect, position)

    def has_writes_since(self, time_us: int) -> bool:
        """Whether the node has written anything but zeros since then."""
        return any(write.time_us >= time_us for write in self._writes)

    def has_fragment(self, command: Wanted) -> bool:
        """Whether a part that no other command has was written. The format
        may then split or escape commands."""
        others = b"".join(other.data for other in self._known
                          if other is not command)
        written = b"".join(write.data or b"" for write in self._writes
                           if write.time_us >= command.since_us)
        last = len(command.data) - _FRAGMENT_BYTES
        if last < 0:
            return False
        for start in {*range(0, last, max(1, last // 16)), last}:
            fragment = command.data[start:start + _FRAGMENT_BYTES]
            if fragment in written and fragment not in others:
                return True
        return False

    def _apply(self, effect: Effect) -> set[_File]:
        """Returns the files whose name or content may have changed."""
        if isinstance(effect, (Crash, Sync)):
            return self._undo(effect)
        if not isinstance(effect, (Change, Replacement)):
            return set()
        file = self._names.get(effect.name) or _File()
        changed = {file}
        if isinstance(effect, Change):
            self._files[effect.number] = file
            if effect.to in self._names:
                changed.add(self._names[effect.to])
        if isinstance(effect, Replacement) or not effect.file:
            self._namings.append((effect, file))
            self._rename(effect, file)
        if isinstance(effect, Replacement) or effect.file:
            file.edits.append(effect)
            self._edit(file.content, effect)
        if isinstance(effect, Change) and effect.data:
            self._find_copies(file, effect)
        return changed

    def _undo(self, fault: Crash | Sync) -> set[_File]:
        for loss in fault.losses:
            self._kept_bytes[loss.change.number] = loss.kept_bytes
        changed = {self._files[loss.change.number] for loss in fault.losses}
        for file in changed:
            file.content.clear()
            for edit in file.edits:
                self._edit(file.content, edit)
        if all(loss.change.file for loss in fault.losses):
            return changed
        self._names.clear()
        for naming, file in self._namings:
            self._rename(naming, file)
        return {file for _, file in self._namings}

    def _rename(self, naming: _Edit, file: _File) -> None:
        if isinstance(naming, Replacement):
            new_name = "" if naming.is_removal else naming.name
        elif naming.number in self._kept_bytes:
            return
        else:
            new_name = naming.name if naming.kind == "create" else naming.to
        self._names.pop(naming.name, None)
        if new_name:
            self._names[new_name] = file

    def _edit(self, content: bytearray, edit: _Edit) -> None:
        if isinstance(edit, Replacement):
            content[:] = (edit.data or b"").ljust(edit.size, b"\0")
            return
        kept_bytes = self._kept_bytes.get(edit.number)
        if kept_bytes == 0:
            return
        content.extend(bytes(max(0, edit.offset - len(content))))
        if edit.kind == "truncate":
            del content[edit.offset:]
        else:
            data = (edit.data or b"").ljust(edit.size, b"\0")[:kept_bytes]
            content[edit.offset:edit.offset + len(data)] = data

    def _find_copies(self, file: _File, write: Change) -> None:
        """A command may begin in an earlier write."""
        data = write.data or b""
        nonzero_bytes = len(data) - data.count(0)
        for command, copies in self.copies.items():
            if write.time_us < command.since_us:
                continue
            self._searched_bytes[command] += nonzero_bytes
            is_rare = self._searched_bytes[command] <= \
                _MAX_CHANCE * 256 ** min(len(command.data), _FRAGMENT_BYTES)
            reach = len(command.data) - 1
            for offset in _offsets(command.data, file.content,
                                   max(0, write.offset - reach),
                                   write.offset + write.size + reach):
                is_certain = is_rare and not any(
                    other.since_us <= write.time_us and offset >= shift
                    and file.content.startswith(other.data, offset - shift)
                    for other, shift in self._containing[command])
                copy = Copy(command, write, offset, write.name, is_certain)
                copies.append(copy)
                file.copies.append(copy)
                if is_certain:
                    break

    def _check_copies(self, file: _File, effect: Effect,
                      position: int) -> None:
        """A crash can also bring a copy back, by undoing what destroyed it."""
        if not file.copies:
            return
        name = next((name for name, named in self._names.items()
                     if named is file), "")
        for copy in file.copies:
            if name and file.content.startswith(copy.wanted.data, copy.offset):
                copy.name, copy.destroyed_by, copy.destroyed_at = name, None, 0
                copy.is_write_intact = file.content.startswith(
                    copy.write.data or b"", copy.write.offset)
            elif copy.destroyed_by is None:
                copy.destroyed_by, copy.destroyed_at = effect, position


def can_search(effects: Sequence[Effect]) -> bool:
    """Whether the record determines the files, and they are not too large."""
    total_bytes = 0
    has_unsynced = False  # A test replaces only the durable part of a file.
    for effect in effects:
        if isinstance(effect, Crash):
            has_unsynced = not effect.loses_power
        if isinstance(effect, Replacement) and has_unsynced:
            return False
        if isinstance(effect, (Change, Replacement)):
            total_bytes += effect.size
            if effect.size and effect.data is None:
                return False
        if isinstance(effect, Change) and effect.offset > _MAX_BYTES:
            return False
    return total_bytes <= _MAX_BYTES


def _offsets(part: bytes, whole: bytes | bytearray, start: int,
             end: int) -> Iterator[int]:
    offset = whole.find(part, start, end)
    while offset >= 0:
        yield offset
        offset = whole.find(part, offset + len(part), end)


def _containing(command: Wanted, known: Sequence[Wanted]
                ) -> list[tuple[Wanted, int]]:
    """The other commands that contain this one, and where."""
    found = []
    for other in known:
        if other is not command:
            found += [(other, shift) for shift in _offsets(
                command.data, other.data, 0, len(other.data))]
    return found
