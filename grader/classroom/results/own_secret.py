"""The secret of a results directory that is graded without the course's.

Students can tune their code to the public seeds, so new results get a secret
of their own. Results that were graded with other seeds keep those.
"""

from __future__ import annotations

import pathlib
import secrets

from basics import on_disk

from ..common.trouble import Trouble
from . import owner, store


def find(results: pathlib.Path) -> pathlib.Path | None:
    path = results / store.OWN_SECRET
    return path if on_disk.is_file(path) else None


def create_if_new(results: pathlib.Path) -> pathlib.Path | None:
    """Parts that start together get the same secret. Raises Trouble."""
    path = results / store.OWN_SECRET
    store.create(results)
    with store.locked(results, "class"):
        if not on_disk.exists(path):
            graded = owner.latest(results)
            if graded is None:
                store.write_text(path, secrets.token_urlsafe(32) + "\n")
            elif graded.grading.run.own_secret:
                raise Trouble(
                    f"{results} was graded with {path}, which is missing. "
                    "Restore that file, or change the seeds with --secret FILE"
                )
    return find(results)
