"""Finds the change to a student's code with which a puzzle can be solved.

The witness must be harmless on the unchanged code. With the change, its
`expect` lines must hold, and it must reach the goal, also without these lines,
because they may let time pass.
"""

from __future__ import annotations

import contextlib
import pathlib
import resource
from dataclasses import dataclass, field, replace
from typing import Any, Callable, Mapping, NamedTuple, Sequence

from ..common.failure import GraderError
from ..engine.trial import Trial, run_sim
from ..language.cluster import Cluster
from ..scenarios import as_test, rules, syntax
from ..scenarios.player import Player
from ..worlds.sim_process import Simulator
from .catalog import Puzzle
from .mutants import Mutant

_MAX_CHANGES = 24  # per puzzle
_MAX_CALLS = 12    # of one `replicate`; broken code would use all that it gets
_RUN_CPU_S = 1     # A witness needs a few milliseconds.

# Takes a file's name and new text. It returns the node, if that compiles.
Build = Callable[[str, str], pathlib.Path | None]


class Unavailable(GraderError):
    """Says why a puzzle cannot be played on this code."""


class Found(NamedTuple):
    mutant: Mutant
    binary: pathlib.Path  # valid until the next build
    events: list[str]     # what each move of the witness did


@dataclass
class _Run:
    has_opened: bool = False  # The opening was possible, and did no harm.
    is_harmed: bool = False
    has_failed: bool = False  # A node crashed, or an `expect` did not hold.
    events: list[str] = field(default_factory=list)

    @property
    def solves(self) -> bool:
        return self.has_opened and self.is_harmed and not self.has_failed


class _Limited(Simulator):
    """A change can make a node loop forever."""

    def _begin(self, *words: Any) -> None:
        super()._begin(*words)
        with contextlib.suppress(OSError):  # A sandbox has its own limits.
            resource.prlimit(self._process.pid, resource.RLIMIT_CPU,
                             (_RUN_CPU_S, _RUN_CPU_S))


def _play(trial: Trial, binary: pathlib.Path, text: str) -> _Run:
    scenario, seen = syntax.parse(text), _Run()

    def is_harmed(player: Player) -> bool:
        return any(one.rule == scenario.watched_rule
                   for one in rules.violations(player))

    async def run(c: Cluster) -> None:
        player = Player(c, scenario)
        player.max_calls = _MAX_CALLS
        await player.start()
        for move in scenario.moves:
            await player.play(move)
            if move.verb == "say":
                seen.has_opened = not (player.impossible or is_harmed(player))
            elif move.verb != "expect" and seen.has_opened:
                seen.events.append(player.sentence)
            if c.trouble.done() or player.unmet:
                seen.has_failed = True
                return
        seen.is_harmed = is_harmed(player)

    seen.has_failed |= not run_sim(replace(
        trial, spec=as_test.spec_of(scenario, "play", scenario.moves, run),
        binary=binary, brief=True, judges=False,
        make_simulator=_Limited)).passed
    return seen


def harms(puzzle: Puzzle, trial: Trial) -> bool:
    """Whether the witness reaches its goal on the trial's own code."""
    return _play(trial, trial.binary, puzzle.harm_text).solves


def _check_unchanged(puzzle: Puzzle, trial: Trial) -> None:
    """Raises Unavailable unless the trial's code withstands the witness."""
    seen = _play(trial, trial.binary, puzzle.solved_text)
    if seen.is_harmed:
        raise Unavailable(
            "your code already has this bug, and does the harm even without a "
            f"change; `make play HARM={puzzle.name}` shows it")
    if seen.has_failed:
        raise Unavailable("a node fails in this puzzle even without a change")
    if not seen.has_opened:
        raise Unavailable("the code cannot play this puzzle's opening yet")


def _attempt(puzzle: Puzzle, trial: Trial, mutant: Mutant, text: str,
             build: Build) -> Found | None:
    binary = build(mutant.file, mutant.apply(text))
    if binary is None or not _play(trial, binary, puzzle.story).solves or any(
            _play(trial, binary, Puzzle(other).story).solves
            for other in puzzle.unlike):
        return None
    seen = _play(trial, binary, puzzle.solved_text)
    return Found(mutant, binary, seen.events) if seen.solves else None


def find(puzzle: Puzzle, trial: Trial, changes: Sequence[Mutant],
         files: Mapping[str, str], build: Build) -> Found:
    """The first of some changes to these files that fits. `trial` has the
    unchanged node of the puzzle's lab. Raises Unavailable."""
    _check_unchanged(puzzle, trial)
    for mutant in changes[:_MAX_CHANGES]:
        found = _attempt(puzzle, trial, mutant, files[mutant.file], build)
        if found:
            return found
    raise Unavailable("no change to a single line was found that causes this "
                      f"harm ({min(len(changes), _MAX_CHANGES)} tried)")
