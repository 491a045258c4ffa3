"""Runs tests again in a simulator that checks memory.

A scripted test is not run again in Python. The simulator is deterministic, so
it is enough to repeat the commands that the test gave it. A randomized test
needs only its seed.
"""

from __future__ import annotations

import pathlib
import re
import subprocess
import tempfile
from dataclasses import dataclass
from typing import Any, List, Mapping, Sequence

from ..processes import process, reaper
from ..processes.sandbox import OPEN
from ..worlds.sim_process import MAX_OUTPUT_BYTES, launch
from ..worlds.sim_script import Script

LIMIT_S = 60  # of CPU time per simulator; a sanitizer may hang at startup

_HASH = re.compile(r"^ok ([0-9a-f]{16}) ", re.MULTILINE)


@dataclass(frozen=True)
class Rerun:
    """Some scripts, or the seeds of one randomized test."""

    scripts: Sequence[Script] = ()
    test: str = ""                 # the randomized test
    arguments: Sequence[str] = ()  # of `sim explore` for it

    def test_of(self, seed: str) -> str:
        """The test that simulated a cluster with this seed."""
        return next((one.test for one in self.scripts if one.seed == seed),
                    self.test)

    def changed(self, output: str) -> List[Script]:
        """The scripts in which the nodes did not do what they did before."""
        return [one for one, again in zip(self.scripts, _HASH.findall(output))
                if one.trace_hash and again != one.trace_hash]

    def completed(self, output: str) -> bool:
        """Whether the simulator got through at least one script or seed."""
        return bool(_HASH.search(output)) or "explored seeds=" in output

    def run(self, simulator: Sequence[str], node: pathlib.Path,
            environment: Mapping[str, str]) -> str:
        """Returns all that the simulator printed. GraderError."""
        command = ["drive", str(node)] if self.scripts else \
            ["explore", str(node), *self.arguments, "stop=1"]
        with tempfile.TemporaryFile("w+") as commands, \
                tempfile.TemporaryFile("a+", errors="replace") as output:
            commands.writelines(one.commands() for one in self.scripts)
            commands.seek(0)
            child: subprocess.Popen[Any] = launch(
                subprocess.Popen, [*simulator, *command], [], OPEN, True,
                MAX_OUTPUT_BYTES, stdin=commands, stdout=output, stderr=output,
                env=process.environment(environment), start_new_session=True)
            reaper.wait(child, LIMIT_S, lambda: None)
            output.seek(0)
            return output.read()
