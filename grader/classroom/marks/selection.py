"""Decides which attempt counts for each student, and why.

    choices = select(attempts, teams, policy)

Nothing else chooses among attempts. The function is pure: grading calls it to
learn which files to grade, and every report calls it again.

1. Each uploader has one finalist: the last upload, unless it has no code, or
   an earlier attempt is too late for fewer of the students who would share it.
   An attempt that an override selects is its team's only finalist.
2. In a team that the staff have listed, the best finalist counts for all
   members. A group on a platform shares only what it submitted together, so a
   student who changes groups takes his or her own attempts along.
3. Files keep the first time at which they were uploaded.
"""

from __future__ import annotations

import datetime
import enum
from typing import Callable, Container, Iterable, Mapping, NamedTuple, Sequence

from conclave.common import times

from ..results.attempt import COMMIT, DOWNLOAD, TAG, Attempt

EARLIEST = datetime.datetime.min.replace(tzinfo=datetime.timezone.utc)


class Team(NamedTuple):
    """A student without a partner is a team of one."""

    members: tuple[str, ...]
    uploaders: tuple[str, ...]  # whose attempts may count, in the listed order
    is_listed: bool = False     # by the staff, and not only by a platform
    preferred: tuple[str, ...] = ()  # uploaders who beat a later upload
    has_override: bool = False  # Otherwise they are preferred until a regrade.


class CommitLimit(NamedTuple):
    """Later commits of a plain clone do not count."""

    moment: datetime.datetime
    name: str  # for the student


class Policy(NamedTuple):
    enrolled: Container[str]
    is_too_late: Callable[[str, str], bool]  # for a student, at an ISO time
    due: datetime.datetime | None = None  # in the course's zone
    commit_limits: Mapping[str, CommitLimit] = {}  # by the clone's home
    selected: Mapping[str, Attempt] = {}  # by overrides, for these students


class Why(enum.Enum):
    """Why one finalist beats another. {name} is the winner's uploader."""

    NO_WORK = "the other one has no work"
    TOO_LATE = "the other one is too late to earn points"
    OVERRIDE = "an override selects it"
    LATER = "it is the later one"
    # With the following reasons, the order of the uploads is not certain.
    STORED = ("{name} is listed first, which decided when they were graded; "
              "after a regrade, the later one counts")
    FLAGGED = "Canvas flags it as late, so it may be the later one"
    UNTIMED = "the other one has no time"
    SERIAL = "the platform gave it a higher number, so it may be the later one"
    FIRST = "no times tell them apart, and {name} is listed first"

    @property
    def is_certain(self) -> bool:
        return self in (Why.NO_WORK, Why.TOO_LATE, Why.OVERRIDE, Why.LATER)


class Finalist(NamedTuple):
    uploader: str
    attempt: Attempt

    @property
    def is_last(self) -> bool:
        return self.uploader in self.attempt.last_of

    @property
    def is_listed(self) -> bool:
        """False if only an earlier download gave the uploader this attempt."""
        return self.uploader in self.attempt.listed_for


class Choice(NamedTuple):
    """The students who get the same Choice share the result."""

    winner: Finalist  # Its files are available.
    when: str         # the time that counts; "" if there is none
    reason: str       # "" if it is simply the last upload
    first: Attempt | None    # the same files earlier, if their time counts
    missing: Attempt | None  # It would count if its files were available.
    untimed: Attempt | None  # Its time matters, and a table can give it.
    rivals: tuple[tuple[Finalist, Why], ...]  # with other files
    too_late: tuple[Attempt, ...]  # last uploads that earn a member nothing
    # The members because of whom a last upload was passed over, although it
    # earns points for the others.
    shut_out: tuple[str, ...]
    is_selected: bool = False   # by an override
    # The other attempts that have no code, but whose written work counts. The
    # later ones replace the winner's, and the others only fill its gaps.
    later_writing: tuple[Attempt, ...] = ()
    other_writing: tuple[Attempt, ...] = ()
    lacks_code: bool = False    # That is why the last upload does not count.
    is_listed: bool = False     # The last download has it, under any member.


class Selection(NamedTuple):
    choices: dict[str, Choice]  # by student, if there is any attempt
    finalists: list[Finalist]   # Grading needs a result for each.


def select(attempts: Iterable[Attempt], teams: Iterable[Team], policy: Policy
           ) -> Selection:
    """Of two equal attempts of one student, the first in `attempts` counts."""
    by_author: dict[str, list[Attempt]] = {}
    commits: dict[str, list[Attempt]] = {}
    for attempt in attempts:
        if attempt.kind == COMMIT:
            commits.setdefault(attempt.home, []).append(attempt)
            continue
        for author in attempt.authors:
            by_author.setdefault(author, []).append(attempt)
    found = Selection({}, [])
    for team in teams:
        parts = [team] if team.is_listed else [
            Team((member,), (member,)) for member in team.members]
        for part in parts:
            contest = _Contest(part, by_author, commits, policy)
            finalists = contest.finalists(needs_files=True)
            if finalists:
                found.finalists.extend(finalists)
                found.choices.update(
                    dict.fromkeys(part.members, contest.decide(finalists)))
    return found


def moment(when: str | None, due: datetime.datetime | None
           ) -> datetime.datetime:
    """Orders uploads. One without a time comes first."""
    zone = due.tzinfo if due else datetime.timezone.utc
    return times.earliest(times.from_iso(when), zone) if when else EARLIEST


def describe(attempt: Attempt) -> str:
    return f"the submission of {times.from_iso(attempt.when)}" \
        if attempt.when else "an earlier submission"


class _Rank(NamedTuple):
    """Of a finalist. The highest counts."""

    earns_points: bool
    punctuality: int  # minus the number of members for whom it is too late
    has_work: bool
    is_preferred: bool
    is_flagged: bool
    moment: datetime.datetime
    serial: int


class _Contest:
    """The attempts of one listed team, or of one student."""

    def __init__(self, team: Team, by_author: Mapping[str, Sequence[Attempt]],
                 commits: Mapping[str, Sequence[Attempt]], policy: Policy):
        self._team, self._policy = team, policy
        self._by_author, self._commits = by_author, commits
        self._selected = next((policy.selected[name] for name in team.members
                               if name in policy.selected), None)

    def _moment(self, attempt: Attempt) -> datetime.datetime:
        return moment(attempt.when, self._policy.due)

    def _sharers(self, attempt: Attempt) -> list[str]:
        """The students who would get the attempt's grade."""
        students = self._team.members
        if not self._team.is_listed:
            is_last = students[0] in attempt.last_of
            students = attempt.last_of if is_last else attempt.authors
        return [name for name in students if name in self._policy.enrolled]

    def _shut_out(self, attempt: Attempt) -> list[str]:
        """An attempt without a time counts as on time."""
        return [name for name in self._sharers(attempt) if attempt.when
                and self._policy.is_too_late(name, attempt.when)]

    def _is_worthless(self, attempt: Attempt) -> bool:
        return 0 < len(self._shut_out(attempt)) == len(self._sharers(attempt))

    def _last_uploads(self, uploader: str) -> list[Attempt]:
        return [attempt for attempt in self._by_author.get(uploader, ())
                if uploader in attempt.last_of]

    def finalists(self, needs_files: bool) -> list[Finalist]:
        selected = self._selected
        if selected and (selected.has_files or not needs_files):
            return [Finalist(uploader, selected)
                    for uploader in self._team.uploaders
                    if selected in self._by_author.get(uploader, ())][:1]
        found = []
        for uploader in self._team.uploaders:
            own = [attempt for attempt in self._by_author.get(uploader, ())
                   if attempt.has_files or not needs_files]
            if not own:
                continue
            best = self._best_of(uploader, own)
            commit = self._commit_of(best)
            if commit.has_files or not needs_files:
                best = commit
            found.append(Finalist(uploader, best))
        return found

    def _best_of(self, uploader: str, own: Sequence[Attempt]) -> Attempt:
        def rank(attempt: Attempt) -> tuple[object, ...]:
            is_useful = not self._is_worthless(attempt)
            time = self._moment(attempt) if attempt.when else \
                self._policy.due or EARLIEST
            # A group's repository comes before the work of a former group.
            is_in_repository = attempt.kind == TAG and \
                uploader in attempt.listed_for
            return (is_useful and not attempt.without_code, is_useful,
                    -len(self._shut_out(attempt)) if is_useful else 0,
                    uploader in attempt.last_of, is_in_repository,
                    attempt.version, time, attempt.serial, attempt.is_listed)

        unbeatable = [attempt for attempt in own if uploader in attempt.last_of
                      and not self._shut_out(attempt)
                      and not attempt.without_code]
        return max(unbeatable or own, key=rank)

    def _commit_of(self, attempt: Attempt) -> Attempt:
        """In a plain clone, the files are those of the last commit in time."""
        limit = self._policy.commit_limits.get(attempt.home)
        commits = self._commits.get(attempt.home)
        if attempt.kind != DOWNLOAD or not limit or not commits:
            return attempt
        for commit in commits:
            if commit.when and self._moment(commit) <= limit.moment:
                # The newest commit is checked out.
                return attempt if commit is commits[0] else attempt._replace(
                    kind=COMMIT, id=commit.id, digests=commit.digests,
                    has_work=commit.has_work)
        return attempt._replace(kind=COMMIT, id="")

    def _rank(self, finalist: Finalist) -> _Rank:
        attempt = finalist.attempt
        is_preferred = finalist.uploader in self._team.preferred
        has_work = is_preferred or \
            attempt.has_work and not attempt.without_code
        return _Rank(has_work and not self._is_worthless(attempt),
                     -len(self._shut_out(attempt)), has_work, is_preferred,
                     attempt.is_late and not attempt.when,
                     self._moment(attempt), attempt.serial)

    def _why(self, winner: Finalist, loser: Finalist) -> Why:
        high, low = self._rank(winner), self._rank(loser)
        if low.has_work < high.has_work:
            return Why.NO_WORK
        if low.punctuality < high.punctuality:
            return Why.TOO_LATE
        if low.is_preferred < high.is_preferred:
            return Why.OVERRIDE if self._team.has_override else Why.STORED
        if low.is_flagged < high.is_flagged:
            return Why.FLAGGED
        if low.moment < high.moment:
            return Why.LATER if loser.attempt.when else Why.UNTIMED
        return Why.SERIAL if low.serial < high.serial else Why.FIRST

    def decide(self, finalists: Sequence[Finalist]) -> Choice:
        best = max(finalists, key=self._rank)
        # Among identical uploads the first counts, so a copy changes nothing.
        copies = [finalist for finalist in finalists
                  if _is_same(finalist.attempt, best.attempt)]
        winner = copies[0]
        rivals = {finalist.attempt: (finalist, self._why(best, finalist))
                  for finalist in reversed(finalists)
                  if finalist not in copies}
        ideal = max(self.finalists(needs_files=False), key=self._rank).attempt
        too_late = tuple(dict.fromkeys(
            attempt for uploader in self._team.uploaders
            for attempt in self._last_uploads(uploader)
            if self._shut_out(attempt)))
        when, first = self._time_of(winner.attempt)
        return Choice(
            winner, when, self._reason(winner, first), first,
            None if ideal.has_files else ideal, self._untimed(winner, when),
            tuple(reversed(rivals.values())), too_late,
            self._passed_over_for(too_late, best.attempt),
            winner.attempt == self._selected, *self._writing(winner),
            self._lacks_code(winner), any(copy.is_listed for copy in copies))

    def _lacks_code(self, winner: Finalist) -> bool:
        last_uploads = self._last_uploads(winner.uploader)
        return bool(last_uploads) and not winner.is_last and all(
            last.without_code and not self._shut_out(last)
            for last in last_uploads)

    def _writing(self, winner: Finalist
                 ) -> tuple[tuple[Attempt, ...], tuple[Attempt, ...]]:
        """Choice.later_writing and Choice.other_writing, the oldest first."""
        def order(attempt: Attempt) -> tuple[object, ...]:
            return self._moment(attempt), attempt.serial, attempt.version

        later, others = [], []
        for uploader in self._team.uploaders:
            for attempt in self._by_author.get(uploader, ()):
                if not attempt.without_code or attempt == winner.attempt or \
                        self._shut_out(attempt):
                    continue
                if order(attempt) > order(winner.attempt) or \
                        winner.uploader in attempt.last_of:
                    later.append(attempt)
                else:
                    others.append(attempt)
        return (tuple(sorted(later, key=order)),
                tuple(sorted(others, key=order)))

    def _passed_over_for(self, too_late: Sequence[Attempt], best: Attempt
                         ) -> tuple[str, ...]:
        least = len(self._shut_out(best))
        names: list[str] = []
        for attempt in too_late:
            shut_out = self._shut_out(attempt)
            if least < len(shut_out) and not self._is_worthless(attempt) \
                    and not _is_same(attempt, best):
                names += shut_out
        return tuple(dict.fromkeys(names))

    def _time_of(self, attempt: Attempt) -> tuple[str, Attempt | None]:
        """The time that counts, and the earlier upload of the same files if
        that saves the attempt from being late."""
        own, due = attempt.when or "", self._policy.due
        if due is None:
            return own, None
        authors = self._team.uploaders if self._team.is_listed \
            else attempt.authors
        first = min(
            (other for author in authors
             for other in self._by_author.get(author, ())
             if _is_same(other, attempt)
             and (other.when or other.is_punctual)),
            key=lambda other: (self._moment(other), not other.is_listed),
            default=attempt)
        is_late = self._moment(attempt) > due if own else attempt.is_late
        is_earlier = self._moment(first) < self._moment(attempt) or \
            not own and first is not attempt
        # The files of the last upload may count with an earlier time.
        is_repeat = attempt.kind == DOWNLOAD and not attempt.is_listed
        if is_late and is_earlier or is_repeat:
            return first.when or "", first
        return own or first.when or "", None

    def _untimed(self, winner: Finalist, when: str) -> Attempt | None:
        """An earlier version without a time that counts, or that has the same
        files as a late attempt that counts."""
        attempt, due = winner.attempt, self._policy.due
        if not when:
            return attempt if attempt.version and not winner.is_last else None
        if due is None or moment(when, due) <= due:
            return None
        return next((
            other for uploader in self._team.uploaders
            for other in self._by_author.get(uploader, ())
            if other.version and not (other.when or other.last_of)
            and _is_same(other, attempt)), None)

    def _reason(self, winner: Finalist, first: Attempt | None) -> str:
        attempt = winner.attempt
        which = describe(attempt)
        if attempt == self._selected:
            return ("the last submission" if winner.is_last else which
                    ) + " was graded, because an override selects it"
        if self._lacks_code(winner):
            return f"{which} was graded, because the last has no usable code"
        if first:
            return "the same files were first submitted " + (
                f"at {times.from_iso(first.when)}" if first.when
                else "on time")
        if attempt.kind == COMMIT:
            return (f"commit {attempt.id[:10]} was graded, because later "
                    "commits came after the "
                    f"{self._policy.commit_limits[attempt.home].name}")
        last_uploads = self._last_uploads(winner.uploader)
        if winner.is_last or not last_uploads:
            return ""
        is_lost = not any(last.has_files for last in last_uploads)
        return f"{which} was graded, because " + (
            "the files of the last are missing" if is_lost
            else "the last was too late to earn points")


def _is_same(attempt: Attempt, other: Attempt) -> bool:
    """Whether two attempts are known to have the same code and answers."""
    return attempt == other or \
        not set(attempt.digests).isdisjoint(other.digests)
