"""Faulty versions of the partial solutions.

They come from the seeded bugs that have a `Step:` line, and from
solution/N-name/mistakes, which has the mistakes that the steps warn of. Each
of its rules is a task's label, a name and an edit (c_edits.py):

    7a counts-old-terms leader.c && store_term_at(n) == lead.term =>
"""

from __future__ import annotations

import contextlib
import functools
import pathlib
import re
from typing import NamedTuple, Sequence

from authoring import c_edits
from authoring.c_edits import BadEdit, Files
from authoring.partial import rules_in
from conclave.bugs import planted
from step_checks import Checker
from task_cuts import Tasks


class Mutant(NamedTuple):
    name: str
    step: str
    edits: Sequence[str]
    bug: planted.Bug | None = None  # None for a mistake

    def planted_in(self, cuts: Tasks, label: str) -> Files:
        """The code after a step, with the fault. Raises BadEdit."""
        files = cuts.after(label)
        if self.edits or not self.bug:
            try:
                return functools.reduce(c_edits.apply, self.edits, files)
            except BadEdit:
                if label == self.step or not self.bug:
                    raise
        return with_diff(self.bug, cuts, files)

    def caught_by(self, checker: Checker, label: str, earlier: bool = True
                  ) -> str:
        """The test that fails after a step, or "". Raises BadEdit if that test
        or the step's check also fails without the fault."""
        files = self.planted_in(checker.cuts, label)
        failure = checker.prevents_done(files, label) if earlier else \
            checker.failure(files, checker.tests[label])
        name = (failure or "").partition(":")[0]
        control = checker.failure(checker.cuts.after(label), [
            test for one, tests in checker.tests.items() for test in tests
            if test.name == name or failure and one == label])
        if control:
            raise BadEdit(f"the unchanged control fails: {control}")
        return name

    def first_fit(self, cuts: Tasks) -> str:
        """The first step whose new code has all of a bug's changed lines."""
        for label in cuts.labels:
            with contextlib.suppress(BadEdit):
                before, after = cuts.before(label), cuts.after(label)
                if any(before[name] != after[name] != text for name, text
                       in self.planted_in(cuts, label).items()):
                    return label
        return ""

    def record(self, cuts: Tasks, key: str, value: str) -> None:
        """Sets a line of a seeded bug's header, or removes it."""
        path = planted.path_of(cuts.directory.parent, self.name)
        text = re.sub(rf"(?m)^{key}:.*\n", "", path.read_text())
        path.write_text(re.sub(r"(?m)^(?=diff --git |--- )",
                               f"{key}: {value}\n" if value else "", text, 1))


def with_diff(bug: planted.Bug, cuts: Tasks, files: Files) -> Files:
    """Carries a bug's diff over to other code of its lab. Raises BadEdit."""
    files = dict(files)
    for change in bug.changes:
        name = pathlib.PurePath(change.path).name
        source = cuts.sources[name]
        if name not in files:
            raise BadEdit(f"there is no {name}")
        files[name] = change.apply(source) if files[name] == source else \
            c_edits.transplant(source, change.apply(source), files[name])
    return files


def seeded(cuts: Tasks) -> list[Mutant]:
    """All bugs in the lab's own code, also those without a step."""
    directory = cuts.directory.parent / "bugs" / cuts.lab.name
    return [Mutant(bug.name, bug.step, bug.at_step, bug)
            for bug in map(planted.load, sorted(directory.glob("*.patch")))
            if bug.changes and not planted.is_below(bug)]


def of_lab(cuts: Tasks) -> list[Mutant]:
    """In the order of their steps. Raises BadEdit."""
    found = [one for one in seeded(cuts) if one.step]
    for one in found:
        assert one.bug is not None
        for label in {one.step, one.bug.revealed_by} - {"", *cuts.labels}:
            raise BadEdit(f"{one.name}.patch: there is no task {label}")
    mistakes: dict[tuple[str, str], list[str]] = {}
    for label, rule in rules_in(cuts.directory / "mistakes", cuts.labels):
        name, *edit = rule.split(None, 1)
        mistakes.setdefault((name, label), []).append("".join(edit))
    found += [Mutant(*key, edits) for key, edits in mistakes.items()]
    return sorted(found, key=lambda one: cuts.labels.index(one.step))
