"""Says how two values differ, if a report's short forms of them may not."""

from __future__ import annotations

from typing import Any

from basics.prefixes import common_prefix

_VISIBLE_BYTES = 8  # Every short form shows this much of a text.
_SHORT_BYTES = 16   # and all of a text with this length
_SHOWN_BYTES = 12   # from the first difference on


def difference(wanted: Any, found: Any) -> str:
    """A clause to append to what a test has observed, or "". In lists and in
    messages, it is about the first item that differs."""
    if wanted == found:
        return ""
    if isinstance(wanted, bytes) and isinstance(found, bytes):
        return of_bytes(wanted, found)
    if isinstance(wanted, dict) and isinstance(found, dict):
        for name, value in wanted.items():
            if value != found.get(name):
                return difference(value, found.get(name))
    if isinstance(wanted, list) and isinstance(found, list):
        for number, (item, other) in enumerate(zip(wanted, found), 1):
            if item != other:
                return (f"; item {number} is the first that differs"
                        + difference(item, other))
        if len(wanted) != len(found):
            return f"; it has {len(found)} items instead of {len(wanted)}"
    return ""


def of_bytes(wanted: bytes, found: bytes, size: int | None = None) -> str:
    """If `found` is only the start of a value, `size` is the value's."""
    size = len(found) if size is None else size
    same = len(common_prefix([wanted, found]))
    is_text = all(byte in range(32, 127) for byte in (wanted + found)[:64])
    is_visible = same < _VISIBLE_BYTES or \
        max(len(wanted), size) <= _SHORT_BYTES
    if is_text and is_visible or wanted[:len(found)] == found \
            and size == len(wanted):
        return ""
    sizes = f"both have {size} bytes" if size == len(wanted) else \
        f"it has {size} bytes instead of {len(wanted)}"
    if same == min(len(wanted), len(found)):
        return f"; {sizes}, and the first {same} are the same" if same else \
            f"; {sizes}"
    shown = slice(same, same + _SHOWN_BYTES)
    return (f"; {sizes}, and from offset {same} on it has {found[shown]!r} "
            f"instead of {wanted[shown]!r}")
