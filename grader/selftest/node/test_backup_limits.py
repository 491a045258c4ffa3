"""Neither a backup nor small segments stop a node that has disk space."""

import unittest

from conclave import RespError, test
from sim_world import holds

SMALL = {"heartbeat_ms": 50, "election_min_ms": 250, "election_max_ms": 500,
         "rpc_timeout_ms": 40, "pre_vote": 1, "segment_bytes": 4096,
         "snapshot_log_bytes": 65536}
LARGE = {**SMALL, "segment_bytes": 65536}
UNCOMPACTED = {**SMALL, "snapshot_log_bytes": 0}
VALUE = "x" * 2100  # one to a file of 4096 bytes


async def start_backup(c):
    kv = c.kv.client()
    await kv.run("SET", "key", "value")
    reader = await c.client(kv.found)
    reply = await reader.cmd("BACKUP", "START")
    c.check(reply == b"OK", expected="OK", observed=repr(reply))
    return kv, reader


async def write(c, kv, count):
    for _ in range(count):
        reply = await c.cmd(kv.found, "SET", "key", VALUE)
        c.check(reply == b"OK", expected="OK", observed=repr(reply))


async def expect_error(c, reader, text):
    reply = await reader.cmd("BACKUP", "NEXT")
    c.check(isinstance(reply, RespError) and text in str(reply),
            expected=text, observed=repr(reply)[:200])


@test("A slow backup is abandoned before the log's files run out", points=1,
      nodes=1, config=SMALL)
async def too_much_log(c):
    """More is written than 1,000 files hold. The reader stays connected."""
    kv, reader = await start_backup(c)
    await write(c, kv, 1100)
    await expect_error(c, reader, "postponed log compaction for too long")
    await reader.cmd("BACKUP", "START")
    reply = await reader.cmd("BACKUP", "NEXT")
    c.check(isinstance(reply, bytes), expected="data", observed=repr(reply))


@test("A backup may postpone a snapshot", points=1, nodes=1, config=SMALL)
async def some_log(c):
    """Three times as much is written as makes a snapshot due."""
    kv, reader = await start_backup(c)
    await write(c, kv, 100)
    reply = await reader.cmd("BACKUP", "NEXT")
    c.check(isinstance(reply, bytes) and b"value" in reply,
            expected="the old value", observed=repr(reply)[:200])


@test("A slow backup is abandoned before the disk is full", points=1, nodes=1,
      config=LARGE)
async def small_disk(c):
    """More is written than the disk holds."""
    kv, reader = await start_backup(c)
    await c.disk.set(kv.found, room=1_000_000)
    await write(c, kv, 600)
    await expect_error(c, reader, "disk is nearly full")


@test("A backup does not keep a deposed leader from catching up", points=1,
      nodes=3, config=SMALL)
async def deposed(c):
    """The leader has a backup open and a snapshot due when it is cut off. It
    later needs the new leader's snapshot."""
    kv, reader = await start_backup(c)
    old = kv.found
    await write(c, kv, 50)
    await c.isolate(old)
    await c.sleep(2_000)
    await kv.run("SET", "key", "new")
    await write(c, kv, 100)
    end = (await c.status(kv.found))["applied"]
    await c.heal()
    await c.sleep(3_000)
    applied = (await c.status(old))["applied"]
    c.check(applied >= end, expected=f"index {end}", observed=f"{applied}")


async def log_files(c):
    return sum(name.startswith("wal.") for name in await c.disk.files(1))


async def expect_compaction(c, kv):
    reply = await c.cmd(1, "SNAPSHOT", timeout_s=10)
    c.check(reply == b"OK", expected="OK", observed=repr(reply))
    await c.sleep(2_000)  # until the leader notices that entries commit again
    await write(c, kv, 20)
    await c.sleep(2_000)
    count = await log_files(c)
    c.check(count < 100, expected="few files", observed=f"{count} files")


@test("A log without snapshots does not run out of files", points=1, nodes=1,
      config=UNCOMPACTED)
async def beyond_the_limit(c):
    """More is written than 1,000 small files hold, and the node restarts."""
    kv = c.kv.client()
    await kv.run("SET", "first", "value")
    await write(c, kv, 1500)
    await c.restart(1)
    value = await kv.run("GET", "first")
    c.check(value == b"value", expected="value", observed=repr(value))
    await expect_compaction(c, kv)


@test("Small segments make a snapshot due earlier", points=1, nodes=1,
      config={**SMALL, "snapshot_log_bytes": 16 << 20})
async def early_snapshot(c):
    """Labs whose segments never grow rely on this."""
    kv = c.kv.client()
    await kv.run("SET", "key", "value")
    await write(c, kv, 600)
    count = await log_files(c)
    c.check(count < 400, expected="few files", observed=f"{count} files")


class BackupLimits(unittest.TestCase):
    def test_backups_are_abandoned_only_when_necessary(self):
        for function in too_much_log, some_log, small_disk, deposed:
            holds(self, "kv", function, [1])

    def test_small_segments_never_stop_a_node(self):
        for function in beyond_the_limit, early_snapshot:
            holds(self, "kv", function, [1])
