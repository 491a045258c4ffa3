"""What the staff are told about the choice of an attempt.

Two schedules of downloads that end with the same export can differ only in
what the earlier downloads showed. So a grade gets a warning if it depends on
an earlier download, or if the last one may hide the attempt that counts.
"""

from __future__ import annotations

from typing import Callable, Iterator, Sequence

from conclave.common import times

from ..common.notice import Notice, Reason, notice
from ..results.attempt import COMMIT, SAVED, TAG, Attempt
from ..results.store import Graded
from ..roster.identity import named
from .selection import Choice, Why, describe


def missing_files(attempt: Attempt) -> Reason:
    """Why a student is pending, and what to fetch."""
    if attempt.kind in (COMMIT, TAG):
        text = ("git finds no commit for the submission time; correct the "
                "time, or fetch the clone's whole history and tags, and grade "
                "again")
        return Reason(text, text)
    place = "in place of the last upload"
    advice = f"put them in the download {place}"
    if attempt.name.startswith("submission_"):
        place = f"in the export as {attempt.name}/"
        advice = ("download them from the submission's history on Gradescope, "
                  f"put them {place}")
    return Reason(
        f"{describe(attempt)} should count, but its files are missing; "
        f"{advice}, and grade again",
        "an earlier attempt should count, but its files are missing. Download "
        "each from the submission's history, put it where this list says, and "
        "grade again", f"{describe(attempt)}, {place}")


def about_history(rows: Sequence[Graded], choice: Choice, is_complete: bool
                  ) -> Iterator[Notice]:
    """`is_complete`: the last download lists all of their attempts."""
    attempt, is_listed = choice.winner.attempt, choice.winner.is_listed
    if choice.is_selected:
        return
    if choice.lacks_code:
        yield notice(
            "no-code", "{}: the last upload has no usable code, so an earlier "
            "upload counts, with its own time. The written answers of the "
            'last upload count too; an override with "attempt" selects '
            "another upload", named(*rows))
    elif choice.too_late and not (is_complete and is_listed):
        last = times.from_iso(choice.too_late[0].when or "")
        yield notice(
            "earlier-work", "{}: {}, but earlier work may exist that the "
            "download does not show. If the platform has other work that "
            "should count, put it in the download in place of the last "
            "upload, give its time, and grade again", named(*rows),
            choice.reason
            or f"the upload of {last} is too late to earn points")
    elif not choice.is_listed and not choice.first:
        yield notice(
            "not-in-download", "{}: the last download has no such submission, "
            "so that of an earlier download still counts; check that the "
            'download is complete, or set the "total" in an override',
            named(*rows))
    if choice.untimed:
        yield notice(
            "untimed-attempt", "{}: {}; give --roster PrairieLearn's "
            "all_submissions.csv, or a table with the columns id, version and "
            "submitted (its version is {})", named(*rows),
            f"{choice.reason}. Its time is unknown, so it counts as on time"
            if choice.untimed == attempt else "an earlier submission has the "
            "same files, but its time is unknown, so the late penalty applies",
            choice.untimed.version)


def about_first_time(rows: Sequence[Graded], choice: Choice, upload: Graded
                     ) -> Iterator[Notice]:
    """`upload` has the result that counts."""
    first = choice.first
    if first is None or first.is_listed and first.kind != SAVED:
        return
    if first.when and upload.upload.when_from:
        yield notice(
            "first-time", "{}: the submission time is now {}, but the files "
            "are unchanged, so they keep their first time, {}. If the files "
            "should have changed, download them again; if the first time was "
            'wrong, give the correct time under "submitted" in late.json',
            named(*rows), times.from_iso(upload.upload.when),
            times.from_iso(first.when))
    else:
        yield notice(
            "repeated-upload", "{}: {}, which only an earlier download shows; "
            'to count another time, give it under "submitted" in late.json',
            named(*rows), choice.reason)


def about_deadlines(shut_out: Sequence[Graded]) -> Iterator[Notice]:
    if shut_out:
        yield notice(
            "partner-too-late", "the team's last attempt is too late only for "
            "{}, but an earlier one counts for all members; to count the "
            "last, give an extension", named(*shut_out))


def about_rivals(choice: Choice, row_of: Callable[[str], Graded],
                 result_of: Callable[[Attempt], Graded | None]
                 ) -> Iterator[Notice]:
    """About the partners' uploads that do not count."""
    winner = named(row_of(choice.winner.uploader))
    for rival, why in choice.rivals:
        result = result_of(rival.attempt)
        if result and result.grading.refused:
            continue
        template = ("{0} also submitted, but the upload of {1} counts for the "
                    f"team, because {why.value.format(name='{1}')}")
        facts: list[object] = [named(row_of(rival.uploader)), winner]
        advice = ""
        if not why.is_certain:
            template += ". It has {2}, and the other has {3}"
            advice = '; to choose, give both times, or an override with "with"'
            facts += _points(result_of(choice.winner.attempt)), _points(result)
        yield notice("partner-submitted", template, *facts, advice=advice)


def team_reason(choice: Choice, name: str) -> str:
    """Why the upload of `name` counts, for the members of the team."""
    reasons = [why for _, why in choice.rivals]
    weakest = max(reasons, key=list(Why).index, default=None)
    if weakest is None:
        return ""
    return weakest.value.format(name=name)


def _points(result: Graded | None) -> str:
    if result is None or result.standing.pending:
        return "no result yet"
    return f"{result.score:g} points"
