"""Finds the attempt that an override with the key "attempt" names."""

from __future__ import annotations

import datetime
from typing import Sequence

from conclave.common import times

from ..common.trouble import Trouble
from ..results.attempt import COMMIT, SAVED, TAG, Attempt
from .overrides import Override

_DIGEST_LENGTH = 8  # as in RESULTS/replaced/ and accepted.csv


def find(override: Override, attempts: Sequence[Attempt],
         zone: datetime.tzinfo) -> Attempt:
    """`attempts` are those of the student's team. Raises Trouble, which lists
    them."""
    found = [attempt for attempt in attempts
             if _is_named(attempt, override.name, zone)]
    # An upload may be known from several downloads, or with several times.
    is_unique = all(
        attempt.id == found[0].id
        or set(attempt.digests) & set(found[0].digests)
        for attempt in found)
    if found and is_unique:
        return max(found, key=lambda attempt: (attempt.has_files,
                                               attempt.is_listed))
    choices = "".join(dict.fromkeys(
        f"\n  {_description(attempt, zone)}" for attempt in found or attempts))
    raise Trouble(
        f"{override.where}: {override.student} has "
        f"{'several attempts' if found else 'no attempt'} '{override.name}'"
        + (f"; name one of these:{choices}" if choices else ""))


def _names(attempt: Attempt) -> list[str]:
    if attempt.kind in (COMMIT, TAG):
        return [attempt.id[:_DIGEST_LENGTH]]
    name = attempt.name or (attempt.id if attempt.kind != SAVED else "")
    return [name, attempt.id[:_DIGEST_LENGTH] if attempt.kind == SAVED else ""]


def _local(when: times.Time, zone: datetime.tzinfo) -> datetime.datetime:
    return times.earliest(when, zone).astimezone(zone)


def _description(attempt: Attempt, zone: datetime.tzinfo) -> str:
    names = _names(attempt)
    if attempt.when:
        names.append(f"{_local(times.from_iso(attempt.when), zone):%F %T}")
    return " or ".join(f'"{name}"' for name in names if name)


def _is_named(attempt: Attempt, text: str, zone: datetime.tzinfo) -> bool:
    digests = (*attempt.digests, attempt.id)
    if text in (*_names(attempt), *attempt.name.split(", ")) or \
            len(text) >= _DIGEST_LENGTH and any(
                digest.startswith(text) for digest in digests):
        return True
    try:
        wanted = _local(times.read(text), zone)
    except times.BadTime:
        return False
    if not attempt.when:
        return False
    own = _local(times.from_iso(attempt.when), zone).replace(microsecond=0)
    return wanted in (own, own.replace(second=0))
