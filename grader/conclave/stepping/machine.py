"""The stack frame of an unoptimized function on x86-64 and ARM64."""

from __future__ import annotations

import struct
from typing import NamedTuple

from .dwarf import Image

_ARM64 = 183
_ARM_PROBE = 0xa9be7be0  # stp x0, x30, [sp, -32]!


class Frame(NamedTuple):
    """Distances from a function's frame pointer, as far as they are known."""

    call_frame: int | None  # to the caller's stack pointer
    registers: dict[int, int]  # by DWARF's numbers


def frame_of(image: Image, low: int, high: int) -> Frame:
    if image.machine != _ARM64:
        return Frame(16, {6: 0})
    start = image.text_address
    return _arm_frame(image.sections[".text"][low - start:high - start])


def _arm_frame(code: bytes) -> Frame:
    """Follows the stack pointer up to the function's first probe."""
    depth, frame_depth, constants = 0, None, {}
    for word, in struct.iter_unpack("<I", code):
        immediate = (word >> 10 & 0xfff) << 12 * (word >> 22 & 1)
        if word == _ARM_PROBE:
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
                return Frame(frame_depth, {29: 0})
            depth += constants[word >> 16 & 31]
    return Frame(frame_depth, {} if frame_depth is None
                 else {29: 0, 31: frame_depth - depth})


def _signed(word: int, bits: int) -> int:
    return (word & (1 << bits) - 1) - ((word >> bits - 1 & 1) << bits)
