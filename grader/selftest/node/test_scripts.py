"""The scripts of lock libraries do what they say, however they are written;
others are refused. Sentinel's questions are answered, browsers are not."""

import asyncio
import hashlib
import socket
import threading
import unittest

from real_cluster import RealCluster
from sim_world import holds
from store_client import Store
from conclave import RespError, test
from conclave.common import ports
from conclave.common.resp import encode_command

LIMIT_S = 200
RELEASE = """
    -- whose lock is it?
    if redis.call('get', KEYS[1]) == ARGV[1] then
        return redis.call('del', KEYS[1])
    else
        return 0
    end"""
EXTEND = RELEASE.replace("'del', KEYS[1]", "'pexpire', KEYS[1], ARGV[2]")
# django-redis's incr(), without and with its check of the key
ADD = "return redis.call('INCRBY', KEYS[1], ARGV[1])"
ADD_IF_EXISTS = f"""
    local exists = redis.call('EXISTS', KEYS[1])
    if (exists == 1) then
        {ADD}
    else return false end"""


class Scripts(RealCluster):
    nodes = 1
    config = {}

    def setUp(self):
        super().setUp()
        self.cluster.__enter__()
        self.addCleanup(self.cluster.__exit__)
        self.port = self.cluster.clients[1]
        self.store = Store(self.port)

    def test_a_lock_is_released_by_its_owner_alone(self):
        store = self.store
        digest = hashlib.sha1(RELEASE.encode()).hexdigest()
        self.assertEqual(store("SET", "door", "me", "NX", "PX", 60000), "+OK")
        self.assertIn("NOSCRIPT", store("EVALSHA", digest, 1, "door", "me"))
        self.assertEqual(store("SCRIPT", "LOAD", RELEASE), digest)
        self.assertEqual(store("SCRIPT", "EXISTS", digest, "0" * 40), [1, 0])
        self.assertEqual(store("EVALSHA", digest, 1, "door", "you"), 0)
        self.assertEqual(store("EVAL", EXTEND, 1, "door", "me", 90000), 1)
        self.assertGreater(store("PTTL", "door"), 60000)
        self.assertEqual(store("EVALSHA", digest, 1, "door", "me"), 1)
        self.assertEqual(store("EXISTS", "door"), 0)
        self.assertEqual(store("EVALSHA", digest, 1, "door", "me"), 0)

    def test_other_scripts_are_refused(self):
        for script in ("return 1", RELEASE.replace("==", "~="), "",
                       "x" * 9999):
            self.assertIn("only the scripts of",
                          self.store("EVAL", script, 1, "a", "b"))
        for words in ((2, "a"), (-1, "a"), ("x", "a"), (0, "a"), (1, "a")):
            self.assertRegex(self.store("EVAL", EXTEND, *words), "^-ERR ")

    def test_one_of_many_releases(self):
        """They all have the token, and ask at once: one removes the key."""
        self.store("SET", "door", "all")
        answers = []
        users = [threading.Thread(target=lambda: answers.append(
            Store(self.port)("EVAL", RELEASE, 1, "door", "all")))
            for _ in range(16)]
        for user in users:
            user.start()
        for user in users:
            user.join(LIMIT_S)
        self.assertEqual(sorted(answers), [0] * 15 + [1])

    def test_counters(self):
        store = self.store
        self.assertEqual(store.pipeline(
            ("EVAL", ADD_IF_EXISTS, 1, "n", 1), ("EXISTS", "n"),
            ("EVAL", ADD, 1, "n", 5), ("EXPIRE", "n", 9000),
            ("EVAL", ADD_IF_EXISTS, 1, "n", -2), ("PERSIST", "n")),
            [None, 0, 5, 1, 3, 1])
        store("SET", "text", "x")
        for script in ADD, ADD_IF_EXISTS:
            for words in ((1, "text", 1), (1, "n", "x"), (1, "n", 2**63 - 1),
                          (1, "n"), (0, 1), (1, "k" * 1025, 1)):
                self.assertRegex(store("EVAL", script, *words), "^-ERR ")
        self.assertEqual(store("GET", "n"), "3")

    def test_concurrent_counters_lose_nothing(self):
        self.store("SET", "n", 0)
        sums, adds = [], [("EVAL", ADD_IF_EXISTS, 1, "n", 1)] * 9
        users = [threading.Thread(target=lambda: sums.extend(
            Store(self.port).pipeline(*adds))) for _ in range(4)]
        for user in users:
            user.start()
        for user in users:
            user.join(LIMIT_S)
        self.assertEqual(sorted(sums), list(range(1, 37)))

    def test_sentinels_questions(self):
        here = [ports.HOST, str(self.port)]
        self.assertEqual(self.store("SENTINEL", "get-master-addr-by-name",
                                    "mymaster"), here)
        told, = self.store("SENTINEL", "masters")
        told = dict(zip(told[::2], told[1::2]))
        self.assertEqual([told["name"], told["ip"], told["port"],
                          told["flags"]], ["mymaster", *here, "master"])
        self.assertEqual(self.store("SENTINEL", "replicas", "mymaster"), [])

    def test_a_web_page_cannot_write(self):
        with socket.create_connection((ports.HOST, self.port)) as page:
            page.sendall(b"POST / HTTP/1.1\r\nHost: here\r\n\r\n"
                         b"SET hacked 1\r\n")
            with page.makefile("rb") as said:
                self.assertIn(b"not HTTP", said.read())
        self.assertEqual(self.store("EXISTS", "hacked"), 0)

    def test_limits_are_named(self):
        self.assertIn("1024 arguments", self.store("MGET", *["a"] * 1024))
        self.assertIn("1 MB", Store(self.port)("SET", "a", "x" * 2_000_000))
        self.assertIn("524288", Store(self.port)("SET", "a", "x" * 600_000))


@test("A counter's script gets no ordinary error", points=1, nodes=3,
      config={"pre_vote": 1, "write_rate": 20})
async def counting(c):
    """Every node is asked while leaders stop, and then while one is cut off.
    After any error but LOADING, django-redis would count with GET and SET."""
    replies = []

    async def count(node, script):
        client = await c.client(node)
        await client.send(encode_command("EVAL", script, 1, "n", 1))
        replies.append(await client.reply())
        client.close()

    leader, _ = await c.wait_for_leader()
    await c.cmd(leader, "SET", "n", 0)
    await asyncio.gather(*(count(node, ADD_IF_EXISTS)
                           for node in [*c.ids] * 30))
    client = await c.client(leader)
    await client.send(encode_command("EVAL", ADD, 1, "n", 1) * 200)
    await c.terminate(leader)
    replies += [await client.reply() for _ in range(200)]
    leader, _ = await c.wait_for_leader(unlike=leader)
    await c.isolate(leader)
    await count(leader, ADD)
    causes = {" ".join(reply.split()[:2]) for reply in replies
              if isinstance(reply, RespError)}
    expected = {f"LOADING {cause}" for cause in ("MOVED", "BUSY", "LOST")}
    c.check(expected <= causes <= expected | {"LOADING CLUSTERDOWN"},
            expected=str(expected), observed=str(causes))


class Counters(unittest.TestCase):
    def test_no_refusal_makes_django_redis_fall_back(self):
        holds(self, "kv", counting, [1, 2])
