"""Reads the scores.csv that Classroom 50's `gh teacher download` writes.

It has a row per submission, newest first, and each member of a group has a
copy of the group's rows. The column `datetime` is the commit's date, which the
student sets. The time of the push is in the tag's name, submit/TIME-COMMIT.

    CLASSROOM-ASSIGNMENT-LOGIN      a student's clone, or a legacy group's
    CLASSROOM-ASSIGNMENT-group-N    a group's clone

https://github.com/foundation50/classroom50/wiki/Autograding-Basics
"""

from __future__ import annotations

import datetime
import functools
import pathlib
import re
from typing import Any, NamedTuple, Sequence

from basics import on_disk
from conclave.common import times

from ..common.sheet import Sheet
from ..common.trouble import Trouble
from . import clones

SCORES = "scores.csv"
_MARKER = ".classroom50.yaml"  # in each student's repository
_GROUP = re.compile(r".+-(group-\d+)")
_TAG_TIME = re.compile(
    r"submit/(\d{4})-?(\d\d)-?(\d\d)T(\d\d)-?(\d\d)-?(\d\d)Z")
_REPOSITORY = re.compile(r"https?://[^/]+/[^/]+/([^/]+)/(?:compare|commit)/")


class Push(NamedTuple):
    """One submission. Times are in ISO format."""

    tag: str
    committed: str
    pushed: str      # "" if the tag's name has no time
    repository: str  # "" if the row has no link

    @property
    def when(self) -> str:
        return self.pushed or self.committed


class Student(NamedTuple):
    name: str
    email: str
    pushes: list[Push]  # newest first


@functools.lru_cache(maxsize=None)
def students(folder: pathlib.Path) -> dict[str, Student]:
    """By login; empty if this is no download from Classroom 50. Trouble."""
    path = folder / SCORES
    found: dict[str, Student] = {}
    has_rows = on_disk.is_file(path) and path.stat().st_size
    for row in Sheet(path).records() if has_rows else ():
        if not {"username", "datetime", "submission_tag"} <= set(row):
            continue
        name = f"{row.get('first_name', '')} {row.get('last_name', '')}"
        student = found.setdefault(
            row["username"].lower(),
            Student(name.strip(), row.get("email", ""), []))
        if row["datetime"] and row["submission_tag"]:
            try:
                date = times.earliest(times.read(row["datetime"]),
                                      datetime.timezone.utc)
            except times.BadTime as error:
                raise Trouble(f"{path}: {error}") from None
            link = _REPOSITORY.match(row.get("review_url", ""))
            student.pushes.append(
                Push(row["submission_tag"], date.isoformat(),
                     _time_of(row["submission_tag"]),
                     link[1].lower() if link else ""))
    return found


def _time_of(tag: str) -> str:
    found = _TAG_TIME.match(tag)
    text = "{}-{}-{}T{}:{}:{}+00:00".format(*found.groups()) if found else ""
    try:
        return datetime.datetime.fromisoformat(text).isoformat()
    except ValueError:
        return ""


def group_in(name: str) -> str:
    """"group-7" if a clone's name may be a group's, and otherwise ""."""
    found = _GROUP.fullmatch(name.lower())
    return found[1] if found else ""


def group_name(clone: pathlib.Path) -> str:
    """"group-7" for a group's clone, and otherwise ""."""
    found = group_in(clone.name)
    listed = students(clone.parent)
    is_login = any(
        clone.name.lower().endswith(f"-{login}") and "group-" in login
        for login in listed)
    return found if found and not is_login and (
        listed or on_disk.exists(clone / _MARKER)) else ""


def members(clone: pathlib.Path) -> list[str]:
    """The logins of a group, or none if scores.csv does not identify them."""
    groups: dict[Push, list[str]] = {}
    for login, student in students(clone.parent).items():
        if student.pushes:
            groups.setdefault(student.pushes[0], []).append(login)
    found = [push for push in groups if push.repository == clone.name.lower()]
    if not found:
        # Groups may share a handmade tag's name, so compare its date too.
        unlinked = [push for push in groups if not push.repository]
        dates = {one.id: one.when for one in clones.commits(clone)}
        found = [push for push, commit in zip(unlinked, clones.tagged(
            clone, [(one.when, one.tag) for one in unlinked]))
            if commit.id and (push.tag.endswith(commit.id[:7])
                              or dates.get(commit.id) == push.committed)]
    return sorted(groups[found[0]]) if len(found) == 1 else []


def partners(clone: pathlib.Path, login: str) -> list[str]:
    """The other members of a legacy group, whose clone is its founder's."""
    listed = students(clone.parent)
    last = listed[login].pushes[:1]
    return [
        who for who, one in listed.items()
        if last and one.pushes[:1] == last and who != login
        and not on_disk.exists(
            clone.with_name(clone.name[:-len(login)] + who))]


def facts(clone: pathlib.Path, pushes: Sequence[Push]) -> dict[str, Any]:
    """What marks/clone_checks.py needs to know, besides the attempts."""
    last = max((one.when for one in pushes), default="")
    known = {one.tag for one in pushes}
    return {
        "pushes": [[one.committed, one.pushed] for one in pushes],
        "uncollected": [
            tag for tag in clones.submit_tags(clone)
            if tag not in known and (_time_of(tag) > last or not pushes)]}
