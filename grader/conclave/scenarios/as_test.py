"""Turns a scenario into ordinary tests, without points.

Only the rules and the `expect` lines decide. A move that is not possible is
noted and skipped, because fixing a bug often makes its moves impossible.
"""

from __future__ import annotations

import pathlib
import re
import shlex
from dataclasses import replace
from typing import Awaitable, Callable, List, Optional, Sequence

from ..course.spec import SCENARIO, SIM, Lab, Test
from ..diagnosis.sources import short_path
from ..language.cluster import Cluster
from . import syntax
from .player import Player
from .syntax import BadScenario, Move, Scenario


def spec_of(scenario: Scenario, name: str,
            function: Callable[[Cluster], Awaitable[Optional[str]]]) -> Test:
    """A test on the scenario's cluster, whose nodes are not started yet."""
    return Test(
        function=function, name=name, part="", points=0,
        title=scenario.title or f"The scenario {name}",
        ids=tuple(range(1, scenario.nodes + 1)), peers=(), kind=SCENARIO,
        start=False, needs=(), worlds=(SIM,), world_seed=scenario.seed,
        # The memory store's delay would wait for a stopped clock.
        config={**scenario.config, "store_sync_ms": 0}, logs=scenario.logs,
        rule="the scenario's `expect` lines hold", doc="Runs a scenario.")


def test_of(scenario: Scenario, name: str, moves: Sequence[Move]) -> Test:
    async def run(c: Cluster) -> str:
        player = Player(c)
        await player.start()
        for move in moves:
            if c.proxy.record.violations or c.trouble.done():
                break
            await player.play(move)
            if player.unmet:
                raise player.unmet[move.line]
        c.log.check_applied()
        return "; ".join(f"line {line} was not possible: {reason}" for
                         line, reason in list(player.impossible.items())[:1])

    return spec_of(scenario, name, run)


def load(path: pathlib.Path, lab: Lab) -> List[Test]:
    """One test for each ending. Raises BadScenario."""
    file = short_path(path)
    if lab.name not in syntax.LABS:
        raise BadScenario("scenarios work only with labs 2 to 4", file=file)
    scenario = syntax.parse(syntax.read(path), lab.name, file)
    if scenario.lab != lab.name:
        raise BadScenario(f"it names the lab {scenario.lab}; move the file, "
                          f"or write 'lab {lab.name}'", file=file)
    name = re.sub(r"\W", "_", path.stem.lower())
    paths = scenario.paths()
    hint = f"To watch it, run: make play SCENARIO={shlex.quote(file)}"
    return [replace(test_of(scenario, name + f"_{number}" * (len(paths) > 1),
                            moves), hint=hint)
            for number, moves in enumerate(paths, 1)]
