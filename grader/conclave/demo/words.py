"""Words: of what is typed into the demo, and of what the nodes reply."""

from __future__ import annotations

import re
import shlex
from typing import Any, List, Optional, Sequence

from ..common.resp import RespError

MOST_WAIT_S = 3600.0


class Refused(Exception):
    """One sentence on what is wrong with a command."""


def to_seconds(words: Sequence[str], usage: str) -> float:
    """The only word, as a number. Refused if it is none."""
    try:
        (seconds,) = map(float, words)
    except ValueError:
        seconds = -1.0
    if not 0 <= seconds <= MOST_WAIT_S:
        raise Refused(usage)
    return seconds


def to_number(word: str) -> int:
    """What a few decimal digits say; -1 if the word is something else."""
    is_number = word.isascii() and word.isdigit() and len(word) < 10
    return int(word) if is_number else -1


def split_words(text: str) -> List[str]:
    """Words of a command to the store; quotes hold together."""
    try:
        return shlex.split(text)
    except ValueError:
        raise Refused("the line has an unclosed quote") from None


def listed(nodes: Sequence[int]) -> str:
    return " ".join(map(str, nodes))


def shown(reply: Any, depth: int = 0) -> str:
    """As redis-cli shows it."""
    if reply is None:
        return "(nil)"
    if isinstance(reply, RespError):
        return f"(error) {reply}"
    if isinstance(reply, int):
        return f"(integer) {reply}"
    if isinstance(reply, list):
        lines = [f"{at}) {shown(one, depth + 1)}"
                 for at, one in enumerate(reply, 1)]
        return ("\n" + "   " * depth).join(lines) or "(empty array)"
    text: Optional[str] = None
    if isinstance(reply, bytes):
        text = reply.decode(errors="replace")
    return str(reply) if text is None else \
        text if text == "OK" else f'"{_printable(text)}"'


def brief(text: str) -> str:
    """A shown reply in one line; of an error, only its code."""
    words = re.sub(r"\n(?! *\d+\) )", "; ", text).split()  # Items have numbers.
    return " ".join(words[:2] if words[:1] == ["(error)"] else words[:20])


def _printable(text: str) -> str:
    return "".join(one if one.isprintable() else repr(one)[1:-1]
                   for one in text)
