"""Runs several replays in one simulator: memory checkers start slowly."""

from __future__ import annotations

import pathlib
import re
from dataclasses import dataclass
from typing import Mapping, Sequence

from ..worlds import replay
from ..worlds.replay import Output, Replay

_HASH = re.compile(r"^ok ([0-9a-f]{16}) ", re.MULTILINE)


@dataclass(frozen=True)
class Rerun:
    """The replays of some scripted tests, or of one randomized test."""

    replays: Sequence[Replay]
    seeds: int = 1  # of the randomized test, starting with its own

    @property
    def scripted(self) -> list[Replay]:
        return [one for one in self.replays if one.script]

    @property
    def test(self) -> str:
        """The only test, or "" if there are several."""
        return self.replays[0].test if len(self.replays) == 1 else ""

    def test_of(self, seed: str) -> str:
        """The test that simulated a cluster with this seed."""
        return next((one.test for one in self.replays
                     if one.script and one.script.seed == seed), self.test)

    def changed(self, output: Output) -> list[Replay]:
        """The replays in which the nodes did not do what they did before."""
        hashes = _HASH.findall(output.text)
        return [one for one, again in zip(self.replays, hashes)
                if one.trace_hash and again != one.trace_hash]

    def completed(self, output: Output) -> bool:
        """Whether the simulator got through at least one script or seed."""
        return bool(_HASH.search(output.text)) or \
            "explored seeds=" in output.text

    def run(self, simulator: Sequence[str], node: pathlib.Path,
            environment: Mapping[str, str]) -> Output:
        """GraderError."""
        command = ["drive", str(node)] if self.scripted else \
            ["explore", str(node), *self.replays[0].plan,
             f"seeds={self.seeds}", "stop=1"]
        return replay.run(
            [*simulator, *command],
            "".join(one.script.commands() for one in self.replays
                    if one.script),
            checker=environment)
