"""Decides which of a team's attempts counts.

It is the last attempt that is not too late to earn points, or else the last of
all. If the members have different deadlines, it is the last that earns points
for the most members. Grading asks which attempt of each member to grade. Each
report asks again, because times, extensions and slip days change, and then
chooses among the members. If the result is for another attempt, the team is
pending.
"""

from __future__ import annotations

import datetime
import pathlib
from typing import Iterator, List, NamedTuple, Optional, Sequence, Tuple

from conclave.common import times
from conclave.common.times import Time

from ..common.notice import notice
from ..intake.attempt import (COMMIT, SAVED, TAG, Attempt, graded_in,
                              is_plain_clone)
from ..results import history, store
from ..results.sources import Sources
from ..results.store import Graded
from ..roster import identity, people
from . import deadlines, lateness, partners, repeats
from .lateness import Late
from .partners import Team, submitter

OTHER_ATTEMPT = ("with these times and deadlines, another attempt or commit "
                 "counts; run the grading command again")
_DOWNLOAD = "download"  # the kind of attempt whose files the last download has


class _Rank(NamedTuple):
    """The highest counts."""

    has_work: bool
    earners: int  # the members for whom the attempt is not too late
    is_preferred: bool
    is_flagged: bool  # Canvas says that it is late, but gives no time.
    moment: datetime.datetime


class Attempts:
    """The attempts of one lab. The rows have the times of the input files."""

    def __init__(self, results: pathlib.Path, teams: Sequence[Team],
                 late: Optional[Late]):
        self._results, self._teams, self._late = results, teams, late
        self._history = history.read(results)
        self._uploads = {submitter(upload): (upload, team)
                         for team in teams for upload in team.uploads}

    def _records(self, upload: Graded) -> List[history.Record]:
        return self._history.get(submitter(upload), [])

    def note_download(self, students: Sequence[str]) -> None:
        """Call this before their submissions are graded."""
        for student in students:
            if student in self._uploads:
                upload, _ = self._uploads[student]
                repeats.note(upload, self._records(upload), self._late)
        history.write(self._results, self._history)

    def counting(self, student: str) -> Optional[Attempt]:
        """Which of the student's own attempts to grade. None if it is the
        files in the last download."""
        if student not in self._uploads:  # An override has replaced them.
            return None
        one, team = self._uploads[student]
        best = self._best(one, team)
        if best.kind != _DOWNLOAD:
            return best
        offered = [Attempt(*each) for each in one.meta.get("offered", ())]
        time = lateness.last_submitted(one, self._late)
        if offered and offered[0].kind == TAG:
            return offered[0]._replace(when=None)
        if offered and offered[0].kind == COMMIT and time:
            return _commit_at(offered, _commit_limit(one, time, self._late))
        return None

    def _best(self, one: Graded, team: Team) -> Attempt:
        """The last attempt of one member, unless an earlier one earns points
        for more of the team."""
        last = Attempt(_DOWNLOAD, "", repeats.last_time(one, self._late),
                       bool(one.meta.get("late")))
        if not self._shut_out(team, last.when):
            return last
        offered = [Attempt(*each) for each in one.meta.get("offered", ())]
        earlier = sorted(
            [*(each for each in offered if each.kind != COMMIT),
             *self._saved(one)],
            key=lambda each: self._moment(each.when), reverse=True)
        return min([last, *earlier],
                   key=lambda each: len(self._shut_out(team, each.when)))

    def _moment(self, when: Optional[str]) -> datetime.datetime:
        """An earlier attempt without a time counts as on time."""
        assert self._late is not None
        return repeats.moment(when, self._late) if when else self._late.due

    def _saved(self, one: Graded) -> Iterator[Attempt]:
        """The attempts of earlier downloads, newest first. A table may have
        had the last attempt's time before that attempt was downloaded."""
        last = repeats.last_time(one, self._late)
        for old in reversed(self._records(one)):
            whens = list(repeats.noted(one, old, self._late))
            if old.upload == one.meta.get("upload") \
                    and not one.meta.get("offered"):
                yield from (Attempt(_DOWNLOAD, "", when) for when in whens)
            elif history.files_of(self._results, submitter(one),
                                  old.work).is_dir():
                whens += [when for when in old.times if when != last][-1:]
                yield from (Attempt(SAVED, old.work, when, old.is_late)
                            for when in whens)

    def _shut_out(self, team: Team, when: Optional[str]) -> List[Graded]:
        """The team's members for whom work of this time is too late."""
        if not (when and self._late):
            return []
        return [one for one in team.members if not one.meta.get("dropped")
                and lateness.is_closed(one, times.from_iso(when), self._late)]

    def rows(self) -> Tuple[List[Graded], List[str]]:
        """Each student's row with the results that count, and warnings."""
        rows: List[Graded] = []
        warnings: List[str] = []
        for team in self._teams:
            if not team.uploads:
                rows += team.members
                continue
            ranks = {submitter(upload): self._rank(upload, team)
                     for upload in team.uploads}
            best = max(team.uploads, key=lambda one: ranks[submitter(one)])
            # Among equal uploads the first counts, so a copy changes nothing.
            copies = [one for one in team.uploads
                      if not one.meta.get("pending")
                      and repeats.digests(one) & repeats.digests(best)]
            chosen = copies[0] if copies else best
            shared = [partners.share(chosen, one) for one in team.members]
            rows += shared
            warnings += self._set_time(team, chosen, shared)
            warnings += self._about_deadlines(team, best, copies)
            warnings += [
                _about_choice(team, one, chosen, ranks[submitter(one)],
                              ranks[submitter(best)])
                for one in team.uploads if one is not best
                and one not in copies and not one.meta.get("refused")]
        return sorted(rows, key=lambda one: one.student), warnings

    def _rank(self, one: Graded, team: Team) -> _Rank:
        attempt = self._best(one, team)
        is_preferred = one in _preferred(team)
        return _Rank(
            is_preferred or not (one.meta.get("refused")
                                 or deadlines.has_no_work(one)),
            len(team.members) - len(self._shut_out(team, attempt.when)),
            is_preferred, attempt.is_late and not attempt.when,
            repeats.moment(attempt.when, self._late))

    def _set_time(self, team: Team, chosen: Graded, rows: Sequence[Graded]
                  ) -> List[str]:
        """Gives the rows the first time at which any member uploaded the
        chosen files. Returns warnings."""
        late = self._late
        if late is None:
            return []
        time = lateness.submitted(chosen, late)
        own = time.isoformat() if time else ""
        first = min(
            (seen for one in team.uploads
             for seen in repeats.seen(one, self._records(one), late)
             if seen.digests & repeats.digests(chosen)),
            key=lambda seen: repeats.moment(seen.when, late), default=None)
        is_late = repeats.moment(own, late) > late.due if own else \
            chosen.meta.get("late")
        is_repeat = is_late and first is not None and first.when != own
        when = first.when if first and (is_repeat or not own) else own
        for row in rows if is_repeat or len(team.uploads) > 1 else ():
            has_own_time = row.student in late.submitted and \
                row.student not in map(submitter, team.uploads)
            if not has_own_time:
                row.meta.update(counted_time=when, is_repeat=is_repeat,
                                late=row.meta.get("late") and not is_repeat)
        if not (is_repeat and first and first.is_stored and first.when
                and chosen.meta.get("when_from")):
            return []
        return [notice(
            "first-time", "{}: the submission time is now {}, but the files "
            "are unchanged, so they keep their first time, {}. If the files "
            "should have changed, download them again; if the first time was "
            'wrong, give the correct time under "submitted" in late.json',
            identity.label(chosen), time, times.from_iso(first.when))]

    def _about_deadlines(self, team: Team, best: Graded,
                         copies: Sequence[Graded]) -> Iterator[str]:
        """About last attempts that are too late for only part of a team."""
        least = len(self._shut_out(team, self._best(best, team).when))
        enrolled = sum(not one.meta.get("dropped") for one in team.members)
        for one in team.uploads:
            shut_out = self._shut_out(team, repeats.last_time(one, self._late))
            if one in copies and not lateness.earlier_attempt(one) \
                    or not least < len(shut_out) < enrolled:
                continue
            yield notice(
                "partner-too-late", "the team's last attempt is too late "
                "only for {}, but an earlier one counts for all members; "
                "to count the last, give an extension",
                "; ".join(map(identity.label, shut_out)))

    def hold_back(self, sources: Sources) -> None:
        """Makes uploads pending whose code and time do not belong together.
        Results of kits up to 1.6 do not say which attempt they are for."""
        for student, (one, team) in self._uploads.items():
            if "upload" not in one.meta or one.meta.get("pending"):
                continue
            why, affected = self._other_attempt(student, one), [one]
            if not why:  # Without the time, the team's last upload is unknown.
                why, affected = self._other_time(one, sources), team.uploads
            for upload in affected if why else ():
                upload.meta["pending"] = why

    def _other_attempt(self, student: str, one: Graded) -> str:
        wanted = self.counting(student)
        if wanted and wanted.kind in (COMMIT, TAG) and not wanted.id:
            return ("git finds no commit for the submission time; correct "
                    "the time, or fetch the clone's whole history and tags, "
                    "and grade again")
        return "" if wanted == graded_in(one.meta) else OTHER_ATTEMPT

    def _other_time(self, one: Graded, sources: Sources) -> str:
        """Whether a platform's work has another attempt's time."""
        time = lateness.listed_time(one, self._late)
        if not time or not is_checked(one) or _follows_extension(
                one, self._late):
            return ""
        when, work, why = time.isoformat(), one.meta["sha256"], ""
        records = [old for old in self._records(one) if old.times]
        own = [old for old in records if old.work == work]
        if own and own[-1].times[-1] == when:
            return ""
        if any(old.times[-1] == when and old.times[0] for old in records):
            why = (f"the submission has changed, but it still has the time "
                   f"{time}; give the new time, or grade the right download")
        elif own and own[-1].is_timed_by_moodle \
                and repeats.source_of(one, self._late) == people.MOODLE \
                and own[-1].times[-1] not in own[-1].repeats:
            why = (f"Moodle now has the time {time}, but the graded files "
                   f"are from {times.from_iso(own[-1].times[-1])}; download "
                   "the submissions and the worksheet again")
        why = why and "".join(sources.unless_reviewed(
            why, f"{one.student}: the time {time}", work))
        if not why and repeats.source_of(one, self._late) == people.MOODLE:
            repeats.note(one, own, self._late)  # The staff did not enter it.
        return why

    def record(self) -> None:
        """Stores the time that a report has used for each download."""
        for student, (one, _) in self._uploads.items():
            is_unsettled = one.meta.get("pending") and \
                not one.meta.get(deadlines.MAY_SUBMIT_AGAIN)
            if is_unsettled or not one.meta.get("sha256") or \
                    lateness.earlier_attempt(one):
                continue
            own = store.read_json(one.folder.with_name(student) / store.META)
            when = repeats.last_time(one, self._late)
            record = history.record_of(self._history,
                                       Graded(student, one.folder, own))
            # Canvas's unflagged work was on time, whatever a table says later.
            is_on_time = identity.platform_of(one) == people.CANVAS and \
                not record.is_late
            record.times = [*(old for old in record.times
                              if old != when and (old or is_on_time)), when]
            record.source = repeats.source_of(one, self._late)
            record.is_timed_by_moodle = record.source == people.MOODLE
        history.write(self._results, self._history)


def _preferred(team: Team) -> List[Graded]:
    """The uploads that count even if another one is newer. Results of kits up
    to 1.12 prefer the first member's, as those kits did, until a regrade."""
    named = [one for one in team.uploads if one.student not in team.overruled]
    if all(one.meta.get("sha256") and "content" not in one.meta
           for one in named):
        return sorted(named, key=lambda one: bool(one.meta.get("refused")))[:1]
    return named if team.overruled else []


def _about_choice(team: Team, other: Graded, chosen: Graded, lower: _Rank,
                  higher: _Rank) -> str:
    """Why the chosen upload has a higher rank than the other."""
    if lower.has_work < higher.has_work:
        why = "the other one has no work"
    elif lower.earners < higher.earners:
        why = "the other one is too late to earn points"
    elif lower.is_preferred < higher.is_preferred:
        why = "an override selects it" if team.overruled else (
            "{1} is listed first and an older kit graded them; after a "
            "regrade, the later one counts")
    elif lower == higher:
        why = "no times tell them apart, and {1} is listed first"
    elif lower.is_flagged < higher.is_flagged:
        why = "Canvas flags it as late, so it may be the later one"
    elif lower.moment == repeats.EARLIEST:
        why = "the other one has no time"
    else:
        why = "it is the later one"
    return notice(
        "partner-submitted", "{0} also submitted, but the upload of {1} "
        f"counts for the team, because {why}", identity.label(other),
        identity.label(chosen))


def is_checked(one: Graded) -> bool:
    """Whether hold_back() compares a row's time with the other attempts. The
    staff fill a plain directory, so its changes need not be new attempts."""
    return "upload" in one.meta and bool(one.meta.get("id"))


def _follows_extension(one: Graded, late: Optional[Late]) -> bool:
    """Whether an extension, and not the listed time, selects the commit."""
    time = lateness.last_submitted(one, late)
    return bool(
        late and time and is_plain_clone(one.meta)
        and lateness.is_extended(one, late)
        and times.latest(time, late.zone) < lateness.deadline_of(one, late))


def _commit_limit(one: Graded, time: Time,
                  late: Optional[Late]) -> datetime.datetime:
    if late and _follows_extension(one, late):
        time = lateness.deadline_of(one, late)
    limit = times.latest(time, late.zone if late else datetime.timezone.utc)
    return limit.replace(second=limit.second or 59)  # Tables omit seconds.


def cutoff(one: Graded, late: Optional[Late]) -> Optional[datetime.datetime]:
    """The time up to which a clone's commits were graded; None for all."""
    earlier = lateness.earlier_attempt(one)
    time = times.from_iso(earlier.when) if earlier and earlier.when else \
        lateness.last_submitted(one, late)
    return _commit_limit(one, time, late) if time else None


def _commit_at(commits: Sequence[Attempt],
               limit: datetime.datetime) -> Optional[Attempt]:
    """None for the newest commit, whose files are checked out."""
    found = next((one for one in commits if one.when
                  and datetime.datetime.fromisoformat(one.when) <= limit),
                 Attempt(COMMIT, "", None))
    return None if found == commits[0] else found._replace(when=None)


def explanation(one: Graded, late: Optional[Late]) -> str:
    """For the student, if not simply the last download was graded."""
    attempt = graded_in(one.meta)
    if one.meta.get("is_repeat"):
        first = one.meta["counted_time"]
        return "the same files were first submitted " + (
            f"at {times.from_iso(first)}" if first else "on time")
    if attempt is None:
        return ""
    if attempt.when is None:
        limit = "extended deadline" if _follows_extension(
            one, late) else "submission time"
        return (f"commit {attempt.id[:10]} was graded, because later commits "
                f"came after the {limit}"
                if attempt.kind == COMMIT else "")
    which = f"the submission of {times.from_iso(attempt.when)}" \
        if attempt.when else "an earlier submission"
    return f"{which} was graded, because the last was too late to earn points"
