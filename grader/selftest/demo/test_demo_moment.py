"""A picture is one moment, and a change of speed causes no timeout."""

import asyncio
import pathlib
import random
import struct
import tempfile
import unittest
from unittest import mock

from conclave import Method
from conclave.demo.cluster import DemoCluster, Folder
from conclave.demo.traffic import Traffic
from conclave.observed.record import Record


class Labels(unittest.TestCase):
    def setUp(self):
        self.record = Record(lambda _: None)
        self.delay_ms = 500
        self.traffic = Traffic([], lambda link: self.delay_ms)

    def send(self, time_ms, method, term, reply_to=None, lost=None):
        """Node 1 calls node 2, which says yes."""
        number = len(self.record.frames) + 1
        if reply_to:
            head, body = "2 1 1 1 REPLY", struct.pack("<IQ?", 0, term, True)
        else:
            head = "1 2 1 1 REQUEST"
            body = struct.pack("<IQQQIQQ", 40, 0, 0, term, 1, 0, 0)
        call = reply_to.call_id if reply_to else number
        self.record.feed(f"F {1000 * time_ms} {number} {head} {int(method)} "
                         f"{call} {len(body)} {body.hex()}")
        frame = self.record.frames[-1]
        frame.lost = lost
        self.traffic.take(frame)
        return frame

    def shown(self, began_ms, now_ms):
        views = self.traffic.messages(1000 * began_ms, 1000 * now_ms)
        return [(view["label"], view["fate"]) for view in views]

    def test_only_a_message_in_flight_during_the_whole_look_has_a_label(self):
        request = self.send(100, Method.REQUEST_VOTE, 2)
        self.assertEqual(self.shown(90, 110), [])
        self.assertTrue(self.traffic.has_changed(90_000))
        self.assertEqual(self.shown(200, 220), [("vote?", "flying")])
        self.assertFalse(self.traffic.has_changed(200_000))
        request.delivered_us.append(600_000)
        self.assertEqual(self.shown(590, 610), [])
        self.assertTrue(self.traffic.has_changed(590_000))

    def test_fast_messages_have_no_label_but_their_loss_is_seen(self):
        self.delay_ms = 0
        self.send(100, Method.REQUEST_VOTE, 2)
        self.send(100, Method.REQUEST_VOTE, 2, lost="cut")
        self.assertEqual(self.shown(90, 220),
                         [("", "delivered"), ("", "lost")])
        self.assertEqual(self.shown(900, 920), [])

    def test_a_storys_step_keeps_a_message(self):
        self.traffic.step.reset(0)
        self.send(100, Method.REQUEST_VOTE, 2).delivered_us.append(600_000)
        (view,) = self.traffic.step.views(())
        self.assertEqual((view["kind"], view["link"]), ("RequestVote", (1, 2)))

    def test_a_pre_vote_is_no_vote_and_a_leaders_check_is_not_drawn(self):
        for method in Method.PRE_VOTE, Method.REQUEST_VOTE, Method.PRE_VOTE:
            self.send(0, method, 2, reply_to=self.send(0, method, 2))
        self.assertEqual([label for label, _ in self.shown(100, 120)],
                         ["pre-vote?", "would vote", "vote?", "granted"])


class Links(unittest.IsolatedAsyncioTestCase):
    async def test_a_round_trip_that_fits_at_full_speed_always_fits(self):
        async def command(*words):
            if len(words) == 4 and words[1:3] == (1, 2):
                delays_ms.append(int(words[3].partition("=")[2]))
            check()

        async def sleep(wait_s):  # Earlier messages arrive meanwhile.
            delays_ms[:-1] = [ms for ms in delays_ms[:-1]
                              if ms > 1000 * wait_s]

        def check():
            self.assertLess(2 * max(delays_ms) / cluster.pace.slow(),
                            cluster.timeout_ms)

        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        folder = Folder(pathlib.Path(directory.name, "data"))
        self.addCleanup(folder.close)
        folder.empty(2, 1)
        cluster = DemoCluster(folder, folder.path, [folder.path], 7001, {},
                              0, True, False, print, print)
        self.addAsyncCleanup(cluster.close)
        cluster.proxy.command, rng, delays_ms = command, random.Random(1), [0]
        for _ in range(200):
            await cluster.order(
                ["link", 1, 2, f"delay_ms={rng.randrange(225)}"])
            before_s = cluster.pace.now_s()
            with mock.patch.object(asyncio, "sleep", sleep):
                await cluster.set_speed(rng.randint(1, 10))
            check()
            self.assertTrue(0 <= cluster.pace.now_s() - before_s < 60)
