"""Shards, part C: a controller's token fires during each of its waits."""

from __future__ import annotations

from typing import Iterator

from conclave import Cluster, test
from conclave.language._durations import check_prompt

from .controller import FIVE, all_is_done
from .words import (ALONE, MOVES, all_have_left, ask, key_in, map_of, move,
                    refuses, says, word_of)

DELAY_MS = 10   # of each link


def deadlines() -> Iterator[int]:
    """One during each message of a prompt design, and then longer ones."""
    within_ms = DELAY_MS // 2
    while within_ms < 20_000:
        yield within_ms
        within_ms += DELAY_MS if within_ms < 40 * DELAY_MS else within_ms // 4


@test("A cancelled move is reported, and another controller finishes it",
      part="C", points=1, groups=FIVE, config=ALONE, worlds=("sim",),
      needs="one_controller", behind="dies_anywhere", rule=MOVES)
async def cancelled_anywhere(c: Cluster) -> str:
    """A controller's token fires during its first message, then during its
    second, and so on until it completes. The controller may return OK only if
    its shards have moved. Each time, the move is requested again, and then
    once more, which must not write another map."""
    keys = {shard: key_in(shard) for shard in (3, 9)}
    for key in keys.values():
        await says(c, 1, b"OK", "SET", key, key)
    await move(c, 4, 3, *keys)
    await c.link("*", "*", delay_ms=DELAY_MS)
    for count, within_ms in enumerate(deadlines()):
        group = 2 + count % 2
        fired_ms = c.now_ms() + within_ms
        reply = await ask(c, 4, "SHARD", "MOVE", group, *keys,
                          "WITHIN", within_ms)
        check_prompt(c, fired_ms, "await_shards_move")
        told = await map_of(c, 5)
        is_done = all(told[1 + 2 * one:3 + 2 * one] == [group, group]
                      for one in keys)
        has_arrived = is_done or [await ask(c, group, "GET", key) for key
                                  in keys.values()] == [
                                      key.encode() for key in keys.values()]
        c.check(word_of(reply) == "LOST" or reply == b"OK" and has_arrived,
                expected="await_shards_move returns CANCELLED, because its "
                "token fired before the shards had moved", node=4,
                observed=f"SHARD MOVE returned {reply!r}",
                hint="Check the result of every await_ call.")
        await move(c, c.rng.choice((4, 5)), group, *keys)
        await all_is_done(c)
        all_have_left(c)
        for key in keys.values():
            await says(c, group, key.encode(), "GET", key, rule=MOVES)
            await refuses(c, 5 - group, "GET", key, rule=MOVES)
        if reply == b"OK":
            break
    c.check(reply == b"OK", observed=f"it returned {reply!r}",
            expected=f"a move completes within {within_ms} ms")
    number = (await map_of(c, 5))[0]
    await move(c, 4, group, *keys)
    c.check((await map_of(c, 5))[0] == number,
            rule="labs/10-sharding/README.md, Task 8",
            expected="a move of shards that are already in the group writes "
            "no new map", observed="the map's number changed")
    return f"{count} cancellations"
