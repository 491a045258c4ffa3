"""Shards, part B: repeated steps change nothing, and sessions can end."""

from __future__ import annotations

from typing import Sequence

from conclave import Cluster, describe, test
from conclave_lab_5_kv.store_model import SESSIONS_MAX

from .shard_model import Command, Keys, Sessions, check_same
from .words import (ALONE, HOUR_MS, ONES, STEPS, ask, ask_together, carry,
                    _check_snapshot_has_sessions, delete, install, refuses)

SHARD = 6
HINT = ("A repeated step has the number that the shard already has. Decide "
        "from the numbers alone, and not from what the shard holds.")


class Repeated(Sessions):
    """A shard that moves on, and whose last move is repeated."""

    def __init__(self, c: Cluster) -> None:
        super().__init__(c, SHARD, STEPS)
        self.store.stood_ms = 60_000    # it may be frozen all the while
        self.old, self.at, self.number, self.contents = 1, 1, 1, b""
        self.has_repeated = False

    def hint_at(self, node: int) -> str | None:
        return HINT if self.has_repeated else super().hint_at(node)

    def why(self, key: str) -> tuple[str, str | None]:
        return ("the repeated steps change nothing", HINT) \
            if self.has_repeated else super().why(key)

    async def moves_on(self) -> None:
        self.old, self.at = self.at, self.at % 3 + 1
        self.number += 1
        self.has_repeated = False
        self.contents = await carry(self.c, SHARD, self.old, self.at,
                                    self.number)

    async def executes(self, commands: Sequence[Command]) -> None:
        for words in commands:
            self.store.now_ms = self.c.now_ms()
            if words[0] == "REQ":
                self.asked[words[1], words[2]] = words[3:]
            self.judge(words, await ask(self.c, self.at, *words))

    async def repeats_the_move(self) -> None:
        c = self.c
        await Keys.look(self, self.at)  # They are right before the repetition.
        self.has_repeated = True
        check_same(c, STEPS, "the repeated Freeze", "GONE", await ask(
            c, self.old, "SHARD", "FREEZE", SHARD, self.number),
            "this same move has already deleted the shard")
        await install(c, self.at, SHARD, self.number, self.contents)
        await delete(c, self.old, SHARD, self.number)
        await self.look(self.at)
        ended = [("REQ", one, 99, "SET", self.names[0], b"never")
                 for one in (*self.given, 2 ** 40)
                 if one not in self.store.sessions][-3:]
        for words, reply in zip(ended, await ask_together(c, self.at, ended)):
            check_same(c, "labs/10-sharding/README.md, Task 4",
                       describe(words), "NOSESSION", reply,
                       f"a shard remembers only its {SESSIONS_MAX} most "
                       "recently used sessions",
                       "Handle every result of shard_session_look.")

    async def repeats_after_leaving(self) -> None:
        """A group gets its Install again, after the shard has moved on and the
        group has restarted from a snapshot."""
        c, number, contents = self.c, self.number, self.contents
        await self.moves_on()
        await ask(c, self.old, "SNAPSHOT")
        await c.restart(self.old)
        await install(c, self.old, SHARD, number, contents)
        await refuses(c, self.old, "GET", self.names[0], rule=STEPS,
                      hint="Check that a snapshot contains the number of "
                      "every shard, including absent shards.")

    def writes(self) -> list[list[Command]]:
        """Each kind of write, alone. Some leave the shard empty, and some
        change only a TTL or a session."""
        one, other, _ = self.names
        session = self.given[-1]
        number = self.store.sessions[session][0] + 1
        return [[], [("SET", one, b"1")], [("APPEND", one, b"2")],
                [("INCRBY", other, 3)], [("PEXPIRE", one, 2 * HOUR_MS)],
                [("DEL", one)], [("DEL", *self.names)],
                [("SESSION", one)], [("SESSION", one)] * SESSIONS_MAX,
                [("REQ", session, number, "INCRBY", other, 1)],
                [("REQ", session, number, "DEL", self.names[2])]]


@test("A repeated move changes nothing after any kind of write", part="B",
      points=1, groups=ONES, config={**ALONE, "sessions_max": SESSIONS_MAX},
      worlds=("sim",), needs="moves", rule=STEPS)
async def repeated_moves(c: Cluster) -> None:
    """A shard moves, one kind of write follows, and all steps of the move
    arrive again. Keys and sessions must be unchanged. Sessions that have ended
    or never existed must be rejected. Sometimes the new group restarts from a
    snapshot first. Finally, an Install arrives after the shard has moved on,
    and its former group has restarted."""
    await _check_snapshot_has_sessions(c)
    shard = Repeated(c)
    await shard.executes([("SESSION", shard.names[0])])
    kinds = list(range(len(shard.writes())))
    c.rng.shuffle(kinds)
    for kind in kinds:
        await shard.executes([("SET", key, b"5") for key in shard.names[:2]])
        await shard.moves_on()
        await shard.executes(shard.writes()[kind])
        if c.rng.random() < 0.3:
            await ask(c, shard.at, "SNAPSHOT")
            await c.restart(shard.at)
            await delete(c, shard.at, 0, 0)     # it has applied its log
        await shard.repeats_the_move()
    await shard.repeats_after_leaving()
