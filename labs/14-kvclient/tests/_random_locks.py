"""Step 7: the lock's functions, with tokens of any age, and with random faults
between their attempts. Each call has a lock of its own. The rule one_holder
checks all tokens afterwards."""

from __future__ import annotations

import random
from functools import partial
from typing import Awaitable, Callable, Iterator, Sequence

from conclave import Cluster, test
from conclave_lab_5_kv.messages import Command

from ._clerks import LONG_MS, Clerk, clerks
from ._disturb import (BUSY, CRASH, DROPPED, EVICTION, EXECUTED, FATES, LATE,
                       NOT_LEADER, OUTAGES, SERVE, SILENT, Disturbance, Step,
                       draw_steps, generator_options)
from ._history import DONE, FENCED, NOT_DONE, UNKNOWN, Operation
from ._key import READS, WRITES, Key
from .lock import _MARGIN_MS, _refused, _sleep_until, _taken
from .messages import _writes_to

_SHORT_MS = 180
# These overflow 16 bits, 32 bits as microseconds, and a signed integer.
_LONG_TTLS_MS = (LONG_MS, 2**17 + 1, 2**32 // 1000 + 1, 2**31, 2**32 - 1)
_LONG_NAME_BYTES = 500
# Events: the lock expires; another clerk tries to take it.
_EXPIRY, _RIVAL = "expiry", "rival"
# What has become of the clerk's token when the call begins.
_HELD, _EXPIRING, _EXPIRED, _RELEASED = "held", "expiring", "expired", "freed"
# Who else has taken the lock by then.
_NOBODY, _ITSELF, _NEIGHBOR, _REMOTE = "nobody", "itself", "neighbor", "remote"


class _LockCall(Disturbance):
    def __init__(self, clerk: Clerk, neighbor: Clerk, remote: Clerk):
        super().__init__(clerk, neighbor)
        self._clerks = {_ITSELF: clerk, _NEIGHBOR: neighbor, _REMOTE: remote}
        self._key = Key(self.app)
        self._stem = f"lock-{self.app.new_item()[1:-1].decode()}-"
        if self.c.rng.random() < 0.15:
            self._stem = self._stem.ljust(_LONG_NAME_BYTES, "-")
        self._name = f"{self._stem}a"
        self._own: Operation | None = None     # the token of the call
        self._holder: Operation | None = None  # a token that must last
        self._second: Operation | None = None  # the clerk's other lock

    def is_target(self, commands: list[Command]) -> bool:
        if self._key.words:
            return any(self._key.name in command.keys for command in commands)
        return _writes_to(commands, self._name.encode())

    async def before_retry(self) -> None:
        if self._key.words:
            await self._key.overwrite()

    async def happen(self, event: str) -> None:
        if event == _EXPIRY:
            since_ms = self._own.ended_ms if self._own else self.c.now_ms()
            await _sleep_until(self.c, since_ms + _SHORT_MS + _MARGIN_MS)
            self.c.note(f"the lock's {_SHORT_MS} ms have passed")
            if self._key.words:
                await self._key.fence()
                await self._key.overwrite()
        elif event == _RIVAL:
            grant = await self._rival().lock(name=self._name)
            if grant.token:
                self._holder = grant
        else:
            await super().happen(event)

    def _rival(self) -> Clerk:
        return self._clerks[self.c.rng.choice((_NEIGHBOR, _REMOTE))]

    async def _take(self, clerk: Clerk,
                    why: str = "the lock is free") -> Operation:
        ttl_ms = self.c.rng.choice(_LONG_TTLS_MS)
        return await _taken(self.app, clerk.lock(ttl_ms, self._name), why)

    async def _prepare(self, age: str, successor: str) -> None:
        clerk, rng = self.clerk, self.c.rng
        if age in (_HELD, _RELEASED):
            self._own = await self._take(clerk)
        else:
            self._own = await _taken(self.app,
                                     clerk.lock(_SHORT_MS, self._name))
        if age == _RELEASED:
            await clerk.unlock()
        elif age == _EXPIRED:  # Neither of these calls may extend the lock.
            await self.c.sleep(_SHORT_MS / 2)
            await clerk.fenced_write()
            again = await clerk.lock(_SHORT_MS, self._name)
            self._own = again if again.token else self._own
            await self.happen(_EXPIRY)
        if successor != _NOBODY:
            self._holder = await self._take(self._clerks[successor])
        if successor != _ITSELF and rng.random() < 0.3:
            self._second = await _taken(self.app,
                                        clerk.lock(name=f"{self._stem}b"))
        if self._second or successor == _ITSELF:
            await clerk.present(self._own)

    async def _check_holders(self) -> None:
        for grant in self._holder, self._second:
            if grant:
                await _refused(self.app, self._clerks[_REMOTE], grant)

    async def take(self, holder: str, ttl_ms: int,
                   steps: Sequence[Step]) -> None:
        if holder != _NOBODY:
            self._holder = await self._take(self._clerks[holder])
        call = await self.run(lambda: self.clerk.lock(ttl_ms, self._name),
                              steps)
        await self.deliver_late_attempts()
        may_have_expired = call.ended_ms + _MARGIN_MS > call.began_ms + ttl_ms
        if self.must_succeed and not self._holder and not may_have_expired:
            self.c.check(
                call.token, node=call.node, subject=call.subject,
                expected="await_lock_try returns a token, because the lock "
                "was free, and the store is available", observed=str(call))
        if call.token and ttl_ms > _SHORT_MS:
            self._holder = call
            await self.app.done(self.clerk.fenced_write)
        elif not self._holder and ttl_ms <= _SHORT_MS:
            await self.c.sleep(ttl_ms + _MARGIN_MS)
            await self._take(self._rival(), f"the {ttl_ms} ms of "
                             f"`{call.text}` have passed")
        elif call.token:  # The rule one_holder objects if this takes effect.
            await self.clerk.fenced_write()
        await self._check_holders()

    async def take_after_crash(self) -> None:
        """A clerk's first call finds the lock that its predecessor took with
        the same first call."""
        await self.crash()
        self._holder = await self._take(self.clerk)
        await self.crash()
        await self.take(_NOBODY, LONG_MS,
                        draw_steps(self.c.rng, EXECUTED, EVICTION))

    async def use(self, age: str, successor: str, name: str, changes_key: bool,
                  steps: Sequence[Step]) -> None:
        key, is_stale = self._key, age in (_EXPIRED, _RELEASED)
        await self._prepare(age, successor)
        await key.draw_command(name, changes_key)
        if is_stale:
            await key.fence()
        call = await self.run(lambda: self.clerk.run("FENCED", *key.words),
                              steps)
        await key.check(call)
        if await self.deliver_late_attempts():
            await key.check(call)
        self.c.check(
            not (is_stale and call.outcome == DONE), violates="one_holder",
            expected="a token that has lost its lock runs no command",
            observed=str(call), node=call.node, subject=call.subject)
        if age == _HELD and self.must_succeed:
            self.app.expect(call, DONE, when="if its token holds the lock, "
                            "and the store is available")
        elif age == _HELD and call.outcome:
            self.app.expect(call, DONE, NOT_DONE, UNKNOWN,
                            when="while its token holds the lock")
            if name in WRITES and not self.has_lost:
                self.app.expect(call, DONE, NOT_DONE,
                                when="if no attempt was lost")
        elif self.must_succeed and not self.has_lost:
            outcomes = [FENCED] if is_stale else [FENCED, DONE]
            self.app.expect(call, *outcomes, when="if the lock has ended, and "
                            "no attempt was lost")
        if age == _HELD and call.outcome != DONE:
            self._holder = self._own
        await self._check_holders()

    async def release(self, age: str, successor: str,
                      steps: Sequence[Step]) -> None:
        await self._prepare(age, successor)
        call = await self.run(self.clerk.unlock, steps)
        if self.must_succeed and not self._holder:
            taker = self.c.rng.choice((self.clerk, self._rival()))
            self._holder = await self._take(taker,
                                            "its holder has released it")
        elif not call.outcome and age == _EXPIRING:
            await self._take(self._rival(), "its holder's time has passed")
        await self.deliver_late_attempts()
        await self._check_holders()


_Case = Callable[[_LockCall], Awaitable[None]]


def _draw_takes(rng: random.Random) -> Iterator[_Case]:

    def case(holder: str, ttl_ms: int, steps: list[Step]) -> _Case:
        return partial(_LockCall.take, holder=holder, ttl_ms=ttl_ms,
                       steps=steps)

    for holder in _NOBODY, _ITSELF, _NEIGHBOR, _REMOTE:
        for events in (), (EVICTION,):
            yield case(holder, rng.choice(_LONG_TTLS_MS),
                       draw_steps(rng, EXECUTED, *events))
    for fate in SERVE, LATE, rng.choice((BUSY, NOT_LEADER, DROPPED)):
        yield case(_NOBODY, LONG_MS, draw_steps(rng, fate, _RIVAL))
    for fate in SERVE, EXECUTED:
        for ending in [CRASH], [_EXPIRY, _RIVAL], [_EXPIRY, _RIVAL, EVICTION]:
            yield case(_NOBODY, _SHORT_MS, draw_steps(rng, fate, *ending))
    for early in [EVICTION], [_RIVAL]:
        yield case(_NOBODY, LONG_MS, [Step(early, SERVE)])
    yield _LockCall.take_after_crash
    yield case(_NOBODY, 1, draw_steps(rng, rng.choice(FATES)))
    yield case(_NOBODY, _SHORT_MS, [Step([], BUSY), Step([], SERVE),
                                    Step([SILENT], SERVE)])


def _draw_uses(rng: random.Random) -> Iterator[_Case]:

    def case(age: str, name: str, steps: list[Step], successor: str = _NOBODY,
             changes_key: bool = True) -> _Case:
        return partial(_LockCall.use, age=age, successor=successor, name=name,
                       changes_key=changes_key, steps=steps)

    for name in WRITES:
        yield case(_HELD, name, draw_steps(rng, EXECUTED, EVICTION))
        events = rng.sample((_RIVAL, EVICTION), rng.randint(0, 1))
        yield case(_EXPIRING, name,
                   draw_steps(rng, EXECUTED, _EXPIRY, *events))
    for name in *READS, "CAS", "INCRBY":
        yield case(_HELD, name, draw_steps(rng, rng.choice(FATES)),
                   changes_key=False)
    for fate in BUSY, LATE, DROPPED:
        yield case(_EXPIRING, rng.choice(WRITES),
                   draw_steps(rng, fate, _EXPIRY))
    for name in "GET", rng.choice(WRITES):
        yield case(_EXPIRING, name, [Step([_EXPIRY, _RIVAL], SERVE)])
    yield case(_EXPIRING, rng.choice(WRITES),
               [Step([EVICTION], SERVE), Step([_EXPIRY], SERVE)])
    yield case(_HELD, rng.choice(WRITES),
               draw_steps(rng, LATE, rng.choice(OUTAGES)))
    yield case(_HELD, rng.choice(WRITES), [Step([BUSY], SERVE)])
    for age in _EXPIRED, _RELEASED:
        for successor in _NOBODY, _ITSELF, rng.choice((_NEIGHBOR, _REMOTE)):
            yield case(age, rng.choice(READS + WRITES),
                       draw_steps(rng, rng.choice(FATES)), successor)


def _draw_releases(rng: random.Random) -> Iterator[_Case]:

    def case(age: str, steps: list[Step], successor: str = _NOBODY) -> _Case:
        return partial(_LockCall.release, age=age, successor=successor,
                       steps=steps)

    for fate in BUSY, LATE, DROPPED:
        yield case(_HELD, draw_steps(rng, fate))
    for events in [_RIVAL], [_RIVAL, EVICTION]:
        yield case(_HELD, draw_steps(rng, EXECUTED, *events))
        yield case(_EXPIRING, draw_steps(rng, DROPPED, _EXPIRY, *events))
    for event in EVICTION, SILENT:
        yield case(_HELD, [Step([event], SERVE)])
    yield case(_EXPIRING, [Step([_EXPIRY, _RIVAL], SERVE)])
    yield case(_EXPIRING, [Step([EVICTION], SERVE),
                           Step([_EXPIRY, _RIVAL], SERVE)])
    yield case(_EXPIRING, draw_steps(rng, SERVE, CRASH))
    for age in _EXPIRED, _RELEASED:
        for successor in _ITSELF, rng.choice((_NEIGHBOR, _REMOTE)):
            yield case(age, draw_steps(rng, rng.choice(FATES)), successor)


@test("A lock is safe, whatever becomes of its calls' attempts", points=2,
      **generator_options("B"))
async def random_locks(c: Cluster) -> str:
    """A clerk takes, uses and releases locks, also with its older tokens. Its
    attempts are refused, lost, or executed late. Between them, the lock
    expires or gets a new holder, sessions are evicted, or the clerk
    crashes."""
    async with clerks(c) as app:
        await c.sleep(600)  # The rule one_holder excuses a new leader.
        clerk = app.clerk()
        neighbor, remote = app.clerk(clerk.node), app.clerk(app.leader)
        cases = [*_draw_takes(c.rng), *_draw_uses(c.rng),
                 *_draw_releases(c.rng)]
        c.rng.shuffle(cases)
        for case in cases:
            await case(_LockCall(clerk, neighbor, remote))
    return f"{len(cases)} calls"
