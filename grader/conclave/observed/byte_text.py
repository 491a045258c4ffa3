"""Shows bytes that are mostly text, such as a key or an encoded command."""

from __future__ import annotations

import functools
import re

# A long stretch of binary data, or else one byte that needs an escape.
_SPECIAL = re.compile(r'[^ -~]{5,}|[^ -~]|["\\]')
_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t"}


def _escape(found: re.Match[str]) -> str:
    if len(found[0]) > 1:
        return f"‹{len(found[0])} bytes›"
    return _ESCAPES.get(found[0]) or f"\\x{ord(found[0]):02x}"


@functools.lru_cache(maxsize=4096)
def quoted(data: bytes, has_more: bool = False) -> str:
    """Like a C string. With `has_more`, the bytes are only a prefix."""
    return (f'"{_SPECIAL.sub(_escape, data.decode("latin-1"))}"'
            + ("…" if has_more else ""))
