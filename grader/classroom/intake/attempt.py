"""One attempt of a student: where its files are, and when it was submitted."""

from __future__ import annotations

from typing import Any, Mapping, NamedTuple, Optional

SAVED = "saved"    # from an earlier download; the id is its content hash
FILES = "files"    # other files of this download
TAG = "tag"        # a commit that a platform lists as a submission
COMMIT = "commit"  # any commit of a clone; the student's clock gave its time


class Attempt(NamedTuple):
    kind: str
    id: str                # for a commit, "" if the clone lacks it
    when: Optional[str]    # ISO; "" if unknown; None: the student's last time
    is_late: bool = False  # Canvas's flag


def graded_in(meta: Mapping[str, Any]) -> Optional[Attempt]:
    """The attempt of a result; None if that is the download as it is."""
    return Attempt(*meta["attempt"]) if meta.get("attempt") else None


def is_plain_clone(meta: Mapping[str, Any]) -> bool:
    return any(kind == COMMIT for kind, *_ in meta.get("offered", ())[:1])
