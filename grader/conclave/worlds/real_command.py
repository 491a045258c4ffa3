"""A node that is started with the user's own command (`grade --node`).

docs/other-languages.md is the contract between the grader and such a node.
The command may be a script or a launcher such as `go run`, so signals go to
the node's whole process group.
"""

from __future__ import annotations

import asyncio
import os
import pathlib
from dataclasses import dataclass
from typing import Any, Sequence

from ..common.failure import NOT_RUN, Failure
from ..common.patience import POLL_S
from ..common.resp import Word
from ..processes.process import Process
from .real_node import RealNode

PAGE = "docs/other-languages.md"

# Optional features. A test needs one only to set up a state or inject a fault.
INITIAL_LOG, SLOW_STORE, SLOW_APPLY, CLOCK_RATE, WALL_CLOCK = FEATURES = (
    "initial-log",
    "slow-store",
    "slow-apply",
    "clock-rate",
    "wall-clock",
)


def section(title: str) -> str:
    """A reference to one section of the contract."""
    return f'{PAGE}, section "{title}"'


def needs_feature(name: str) -> str:
    """Why a test is not applicable."""
    return f"needs the optional feature {name}"


class NotApplicable(Failure):
    """The test needs a feature that the node omits. It does not count."""

    def __init__(self, feature: str):
        super().__init__(
            f"the node supports {feature}",
            needs_feature(feature),
            rule=section("Optional features"),
            status=NOT_RUN,
        )


@dataclass(frozen=True)
class NodeCommand:
    """How to start the user's node."""

    argv: tuple[str, ...]
    directory: pathlib.Path  # the working directory
    features: frozenset[str]  # those of FEATURES that the node supports


class CommandNode(RealNode):
    """One node of a cluster, started with a NodeCommand."""

    def __init__(self, command: NodeCommand, *args: Any, **kwargs: Any):
        super().__init__(*args, **kwargs)
        self._command = command

    def call_text(self, words: Sequence[Word]) -> str:
        """Its author implements the commands, not the kit's functions."""
        return ""

    def launch(self, wall_offset_ms: int, rate: float) -> None:
        if wall_offset_ms:
            self._require(WALL_CLOCK)
        if rate != 1.0:
            self._require(CLOCK_RATE)
        super().launch(wall_offset_ms, rate)

    async def jump_wall(self, ms: int) -> None:
        self._require(WALL_CLOCK)
        try:
            await super().jump_wall(ms)
        except Failure as failure:
            failure.rule = section("Optional features")
            raise

    def _require(self, feature: str) -> None:
        if feature not in self._command.features:
            raise NotApplicable(feature)

    def _spawn(self, options: list[str]) -> Process:
        # Like sanitizers, the Go and Java runtimes reserve far more address
        # space than they use, so it is not limited.
        return Process(
            f"node {self.id}",
            [*self._command.argv, *options],
            self._command.directory,
            os.environ,
            True,
            self._ended,
            self.log,
        )

    async def came_up(self) -> None:
        try:
            await super().came_up()
        except Failure as failure:
            failure.rule = section("Starting a node")
            failure.hint = failure.hint or (
                "Print `ready` on a line by itself, then flush the output."
            )
            raise

    def _obituary(self, ended: Process) -> Failure:
        failure = super()._obituary(ended)
        failure.rule = section(
            "Signals and exit codes" if self.serves else "Starting a node"
        )
        failure.hint = "Look for the cause in the node's output."
        return failure

    def _signal(self, number: int) -> None:
        if self.alive:
            os.killpg(self.running().pid, number)

    async def kill(self) -> None:
        """Returns when the whole group is gone and its ports are free."""
        if self.process is None:
            return
        await super().kill()
        self.process.kill_group()
        try:
            while True:  # this process has adopted the rest of the group
                if os.waitpid(-self.process.pid, os.WNOHANG)[0] == 0:
                    await asyncio.sleep(POLL_S)
        except ChildProcessError:
            pass
