"""Lab 5: step checks for reads that bypass the log."""

from __future__ import annotations

import asyncio
import itertools

from conclave import (Cluster, describe_reply, encode_command, follow, leads,
                      shows_harm)

from ._harm import unsafe_if_wrong
from ._steps import _LOCK_MS, _no_asks, _step
from .reads import any_reads
from .stalls import EXPIRED, RESTARTED, STALLED, stalled
from .words import ALONE, BRISK, SLOW, leader, others, says


@_step("7", "C", "A read waits for the state machine and for its tick",
       nodes=3, peers=[2, 3], config=STALLED,
       hint="Wait in a loop until raft.last_applied reaches the read index. "
            "Read only if every step returned PROPOSED_OK.")
async def read_index_applied(c: Cluster) -> None:
    """Reads wait for a tick to commit. Then the node restarts, and a read
    arrives when the log is committed but not yet applied."""
    stalls = await stalled(c, any_reads)
    await stalls.run(EXPIRED)
    for value in range(30):
        await says(c, 1, b"OK", "SET", "x", value)
    stalls.prepare = _no_asks
    await stalls.begin(RESTARTED)
    await stalls.commit()
    write = asyncio.ensure_future(_write_soon(c))
    await says(c, 1, b"29", "GET", "x", rule=c.spec.rule)
    await write


@_step("7", "C", "Reads are correct while keys keep expiring", nodes=3,
       config=dict(BRISK, heartbeat_ms=150, rpc_timeout_ms=140,
                   election_min_ms=600, election_max_ms=900))
async def reads_while_keys_expire(c: Cluster) -> None:
    """Links take 20 ms, and a key expires every 20 ms for three seconds. One
    client reads, while others keep renewing a lock. A slow read only gets a
    note."""
    node = await leader(c)
    reader, writer = await c.client(node), await c.client(node)
    await c.link("*", "*", delay_ms=20)
    for one in c.ids:  # so that several entries commit together
        await c.disk.set(one, sync_us=20_000)
    lives_ms = range(200, 3200, 20)
    await writer.send(b"".join(
        encode_command("SET", f"key {one}", 1, "PX", one) for one in lives_ms))
    for _ in lives_ms:
        await writer.reply()
    set_ms, slowest_ms = c.now_ms(), 0.0
    await c.sleep(lives_ms[0] + 20)

    async def renew() -> None:
        holders = [await c.client(node) for _ in range(5)]
        for holder in itertools.cycle(holders):
            await holder.send(encode_command("SET", "lock", 1, "PX", _LOCK_MS))
            await c.sleep(17)

    renewing = asyncio.ensure_future(renew())
    try:
        while (began_ms := c.now_ms()) < set_ms + 1500:
            gone = max(one for one in lives_ms if set_ms + one < began_ms - 2)
            await reader.send(encode_command("GET", f"key {gone}")
                              + encode_command("PTTL", "lock"))
            value, left_ms = await reader.reply(), await reader.reply()
            slowest_ms = max(slowest_ms, c.now_ms() - began_ms)
            c.check(value is None, observed=describe_reply(value), node=node,
                    expected=f"'key {gone}' is gone, because it expired "
                             "before the read began",
                    violates=unsafe_if_wrong(c, None, value))
            _check_lock(c, node, left_ms)
    finally:
        renewing.cancel()
    if slowest_ms > 1000:
        c.proxy.advice.append(  # type: ignore[attr-defined]
            f"a read took {slowest_ms / 1000:.1f} s while keys kept expiring. "
            "This costs no points, but one KV_TICK per read is enough: the "
            "read may show keys that expire while it waits")


@_step("7", "C", "A key is gone in the millisecond of its expiry")
async def gone_at_expiry(c: Cluster) -> None:
    """A client polls a key's TTL, several times per millisecond. A key may
    expire during one read, but has then expired before the next begins."""
    await leader(c)
    await says(c, 1, b"OK", "SET", "a", 1, "PX", 10)
    for _ in range(500):
        left_ms = await c.cmd(1, "PTTL", "a")
        if left_ms in (0, -2):
            with c.hint("A key is gone once kv_now_ms() reaches its expiry."):
                await says(c, 1, None, "GET", "a", rule=c.spec.rule)
            return


@_step("7", "C", "A read's moment is not before the state's time", nodes=3,
       peers=[2, 3], config=SLOW)
async def moment_after_tick(c: Cluster) -> None:
    """A read's tick commits together with a later write, which sets a lock."""
    seats = await follow(c, 2, 3)
    await leads(c, *seats, limit_s=10)
    await leader(c)
    await says(c, 1, b"OK", "SET", "brief", 1, "PX", 50)
    await c.sleep(100)
    for seat in seats:
        seat.stop_at(len(seat.log))
    reader = await c.client(1)
    await reader.send(encode_command("GET", "brief")
                      + encode_command("PTTL", "lock"))
    c.note("the followers store nothing; GET brief and PTTL lock arrive")
    await c.sleep(200)
    write = asyncio.ensure_future(c.cmd(1, "SET", "lock", 1, "PX", _LOCK_MS))
    await c.sleep(200)
    for seat in seats:
        seat.most = None
    await write
    await reader.reply()
    _check_lock(c, 1, await reader.reply())


@_step("7", "C", "A refused read appends no replies", nodes=3, config=BRISK)
async def refused_without_replies(c: Cluster) -> None:
    """A follower refuses a read. INFO counts the discarded replies."""
    follower = others(c, await leader(c))[0]
    await c.cmd(follower, "GET", "x")
    c.check(b"stray_replies:0" in await c.cmd(follower, "INFO", "Memory"),
            expected="await_kv appends replies only if it returns PROPOSED_OK",
            observed="it refused GET x, but appended a reply", node=follower,
            hint="Call state_read only after every wait has succeeded.")


def _check_lock(c: Cluster, node: int, left_ms: object) -> None:
    c.check(isinstance(left_ms, int) and left_ms <= _LOCK_MS,
            expected=f"a key that is set with PX {_LOCK_MS} has at "
                     f"most {_LOCK_MS} ms left",
            observed=describe_reply(left_ms), node=node,
            hint="Writes are applied while a read waits. Do not pass "
                 "a now_ms that is before the state's time.")


async def _write_soon(c: Cluster) -> None:
    """Causes a broadcast of raft.progress."""
    await c.sleep(100)
    await c.cmd(1, "SET", "y", "1")


@_step("8", "C", "A node without peers replays its log before it reads",
       config=dict(ALONE, apply_ms=40),
       hint="A cluster of one node needs both waits too.")
async def lone_leader_waits(c: Cluster) -> None:
    """A client reads as soon as the restarted node is the leader."""
    client = c.kv.client()
    for value in range(20):
        await client.set("x", str(value))
    await c.restart(1)
    found = await client.get("x")
    with shows_harm():
        c.check(found == b"19", expected="GET x returns '19'",
                observed=repr(found),
                violates=unsafe_if_wrong(c, b"19", found))
