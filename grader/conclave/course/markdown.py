"""Keeps fenced code from being read as a page's headings or lists: search the
masked text, and unmask what you take from it."""

from __future__ import annotations

import functools
import re

_MASK = "\ufdd0"  # Unicode reserves it for a program's internal use.
# A block that is not closed before the next one opens is ordinary text.
_FENCED = re.compile(
    r"^([ \t]*(?:[-*+] +|\d+\. +)?(`{3,}(?!`)|~{3,}(?!~))[^`\n]*\n)"
    r"((?:(?![ \t]*\2).*\n)*)([ \t]*\2[`~]*[ \t\r]*)$", re.MULTILINE)
_LINE_START = re.compile(rf"^[ \t]*(?=[^\s{_MASK}])", re.MULTILINE)


@functools.lru_cache(maxsize=64)
def masked(text: str) -> str:
    """Puts a mark before each line of fenced code. No line moves."""
    return _FENCED.sub(lambda block: block[1] + _LINE_START.sub(
        rf"\g<0>{_MASK}", block[3]) + block[4], text)


def unmasked(text: str) -> str:
    return text.replace(_MASK, "")
