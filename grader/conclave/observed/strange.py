"""Bytes that are no frame: a dump, and the field that is off.

Whoever begins lab 1 gets its format wrong, and then nothing decodes. What such
bytes look like tells which field is to blame.
"""

from __future__ import annotations

from typing import List, Sequence

from .frames import HEAD_BYTES, MAGIC, MAX_LENGTH, MIN_LENGTH, TYPES
from .record import Garbage

SHOWN = 2         # streams whose bytes are shown
LENGTH_BYTES = 4  # of a frame: its length
_PAYLOAD_ALONE = ("The length must count not only the payload, but also "
                  "the magic byte, type, method and call ID")


def strange_lines(garbage: Sequence[Garbage], nodes: Sequence[int]
                  ) -> List[str]:
    """For a report: the first bytes of nodes that are no frame."""
    lines: List[str] = []
    for one in [one for one in garbage if one.frm in nodes][:SHOWN]:
        lines.append(f"      {one.time_us / 1000000.0:8.3f}  {one.frm} -> "
                     f"{one.to}  {one.size} bytes that are not a valid frame: "
                     f"{fault(one)}")
        lines.append("        length      magic type method call id")
        head = [one.head[at:end].hex(" ") for at, end in
                ((0, 4), (4, 5), (5, 6), (6, 8), (8, 16), (16, 32))]
        lines.append("        {:<11} {:<5} {:<4} {:<6} {:<23}  {}".format(
            *head).rstrip() + " ..." * (one.size > len(one.head)))
    return lines


def cause(garbage: Sequence[Garbage], nodes: Sequence[int]) -> str:
    """For the line that says what was seen: which node does not speak in
    frames; "" if all do. Half a frame, which a broken stream leaves, is one."""
    for one in garbage:
        if one.frm in nodes and not is_cut(one):
            return (f"node {one.frm} sent bytes that are not a valid frame: "
                    f"{fault(one)}")
    return ""


def is_cut(one: Garbage) -> bool:
    """Whether this may be the beginning of a good frame."""
    head = one.head
    length = int.from_bytes(head[:4], "little")
    return (len(head) < 4 or MIN_LENGTH <= length <= MAX_LENGTH
            and length > one.size) and head[4:5] in (b"", bytes([MAGIC])) \
        and (len(head) < 6 or head[5] in TYPES)


def fault(one: Garbage) -> str:
    """What is wrong with the first head, in words."""
    head, size = one.head, one.size
    length = int.from_bytes(head[:4], "little")
    if len(head) > 1 and head[0] == MAGIC and head[1] in TYPES:
        return ("the bytes begin with a magic byte. Check whether the previous frame's "
                "length was four bytes too large. The length field must not "
                "count its own four bytes")
    rest = HEAD_BYTES - LENGTH_BYTES
    if size == rest or (head[HEAD_BYTES:HEAD_BYTES + 1] == bytes([MAGIC])
                        and head[LENGTH_BYTES] != MAGIC):
        return (f"they do not begin with a header. Check whether the previous frame's "
                f"length was {rest} bytes too small. {_PAYLOAD_ALONE}")
    if size < HEAD_BYTES:
        return (f"a frame has at least {HEAD_BYTES} bytes. These bytes may be "
                "the end of the previous frame, if the length of that frame "
                "was too small")
    turned = int.from_bytes(head[:4], "big")
    if head[5] == MAGIC and head[4] in TYPES:
        return "the magic byte 0xC5 must come before the type, not after it"
    if head[4] != MAGIC:
        return (f"the magic byte (the fifth byte) is 0x{head[4]:02X} instead of "
                "0xC5")
    if MIN_LENGTH <= turned <= size and length > size:
        return "the length is big-endian, but all numbers must be little-endian"
    if head[5] not in TYPES:
        return f"frame type {head[5]} does not exist"
    if length == size:
        return (f"the length is {length}, which includes the length field "
                "itself; it must count only the bytes after that field")
    if length + HEAD_BYTES == size:
        return f"the length is {length}, but {size - 4} bytes follow. {_PAYLOAD_ALONE}"
    if length < MIN_LENGTH:
        return (f"the length is {length}, but it must count all bytes after "
                f"the length field, so it must be at least {MIN_LENGTH}")
    return f"the length field says {length} bytes, but {size - 4} follow it"
