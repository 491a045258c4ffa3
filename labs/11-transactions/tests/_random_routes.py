"""Generates moves, outages and concurrent calls for the step on routing."""

from __future__ import annotations

import asyncio
import math
from dataclasses import dataclass
from typing import Any

from conclave import TOLERANCE_MS, Cluster
from conclave_lab_10_sharding.words import freeze, install, move, word_of

from ._routes import (_EVENTUAL_S, _NEVER_MS, _PROMPT_S, _abandon_move,
                      _check_rate, _completes, _learn_map, _outcome,
                      _requests, _start, _stays_quiet)

_MAP_GROUP, _OWN_GROUP = 1, 4
_HOMES = (1, 2, 3, 4, 6, 15)
_OTHER_HOMES = (2, 3, 6, 15)
_TOKENS_MS = (1, 40, 300, 700, 2000, 2500)
# The step before which a move stops; with "none", the map is finished.
_STOPS = ("none", "Freeze", "Install", "Install", "Delete")
# The arguments of RandomRoutes that every seed tries.
ROUNDS = (("any", ""), ("map", ""), ("from", ""), ("to", ""),
          ("none", "Install"), ("server", "Freeze"), ("server", "Delete"),
          ("server", ""))


async def chase_shard(c: Cluster) -> None:
    """Node 4 restarts, and so forgets the map. Each of its calls then follows
    a move at once, or follows calls that were cancelled in flight."""
    shard = c.rng.randrange(16)
    await c.restart(4)
    await c.sleep(3000)
    for group in 2 * c.rng.sample(_HOMES, 3):
        await move(c, 5, group, shard)
        await _completes(c, _start(c, shard), group, _PROMPT_S,
                         "the shard has moved there", shard)
    for group in c.rng.sample(_OTHER_HOMES, 3):
        await move(c, 5, group, shard)
        for slow in _MAP_GROUP, group:
            await c.link(slow, _OWN_GROUP, delay_ms=400)
            cancelled = [_start(c, shard, c.rng.choice((1, 20, 300)))
                         for _ in range(c.rng.choice((1, 20)))]
            await asyncio.wait(cancelled, timeout=1)
            await c.heal()
            await c.sleep(450)
            await _completes(c, _start(c, shard), group, _PROMPT_S,
                             "only earlier calls were cancelled", shard)


@dataclass
class _Call:
    shard: int
    began_ms: float
    fires_ms: float
    task: asyncio.Future[Any]
    ended_ms: float = math.inf


class RandomRoutes:
    """One round, with two shards. A move of the first may stop halfway."""

    def __init__(self, c: Cluster, silence: str, stop: str):
        """`silence` says which group is sure to be silent. With "from" or
        "to", node 4's map shows a move that ended long ago, and that group of
        the move is switched off. With "map", the calls wait for the map. With
        "server", the group that serves the shard has a long outage. An empty
        `stop` is drawn."""
        self._stop = stop or c.rng.choice(_STOPS)
        self._silence = silence
        self._has_old_move = silence in ("from", "to")
        self._homes = list(_HOMES)  # where a shard may move
        if silence in ("server", "none"):
            self._homes = list(_OTHER_HOMES)
        self._off: set[int] = set()
        self._c, self._rng = c, c.rng
        self._shards = c.rng.sample((0, 15, c.rng.randint(1, 14)), 2)
        # By shard: the groups that it has been in, or is on its way to; and
        # the group that serves it, or will once it is installed.
        self._visited: dict[int, list[int]] = {}
        self._home: dict[int, int] = {}
        self._known: set[int] = set()  # node 4's map is finished, and has them
        self._is_frozen = False
        self._calls: list[_Call] = []

    async def run(self) -> None:
        c, rng, moving = self._c, self._rng, self._shards[0]
        await self._place_shards()
        final = dict(self._home)
        if self._is_frozen and rng.random() < 0.5:  # It moves on, or back.
            final[moving] = rng.choice((self._visited[moving][-2],
                                        rng.choice(self._homes)))
        elif self._silence == "server" and rng.random() < 0.25:
            final[moving] = rng.choice(self._homes)
        needed = {_MAP_GROUP, *final.values()}
        silent = await self._silence_groups()
        if self._silence == "map":  # The first to ask for the map gives up.
            self._call(moving, 700)
            await c.sleep(100)
        if self._silence != "any":  # A later call may see a newer map.
            self._call(moving, _NEVER_MS)
        for _ in range(rng.randint(3, 7)):
            self._call(rng.choice((moving, *self._shards)),
                       rng.choice((_NEVER_MS, rng.choice(_TOKENS_MS))))
            await c.sleep(rng.choice((0, 3, 30, 150)))
        await c.sleep(self._draw_outage_ms(silent))
        repair_ms = c.now_ms()
        if self._is_frozen or final != self._home:
            await move(c, 5, final[moving], moving)
        for group in sorted(silent & needed):
            await c.link(_OWN_GROUP, group, cut=0)
            await c.link(group, _OWN_GROUP, cut=0)
        repaired_ms = c.now_ms()
        for call in sorted(self._calls, key=lambda call: call.fires_ms):
            await self._check_call(call, silent, repair_ms, repaired_ms)
        for shard in self._shards:
            _check_rate(c, self._calls[0].began_ms, shard,
                        sum(call.shard == shard for call in self._calls))
        await c.heal()
        await _stays_quiet(c, *self._shards)
        await self._check_recovery(final[moving])

    async def _silence_groups(self) -> set[int]:
        c, rng = self._c, self._rng
        silent = set(self._off)
        if self._silence == "map":
            silent.add(_MAP_GROUP)
        elif self._silence == "server":
            silent.add(self._home[self._shards[0]])
            if rng.random() < 0.3:
                silent.update(self._visited[self._shards[0]])
        elif self._silence == "any" or (silent and rng.random() < 0.5):
            silent.update(group for group in self._homes
                          if group != _OWN_GROUP and rng.random() < 0.6)
        if silent and not self._known and rng.random() < 0.4:
            for group in _MAP_GROUP, *_OTHER_HOMES:
                await c.link(group, _OWN_GROUP,
                             delay_ms=rng.choice((0, 300, 900)))
        for group in sorted(silent):
            await c.cut_one_way(*rng.sample((_OWN_GROUP, group), 2))
        return silent

    def _draw_outage_ms(self, silent: set[int]) -> int:
        """Calls that no group holds up send much, so their wait is short."""
        if self._silence == "server":
            return self._rng.choice((13_000, 18_000, 35_000))
        if _MAP_GROUP in silent:
            return self._rng.choice((900, 3000, 18_000, 66_000))
        return self._rng.choice((50, 300))

    async def _check_recovery(self, group: int) -> None:
        """Earlier failures must not slow down a call with a correct map."""
        c, shard = self._c, self._shards[0]
        await move(c, 5, group, shard)
        await _learn_map(c)
        since_ms = c.now_ms()
        await _completes(c, _start(c, shard), group, _PROMPT_S,
                         "the known map is correct", shard)
        groups = [frame.to for frame in _requests(c, since_ms, shard)]
        c.check(groups in ([], [group]),  # Its own group needs no frame.
                f"with a correct map, a request goes once to group {group}",
                f"it was sent to the groups {groups}", node=4)

    async def _learn_old_move(self) -> None:
        c, shard = self._c, self._shards[0]
        old, new = self._rng.sample(_OTHER_HOMES, 2)
        await move(c, 5, old, shard)
        await _abandon_move(c, old, new, shard)
        await _learn_map(c)
        self._homes = [home for home in _HOMES if home not in (old, new)]
        self._off = {old if self._silence == "from" else new}
        if self._rng.random() < 0.25:
            self._off = {old, new}

    async def _move(self, shard: int) -> None:
        group = self._rng.choice(self._homes)
        await move(self._c, 5, group, shard)
        self._visited.setdefault(shard, []).append(group)
        self._home[shard] = group
        self._known.discard(shard)

    async def _place_shards(self) -> None:
        c, rng = self._c, self._rng
        if self._has_old_move:
            await self._learn_old_move()
        for shard in self._shards:
            await self._move(shard)
        if not self._has_old_move:
            await _learn_map(c)
            self._known.update(self._shards)
        if self._silence == "map":
            self._homes.remove(self._home[self._shards[0]])
            await self._move(self._shards[0])
        for shard in rng.choices(self._shards, k=rng.randint(0, 3)):
            await self._move(shard)
        shard = self._shards[0]
        old = self._home[shard]
        stop = self._stop
        if stop == "none" or old == _MAP_GROUP:  # Node 5 must reach the map.
            return
        new = rng.choice([group for group in self._homes if group != old])
        number = await _abandon_move(c, old, new, shard)
        self._visited[shard].append(new)
        self._known.clear()
        if self._silence in ("any", "none", "server") and rng.random() < 0.5:
            await _learn_map(c)
        if stop != "Freeze":
            contents = await freeze(c, old, shard, number)
            self._home[shard] = new
            self._is_frozen = stop == "Install"
            if stop == "Delete":
                await install(c, new, shard, number, contents)

    def _call(self, shard: int, within_ms: int) -> None:
        c = self._c
        call = _Call(shard, c.now_ms(), c.now_ms() + within_ms,
                     _start(c, shard, within_ms))

        def note_end(_: object) -> None:
            call.ended_ms = c.now_ms()

        call.task.add_done_callback(note_end)
        self._calls.append(call)

    async def _check_call(self, call: _Call, silent: set[int],
                          repair_ms: float, repaired_ms: float) -> None:
        c = self._c
        was_frozen = self._is_frozen and call.shard == self._shards[0]
        was_silent = self._home[call.shard] in silent
        if not silent or (call.shard in self._known and not was_silent):
            since_ms = repaired_ms if was_frozen else call.began_ms
            due_ms = since_ms + 1000 * _PROMPT_S
            promise = f"within {_PROMPT_S} s if the groups answer at once"
        else:
            due_ms = repaired_ms + 1000 * _EVENTUAL_S
            promise = "within a minute once it reaches its group and the map"
        if call.fires_ms + TOLERANCE_MS < due_ms:
            due_ms = call.fires_ms + TOLERANCE_MS
            promise = "when its token fires"
        await asyncio.wait({call.task},
                           timeout=max(0, due_ms + 1 - c.now_ms()) / 1000)

        def require(holds: bool, expected: str) -> None:
            took_ms = min(call.ended_ms, c.now_ms()) - call.began_ms
            state = (_outcome(call.task.result()) if call.task.done()
                     else "it is still waiting")
            c.check(holds, f"await_txn_route returns {expected}",
                    f"a call for shard {call.shard} began at "
                    f"{call.began_ms / 1000:.3f} s; after {took_ms:.0f} ms, "
                    f"{state}", node=4, subject=("shard", call.shard))

        require(call.ended_ms <= due_ms, promise)
        if call.task.result() == b"OK":
            require(call.ended_ms >= repair_ms
                    or not (was_frozen or was_silent),
                    "OK only with the answer of a group that serves the shard")
        else:
            require(word_of(call.task.result()) == "LOST"
                    and call.ended_ms >= call.fires_ms - 1,
                    "its answer, unless its own token has fired")
