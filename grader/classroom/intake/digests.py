"""Digests that tell whether two uploads are the same work.

They cover the code and the written work, and not how these were packed.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import pathlib
import tempfile
from typing import Dict, Mapping

from conclave.submissions import findings

from . import written_work, content, written
from .attempt import FILES, TAG
from .entries import Entry
from .unpack import Refused

MAX_ATTEMPTS = 20  # of one student in one download, the newest


def of(top: pathlib.Path, texts: Mapping[str, bytes]) -> str:
    """`top` has the labs' directories, and `texts` the answers by lab."""
    code = content.content_hash(top, findings.is_read)
    return hashlib.sha256(
        repr((code, sorted(texts.items()))).encode()).hexdigest()


def of_earlier_attempts(entry: Entry, wanted: written_work.Wanted
                        ) -> Dict[str, str]:
    """The digests of the earlier attempts in the download, by their times,
    or else by their ids."""
    earlier = [attempt for at, attempt in enumerate(entry.offered)
               if attempt.kind == FILES
               or attempt.kind == TAG and attempt.id and at > 0]
    found = {}
    for attempt in earlier[:MAX_ATTEMPTS]:
        with tempfile.TemporaryDirectory(prefix="cv-class-") as name, \
                contextlib.suppress(Refused):
            files = pathlib.Path(name, "files")
            work = written_work.unpack(
                dataclasses.replace(entry, attempt=attempt), files, wanted)
            top, _ = written.gather(files, wanted.stages, wanted.labs,
                                    wanted.kit)
            found[attempt.when or attempt.id] = of(top, work.graded_texts())
    return found
