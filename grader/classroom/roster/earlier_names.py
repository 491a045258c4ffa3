"""A gradebook gives students other names and ids, and so another order. That
changes the --reviewed codes of the warnings about them, but not their causes.
"""

from __future__ import annotations

import contextlib
import pathlib
import re
from typing import Callable, Dict, Sequence

from ..common.trouble import Trouble
from ..results.store import Graded
from . import enrollment
from .drops import FORMER
from .identity import Directory, ids_of, label, real_name
from .people import PLAIN


def translator(results: pathlib.Path, uploads: Sequence[Graded],
               rows: Sequence[Graded], lists: Sequence[enrollment.Kept]
               ) -> Callable[[str], str]:
    """Returns a function that writes a text as it is without the gradebooks.
    `rows` is what enrollment.with_people() makes of the other arguments."""
    plain = [kept for kept in lists if kept.roster.kind == PLAIN]
    if len(plain) == len(lists):
        return str
    earlier: Dict[str, str] = {_files(lists): _files(plain)}
    directory = Directory(rows)
    with contextlib.suppress(Trouble):  # Then no report had these lists alone.
        for row in enrollment.with_people(results, uploads, plain)[0]:
            with contextlib.suppress(Trouble, KeyError):
                student = row.student if not row.upload.absent else \
                    directory.find_row(real_name(row), ids_of(row), "")
                earlier[label(directory.row(student))] = label(row)
                earlier[student] = row.student
    order = {text: position for position, text in enumerate(earlier)}
    name = "|".join(map(re.escape, sorted(earlier, key=len, reverse=True)))
    listing = re.compile(rf"(?<!\w)(?:{name})(?:; (?:{name}))*(?!\w)")

    def translated(found: re.Match[str]) -> str:
        names = sorted(re.findall(name, found[0]), key=order.__getitem__)
        return "; ".join(earlier[text] for text in names)

    return lambda text: listing.sub(translated, text)


def _files(lists: Sequence[enrollment.Kept]) -> str:
    return " or ".join(kept.roster.name for kept in lists
                       if kept.roster.name != FORMER)
