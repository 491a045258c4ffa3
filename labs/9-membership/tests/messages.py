"""Decodes configuration entries: membership.h."""

from __future__ import annotations

from .words import voters_in


def voters_text(entry: bytes) -> str:
    """"voters 1 2 3"; "" for any other entry."""
    voters = voters_in(entry)
    return "" if voters is None else \
        "voters " + " ".join(map(str, sorted(voters)))
