"""What a failure's evidence has of its moment, and what voids a failure."""

import signal
import types
import unittest
from unittest import mock

from conclave.common import surroundings
from conclave.common.failure import Failure, GraderError
from conclave.engine import evidence, shortage
from conclave.language.scene import Scene
from conclave.observed import rejected_reply
from conclave.observed.commands import Command
from conclave.observed.failed_run import FailedRun
from conclave.observed.record import Record
from conclave.processes.process import Log, LogLine
from conclave.reports import timeline
from made_results import made_result

FAILED = made_result("a/b", "", "A", "peer", "own", 1, 1, "", status="failed")


def command(text, reply, began_us, ended_us, error=""):
    return Command(1, tuple(text.encode().split()), text, began_us, ended_us,
                   reply, error)


class RejectedReply(unittest.TestCase):
    def drawn(self, read, reply, *writes, scripted=()):
        wrong = command(read, reply, 100, 110)
        return rejected_reply.drawn(FailedRun(
            110, {}, commands=[*writes, wrong], wrong=wrong, rule="confirmed",
            scripted=scripted))

    def test_the_mark_claims_only_what_the_writes_show(self):
        old = command("SET x old", "OK", 1, 2)
        new = command("SET x new", "OK", 3, 100)
        append = command("APPEND x er", "5", 3, 4)
        running = command("SET x old", "", 50, None)
        deletes = command("DEL x", "1", 102, 104)
        refused = command("SET x new", "", 3, 4, "MOVED")
        for read, reply, writes, mark in (
                ("GET x", "old", [old, new], "wrong: it misses SET x new"),
                ("MGET y x", "[nil, old]", [old, new], "wrong: it misses SET"),
                ("GETM x", "[old, 1]", [old, append], "wrong: it misses APP"),
                ("GET x", "new", [old, new], "right only by luck: the node"),
                ("GET x", "older", [old, append], "right only by luck"),
                ("GET x", "old", [old, refused], "right only by luck"),
                ("GET x", "old", [new, running], "violates the rule"),
                ("GET x", "old", [new, deletes], "wrong: it misses SET x new"),
                ("GET x", "nil", [new, deletes], "violates the rule"),
                ("GET x", "ol...", [old, new], "violates the rule")):
            with self.subTest(f"{read} -> {reply}"):
                found = self.drawn(read, reply, *writes)
                self.assertTrue(found.mark.startswith(mark), found.mark)
                self.assertEqual(found.is_right, mark.startswith("right"))
        self.assertEqual(self.drawn("GET x", "old", new, scripted=[2]).mark,
                         "violates the rule")

    def test_the_missed_write_ends_before_the_read_begins(self):
        found = self.drawn("GET x", "old", command("SET x old", "OK", 1, 2),
                           command("SET x new", "OK", 3, 100))
        self.assertEqual(found.operations[0].request, "SET x new")
        self.assertEqual(found.spans(), [(0, 1), (2, 3)])


class Page(unittest.TestCase):
    def test_events_of_one_instant_keep_their_order(self):
        record, log = Record(print), Log()

        def printed(text):
            record.position += 1
            log.add(LogLine(0.000005, text, record.position))

        printed("before sync")
        record.feed("K 5 1 sync 1 1 0 log")
        printed("about to reply")
        record.feed("F 5 1 1 2 1 1 REPLY 1 1 0 -")
        printed("replied")
        scene = Scene([1, 2], record)
        scene._take_logs({1: log}, 0.0)
        self.assertEqual([line.split()[1] for line in evidence.trace(scene)],
                         ["node", "disk", "node", "frame", "node"])
        data = timeline.data(scene, FAILED)
        events = [(row[-1], kind) for kind in ("frames", "logs", "disks")
                  for row in data[kind]]
        self.assertEqual([kind for _, kind in sorted(events)],
                         ["logs", "disks", "logs", "frames", "logs"])

    def test_a_limit_keeps_what_leads_up_to_the_failure(self):
        count = 3 * timeline.MAX_LOG_LINES
        for failed_us in 10, count // 2, count - 1:
            scene = Scene([1], Record(print), end_us=count,
                          logs=[(at, 1, "line") for at in range(count)],
                          _failed_us=failed_us)
            data = timeline.data(scene, FAILED)
            times = {row[0] for row in data["logs"]}
            self.assertLessEqual(
                set(range(max(0, failed_us - 4000), failed_us + 1)), times)
            self.assertEqual(len(times) + data["left_out"]["logs"], count)


class Memory(unittest.TestCase):
    def test_a_kill_counts_only_if_it_hit_the_test_within_its_limit(self):
        def lacks(error=Failure("", ""), kills=1, peak_mb=10, **process):
            ended = types.SimpleNamespace(**{
                "status": -signal.SIGKILL, "ending": False, "over": "",
                "flooded": False, **process})
            world = mock.Mock(nodes={1: mock.Mock(process=ended)})
            now = shortage.Memory(kills, peak_mb << 20)
            with mock.patch.object(shortage, "memory_so_far", lambda: now), \
                    mock.patch.object(surroundings, "lack", lambda: None):
                return shortage.behind(
                    error, world, mock.Mock(sanitized=False),
                    shortage.Memory(0, 0)) is not None

        self.assertTrue(lacks())
        self.assertTrue(lacks(GraderError("the simulator ended"), status=None))
        for other in ({"kills": 0}, {"status": None}, {"ending": True},
                      {"status": -signal.SIGSEGV}, {"peak_mb": 5000},
                      {"over": "asked for too much memory"}):
            self.assertFalse(lacks(**other), other)
