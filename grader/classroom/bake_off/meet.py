"""Lets nodes of two authors meet in simulated clusters, many pairs at once.

A node can spoil the memory of another author's in the same process. So a pair
that fails is tried again with a process for each node; if that does otherwise,
it is what counts.
"""

from __future__ import annotations

import subprocess
from collections import deque
from dataclasses import dataclass, replace
from typing import Iterable, Iterator

from conclave.common.failure import GraderError
from conclave.course import raft_rules
from conclave.course.results import OWN
from conclave.course.spec import SIM
from conclave.engine.explore import Explorer, Found
from conclave.engine.trial import Trial

from .authors import Author, Bench

Pair = tuple[str, str]


@dataclass(frozen=True)
class Meeting:
    """What came of all seeds of a pair."""

    trial: Trial
    pair: Pair
    failures: tuple[Found, ...]

    @property
    def loops(self) -> bool:
        return any(one.looped for one in self.failures)

    def author(self, failure: Found) -> str:
        """Whose node a rule names; "": nobody's."""
        if failure.node < 1:
            return ""
        return self.pair[failure.authors[failure.node - 1]
                         if failure.authors else 0]

    def named(self) -> set[str]:
        """Whose nodes rules name in all failures; "" among them: some name
        nobody."""
        return {self.author(one) for one in self.failures}


def trial_of(bench: Bench, one: Author, other: Author, seed: int, seeds: int
             ) -> Trial:
    """Clusters of these two, by turns; alone if they are the same."""
    return Trial(
        spec=replace(bench.test, rule=""), name=f"{one.name}+{other.name}",
        stack=OWN, binary=one.node, proxy=bench.tool, seed=seed, replay="",
        raft=True, sanitized=False, trace=False, world=SIM, seeds=seeds,
        replaced=raft_rules._with_split_rules(bench.lab.replaces),
        sandbox=bench.sandbox,
        guests=() if one is other else (other.node,), guests_of=other.name)


def meet(trials: Iterable[tuple[Pair, Trial]], jobs: int) -> Iterator[Meeting]:
    """Runs them, so many at a time, and gives them back in their order."""
    running: deque[tuple[Pair, Explorer, "subprocess.Popen[bytes]"]] = deque()
    try:
        for pair, trial in trials:
            if len(running) == jobs:
                yield _ended(*running.popleft())
            explorer = Explorer(trial)
            running.append((pair, explorer, explorer.begin()))
        while running:
            yield _ended(*running.popleft())
    finally:
        for _, _, child in running:
            child.kill()
            child.communicate()


def _ended(pair: Pair, explorer: Explorer, child: "subprocess.Popen[bytes]"
           ) -> Meeting:
    trial = explorer.what
    try:
        failures = explorer.end(child)
    except GraderError:  # a node has harmed the simulator itself
        return _apart(pair, trial)
    if failures and trial.guests:
        first = failures[0]
        alone = replace(trial, seed=first.seed, seeds=1)
        again = _apart(pair, alone).failures
        if [one.rule for one in again] != [first.rule]:
            return _apart(pair, trial)
    return Meeting(trial, pair, tuple(failures))


def _apart(pair: Pair, trial: Trial) -> Meeting:
    """The same with a process for each node. GraderError."""
    trial = replace(trial, processes=True)
    explorer = Explorer(trial)
    found: list[Found] = explorer.end(explorer.begin())
    return Meeting(trial, pair, tuple(found))
