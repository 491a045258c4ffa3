"""Turns a scenario into ordinary tests, without points.

Only the rules and the `expect` lines decide. A move that is not possible is
noted and skipped, because fixing a bug often makes its moves impossible.
"""

from __future__ import annotations

import pathlib
import re
import shlex
from dataclasses import replace
from typing import Awaitable, Callable, Sequence

from ..common.failure import Failure
from ..course import raft_rules
from ..course.spec import SCENARIO, SIM, Lab, Test
from ..diagnosis.sources import short_path
from ..language.cluster import Cluster
from ..observed.record import Violation
from . import history, initial, syntax
from .player import Player
from .scenario import Move, Scenario
from .syntax import BadScenario


def spec_of(scenario: Scenario, name: str, moves: Sequence[Move],
            function: Callable[[Cluster], Awaitable[str | None]]) -> Test:
    """A test on the scenario's cluster, whose nodes are not started yet."""
    demo, ids = scenario.profile.demo, scenario.ids
    groups = scenario.groups or [[node] for node in ids if demo.group_size]
    config = {move.args[0]: move.args[1] for move in moves
              if move.verb == "config"}
    return Test(
        function=function, name=name, part="", points=0,
        title=scenario.title or f"The scenario {name}",
        ids=ids, peers=(), kind=SCENARIO, groups=dict(enumerate(groups, 1)),
        # The rules let voters change only in a cluster that has a spare.
        spares=ids[1:][-1:] if demo.before_story else (),
        start=False, needs=(), worlds=(SIM,), world_seed=scenario.seed,
        # The memory store's delay would wait for a stopped clock.
        config={**scenario.config, **config, "store_sync_ms": 0},
        logs=scenario.logs,
        rule="the scenario's `expect` lines hold", doc="Runs a scenario.")


def violations(player: Player) -> list[Violation]:
    """Of those rules of Raft that hold in the scenario's lab."""
    lab = player.scenario.profile.lab
    replaced = raft_rules._with_split_rules(lab.replaces)
    return [one for one in player.net.world.record.violations
            if one.rule not in replaced]


def test_of(scenario: Scenario, name: str, moves: Sequence[Move]) -> Test:
    async def run(c: Cluster) -> str:
        player = Player(c, scenario)
        await player.start()
        for move in moves:
            if violations(player) or c.trouble.done():
                break
            await player.play(move)
            if player.unmet:
                raise player.unmet[move.line]
        c.log.check_applied()
        for one in history.violations(player):
            raise Failure(one.expected, one.observed, rule=one.rule,
                          node=one.node)
        return initial.warning(scenario) or next(
            (f"line {line} was not possible: {reason}"
             for line, reason in player.impossible.items()), "")

    return spec_of(scenario, name, moves, run)


def load(path: pathlib.Path, lab: Lab) -> list[Test]:
    """One test for each ending. Raises BadScenario."""
    file = short_path(path)
    scenario = syntax.parse(syntax.read(path), lab.name, file)
    if scenario.lab != lab.name:
        raise BadScenario(f"it names the lab {scenario.lab}; move the file, "
                          f"or write 'lab {lab.name}'", file=file)
    name = re.sub(r"\W", "_", path.stem.lower())
    paths = scenario.paths()
    hint = f"To watch it, run: make play SCENARIO={shlex.quote(file)}"
    return [replace(test_of(scenario,
                            name + (f"_{number}" if len(paths) > 1 else ""),
                            moves),
                    hint=hint)
            for number, moves in enumerate(paths, 1)]
