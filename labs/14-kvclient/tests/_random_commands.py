"""Step 4: random commands, with random faults between their attempts."""

from __future__ import annotations

import random
from typing import Iterator, Sequence

from conclave import Cluster, any_bytes, difference, sizes_up_to, test
from conclave_lab_5_kv.messages import Command

from ._clerks import App, Clerk, clerks
from ._disturb import (BUSY, CRASH, DROPPED, EVICTION, EXECUTED, FATES, LATE,
                       NOT_LEADER, OUTAGES, SERVE, SILENT, Disturbance, Step,
                       draw_steps, generator_options)
from ._history import DONE, UNKNOWN
from ._key import READS, WRITES, Key

_MAX_VALUE_BYTES = 512 << 10  # kv.h

# The command's name, whether it changes its key, and the faults.
Case = tuple[str, bool, list[Step]]


def draw_cases(rng: random.Random) -> Iterator[Case]:
    """With any seed, each write loses a reply with and without an eviction,
    and each fate meets an eviction."""
    for name in WRITES:
        yield name, True, draw_steps(rng, EXECUTED)
        yield name, True, draw_steps(rng, EXECUTED, EVICTION)
    for name in *READS, "DEL", "INCRBY", "CAS", "PEXPIRE":
        yield name, False, draw_steps(rng, rng.choice(FATES))
    for fate in BUSY, NOT_LEADER, LATE, DROPPED:
        yield rng.choice(WRITES), True, draw_steps(rng, fate, EVICTION)
    for fate in EXECUTED, DROPPED:  # This fate hits the next KV_OPEN.
        yield rng.choice(WRITES), True, [Step([EVICTION], SERVE),
                                         Step([], fate)]
    for fate in BUSY, EXECUTED:  # The new session is evicted too.
        yield rng.choice(WRITES), True, [
            Step([EVICTION], SERVE), Step([], SERVE), Step([], fate),
            Step([EVICTION], SERVE)]
    yield rng.choice(WRITES), True, [Step([EVICTION], SERVE),
                                     Step([SILENT], SERVE)]
    yield rng.choice(WRITES), True, draw_steps(rng, LATE)
    yield rng.choice(WRITES), True, draw_steps(rng, LATE, rng.choice(OUTAGES))
    yield rng.choice(WRITES), True, draw_steps(rng, EXECUTED, CRASH)


class _CommandCall(Disturbance):
    def __init__(self, clerk: Clerk, neighbor: Clerk):
        super().__init__(clerk, neighbor)
        self._key = Key(self.app)

    def is_target(self, commands: list[Command]) -> bool:
        return any(self._key.name in command.keys for command in commands)

    async def before_retry(self) -> None:
        await self._key.overwrite()

    async def check(self, name: str, changes_key: bool,
                    steps: Sequence[Step]) -> None:
        key = self._key
        await key.draw_command(name, changes_key)
        call = await self.run(lambda: self.clerk.run(*key.words), steps)
        await key.check(call)
        if await self.deliver_late_attempts():
            await key.check(call)
        if self.must_succeed:
            self.app.expect(call, DONE, when="if the store is available")
        # The same command again is a new one, without this call's doubts.
        evicts = EVICTION in steps[0].events
        if evicts:
            await self.app.evict()
        if evicts or call.outcome == UNKNOWN or self.c.rng.random() < 0.2:
            await key.start_over()
            await key.check(await self.app.done(
                lambda: self.clerk.run(*key.words)))


async def _check_whole_answer(app: App, clerk: Clerk, size: int) -> None:
    value = any_bytes(app.c.rng, size)
    await app.direct("SET", "value", value)
    read = await app.done(lambda: clerk.run("GET", "value"))
    app.c.check(read.reply == value, node=clerk.node, violates="true_outcome",
                expected=f"{DONE} comes with the whole value of "
                         f"{len(value):,} bytes",
                observed=f"{read}{difference(value, read.reply)}")


@test("Every command's outcome is true, whatever becomes of its attempts",
      points=1, **generator_options("A"))
async def random_commands(c: Cluster) -> str:
    """A clerk runs every kind of command. Its attempts are refused, lost, or
    executed late. Between them, other clients write, sessions are evicted, the
    store becomes unavailable, or the clerk crashes. Finally, the clerk reads
    values of all sizes."""
    async with clerks(c) as app:
        clerk = app.clerk()
        neighbor = app.clerk(clerk.node)
        cases = list(draw_cases(c.rng))
        c.rng.shuffle(cases)
        for case in cases:
            await _CommandCall(clerk, neighbor).check(*case)
        for size in sizes_up_to(_MAX_VALUE_BYTES):
            await _check_whole_answer(app, clerk, size)
    return f"{len(cases)} calls"
