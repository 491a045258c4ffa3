"""Rewrites Python's literals in a test's messages for a reader who writes C.

Tests, also those of a course, format replies with repr() or in f-strings.
"""

import re

_WORDS = {"None": "nil", "True": "true", "False": "false"}
# A quoted value is matched as a whole, so that its contents stay as they are.
# A test may have cut off its end.
_LITERAL = re.compile(
    r"""(?<![\w'"])b?(?P<quoted>'(?:\\.|[^'\\])*'?|"(?:\\.|[^"\\])*"?)"""
    r"|\b(?:None(?! of\b)|True|False)\b")


def plain(text: str) -> str:
    """Turns "[b'1', None]" into "['1', nil]"."""
    return _LITERAL.sub(lambda one: one["quoted"] or _WORDS[one[0]], text)
