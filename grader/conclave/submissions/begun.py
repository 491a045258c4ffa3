"""Which stages are a student's work.

A stage whose C files are all as they were handed out is nobody's work: it is
not run, and gives no points. labs/.skeletons, which each copy of the kit has,
holds the digests of the files as they were handed out. The starting files of
the level `open` count too, because official grading has only the skeletons.
"""

from __future__ import annotations

import functools
import hashlib
import pathlib
from typing import Dict, FrozenSet, List, Mapping

from ..course import starters
from ..course.spec import Lab
from .submission import BadSubmission, Submission

_RECORD = "labs/.skeletons"  # lines "DIGEST  1-rpc/frame.c"


def is_begun(root: pathlib.Path, submission: Submission, lab: Lab) -> bool:
    """Whether a submission's stage holds a file that was not handed out so. A
    stage that cannot be read counts as begun: building it says what is
    wrong."""
    files = _files(submission, lab)
    return not files or len(untouched(root, submission, lab)) < len(files)


def unstarted(root: pathlib.Path, submission: Submission,
              labs: Mapping[str, Lab], name: str) -> List[str]:
    """The labs of a node that a submission lacks or has not started."""
    return [stage for stage in labs[name].stages
            if submission.stage(labs[stage]) is None
            or not is_begun(root, submission, labs[stage])]


def untouched(root: pathlib.Path, submission: Submission, lab: Lab
              ) -> List[str]:
    """A stage's files that are as they were handed out."""
    return [name for name, content in _files(submission, lab).items()
            if is_skeleton(root, f"{lab.folder}/{name}", content)]


def is_skeleton(root: pathlib.Path, name: str, content: bytes) -> bool:
    """Whether a file, such as "1-rpc/frame.c", is as it was handed out."""
    return _line(content, name) in _record(root) or (
        content.replace(b"\r\n", b"\n")
        == starters.files(root, name.partition("/")[0]).get(name))


def _files(submission: Submission, lab: Lab) -> Dict[str, bytes]:
    """None, if they cannot be read."""
    try:
        return submission.files(lab) if submission.stage(lab) else {}
    except BadSubmission:
        return {}


@functools.lru_cache(maxsize=None)
def _record(root: pathlib.Path) -> FrozenSet[str]:
    path = root / _RECORD
    return frozenset(path.read_text().splitlines() if path.is_file() else ())


def _line(content: bytes, name: str) -> str:
    """A file's line in the record, however its own lines end."""
    content = content.replace(b"\r\n", b"\n")
    return f"{hashlib.sha256(content).hexdigest()}  {name}"
