"""Proves that waiting takes virtual time and none of ours, in order; and that
schedules are told in words."""

import asyncio
import unittest

from conclave.common.patience import Patience
from conclave.engine import sim_replay
from conclave.worlds import sim_loop, sim_words


class Clock(sim_loop.Clock):
    """Time that passes when it is asked to."""

    def advance(self, until_us):
        if until_us is None:
            raise RuntimeError("nothing is due")
        self.now_us = until_us


class Loop(unittest.TestCase):
    """The event loop alone."""

    def test_waiting_takes_no_time(self):
        clock = Clock()
        # If it were not virtual, this would take eleven days.
        sim_loop.run(clock, lambda: asyncio.sleep(1_000_000))
        self.assertGreaterEqual(clock.now_us, 10**12)

    def test_tasks_resume_by_time_and_then_in_order(self):
        order = []

        async def wait(name, ms):
            await asyncio.sleep(ms / 1000)
            order.append((name, clock.now_us))

        async def all_of_them():
            await asyncio.gather(wait("late", 30), wait("a", 10),
                                 wait("b", 10), wait("early", 5))
        clock = Clock()
        sim_loop.run(clock, all_of_them)
        self.assertEqual([name for name, _ in order],
                         ["early", "a", "b", "late"])
        self.assertEqual([at for _, at in order][:3], [5000, 10000, 10000])

    def test_a_timeout_is_virtual(self):
        async def wait():
            with self.assertRaises(asyncio.TimeoutError):
                await asyncio.wait_for(asyncio.Event().wait(), 3600)
        clock = Clock()
        sim_loop.run(clock, wait)
        self.assertGreaterEqual(clock.now_us, 3_600_000_000)

    def test_a_limit_is_reached_whenever_it_began(self):
        """20 s later a clock of decimal fractions may show a little less."""
        clock = Clock()

        async def wait():
            for clock.now_us in range(0, 60_000_000, 99_991):
                patience = Patience(20.0)
                clock.now_us += 20_000_000
                self.assertTrue(patience.over())
        sim_loop.run(clock, wait)

    def test_what_is_left_behind_is_cancelled(self):
        ended = []

        async def linger():
            try:
                await asyncio.sleep(10)
            finally:
                ended.append(True)

        async def leave():
            asyncio.ensure_future(linger())
            await asyncio.sleep(0)
        sim_loop.run(Clock(), leave)
        self.assertEqual(ended, [True])


class Words(unittest.TestCase):
    """Schedules in words."""

    def test_orders_are_told(self):
        for order, told in (
                ("partition leader rest", "a partition separates the leader "
                                          "from the rest"),
                ("partition 1,2 3", "the network is partitioned into node 1 "
                                    "and node 2 | node 3"),
                ("link * * loss=0.10", "10% of frames are lost on every link"),
                ("link 2 * cut=1", "all frames are lost from node 2"),
                ("crash other:0 sync 2", "follower #1 will crash at issued "
                                         "sync #2, counted from now"),
                ("rate 3 1.10", "the clock of node 3 runs at 110%"),
                ("unheard of", "unheard of"), ("crash", "crash")):
            self.assertEqual(sim_words.words(order), told)

    def test_the_healing_is_one_line(self):
        schedule = sim_words.parse(
            "# seed=1 nodes=2\n# config node 1 log=1,2\n# config node 2 x\n"
            "0 start *\n9000 heal\n9000 resume *\n9000 crash 1 send 0\n")
        self.assertEqual(len(sim_words.steps(schedule.actions)), 2)
        self.assertEqual((schedule.ids, schedule.logs()),
                         ((1, 2), {1: "1,2"}))

    def test_a_difference_is_named(self):
        one = ["10 1 send 3 4 -", "20 2 alarm 5 6 -"]
        other = ["10 1 send 3 4 -", "20 2 alarm 5 7 -"]
        said = sim_replay.first_difference(one, other)
        self.assertIn("node 2 performs alarm (5, 6) at 0.000020 s", said)
        self.assertIn("nothing more", sim_replay.first_difference(one, []))
