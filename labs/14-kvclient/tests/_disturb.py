"""Disturbs one call of a clerk, attempt by attempt.

The leader holds each attempt (handout/apps/kv_clerk/clerk_faults.c). The test
then lets some *events* happen, such as an eviction, and gives the attempt a
*fate*. Further attempts may overtake a held one, so no verdict assumes that
the test has seen them all.
"""

from __future__ import annotations

import asyncio
import contextlib
import random
from typing import Any, Callable, NamedTuple, Sequence

from conclave import BadBytes, Reader
from conclave_lab_5_kv.messages import (NO_SESSION, Command, answers_of,
                                        commands_of, commands_text)

from ._clerks import (AVAILABLE_MS, LIMIT_MS, NO_NODE, Call, Clerk, options,
                      reply_text)
from ._history import DONE, Operation
from .messages import CLERK

SERVE, BUSY, NOT_LEADER, SILENT = "SERVE", "BUSY", "NOT_LEADER", "SILENT"
# The three fates behind PROPOSED_LOST: executed now, after the call, or never.
EXECUTED, LATE, DROPPED = "executed", "late", "dropped"
FATES = (SERVE, BUSY, NOT_LEADER, EXECUTED, LATE, DROPPED)
EVICTION, NEIGHBOR, CRASH = "eviction", "neighbor", "crash"
_CLOCK_JUMP = "clock jump"
# As an event, one of these fates lasts until the call returns.
OUTAGES = (BUSY, NOT_LEADER, SILENT)
_LAST_FAULT_MS = AVAILABLE_MS - 500
_HOUR_MS = 3_600_000


def generator_options(part: str) -> Any:
    """A small table of sessions makes evictions cheap."""
    return options(part, needs="writes", config={"sessions_max": 4})


class Step(NamedTuple):
    events: Sequence[str]
    fate: str


def draw_steps(rng: random.Random, fate: str, *events: str) -> list[Step]:
    """An attempt has the fate, and the events precede a later attempt. Random
    faults come between the two and after them."""
    steps = [Step((), fate)]
    if fate != SERVE:
        for refusal in rng.sample((BUSY, NOT_LEADER), rng.randint(0, 2)):
            steps.append(Step((), refusal))
    for extra in NEIGHBOR, _CLOCK_JUMP:
        if rng.random() < 0.3:
            events = (extra, *events)
    steps.append(Step(events, SERVE))
    for _ in range(2):
        steps.append(Step(rng.choice(((), (EVICTION,))), rng.choice(FATES)))
    return steps


class Disturbance:
    """A subclass says at which attempt the steps begin, and adds events."""

    def __init__(self, clerk: Clerk, neighbor: Clerk):
        """Both clerks are on the same follower."""
        self.app, self.c = clerk.app, clerk.app.c
        self.clerk, self.neighbor = clerk, neighbor
        self.has_lost = False      # an attempt returned PROPOSED_LOST
        self.must_succeed = True   # by the rules of part A
        self._late: list[bytes] = []

    def is_target(self, commands: list[Command]) -> bool:
        raise NotImplementedError

    async def before_retry(self) -> None:
        """Runs before each step but the first, after the step's events."""

    async def happen(self, event: str) -> None:
        if event == EVICTION:
            await self.app.evict()
        elif event == NEIGHBOR:
            await self.app.done(self.neighbor.write)
        elif event == _CLOCK_JUMP:
            await self.c.jump_wall(self.clerk.node,
                                   self.c.rng.choice((-_HOUR_MS, _HOUR_MS)))

    async def run(self, start: Callable[[], Call],
                  steps: Sequence[Step]) -> Operation:
        app, c, node = self.app, self.c, self.clerk.node
        held = self._next_attempt(SERVE, NO_NODE)
        before, seen = await app.attempts(node), len(c.frames)
        call = asyncio.ensure_future(start())
        await self._take_steps(call, held, steps)
        operation = await call
        if operation.outcome:
            app.check_in_time(operation)
            self.has_lost = (await app.attempts(node, before)).lost > 0
        if self.has_lost and self._met_eviction(seen):
            self.must_succeed = False
        return operation

    async def deliver_late_attempts(self) -> bool:
        """Returns whether there were any."""
        for attempt in reversed(self._late):
            await self._execute(attempt, "an earlier, lost attempt")
        return bool(self._late)

    def _met_eviction(self, first_frame: int) -> bool:
        """Avoids Frame.msg, because a course's lab may own this method's
        number."""
        for frame in self.c.frames[first_frame:]:
            if frame.method == CLERK and frame.type == "REPLY":
                reader = Reader(frame.payload)
                with contextlib.suppress(BadBytes):
                    if reader.number("i32") == 0:
                        answers = reader.fields(CLERK.reply)["answers"]
                        if any(kind == NO_SESSION
                               for kind, _, _ in answers_of(answers)):
                            return True
        return False

    def _next_attempt(self, fate: str, named: int) -> asyncio.Future[Any]:
        with self.c.story.quiet():
            task = asyncio.ensure_future(self.c.cmd(
                self.app.leader, "ATTEMPTS", "NEXT", fate, named,
                timeout_s=60))
        self.app.tasks.append(task)
        return task

    async def _take_steps(self, call: asyncio.Future[Operation],
                          held: asyncio.Future[Any],
                          steps: Sequence[Step]) -> None:
        c, began_ms, taken = self.c, self.c.now_ms(), 0
        has_outage = any(set(step.events) & set(OUTAGES) for step in steps)
        while True:
            await asyncio.wait((call, held),
                               return_when=asyncio.FIRST_COMPLETED)
            if (call.done() or taken == len(steps)
                    or c.now_ms() > began_ms + _LAST_FAULT_MS):
                break
            attempt = held.result()
            if taken or self.is_target(commands_of(attempt)[0]):
                step = steps[taken]
                taken += 1
            else:
                step = Step((), c.rng.choice((SERVE, c.rng.choice(FATES))))
            if has_outage:  # A time limit that starts again now ends too late.
                await c.sleep(100)
            for event in step.events:
                if event == CRASH:
                    self.must_succeed = False
                    return await self.crash()
                if event in OUTAGES:
                    return await self._outage(call, event, began_ms)
                await self.happen(event)
            if taken > 1:
                await self.before_retry()
            held = await self._decide(attempt, step.fate)
            if c.now_ms() > began_ms + AVAILABLE_MS:
                self.must_succeed = False
        await self._stop_holding(held)

    async def _stop_holding(self, held: asyncio.Future[Any]) -> None:
        """Repeats its command if that may have overtaken ATTEMPTS NEXT."""
        c, leader = self.c, self.app.leader
        while True:
            was_answered = held.done()
            await c.cmd(leader, "ATTEMPTS", "ALL", SERVE, NO_NODE, quiet=True)
            await asyncio.wait((held,), timeout=0.01)
            if was_answered or (held.done() and held.result() is None):
                return

    async def _execute(self, attempt: bytes, what: str) -> None:
        leader = self.app.leader
        if await self.c.cmd(leader, "ATTEMPTS", "RUN", attempt, quiet=True):
            self.c.note(f"node {leader} serves {what}: "
                        f"{commands_text(attempt)}")

    async def _decide(self, attempt: bytes, fate: str) -> asyncio.Future[Any]:
        c, leader = self.c, self.app.leader
        if fate == EXECUTED:
            await self._execute(attempt, "an attempt")
        elif fate == LATE:
            self._late.append(attempt)
        named = c.rng.choice(c.ids)
        if fate in (EXECUTED, LATE, DROPPED):
            fate = "LOST"
        if fate == BUSY:
            named = leader
        elif named == leader:
            named = NO_NODE
        if fate != SERVE:
            c.note(f"the attempt {commands_text(attempt)} gets "
                   f"{reply_text(fate, named)}")
        return self._next_attempt(fate, named)

    async def crash(self) -> None:
        """Restarts the clerk's node. A held attempt is never executed."""
        app = self.app
        await app.answer_all(app.leader, SILENT)
        await app.restart(self.clerk.node)
        await app.answer_all(app.leader, SERVE)
        await self.c.sleep(700)  # The node connects, or starts an election.
        await app.find_leader()

    async def _outage(self, call: Call, fate: str, began_ms: float) -> None:
        """Near the end, the neighbor starts a call, which has its own time
        limit. Slow links keep the attempts few until then. Afterwards, the
        links are fast, so that the limit cuts no attempt short."""
        app, c = self.app, self.c
        self.must_succeed = False
        await app.answer_all(app.leader, fate,
                             app.leader if fate == BUSY else NO_NODE)
        with c.story.quiet():
            await c.link(self.clerk.node, app.leader, delay_ms=60)
            await c.sleep(began_ms + LIMIT_MS - 500 - c.now_ms())
            await c.heal()
        other = self.neighbor.read()
        app.check_in_time(await call)
        await c.sleep(100)
        await app.answer_all(app.leader, SERVE)
        with c.story.quiet():
            await app.heal()
        app.expect(await other, DONE,
                   when="if the store is available within a second")
