"""Proves what lab 5's tests make of a history: the lines for the checker, what
is left out of it, and what a student is told when no order explains it."""

import asyncio
import os
import pathlib
import tempfile
import types
import unittest
from unittest import mock

from paths import ROOT

CHECK = ROOT / (os.environ.get("BUILD") or "build") / "release" / "check"

from conclave.common.contradiction import Blamed, Contradiction
from conclave.common.failure import Failure, GraderError
from conclave.common.resp import RespError
from conclave.engine import subjects
from conclave.language.kv_client import Store
from conclave.language.client import last_answered
from conclave.language.kv_history import History
from conclave.language.story import Story


def history(*operations):
    """(request, reply) one after the other; a reply of ... never came."""
    made = History()

    async def record():
        for number, (request, reply) in enumerate(operations, 1):
            one = made.call(number, *request.split())
            await asyncio.sleep(0.001)
            if reply is not ...:
                made.done(one, reply)
            await asyncio.sleep(0.001)

    asyncio.run(record())
    return made


def words_of(line):
    """A line without its client and times."""
    return line.split(" ", 3)[3]


class Lines(unittest.TestCase):
    def test_requests_and_answers_are_the_checkers_words(self):
        made = history(
            ("SET x a", b"OK"), ("GET x", b'"\\\0'), ("GET x", None),
            ("GETM x", [b"a", 7]), ("CAS x 0 b", 8), ("CAS x 8 c", 9),
            ("CAS x 8 c", RespError("VERSION the key has version 9")),
            ("MGET x y", [b"c", None]), ("INCRBY x 1", RespError("ERR no")))
        self.assertEqual([words_of(line) for line in made.lines()], [
            'SET "x" "a" => OK', 'GET "x" => "\\"\\\\\\x00"', 'GET "x" => nil',
            'GETM "x" => "a" 7', 'CASV "x" nil "b" => OK',
            'CAS "x" "8" "c" => OK 9', 'CAS "x" "8" "c" => 0',
            'MGET "x" "y" => "c" nil', 'INCRBY "x" "1" => -ERR'])

    def test_what_was_refused_is_left_out_and_what_was_lost_is_open(self):
        made = history(
            ("SET x 1", RespError("MOVED 0 host:1")),
            ("SET x 2", RespError("BUSY 8 proposals are waiting")),
            ("SET x 3", RespError("LOST the leadership ended")),
            ("SET x 4", ...), ("GET x", ...))
        self.assertEqual([words_of(line) for line in made.lines()],
                         ['SET "x" "3"', 'SET "x" "4"'])
        self.assertTrue(all(line.split()[2] == "-" for line in made.lines()))

    def test_an_answer_of_another_shape_is_the_nodes_fault(self):
        for request, reply in (
                ("SET x 1", 5), ("SET x 1", None), ("GET x", 5), ("GET x", []),
                ("GETM x", b"a"), ("GETM x", [b"a"]), ("GETM x", [None, 1]),
                ("MGET x", b"a"), ("MGET x", [1]), ("MGET x y", [b"a"]),
                ("CAS x 1 a", b"OK"), ("CAS x 1 a", None), ("DEL x", b"1"),
                ("INCRBY x 1", None), ("EXISTS x", [1]), ("APPEND x a", b"2"),
                ("GET x", RespError("ERR wrong"))):
            with self.subTest(request), self.assertRaises(Failure):
                history((request, reply)).lines()

    def test_keys_that_expire_are_left_out(self):
        async def ask():
            c = types.SimpleNamespace(nodes=[1])
            c.kv = Store(c)
            client = c.kv.client()
            return [client._call(request.split()) is not None for request in (
                "SET x 1", "SET k 1 EX 5", "GET k", "MGET x k", "DEL k", "TTL x",
                "SET x k", "GET x")]

        self.assertEqual(asyncio.run(ask()), [True, False, False, False, False,
                                              False, True, True])


@unittest.skipUnless(CHECK.exists(), "the checker is not built: make")
class Judged(unittest.TestCase):
    STALE = (("SET x 1", b"OK"), ("SET x 2", b"OK"), ("GET x", b"1"))

    def test_a_history_that_one_store_explains_has_no_reasons(self):
        self.assertIsNone(history(*self.STALE[:2], ("GET x", b"2")).judge(CHECK))
        self.assertIsNone(History().judge(None))

    def test_a_call_after_an_answer_follows_it_though_no_time_has_passed(self):
        async def record(reply):
            loop, made = asyncio.get_running_loop(), History()
            now_s = loop.time()
            loop.time = lambda: now_s      # as in the simulated world
            one = made.call(1, "SET", "x", "1")
            made.done(one, b"OK")
            made.done(made.call(2, "GET", "x"), reply)
            return made

        self.assertIsNone(asyncio.run(record(b"1")).judge(CHECK))
        self.assertIsNotNone(asyncio.run(record(None)).judge(CHECK))

    def test_a_number_that_no_store_gives_is_the_nodes_fault(self):
        for request, reply in (("DEL x", 7), ("EXISTS x", -1),
                               ("CAS x 1 b", 0), ("GETM x", [b"a", 0])):
            made = history(("SET x a", b"OK"), (request, reply))
            with self.subTest(request), self.assertRaises(Failure) as raised:
                made.judge(CHECK)
            self.assertIn(request.split()[0], raised.exception.observed)

    def test_without_the_checker_there_is_no_verdict(self):
        with self.assertRaises(GraderError):
            history(*self.STALE).judge(None)

    def test_the_result_has_the_operations_and_the_right_value(self):
        made = history(("SET y 9", RespError("BUSY")), *self.STALE)
        found = made.judge(CHECK)
        self.assertEqual([(one.call_us, one.return_us) for one in found.operations],
                         [(one.call_us, one.return_us) for one in made.operations[1:]])
        self.assertEqual([row.partition(" s ")[2].strip() for row in found.rows()], [
            "[-]          SET x 1 -> OK", "[-]      SET x 2 -> OK",
            "[-]  GET x -> 1  <-- wrong: x is 2"])

    def test_a_write_without_a_reply_names_the_node_that_was_asked(self):
        async def cmd(node, name, *words, timeout_s):
            return await asyncio.Future() if name == "SET" else values.pop()

        async def ask():
            c = mock.Mock(nodes=[1, 2], cmd=cmd)
            c.kv = Store(c)
            client = c.kv.client()
            write = asyncio.ensure_future(client.ask(2, "SET", "x", "1"))
            await asyncio.sleep(0)
            for _ in range(2):
                await client.ask(1, "GET", "x")
            write.cancel()
            return c.kv.history

        values = [None, b"1"]
        self.assertRegex(asyncio.run(ask()).judge(CHECK).rows()[0],
                         r"node 2  \[-+> +SET x 1 -> no reply$")

    def test_a_write_whose_outcome_is_open_shows_its_error(self):
        found = Contradiction((Blamed("SET x 1", "", 1, None, attempt=7),))
        asked = [mock.Mock(attempt=7, node=3, error="LOST")]
        row, = subjects._with_nodes(found, mock.Mock(operations=asked),
                                    mock.Mock(commands=asked)).rows()
        self.assertRegex(row, r"node 3  \[-+>  SET x 1 -> LOST")

    def test_a_reply_that_only_a_rule_rejects_is_not_called_wrong(self):
        row, = Contradiction((Blamed("GET x", "1", 10, 20),)).rows()
        self.assertTrue(row.endswith("GET x -> 1  <-- violates the rule"), row)

    def test_the_failure_names_the_command_and_its_time_on_the_clusters_clock(self):
        store = Store(types.SimpleNamespace(now_ms=lambda: 5000.0))
        store.checker = CHECK

        async def judge():
            for number, (request, reply) in enumerate(self.STALE):
                one = store.history.call(number, *request.split())
                last_answered.set(70 + number)
                store.history.done(one, reply)
            await asyncio.sleep(0.05)
            store.check_history()

        with self.assertRaises(Failure) as raised:
            asyncio.run(judge())
        failure = raised.exception
        self.assertEqual([one.attempt for one in failure.contradiction.operations], [70, 71, 72])
        self.assertEqual(failure.attempt, 72)
        self.assertLess(failure.until_ms, 5000 - 49)


class GivenUp(unittest.TestCase):
    def test_a_checker_that_gives_up_is_no_verdict(self):
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder) / "check"
            path.write_text("#!/bin/sh\necho '{\"verdict\": \"unknown\"}'; exit 2\n")
            path.chmod(0o755)
            with self.assertRaisesRegex(GraderError, "no verdict: unknown"):
                history(("SET x 1", ...), ("GET x", b"1")).judge(path)


class Told(unittest.TestCase):
    def test_what_is_done_again_and_again_is_one_line(self):
        story = Story()
        for text in ("a", "b", "b", "b", "c"):
            story.add(0, text)
        self.assertEqual(story.lines(), ["1. a", "2. b (3 times)", "5. c"])
