"""Late policies across the labs of a term. Slip days are the only thing that
one lab's grades take from another lab."""

from __future__ import annotations

import pathlib
from typing import Dict, List, Optional, Sequence, Tuple

from conclave.course.course_file import CourseFile

from ..common.trouble import Trouble
from ..marks import doubts, lateness
from ..results import pending, store
from ..results.store import Graded
from .inputs import Inputs, everyone


class Term:
    """Derives the late penalties in other results from their current rosters
    and policies, never from what a report has recorded."""

    def __init__(self, plan: CourseFile, table_format: Tuple[str, str]):
        self._plan, self._format = plan, table_format
        self._known: Dict[pathlib.Path, Optional[List[lateness.Spent]]] = {}

    def inputs(self, results: pathlib.Path) -> Inputs:
        inputs = Inputs.kept(results, self._plan)
        inputs.read_rosters((), *self._format, {})
        return inputs

    def penalties(self, results: pathlib.Path) -> List[lateness.Spent]:
        """Of everyone who submitted. It reads only one result. Trouble."""
        results = results.resolve()
        if results not in self._known:
            self._known[results] = None
            try:
                self._known[results] = self._derive(results)
            except Trouble as error:
                del self._known[results]
                raise Trouble(f"{results.name}: {error}") from None
        found = self._known[results]
        if found is None:
            raise Trouble(f'"earlier" leads back to {results.name}; list only '
                          "the labs that were due before")
        return found

    def _derive(self, results: pathlib.Path) -> List[lateness.Spent]:
        folders = sorted((results / store.STUDENTS).iterdir())
        own = pending.with_pending(results, [
            Graded(path.name, path, meta) for path in folders
            for meta in [store.read_json(path / store.META)] if meta])
        if not own:  # an archive that has only the grades
            return [(Graded(path.name, path, grade.get("identity", {})),
                     lateness.Penalty(free_days=grade.get("free_days", 0)))
                    for path in folders
                    for grade in [store.read_json(path / store.GRADE) or {}]]
        first = next((one for one in store.each(results) if one.labs), None)
        labs = [lab["name"] for lab in first.labs] if first else []
        inputs = self.inputs(results)
        rows, _ = everyone(results, own, inputs, labs)
        late = self.policy(results, inputs, rows, labs, [])
        return [(one, lateness.penalty_of(one, late)
                 if late and not one.meta.get("absent")
                 else lateness.Penalty())
                for one in rows]

    def policy(self, results: pathlib.Path, inputs: Inputs,
               rows: Sequence[Graded], labs: Sequence[str], warnings: List[str]
               ) -> Optional[lateness.Late]:
        """A lab's late policy, with the slip days used before it. Trouble."""
        late = _late(results, inputs, labs, warnings)
        if late is None:
            return None
        earlier = {(results / name).resolve(): name for name in late.earlier}
        for path, name in earlier.items():
            if not (path / store.STUDENTS).is_dir() or \
                    path == results.resolve():
                raise Trouble(f"{late.where}: earlier: {name} is not the "
                              "results directory of another lab (paths "
                              f"start at {results})")
        inputs.earlier = list(earlier)
        late, more = lateness.resolved(late, rows, bool(inputs.rosters), {
            name: self.penalties(path) for path, name in earlier.items()})
        warnings += doubts.about_policy(late) + more
        return late


def _late(results: pathlib.Path, inputs: Inputs, labs: Sequence[str],
          warnings: List[str]) -> Optional[lateness.Late]:
    """late.json if there is one, or else the course file's policy."""
    plan = inputs.plan
    course = store.read_json(results / store.COURSE_LATE)
    where = store.COURSE_LATE
    if plan.path is not None and labs:
        policies = list(filter(None, map(plan.late_policy, labs)))
        if course and not policies:
            warnings.append(f"{plan.path.name} no longer has a deadline for "
                            f"{labs[0]}, so its late penalties were removed")
        course = inputs.course_late = policies[0] \
            if policies and len(labs) == 1 else {}
        where = f"{plan.path.name}: [lab {labs[0]}]"
        if policies and not course and not inputs.late.exists():
            warnings.append(
                "no late penalty was applied, because these results have "
                f"several labs and {plan.path.name} has a deadline per lab; "
                "grade one --lab at a time")
    data = inputs.late_data(results)
    if data is None:
        return lateness.parse_late(course, where) if course else None
    if course and plan.path is not None:
        warnings.append(f"the deadline and extensions in {plan.path.name} "
                        f"were ignored, because {inputs.late} takes "
                        "precedence; to use them, delete the second file "
                        "from the results")
    return lateness.parse_late(data, inputs.late.name, plan.zone)
