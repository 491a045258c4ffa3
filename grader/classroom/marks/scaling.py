"""Turns a grade into the value that a gradebook gets."""

from __future__ import annotations

from dataclasses import dataclass

from .marks import Mark


def scaled(mark: Mark, maximum: float) -> float:
    """The grade out of another maximum. A percentage is out of 100."""
    factor = maximum / mark.max_score if mark.max_score else 1.0
    return round(mark.final * factor, 2)


@dataclass(frozen=True)
class Request:
    """How to post. Each field is the option or course key of its name.

    --accept stores the fields, so a new one that changes value() needs
    acceptance without further code.
    """

    column: str | None = None
    scale: bool = False
    missing: str | None = None

    def value(self, mark: Mark, maximum: float | None) -> float:
        """`maximum` is the platform's."""
        return scaled(mark, maximum) if self.scale and maximum else mark.final
