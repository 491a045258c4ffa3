"""What, apart from the grades, decides the values that a gradebook gets.

--accept covers the request (column, scale and missing grade), and what each
platform's file made of it. So an accepted grade is always posted as one value.
"""

from __future__ import annotations

from typing import Any, Mapping, NamedTuple

from ..common import cells


class Request(NamedTuple):
    """--column, --scale and --missing, or the course's keys."""

    column: str | None = None
    scale: bool = False
    missing: str | None = None


class Posting(NamedTuple):
    """How one gradebook file was filled."""

    column: str               # "" for Moodle, whose file has only one
    maximum: float | None  # None if no grade was scaled
    missing: str | None    # None if no student got it


class Postings:
    """The accepted request and postings. `data` is from as_json()."""

    def __init__(self, data: Mapping[str, Any]):
        self.request = Request(*data.get("request", ()))
        self.platforms = {name: Posting(*values) for name, values
                          in data.get("platforms", {}).items()}
        # Posting.maximum of each platform's last file, accepted or not.
        self.maxima: dict[str, float | None] = data.get("maxima") or {
            name: posting.maximum for name, posting in self.platforms.items()}

    def as_json(self) -> dict[str, Any]:
        return {"request": self.request, "platforms": self.platforms,
                "maxima": self.maxima}

    def differences(self, platform: str, new: Posting, request: Request,
                    is_strict: bool) -> list[str]:
        """Why a posting needs --accept. Unless the course requires acceptance,
        cells that were never posted do not."""
        old = self.platforms.get(platform)
        if old is None:
            return [f"--{name} was not accepted" for name, was, now
                    in zip(Request._fields, self.request, request)
                    if is_strict and was != now]
        missing = old.missing or self.request.missing
        is_same = not new.missing or not (missing or is_strict) or \
            missing and cells.number(missing) == cells.number(new.missing)
        return [text for differs, text in (
            (old.column != new.column,
             f"the column was '{old.column}' and is now '{new.column}'"),
            (old.maximum != new.maximum,
             f"grades were {_scale(old)} and are now {_scale(new)}"),
            (not is_same, f"the missing grade was {missing or 'empty'} and "
             f"is now {new.missing}")) if differs]

    def update(self, platform: str, new: Posting) -> None:
        """A missing grade stays posted when a later command omits it."""
        old = self.platforms.get(platform, new)
        self.platforms[platform] = new._replace(
            missing=new.missing or old.missing)


def _scale(posting: Posting) -> str:
    return "not scaled" if posting.maximum is None else \
        f"scaled to {posting.maximum:g} points"
