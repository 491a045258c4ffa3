"""Collects every attempt that the downloads of one lab have shown.

An *upload* is the row of a directory in RESULTS/students/. It describes the
download of one student or group, and has the result of one attempt. That
attempt may be an earlier one, or one that came with another directory.
"""

from __future__ import annotations

import pathlib
from typing import AbstractSet, Iterator, Mapping, Sequence

from basics import on_disk

from ..results.attempt import (COMMIT, DOWNLOAD, FILES, MISSING, SAVED, TAG,
                               Attempt)
from ..results import inspections, history, store
from ..results.history import History, Record
from ..results.store import Graded
from ..roster import identity, people
from . import deadlines, repeats
from .lateness import Late, earlier_attempt
from .partners import submitter

# If several sources know an attempt, the first of these supplies its files.
_PLACES = (DOWNLOAD, FILES, SAVED, MISSING)


def collect(results: pathlib.Path, uploads: Sequence[Graded],
            authors: Mapping[str, tuple[str, ...]], records: History,
            late: Late | None, selecting: AbstractSet[str]
            ) -> list[Attempt]:
    """`authors` has the students whom each upload names, by its directory.
    `selecting` are the students whose attempt an override selects."""
    without_code = inspections.without_code(results)
    newest: dict[str, str] = {}  # An old group may still list a student.
    for upload in uploads:
        if upload.standing.is_gone:
            continue
        for name in authors[submitter(upload)]:
            newest[name] = max(newest.get(name, ""), upload.upload.when)
    found: list[Attempt] = []
    for upload in uploads:
        home = submitter(upload)
        names, own_records = authors[home], records.get(home, ())
        needs_all = upload.upload.digest in without_code or \
            not selecting.isdisjoint(names)
        own = [_inspected(upload, attempt, without_code)
               for attempt in _of_upload(results, upload, names, own_records,
                                         late, needs_all)]
        if upload.standing.is_gone:
            own = _left_behind(upload, own, own_records)
            last_of = tuple(name for name in names if name not in newest)
        else:
            last_of = tuple(name for name in names
                            if newest[name] == upload.upload.when)
        found += [attempt._replace(last_of=last_of) if attempt.last_of
                  else attempt for attempt in own]
    return _merged(found, authors)


def has_result(upload: Graded, attempt: Attempt) -> bool:
    """Whether the upload's result is, or will be, for the attempt's files."""
    return _was_selected(upload, attempt) or \
        attempt.kind == SAVED and attempt.id == upload.grading.sha256


def shows_history(upload: Graded) -> bool:
    """Whether the download lists all attempts of the upload's students. If
    that is not recorded, it does if it lists any."""
    kinds = {attempt.kind for attempt in upload.upload.offered}
    known = upload.upload.has_history
    return bool(kinds - {COMMIT}) if known is None else known


def _was_selected(upload: Graded, attempt: Attempt) -> bool:
    graded = upload.upload.attempt or Attempt(DOWNLOAD, _paths(upload), "")
    if attempt.id:
        kinds = {graded.kind, attempt.kind}
        return graded.id == attempt.id and (
            len(kinds) == 1 or kinds == {DOWNLOAD, FILES})
    # The names of its files are not recorded.
    return attempt.home == submitter(upload) and (
        graded.kind == attempt.kind == DOWNLOAD or graded[:3] == attempt[:3])


def _inspected(upload: Graded, attempt: Attempt, without_code: AbstractSet[str]
               ) -> Attempt:
    key = upload.upload.digest if attempt.kind == DOWNLOAD \
        else f"{attempt.kind}/{attempt.id}"
    # A lab's tests may give points for changes in an earlier lab's files.
    has_points = has_result(upload, attempt) and upload.grading.score
    return attempt._replace(without_code=str(key)) \
        if key in without_code and not has_points else attempt


def _paths(upload: Graded) -> str:
    return "/".join(upload.person.paths)


def _has_names(upload: Graded) -> bool:
    """Whether the platform gives the files of each attempt new names."""
    return bool(upload.person.id or upload.person.partners
                or upload.upload.has_history is not None) \
        and not upload.upload.clone \
        and identity.platform_of(upload) != people.MOODLE


def _of_upload(results: pathlib.Path, upload: Graded, authors: tuple[str, ...],
               records: Sequence[Record], late: Late | None, needs_all: bool
               ) -> list[Attempt]:
    """The last attempt comes first. With `needs_all`, saved files are an
    attempt even if no time tells them from the last upload."""
    is_late = upload.upload.late
    last = Attempt(
        DOWNLOAD, _paths(upload), repeats.last_time(upload, late), is_late,
        authors, upload.person.submission if _has_names(upload) else "",
        upload.upload.version, upload.upload.serial, submitter(upload),
        last_of=authors, listed_for=authors, is_punctual=not is_late
        and identity.platform_of(upload) == people.CANVAS)
    for record in records:  # A group may have lost members since.
        if last.name and record.submission == last.name:
            last = last._replace(authors=_union(last.authors, record.authors))
    found = list(_in_download(upload, last))
    for record in reversed(records):
        found += _recorded(results, upload, last, record, late, needs_all)
    if repeats.source_of(upload, late) == store.LATE:  # That time is final.
        found = [attempt._replace(digests=()) for attempt in found]
    listed = upload.upload.attempt_times  # by version, from a table
    return [_with_result(upload, attempt._replace(
        when=attempt.when or listed.get(str(attempt.version), "")))
        for attempt in found]


def _in_download(upload: Graded, last: Attempt) -> Iterator[Attempt]:
    offered = list(upload.upload.offered)
    if offered and offered[0].kind == TAG:
        tag = offered.pop(0)
        yield last._replace(kind=TAG, id=tag.id)
        if not tag.id:  # The checked-out files are all that there is.
            yield last._replace(last_of=())
    else:
        yield last
    contents = upload.grading.earlier_contents
    for attempt in offered:
        digest = contents.get(attempt.when or attempt.id)
        yield attempt._replace(home=last.home,
                               listed_for=attempt.authors or last.last_of,
                               digests=(digest,) if digest else ())


def _recorded(results: pathlib.Path, upload: Graded, last: Attempt,
              record: Record, late: Late | None, needs_all: bool
              ) -> list[Attempt]:
    """The attempts of an earlier download, one for each of its times."""
    is_canvas = identity.platform_of(upload) == people.CANVAS
    attempt = Attempt(
        SAVED, record.work, "", record.is_late,
        tuple(record.authors) or last.last_of,
        record.submission if last.name else "", record.version, record.serial,
        last.home, tuple(filter(None, (record.work, record.content))),
        is_punctual=is_canvas and not record.is_late)
    whens = list(repeats.noted(upload, record, late))
    names = upload.person.submission or ", ".join(upload.person.group_paths)
    is_graded = (record.work, record.submission) == (upload.grading.sha256,
                                                     names)
    if record.upload == upload.upload.digest and not upload.upload.clone:
        attempt = attempt._replace(kind=DOWNLOAD, id=last.id, name="")
    elif not is_graded or earlier_attempt(upload):
        # A table may have had the last time before the last download.
        is_own_time = record.source == "" and attempt.name != last.name
        whens += [when for when in record.times
                  if when != last.when or is_own_time][-1:]
        if attempt.is_punctual and "" in record.times:
            whens.append("")
        if needs_all and not whens:
            whens = record.times[-1:] or [""]
        if not record.work:
            attempt = attempt._replace(kind=MISSING)
        elif not (on_disk.is_dir(history.files_of(results, last.home,
                                                  record.work))
                  or _was_selected(upload, attempt)):
            # A refused upload has no files, and a clone has its commits.
            if record.content == record.work or upload.upload.clone:
                return []
            attempt = attempt._replace(kind=MISSING, id="")
    return [attempt._replace(when=when) for when in dict.fromkeys(whens)]


def _with_result(upload: Graded, attempt: Attempt) -> Attempt:
    """Adds what grading has found out."""
    if upload.standing.pending or not has_result(upload, attempt):
        return attempt
    attempt = attempt._replace(has_work=not (
        upload.grading.refused or deadlines.has_no_work(upload)))
    return attempt._replace(digests=tuple(sorted(repeats.digests(upload)))) \
        if _was_selected(upload, attempt) else attempt


def _left_behind(upload: Graded, attempts: Sequence[Attempt],
                 records: Sequence[Record]) -> list[Attempt]:
    """Without the download, only graded and saved files are left. A table
    may have lost the upload's row as well."""
    recorded = [when for record in records for when in record.times
                if record.upload == upload.upload.digest]
    found = []
    for attempt in attempts:
        is_last_graded = attempt.last_of and not earlier_attempt(upload)
        if attempt.kind == COMMIT:
            continue
        if is_last_graded or _was_selected(upload, attempt):
            attempt = _with_result(upload, attempt._replace(
                kind=SAVED, id=upload.grading.sha256,
                digests=tuple(sorted(repeats.digests(upload)))))
        elif attempt.kind != SAVED:
            attempt = attempt._replace(kind=MISSING, id="")
        if attempt.last_of and not attempt.when and recorded:
            attempt = attempt._replace(when=recorded[-1])
        found.append(attempt._replace(listed_for=()))
    return found


def _union(names: Sequence[str], more: Sequence[str]) -> tuple[str, ...]:
    return tuple(dict.fromkeys([*names, *more]))


def _merged(attempts: Sequence[Attempt],
            authors: Mapping[str, tuple[str, ...]]) -> list[Attempt]:
    """Combines what several sources know about one attempt. A download may
    list an attempt without its name or its authors."""
    names = {(author, attempt.when): attempt.name for attempt in attempts
             for author in attempt.authors if attempt.name}
    groups: dict[object, list[Attempt]] = {}
    for at, attempt in enumerate(attempts):
        name = attempt.name
        if attempt.kind == MISSING and not name:
            author = (attempt.authors or authors[attempt.home])[0]
            name = names.get((author, attempt.when), "")
        groups.setdefault(name or at, []).append(attempt)
    found = []
    for group in groups.values():
        if len(group) > 1:
            group.sort(key=lambda attempt: _PLACES.index(attempt.kind))
        main, *others = group
        separate = []
        for other in others:
            if other.kind == SAVED and other.home == main.home \
                    and main.kind != FILES:
                separate.append(other)  # another time, or repaired files
                continue
            main = main._replace(
                when=main.when or other.when,
                authors=_union(main.authors, other.authors),
                last_of=_union(main.last_of, other.last_of),
                listed_for=_union(main.listed_for, other.listed_for))
        for listed in group:
            listers = authors[listed.home]
            if not listed.authors and set(listers).isdisjoint(main.authors):
                main = main._replace(authors=_union(main.authors, listers))
        found += [main, *separate]
    return found
