"""The edge cases of the randomized tests (grader/sim/explore/edges.h), and the
shrinking of initial terms. The seeded bugs lone-leader-reads-at-once and
term-of-32-bits show that these cases find bugs."""

import re
import subprocess
import tempfile
import unittest

from conclave.common import wraps
from conclave.observed.record import Record
from conclave.reports import lanes
from conclave.worlds import sim_words
from sim_world import ROOT, reference

SLOW = 2


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Edges(unittest.TestCase):
    def simulate(self, command, *words):
        sim, code = reference(lab="kv")
        return subprocess.run([sim, command, code, "plan=store", *words],
                              stdout=subprocess.PIPE, text=True).stdout

    def test_clusters_have_every_size_and_clients_idle_and_read(self):
        text = self.simulate("explore", "nodes=0", "seeds=64", "show=1")
        self.assertEqual(set(re.findall(r" nodes=(\d)", text)), set("12345"))
        self.assertIn(" readers ", text)
        stops = re.findall(r"^(\d+) clients 0 ", text, re.MULTILINE)
        self.assertNotEqual(set(stops), {"6000000"})

    def test_clocks_pass_the_moments_that_the_reports_name(self):
        text = self.simulate("explore", "seeds=12", "show=1")
        told = set()
        for order in re.findall(r"^0 (uptime .*)", text, re.M):
            gap, moment = sim_words.words(order).split(" s short of ")
            self.assertLess(float(gap.split()[-1]), 6)
            told.add(f"starts 0.000 s short of {moment}")
        self.assertEqual(told, {wraps.describe(wraps.uptime_us(seed, 0))
                                for seed in range(2, wraps.SEEDS + 1)})

    def test_a_high_clock_changes_the_alarms_and_nothing_else(self):
        def acts(uptime_us):
            text = self.with_schedule(
                "tell", f"0 uptime * {uptime_us}\n0 start *\n",
                "0 clients 2 50\n900000 mend\n",
                words=["acts=1", "until=900000"])
            return [line.split() for line in re.findall("(?m)^A .*", text)]

        low_us, high_us = 1_000_000, (1000 << 32) - 500_000
        low, high = acts(low_us), acts(high_us)
        self.assertEqual([one[:4] for one in low], [one[:4] for one in high])
        shifts = {int(late[4]) - int(early[4])
                  for early, late in zip(low, high) if early[3] == "alarm"}
        self.assertEqual(shifts - {0}, {high_us - low_us})

    def test_the_reference_passes_with_every_size(self):
        for nodes in 1, 2, 4:
            self.assertIn("explored seeds=8 failed=0", self.simulate(
                "explore", f"nodes={nodes}", "seeds=8"))

    def test_readers_do_not_write(self):
        text = self.with_schedule("tell", "0 start *\n0 readers 2 10\n",
                                  "1000000 mend\n")
        asked = re.findall(r"^Q \d{1,6} \d+ \d+ \d (\w+)", text, re.M)
        self.assertEqual(set(asked), {"GET", "GETM", "MGET"})

    def test_shrinking_drops_a_large_term_that_the_failure_does_not_need(self):
        schedule = "0 start *\n0 logs 1\n0 terms 4294967290\n9 nonsense\n"
        shown = self.with_schedule("explore", schedule, words=["show=1"])
        self.assertIn("log=429496729", shown)
        text = self.with_schedule("shrink", schedule)
        self.assertIn("# config node 1 ", text)
        self.assertNotRegex(text, "log=|4294967")

    def test_the_timeline_cuts_exactly_the_links_that_lose_frames(self):
        cut_frames = 0
        for seed in range(12):
            record = Record(lambda violation: None)
            for line in self.simulate("tell", f"seed={seed}").splitlines():
                if line[:2] in ("F ", "D ", "L ", "M "):
                    record.feed(line)
            bands, _ = lanes.network(record.orders, range(1, 6), 1 << 60)
            changes = {time_us for time_us, _ in record.orders}
            for frame in record.frames:
                is_drawn = any(
                    band.fault == "cut" and (frame.frm, frame.to) in band.links
                    and band.began_us <= frame.time_us < band.ended_us
                    for band in bands)
                if not any(abs(frame.time_us - one) < 2000 for one in changes):
                    self.assertEqual(is_drawn, frame.lost == "cut",
                                     (seed, frame))
                cut_frames += is_drawn
        self.assertGreater(cut_frames, 100)

    def with_schedule(self, command, *lines, words=()):
        with tempfile.NamedTemporaryFile("w") as file:
            file.write("".join(lines))
            file.flush()
            return self.simulate(command, "nodes=3", "seeds=1", *words,
                                 f"schedule={file.name}")
