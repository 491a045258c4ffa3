"""A gradebook gives students other names and ids, and so another order. That
changes the --reviewed codes of the warnings about them, but not their causes.
"""

from __future__ import annotations

import contextlib
import pathlib
from typing import Callable, Sequence

from ..common.notice import Names, Notice
from ..common.trouble import Trouble
from ..results.store import Graded
from . import enrollment
from .identity import Directory, ids_of, label, real_name
from .people import PLAIN, Roster


def translator(results: pathlib.Path, uploads: Sequence[Graded],
               rows: Sequence[Graded], lists: Sequence[Roster]
               ) -> Callable[[object], str]:
    """Returns a function that writes a fact as it is without the gradebooks.
    `rows` is what enrollment.with_people() makes of the other arguments."""
    plain = [roster for roster in lists if roster.kind == PLAIN]
    if len(plain) == len(lists):
        return str
    earlier: dict[str, str] = {enrollment.names(lists):
                               enrollment.names(plain)}
    directory = Directory(rows)
    with contextlib.suppress(Trouble):  # Then no report had these lists alone.
        for row in enrollment.with_people(results, uploads, plain)[0]:
            with contextlib.suppress(Trouble, KeyError):
                student = row.student if not row.upload.absent else \
                    directory.find_row(real_name(row), ids_of(row), "")
                earlier[label(directory.row(student))] = label(row)
                earlier[student] = row.student
    order = {text: position for position, text in enumerate(earlier)}

    def translated(fact: object) -> str:
        if isinstance(fact, Notice):
            return fact.template.format(*map(translated, fact.facts))
        if not isinstance(fact, Names):
            return earlier.get(str(fact), str(fact))
        labels = sorted(fact.labels, key=lambda text: order.get(str(text), 0))
        return fact.joint.join(map(translated, labels))

    return translated
