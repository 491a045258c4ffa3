"""Finds work in a git clone that the graded commit lacks, and doubtful times.

The facts are in Upload.clone (intake/platforms.py).
"""

from __future__ import annotations

import datetime
from typing import Any, Iterator, Mapping, Sequence

from conclave.common import times

from ..common.notice import Notice, notice
from ..results.attempt import TAG
from ..intake.clones import CHECKED_OUT, MERGED
from ..results.store import Graded
from . import attempts, lateness
from .lateness import Late

_moment = datetime.datetime.fromisoformat


def check(team: Sequence[Graded],
          late: Late | None) -> tuple[list[Notice], list[str]]:
    """Warnings, and remarks that affect no grade. The submitter is first."""
    one = team[0]
    facts = one.upload.clone
    warnings = list(_about_classroom50(one, facts, late))
    remarks = []
    for branch, when, is_punctual in _left_out(team, facts.get("changes", {}),
                                               late):
        where = {
            CHECKED_OUT: "the checked-out branch",
            MERGED: "a branch that was merged later"
        }.get(branch, f"the branch {branch}")
        text = notice(
            "newer-work",
            "{} has newer work, from {:%Y-%m-%d %H:%M}, that was not "
            "graded", where,
            when.astimezone(late.zone) if late else when)
        if is_punctual:
            warnings.append(
                notice("punctual-work", "{}; decide whether it counts", text))
        elif branch != CHECKED_OUT:
            remarks.append(f"{text}; it came after the deadline")
    return warnings, remarks


def _left_out(
        team: Sequence[Graded], changes: Mapping[str, Sequence[str]],
        late: Late | None) -> Iterator[tuple[str, datetime.datetime, bool]]:
    """Each branch with newer code, its date, and whether that is in time."""
    one = team[0]
    is_tagged = one.upload.attempt and one.upload.attempt.kind == TAG
    cutoff = attempts.cutoff(one, late)
    limits = ([cutoff] if cutoff else []) + [
        lateness.deadline_of(each, late) for each in team if late and cutoff]
    limit = max(filter(None, limits), default=None)
    graded = max((when for when in map(_moment, changes.get(CHECKED_OUT, ()))
                  if not cutoff or when <= cutoff), default=None)
    for branch, dates in changes.items():
        newer = [
            when for when in map(_moment, dates)
            if not graded or when > graded]
        punctual = [when for when in newer if not limit or when <= limit]
        # A table's time selects the commit, unless a partner has longer.
        if branch == CHECKED_OUT and not is_tagged and not (late and any(
                lateness.is_extended(each, late) for each in team[1:])):
            continue
        if newer:
            yield branch, max(punctual or newer), bool(punctual)


def _about_classroom50(one: Graded, facts: Mapping[str, Any],
                       late: Late | None) -> Iterator[Notice]:
    if facts.get("is_unknown_group"):
        yield notice(
            "unknown-group",
            "scores.csv names no members for this group, so no student "
            "gets its grade; collect the scores and download again, "
            "or list the group and its members as partners")
    if facts.get("uncollected"):
        yield notice(
            "uncollected",
            "the clone has the submission {}, but scores.csv does not; "
            "collect the scores and download again", max(facts["uncollected"]))
    if not late or not facts.get("pushes") or one.upload.when_from or \
            one.student in late.submitted:
        return
    committed, pushed = facts["pushes"][0]
    if not pushed:
        yield notice(
            "no-push-time",
            "the tag has no time, so the commit's date {} was used, which "
            "the student sets; compare it with the time of the "
            "release on GitHub", times.from_iso(committed))
    elif len({
            lateness.days_late(one, _moment(when), late)
            for when in (committed, pushed)}) > 1:
        yield notice(
            "push-time",
            "the last commit is dated {:%Y-%m-%d %H:%M:%S}, but its tag was "
            "pushed at {:%Y-%m-%d %H:%M:%S}, and the push decides "
            "the late penalty; to use another time, give it with "
            "--roster",
            *(_moment(when).astimezone(late.zone)
              for when in (committed, pushed)))
