"""Who shares a submission, and so has its results: partners.

    graded = with_partners(results, graded, overrides)

Gradescope says who handed in together; for others, overrides.json does. Each
partner has a row, a mark and a folder for-student of their own; lateness, free
days and overrides are each one's.
"""

from __future__ import annotations

import dataclasses
import pathlib
from typing import Dict, List, Sequence, Tuple

from ..results import store
from ..results.store import Graded
from .overrides import WITH, Override


def with_partners(results: pathlib.Path, graded: Sequence[Graded],
                  overrides: Sequence[Override]
                  ) -> Tuple[List[Graded], List[str]]:
    """All who have results, by name; and what there is to say."""
    found: Dict[str, Graded] = {one.student: one for one in graded}
    shared = [(partner, one.student) for one in graded
              for partner in one.meta.get("partners", ())]
    shared += [(over.student, over.name) for over in overrides
               if over.what == WITH]
    notices: List[str] = []
    for partner, student in shared:
        whose = found.get(student)
        if whose is None or student == partner:
            notices.append(f"{partner} should have the results of {student}, "
                           "of whom there are none")
            continue
        own = found.get(partner)
        if own is not None and not own.meta.get("refused"):
            notices.append(f"{partner} handed in, too, and has the results of "
                           f"{student}")
        found[partner] = dataclasses.replace(
            whose, student=partner, folder=results / store.STUDENTS / partner,
            meta={**whose.meta, "student": partner, "id": _id(own, partner),
                  "with": student, "findings": [],
                  "paths": own.meta.get("paths", ()) if own else (),
                  "submission": own.meta["submission"] if own else ""})
    return [found[name] for name in sorted(found)], notices


def _id(own: "Graded | None", partner: str) -> str:
    """The platform's id: it stands behind the name."""
    if own is not None:
        return str(own.meta.get("id", ""))
    _, dash, number = partner.rpartition("-")
    return number if dash and number.isdigit() else ""
