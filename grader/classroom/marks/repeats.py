"""Ties the times in tables to uploads, and notices repeated uploads.

Most platforms give each upload an id, and then the history has a record for
each. In a plain directory, a plain clone or Moodle, only the time changes. A
later time from the same source is a new upload if a grading command sees it
first, and a correction if --report does. A time in late.json is always final.
"""

from __future__ import annotations

import datetime
from typing import Iterator, NamedTuple, Optional, Sequence, Set

from conclave.common import times

from ..common._grouping import reason
from ..intake.attempt import from_json, graded_in, is_plain_clone
from ..results import store
from ..results.history import Record
from ..results.sources import Sources
from ..results.store import Graded
from ..roster import identity, people
from . import _selection, lateness
from .lateness import Late
from ._selection import EARLIEST as EARLIEST  # noqa: F401 - moved


def moment(when: Optional[str], late: Optional[Late]) -> datetime.datetime:
    """For ordering uploads. One without a time comes first."""
    return _selection.moment(when, late.due if late else None)


def last_time(upload: Graded, late: Optional[Late]) -> str:
    time = lateness.last_submitted(upload, late)
    return time.isoformat() if time else ""


def digests(upload: Graded) -> Set[str]:
    """Uploads have the same files if they share a digest. Kits up to 1.12
    stored no "content"."""
    meta = upload.meta
    return {meta.get("sha256") or "",
            meta.get("content") or meta.get("work") or ""} - {""}


def source_of(upload: Graded, late: Optional[Late]) -> str:
    """Where the time of the last upload comes from."""
    if late and upload.student in late.submitted:
        return store.LATE
    if upload.meta.get("when_kind") == people.MOODLE:
        return people.MOODLE
    return str(upload.meta.get("when_from", ""))


def note(upload: Graded, records: Sequence[Record], late: Optional[Late]
         ) -> None:
    """Keeps the last record's time if the download may be a new upload."""
    has_ids = upload.meta.get("id") and not is_plain_clone(upload.meta) \
        and identity.platform_of(upload) != people.MOODLE
    if has_ids or not records or not records[-1].times:
        return
    record, source = records[-1], source_of(upload, late)
    when = record.times[-1]
    if when and record.source in (None, source) and source != store.LATE \
            and moment(when, late) < moment(last_time(upload, late), late):
        record.repeats[when] = source


def noted(upload: Graded, record: Record, late: Optional[Late]
          ) -> Iterator[str]:
    """The times that note() has kept, unless their source was replaced."""
    return (when for when, source in record.repeats.items()
            if source == source_of(upload, late))


def is_checked(upload: Graded) -> bool:
    """Whether mismatch() compares a row's time with the other attempts. The
    staff fill a plain directory, so its changes need not be new attempts."""
    return "upload" in upload.meta and bool(upload.meta.get("id"))


def mismatch(upload: Graded, records: Sequence[Record], late: Optional[Late],
             sources: Sources) -> str:
    """Why a platform's work seems to have another attempt's time, if so."""
    time = lateness.listed_time(upload, late)
    if not time or not is_checked(upload) or \
            lateness.follows_extension(upload, late):
        return ""
    when, work, why = time.isoformat(), upload.meta["sha256"], ""
    is_moodle = source_of(upload, late) == people.MOODLE
    records = [old for old in records if old.times and old.work]
    own = [old for old in records if old.work == work]
    if own and own[-1].times[-1] == when:
        return ""
    if any(old.times[-1] == when and old.times[0] for old in records):
        why = reason(
            f"the submission has changed, but it still has the time {time}; "
            "give the new time, or grade the right download",
            "their submissions have changed, but still have the old times. "
            "Give the new times, or grade the right download", str(time))
    elif own and own[-1].is_timed_by_moodle and is_moodle \
            and own[-1].times[-1] not in own[-1].repeats:
        graded = times.from_iso(own[-1].times[-1])
        why = reason(
            f"Moodle now has the time {time}, but the graded files are from "
            f"{graded}; download the submissions and the worksheet again",
            "Moodle now has other times than those of the graded files. "
            "Download the submissions and the worksheet again",
            f"{time}, not {graded}")
    if why:
        why, = sources.unless_reviewed(
            why, f"{upload.student}: the time {time}", work) or [""]
    if not why and is_moodle:
        note(upload, own, late)  # The staff did not enter it.
    return why


# Kit 1.13's names, for scripts. Grading uses _known_attempts.py.

class Seen(NamedTuple):
    """One upload of some files."""

    digests: Set[str]
    when: str  # ISO; "" if Canvas says only that it was on time
    is_stored: bool = False  # The time is from an earlier command's inputs.


def seen(upload: Graded, records: Sequence[Record], late: Optional[Late]
         ) -> Iterator[Seen]:
    """The uploads of one student or group whose files and time are known."""
    meta, last = upload.meta, last_time(upload, late)
    is_canvas = identity.platform_of(upload) == people.CANVAS
    attempt = graded_in(meta)
    when = attempt.when if attempt and attempt.when is not None else last
    if when or is_canvas and not meta.get("late"):
        yield Seen(digests(upload), when)
    if source_of(upload, late) == store.LATE:
        return
    contents = meta.get("earlier_contents", {})
    for earlier in map(from_json, meta.get("offered", ())):
        if earlier.when and earlier.when in contents:
            yield Seen({contents[earlier.when]}, earlier.when)
    names = meta.get("submission") or ", ".join(meta.get("group_paths", ()))
    for old in records:
        whens = list(noted(upload, old, late))
        if (old.work, old.submission) != (meta.get("sha256"), names):
            if is_canvas and not old.is_late and "" in old.times:
                whens.append("")
            # A table may have had the last time before the last download.
            whens += [when for when in old.times
                      if when not in ("", last)][-1:]
        for when in whens:
            yield Seen({old.work, old.content}, when, is_stored=True)
