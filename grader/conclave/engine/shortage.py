"""Decides whether a test went wrong because the machine lacked something."""

from __future__ import annotations

import resource
import signal
from typing import TYPE_CHECKING, NamedTuple

from ..common import surroundings
from ..common.failure import GraderError
from ..language.world import World
from ..worlds.sim_world import SimWorld

if TYPE_CHECKING:
    from .trial import Trial

# grader/sim/world/apart.c says this of a node in a process of its own.
_KILLED_APART = f"its process died by signal {signal.SIGKILL.value} "


class Memory(NamedTuple):
    kills: int       # by the kernel for lack of memory, on the whole machine
    peak_bytes: int  # of the largest child of this process that has ended


def memory_so_far() -> Memory:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return Memory(surroundings.killed(), children.ru_maxrss * 1024)


def behind(error: BaseException, world: World | None, trial: Trial,
           before: Memory) -> surroundings.Unfit | None:
    """The shortage that explains a test's error, if any. The kernel does not
    say whose process it has killed, so one of the test's own must be gone."""
    now = memory_so_far()
    if now.kills > before.kills and _has_lost_process(error, world):
        from ..worlds.watch import memory_limit
        limit = max(memory_limit(trial.sanitized), before.peak_bytes)
        if now.peak_bytes <= limit:
            return surroundings.out_of_memory()
    return surroundings.lack()


def _has_lost_process(error: BaseException, world: World | None) -> bool:
    if isinstance(error, GraderError):  # The simulator or the proxy is gone.
        return True
    if world is None:
        return False
    if isinstance(world, SimWorld):
        return any(_KILLED_APART in how for _, _, how in world.ends)
    processes = [node.process for node in world.nodes.values() if node.process]
    return any(process.status == -signal.SIGKILL
               and not (process.ending or process.over or process.flooded)
               for process in processes)
