"""A backup never stops a node, and a log at its limit of files can be
compacted."""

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


@test("A snapshot frees a log that is at its limit of files", points=1,
      nodes=1, config={**UNCOMPACTED, "min_room_mb": 1})
async def at_the_limit(c):
    """Writes fill all files, until one write has to wait."""
    kv = c.kv.client()
    await kv.run("SET", "key", "value")
    while await c.cmd(1, "SET", "key", VALUE) == b"OK":
        pass
    await expect_compaction(c, kv)


@test("A node whose log is at its limit of files can restart", points=1,
      nodes=1, config={**UNCOMPACTED, "min_room_mb": 1})
async def restarts_at_the_limit(c):
    """The last file has no space left for the records of an election."""
    kv = c.kv.client()
    await kv.run("SET", "key", "value")
    for value in VALUE, "":
        while await c.cmd(1, "SET", "key", value) == b"OK":
            pass
        await c.restart(1)
        await kv.run("GET", "other")  # waits for the election
    await expect_compaction(c, kv)


class BackupLimits(unittest.TestCase):
    def test_backups_are_abandoned_only_when_necessary(self):
        for function in too_much_log, some_log, small_disk, deposed:
            holds(self, "kv", function, [1])

    def test_a_full_log_can_be_compacted(self):
        for function in at_the_limit, restarts_at_the_limit:
            holds(self, "kv", function, [1])
