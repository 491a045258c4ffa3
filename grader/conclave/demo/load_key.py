"""What one of the load's clients knows about the key that only it writes."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any

_GAP = 1_000  # between the numbers of two loads


@dataclass
class LoadKey:
    """Its value is a number that rises with every write."""

    name: str
    writes: int = 0  # that were acknowledged
    highest: int = 0  # number that was sent or read
    acknowledged: int = 0  # the value of the latest acknowledged write
    # Writes without a reply may still take effect after later ones.
    unanswered: set[int] = field(default_factory=set)
    loss: str = ""  # the first evidence of one
    earlier: range = range(0)  # numbers that an earlier load may still write

    def next_number(self) -> int:
        if self.highest and not self.writes and not self.unanswered:
            self.earlier = range(self.highest + 1, self.highest + _GAP)
            self.highest += _GAP
        self.highest += 1
        self.unanswered.add(self.highest)
        return self.highest

    def acknowledge(self, value: int) -> None:
        self.unanswered.discard(value)
        self.acknowledged = value
        self.writes += 1

    def check(self, reply: Any) -> int:
        """Takes the reply to a read. Returns its number, or else 0."""
        is_number = (
            isinstance(reply, int)
            or isinstance(reply, bytes)
            and reply.isdigit()
            and len(reply) < 20
        )
        value = int(reply) if is_number else 0
        if value in self.unanswered or value in self.earlier:
            self.unanswered.discard(value)
            self.acknowledged = min(self.acknowledged, value)
        if value < self.acknowledged and not self.loss:
            found = (
                value
                if is_number
                else "missing"
                if reply is None
                else "not a number"
            )
            self.loss = (
                f"{self.name} was {found} after {self.acknowledged} was "
                "acknowledged"
            )
        self.highest = max(self.highest, value)
        return value
