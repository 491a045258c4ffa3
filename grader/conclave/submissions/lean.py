"""Decides whether a first build may leave out the libuv host, the randomized
tests and the history checker, which are nearly half of the kit's C code."""

from __future__ import annotations

import re
from typing import Iterable, Mapping, Sequence, Set

from basics.sources import glob

from ..common import c_source, contents
from ..course.discover import Course
from ..course.spec import PEER, SCENARIO, Lab
from .build import CHECKER, Builder
from .submission import BadSubmission, Submission

# The labs whose nodes have no store, and therefore no client histories.
_WITHOUT_HISTORIES = "rpc", "election", "replication", "persistence"


def is_enough(builder: Builder, courses: Sequence[Course],
              submission: Submission, labs: Mapping[str, Lab]) -> bool:
    """Whether these simulated tests get their verdicts from a lean build."""
    return _is_scripted(builder, courses) and \
        _needs_no_host(builder, courses, submission, labs)


def choose(builder: Builder, courses: Sequence[Course],
           submission: Submission, labs: Mapping[str, Lab]) -> None:
    """Makes the builder leave out what these simulated tests do not need."""
    builder.is_lean = is_enough(builder, courses, submission, labs)
    builder.omits_host = builder.is_lean or \
        _needs_no_host(builder, courses, submission, labs)


def _is_scripted(builder: Builder, courses: Sequence[Course]) -> bool:
    return not (builder.folder / CHECKER).exists() and all(
        course.lab.name in _WITHOUT_HISTORIES and test.kind in (SCENARIO, PEER)
        for course in courses for test in course.tests)


def _needs_no_host(builder: Builder, courses: Sequence[Course],
                   submission: Submission, labs: Mapping[str, Lab]) -> bool:
    if (builder.folder / "handout/uv/main.c.o").exists():
        return False  # Nothing would be saved.
    stages = {name for one in courses for name in one.lab.stages}
    try:
        used = _identifiers(content for name in stages for content
                            in submission.files(labs[name]).values())
    except BadSubmission:
        return False
    # `sim check` needs the host's objects to refuse the use of their names.
    return used.isdisjoint(_host_names(builder))


def _host_names(builder: Builder) -> Set[str]:
    """Cached by content: reading the host's source takes longer than a
    test."""
    cache = str(builder.folder / "host-names.json")
    known, table = contents.load(cache) or {}, {}
    for path in glob(builder.root, "handout/uv/*.c"):
        digest = contents.digest(str(path))
        table[digest] = known.get(digest) or [path.name, " ".join(
            c_source.exported_names(path.read_text(errors="replace")))]
    if table != known:
        contents.save(cache, table)
    return {name for _, names in table.values() for name in names.split()}


def _identifiers(sources: Iterable[bytes]) -> Set[str]:
    return {name for source in sources for name in re.findall(
        r"\w+", c_source.without_comments(source.decode(errors="replace")))}
