"""Each kind of write races with the Freeze of its shard.

A client repeats a redirected write, and trusts an acknowledged one. So the
shard's next group must show the write exactly if it was acknowledged.
"""

from __future__ import annotations

from typing import Any, NamedTuple, Sequence

from conclave import Cluster, describe, encode_command, harm, subject_of

from .words import HOUR_MS, ask, ask_together, install, key_in, says, word_of

_SHARD_THAT_STAYS = 5
_HINT = ("If any command of a batch writes, check ownership when the entry is "
         "applied, and neither earlier nor later.")


class _State(NamedTuple):
    value: bytes | None
    has_ttl: bool = False

    def __str__(self) -> str:
        if self.value is None:
            return "does not exist"
        ttl = "a TTL" if self.has_ttl else "no TTL"
        return f"has the value {self.value!r} and {ttl}"


class _Write(NamedTuple):
    key: str
    words: tuple[Any, ...]
    before: _State
    after: _State


_MISSING, _OLD, _NEW = _State(None), _State(b"5"), _State(b"6")
_EXPIRING = _State(b"5", has_ttl=True)
# A command, and its key before and after it. Together, the two tables have
# every op of kv.h that changes a key, alone or in a guarded block.
_Table = Sequence[tuple[str, _State, _State]]
_VALUE_WRITES: _Table = (
    ("SET {key} 6", _OLD, _NEW),
    ("SET {key} 6 GET", _OLD, _NEW),
    ("SETNX {key} 6", _MISSING, _NEW),
    ("CAS {key} 0 6", _MISSING, _NEW),
    ("APPEND {key} 6", _OLD, _State(b"56")),
    ("INCR {key}", _OLD, _NEW),
    ("DEL {key}", _OLD, _MISSING),
    ("DEL {elsewhere} {key}", _OLD, _MISSING),
    ("GETDEL {key}", _OLD, _MISSING),
    ("MSET {key} 6 {key}+ 6", _OLD, _NEW),
    ("MSETNX {key} 6 {key}+ 6", _MISSING, _NEW))
_TTL_WRITES: _Table = (
    (f"PEXPIRE {{key}} {HOUR_MS}", _OLD, _EXPIRING),
    (f"SET {{key}} 5 PX {HOUR_MS}", _OLD, _EXPIRING),
    ("PERSIST {key}", _EXPIRING, _OLD))


def _writes(shard: int, table: _Table) -> list[_Write]:
    """Gives each write of a table a key of its own."""
    writes = []
    for number, (template, before, after) in enumerate(table):
        key = f"{{{key_in(shard)}}}{number}"
        text = template.format(
            key=key, elsewhere=key_in(_SHARD_THAT_STAYS, "other"))
        writes.append(_Write(key, tuple(text.split()), before, after))
    return writes


async def _race(c: Cluster, shard: int, commands: Sequence[Sequence[Any]],
                side: str) -> list[Any]:
    """Moves a shard from group 1 to group 2. Returns the commands' replies.
    A slow sync keeps them and the Freeze in the log together, unapplied."""
    slow_write = ("SET", key_in(_SHARD_THAT_STAYS), 2)
    freeze = ("SHARD", "FREEZE", shard, 2)
    writers = [(await c.client(1), words) for words in commands]
    first, controller = await c.client(1), await c.client(1)
    waves: list[list[Any]] = [[(first, slow_write)], writers]
    waves.insert(2 if side == "before" else 1, [(controller, freeze)])
    await c.disk.set(1, sync_us=50_000)
    for wave in waves:
        for client, words in wave:
            await client.send(encode_command(*words))
        await c.sleep(10)
    await c.disk.set(1, sync_us=0)
    c.note(f"{len(commands)} clients write just {side} the Freeze of "
           f"shard {shard}")
    await first.reply()
    replies = [await client.reply() for client, _ in writers]
    contents = await controller.reply()
    for client in first, controller, *(client for client, _ in writers):
        client.close()
    await install(c, 2, shard, 2, contents)
    return replies


async def _check_write(c: Cluster, write: _Write, reply: Any,
                       side: str) -> None:
    with c.story.quiet():
        value, left_ms = await ask_together(
            c, 2, [("GET", write.key), ("PTTL", write.key)])
    c.check(harm.is_value(value) and harm.is_value(left_ms), node=2,
            expected=f"group 2 serves {write.key} after the Install",
            observed=f"GET and PTTL returned {value!r} and {left_ms!r}")
    found = _State(value, left_ms > 0)
    wanted = write.before if word_of(reply) else write.after
    c.check(found == wanted, node=2, subject=subject_of(("GET", write.key)),
            expected=f"{describe(write.words)}, sent just {side} the Freeze, "
            f"returned {reply!r}, so in group 2 the key {wanted}",
            observed=f"the key {found}", hint=_HINT, violates="one-store")


async def _check_writes_at_freeze(c: Cluster, table: _Table) -> None:
    for shard, side in (6, "before"), (7, "after"):
        writes = _writes(shard, table)
        with c.story.quiet():
            await ask_together(c, 1, [
                ("SET", write.key, write.before.value,
                 *(("PX", HOUR_MS) if write.before.has_ttl else ()))
                for write in writes if write.before.value])
        commands = [write.words for write in writes]
        replies = await _race(c, shard, commands, side)
        for write, reply in zip(writes, replies):
            await _check_write(c, write, reply, side)


async def _check_sessions_at_freeze(c: Cluster) -> None:
    """A session's write and the opening of a session are writes too."""
    for shard, side in (6, "before"), (7, "after"):
        key = key_in(shard)
        request = ("REQ", await ask(c, 1, "SESSION", key), 1, "INCR", key)
        reply, opened = await _race(
            c, shard, [request, ("SESSION", key)], side)
        c.note(f"{describe(request)} returns {reply!r}, and SESSION returns "
               f"{opened!r}")
        with c.hint(_HINT):
            await says(c, 2, None if word_of(reply) else b"1", "GET", key)
            await says(c, 2, 1, *request)
            if not word_of(opened):
                await says(c, 2, 2, "REQ", opened, 1, "INCR", key)
