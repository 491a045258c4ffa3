"""Decides which of a student's attempts counts.

It is the last attempt that is not too late to earn points, or else the last of
all. A team's is the last that earns points for the most members. Grading asks
which attempt to grade. Each report asks again, because times, extensions and
slip days change; a student whose result is for another attempt is pending.
"""

from __future__ import annotations

import datetime
import pathlib
from typing import Dict, List, Optional, Sequence

from conclave.common import times
from conclave.common.times import Time

from ..common.notice import notice
from ..intake.attempt import COMMIT, SAVED, TAG, Attempt, graded_in
from ..results import history, store
from ..results.sources import Sources
from ..results.store import Graded
from ..roster import identity, people
from . import deadlines, lateness
from .lateness import Late

OTHER_ATTEMPT = ("with these times and deadlines, another attempt or commit "
                 "counts; run the grading command again")


class Attempts:
    """The attempts of one lab. `rows` have the times of the input files."""

    def __init__(self, results: pathlib.Path, rows: Sequence[Graded],
                 late: Optional[Late]):
        self._results, self._late = results, late
        self._history = history.read(results)
        self._teams: Dict[str, List[Graded]] = {}  # the submitter first
        for one in sorted(rows, key=lambda one: bool(one.meta.get("with"))):
            self._teams.setdefault(one.meta.get("with") or one.student,
                                   []).append(one)

    def counting(self, student: str) -> Optional[Attempt]:
        """None if the student's files in the last download count."""
        if student not in self._teams:  # A partner's work counts.
            return None
        one, late = self._teams[student][0], self._late
        offered = [Attempt(*each) for each in one.meta.get("offered", ())]
        time = lateness.last_submitted(one, late)
        if time and late and self._shut_out(student, time, late):
            earlier = self._earlier(student, time, late, [
                *(each for each in offered if each.kind != COMMIT),
                *self._saved(student, one, time)])
            if earlier:
                return earlier
        if offered and offered[0].kind == TAG:
            return offered[0]._replace(when=None)
        if offered and offered[0].kind == COMMIT and time:
            return _commit_at(offered, _commit_limit(one, time, late))
        return None

    def _saved(self, student: str, one: Graded, time: Time) -> List[Attempt]:
        """The attempts of earlier downloads, newest first. A table may have
        had the last attempt's time before that attempt was downloaded."""
        saved = []
        for old in reversed(self._history.get(student, ())):
            own = [at for at in old.times if at != time.isoformat()]
            is_other = (old.upload != one.meta.get("upload")
                        or one.meta.get("offered"))
            if own and is_other and history.files_of(
                    self._results, student, old.work).is_dir():
                saved.append(Attempt(SAVED, old.work, own[-1], old.is_late))
        return saved

    def _shut_out(self, student: str, time: Time, late: Late) -> List[Graded]:
        """The team's members for whom work of this time is too late."""
        return [one for one in self._teams[student]
                if not one.meta.get("dropped")
                and lateness.is_closed(one, time, late)]

    def _earlier(self, student: str, last: Time, late: Late,
                 attempts: Sequence[Attempt]) -> Optional[Attempt]:
        """The newest of those that shut out the fewest, and fewer than the
        last attempt does."""
        def moment(attempt: Attempt) -> datetime.datetime:
            return times.earliest(times.from_iso(attempt.when), late.zone) \
                if attempt.when else late.due

        best, fewest = None, len(self._shut_out(student, last, late))
        for attempt in sorted(attempts, key=moment, reverse=True):
            count = len(self._shut_out(student, moment(attempt), late))
            if count < fewest:
                best, fewest = attempt, count
        return best

    def warnings(self) -> List[str]:
        """About last attempts that are too late for only part of a team."""
        found, late = [], self._late
        for student, team in self._teams.items():
            time = lateness.last_submitted(team[0], late)
            if not (late and time and lateness.earlier_attempt(team[0])):
                continue
            shut_out = self._shut_out(student, time, late)
            if 0 < len(shut_out) < sum(not one.meta.get("dropped")
                                       for one in team):
                found.append(notice(
                    "partner-too-late", "the team's last attempt is too late "
                    "only for {}, but an earlier one counts for all members; "
                    "to count the last, give an extension",
                    "; ".join(map(identity.label, shut_out))))
        return found

    def hold_back(self, sources: Sources) -> None:
        """Makes students pending whose code and time do not belong together.
        Results of kits up to 1.6 do not say which attempt they are for."""
        for student, team in self._teams.items():
            if "upload" in team[0].meta and not team[0].meta.get("pending"):
                why = self._other_attempt(student, team[0]) or \
                    self._other_time(student, team[0], sources)
                for one in team if why else ():
                    one.meta["pending"] = why

    def _other_attempt(self, student: str, one: Graded) -> str:
        wanted = self.counting(student)
        if wanted and wanted.kind in (COMMIT, TAG) and not wanted.id:
            return ("git finds no commit for the submission time; correct "
                    "the time, or fetch the clone's whole history and tags, "
                    "and grade again")
        return "" if wanted == graded_in(one.meta) else OTHER_ATTEMPT

    def _other_time(self, student: str, one: Graded, sources: Sources) -> str:
        """Whether a platform's work has another attempt's time."""
        time = lateness.listed_time(one, self._late)
        if not time or not is_checked(one) or _follows_extension(
                one, self._late):
            return ""
        when, work, why = time.isoformat(), one.meta["sha256"], ""
        records = [old for old in self._history.get(student, ()) if old.times]
        own = [old for old in records if old.work == work]
        if own and own[-1].times[-1] == when:
            return ""
        if any(old.times[-1] == when and old.times[0] for old in records):
            why = (f"the submission has changed, but it still has the time "
                   f"{time}; give the new time, or grade the right download")
        elif own and own[-1].is_timed_by_moodle and \
                self._is_timed_by_moodle(one):
            why = (f"Moodle now has the time {time}, but the graded files "
                   f"are from {times.from_iso(own[-1].times[-1])}; download "
                   "the submissions and the worksheet again")
        return why and "".join(sources.unless_reviewed(
            why, f"{one.student}: the time {time}", work))

    def _is_timed_by_moodle(self, one: Graded) -> bool:
        return one.meta.get("when_kind") == people.MOODLE and not (
            self._late and one.student in self._late.listed)

    def record(self) -> None:
        """Stores the time that a report has used for each download."""
        for student, (one, *_) in self._teams.items():
            is_unsettled = one.meta.get("pending") and \
                not one.meta.get(deadlines.MAY_SUBMIT_AGAIN)
            if is_unsettled or not one.meta.get("sha256") or \
                    lateness.earlier_attempt(one):
                continue
            own = store.read_json(one.folder.with_name(student) / store.META)
            time = lateness.last_submitted(one, self._late)
            when = time.isoformat() if time else ""
            record = history.record_of(self._history,
                                       Graded(student, one.folder, own))
            # Canvas's unflagged work was on time, whatever a table says later.
            is_on_time = identity.platform_of(one) == people.CANVAS and \
                not record.is_late
            record.times = [*(old for old in record.times
                              if old != when and (old or is_on_time)), when]
            record.is_timed_by_moodle = self._is_timed_by_moodle(one)
        history.write(self._results, self._history)


def is_checked(one: Graded) -> bool:
    """Whether hold_back() compares a row's time with the other attempts. The
    staff fill a plain directory, so its changes need not be new attempts."""
    return "upload" in one.meta and bool(one.meta.get("id"))


def _is_plain_clone(one: Graded) -> bool:
    return any(kind == COMMIT for kind, *_ in one.meta.get("offered", ())[:1])


def _follows_extension(one: Graded, late: Optional[Late]) -> bool:
    """Whether an extension, and not the listed time, selects the commit."""
    time = lateness.last_submitted(one, late)
    return bool(
        late and time and _is_plain_clone(one)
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
