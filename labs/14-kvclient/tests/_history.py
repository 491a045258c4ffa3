"""What the clerks were asked and what they said, as the rules read it.

Most writes append a unique item, such as `w7;`, to one key, the *journal*. Its
final value shows how often each of them was executed, and in which order.
"""

from __future__ import annotations

import weakref
from dataclasses import dataclass, field
from typing import Any

from conclave import Cluster, short

JOURNAL = "journal"
DONE, NOT_DONE, UNKNOWN, FENCED = ("CLERK_DONE", "CLERK_NOT_DONE",
                                   "CLERK_UNKNOWN", "CLERK_FENCED")
INVALID = "an invalid result"
NEVER = float("inf")


@dataclass(eq=False)
class Operation:
    """One call of a clerk's function, or a write that the test made itself."""

    who: str
    node: int
    words: tuple[Any, ...]  # after "CLERK n"
    began_ms: float
    ended_ms: float = NEVER
    outcome: str = ""  # empty if it has not returned
    reply: Any = None
    item: bytes = b""  # that it appends to the journal
    grant: Operation | None = None  # the LOCK whose token it uses

    @property
    def text(self) -> str:
        words = [word if isinstance(word, bytes) else str(word).encode()
                 for word in self.words]
        return " ".join(short(word) or '""' for word in words)

    @property
    def subject(self) -> tuple[str, int]:
        """Makes a report list the attempts since this call began."""
        return "call", int(self.began_ms * 1000)

    @property
    def token(self) -> int:
        """The token that a LOCK has returned, or 0."""
        is_token = self.words[0] == "LOCK" and isinstance(self.reply, int)
        return self.reply % 2**64 if is_token else 0

    @property
    def result(self) -> str:
        """Follows the verb "returned"."""
        if self.outcome == INVALID:
            return str(self.reply).partition(" ")[2]
        if self.outcome != DONE:
            return self.outcome or "nothing"
        if self.words[0] == "UNLOCK":
            return "nothing"
        if self.words[0] == "LOCK":
            return f"token {self.token}" if self.token else "0"
        shown = "nil" if self.reply is None else self.reply
        if isinstance(shown, bytes):
            text = short(shown, len(shown))
            shown = f'"...{text[-40:]}"' if len(text) > 40 else f'"{text}"'
        return f"{DONE} with the answer {shown}"

    def __str__(self) -> str:
        if not self.outcome:
            return f"{self.who} did not return from `{self.text}`"
        return f"{self.who} returned {self.result} for `{self.text}`"


@dataclass
class History:
    operations: list[Operation] = field(default_factory=list)  # by their start
    journal: bytes | None = None  # its final value, once that has been read


_HISTORIES: weakref.WeakKeyDictionary[Cluster,
                                      History] = (weakref.WeakKeyDictionary())


def history_of(c: Cluster) -> History:
    return _HISTORIES.setdefault(c, History())
