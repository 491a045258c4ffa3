"""The few instructions of unoptimized x86-64 and ARM64 code that the debugger
must understand: calls of a probe, jumps, and a function's prologue."""

from __future__ import annotations

import re
from typing import List, NamedTuple, Optional

from .dwarf import BadDwarf, Image

_X86_64, _ARM64 = 62, 183


class Jump(NamedTuple):
    target: int
    is_conditional: bool


class Frame(NamedTuple):
    """Distances from a function's frame pointer; None if they are not
    known."""

    call_frame: Optional[int]     # to the caller's stack pointer
    stack_pointer: Optional[int]  # to its own


class X86:
    """Addresses are those of the image."""

    call_bytes = 5
    frame_register, stack_register = 6, 7  # DWARF's numbers

    def __init__(self, image: Image):
        self._text, self._start = image.sections[".text"], image.text_address

    def _bytes(self, at: int, count: int) -> bytes:
        return self._text[at - self._start:at - self._start + count]

    def _number(self, at: int, count: int) -> int:
        return int.from_bytes(self._bytes(at, count), "little", signed=True)

    def calls(self, target: int, low: int, high: int) -> List[int]:
        """The addresses in a range at which a function is called."""
        starts = (low + one.start()
                  for one in re.finditer(b"\xe8",
                                         self._bytes(low, high - low)))
        return [at for at in starts if at + 5
                + self._number(at + 1, 4) == target]

    def skip(self, at: int) -> Optional[int]:
        """Where the code continues, if this is a nop or an unconditional
        jump."""
        code = self._bytes(at, 1)
        width = {b"\x90": 0, b"\xeb": 1, b"\xe9": 4}.get(code)
        return None if width is None else at + 1 + width + self._number(at + 1,
                                                                        width)

    def jumps_before(self, at: int) -> List[Jump]:
        """What the previous instruction may be. Instructions differ in length,
        so the caller must check that the target makes sense."""
        far, near = self._bytes(at - 6, 2), self._bytes(at - 2, 1)[0]
        found = []
        if far[1] == 0xe9 or far[0] == 0x0f and far[1] >> 4 == 8:
            found.append(Jump(at + self._number(at - 4, 4), far[1] != 0xe9))
        if near == 0xeb or near >> 4 == 7:
            found.append(Jump(at + self._number(at - 1, 1), near != 0xeb))
        return found

    def frame(self, low: int, high: int) -> Frame:
        return Frame(16, None)


class Arm(X86):
    """The same for ARM64."""

    call_bytes = 4
    frame_register, stack_register = 29, 31

    def _word(self, at: int) -> int:
        return self._number(at, 4) & 0xffffffff

    def calls(self, target: int, low: int, high: int) -> List[int]:
        return [at for at in range(low, high, 4) for word in [self._word(at)]
                if word >> 26 == 0x25 and at + 4 * _signed(word, 26) == target]

    def skip(self, at: int) -> Optional[int]:
        word = self._word(at)
        if word >> 26 == 0x05:  # b
            return at + 4 * _signed(word, 26)
        return at + 4 if word == 0xd503201f else None

    def jumps_before(self, at: int) -> List[Jump]:
        word = self._word(at - 4)
        if word >> 26 == 0x05:
            return [Jump(at - 4 + 4 * _signed(word, 26), False)]
        # b.cond, cbz, cbnz
        if word >> 24 == 0x54 or word >> 25 & 0x3f == 0x1a:
            return [Jump(at - 4 + 4 * _signed(word >> 5, 19), True)]
        if word >> 25 & 0x3f == 0x1b:  # tbz, tbnz
            return [Jump(at - 4 + 4 * _signed(word >> 5, 14), True)]
        return []

    def frame(self, low: int, high: int) -> Frame:
        """Follows the stack pointer up to the function's first call."""
        depth, frame_depth, constants = 0, None, {}
        for word in map(self._word, range(low, high, 4)):
            immediate = (word >> 10 & 0xfff) << 12 * (word >> 22 & 1)
            if word >> 26 == 0x25:  # bl
                break
            # stp ..., [sp, -N]!
            if word & 0xffc003e0 in (0xa98003e0, 0x6d8003e0):
                depth -= 8 * _signed(word >> 15, 7)
            elif word & 0xfbe00fe0 == 0xf8000fe0:  # str ..., [sp, -N]!
                depth -= _signed(word >> 12, 9)
            elif word & 0xff8003ff == 0xd10003ff:  # sub sp, sp, N
                depth += immediate
            elif word & 0xff8003ff == 0x910003fd:  # add x29, sp, N
                frame_depth = depth - immediate
            elif word & 0xffe00000 == 0xd2800000:  # mov REGISTER, N
                constants[word & 31] = word >> 5 & 0xffff
            elif word & 0xffe0ffff == 0xcb2063ff:  # sub sp, sp, REGISTER
                if word >> 16 & 31 not in constants:
                    return Frame(frame_depth, None)
                depth += constants[word >> 16 & 31]
            elif word >> 24 == 0x54:  # a loop that probes a large frame
                return Frame(frame_depth, None)
        return Frame(frame_depth, None if frame_depth is None
                     else frame_depth - depth)


def _signed(word: int, bits: int) -> int:
    return (word & (1 << bits) - 1) - ((word >> bits - 1 & 1) << bits)


def machine_of(image: Image) -> X86:
    if image.machine not in (_X86_64, _ARM64):
        raise BadDwarf("only x86-64 and ARM64 are supported")
    return X86(image) if image.machine == _X86_64 else Arm(image)
