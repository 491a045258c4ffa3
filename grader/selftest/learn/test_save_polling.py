"""Every save is noticed, the likely ones at once, and waiting costs little.
The clock is simulated, so nothing here depends on the machine's speed."""

import glob
import os
import pathlib
import random
import tempfile
import types
import unittest
from unittest import mock

from conclave.command import watch
from conclave.course import tasks
from conclave.learn import saves
from conclave.learn.route import Step

SLOW = 2
LABS = "1-rpc", "2-election", "3-replication"
STEP = Step(tasks.Task("Vote", 1, code=(("0.c", "vote"),)), LABS[1], LABS[:2],
            ())
FAST, SLOW_CPU, SLOW_SERVER = (4e-6, 0), (3e-4, 0), (5e-5, 2e-3)


class Folder(unittest.TestCase):
    def setUp(self):
        top = tempfile.TemporaryDirectory()
        self.addCleanup(top.cleanup)
        self.top = pathlib.Path(top.name)
        self.labs = self.top / "labs"
        self.labs.mkdir()

    def save(self, name):
        (self.labs / name).parent.mkdir(parents=True, exist_ok=True)
        with (self.labs / name).open("a") as file:
            file.write("x")


class Snapshots(Folder):
    def test_it_has_the_files_of_these_patterns(self):
        chance = random.Random(1)
        for _ in range(300):
            parts = chance.choices(["a", "b", ".git"], k=chance.randrange(4))
            self.save(os.path.join(
                chance.choice([".", "../my-tests", "../other"]), *parts,
                chance.choice(["x.c", "x.h", "x.py", "x.scenario", "x.md",
                               ".x.c", "#x.c", "x.c~"])))
        (self.labs / "linked").symlink_to(self.top / "other")
        (self.labs / "loop").symlink_to("loop")
        (self.labs / "gone.c").symlink_to("nowhere")
        expected = set()
        for pattern in "*", "*/*", "*/*/*.[ch]", "../my-tests/*/*":
            expected.update(
                path for path in map(pathlib.Path,
                                     glob.glob(f"{self.labs}/{pattern}"))
                if path.suffix in (".c", ".h", ".py", ".scenario")
                and path.name[0] != "#" and path.exists())
        self.assertGreater(len(expected), 20)
        self.assertEqual(set(watch.snapshot(self.labs)), expected)


class Polling(Folder):
    def setUp(self):
        super().setUp()
        for lab in LABS:
            for number in range(30):
                self.save(f"{lab}/{number}.c")
        self.now_s = self.cpu_s = 0.0
        self.cost = FAST  # of one look at a file: CPU time, and waiting
        self.wakeup_s = 0.0
        self.absence_s = 0.0  # passes at once, when the next wait begins
        self.events = []  # (time, action), in order
        state_of = watch.state_of

        def costly_state_of(path):
            self.cpu_s += self.cost[0]
            self.now_s += sum(self.cost)
            return state_of(path)

        clock = types.SimpleNamespace(
            monotonic=lambda: self.now_s, process_time=lambda: self.cpu_s,
            sleep=self.sleep)
        selects = types.SimpleNamespace(
            select=self.select)
        for module, name, value in (
                (watch, "state_of", costly_state_of), (watch, "time", clock),
                (saves, "time", clock), (saves, "select", selects)):
            patch = mock.patch.object(module, name, value)
            patch.start()
            self.addCleanup(patch.stop)
        self.saves = saves.Saves(self.labs)

    def sleep(self, seconds):
        self.now_s += seconds
        while self.events and self.events[0][0] <= self.now_s:
            self.events.pop(0)[1]()

    def select(self, *args):
        self.cpu_s += self.wakeup_s
        self.sleep(args[3] + self.absence_s)
        self.absence_s = 0.0
        return [], [], []

    def wait(self, seconds):
        end_s = self.now_s + seconds
        self.saves.wait([], STEP, lambda: self.now_s > end_s)

    def delay_s(self, action, after_s=1.003):
        after_s += self.absence_s
        saved_s = self.now_s + after_s
        self.events = [(saved_s, action)]
        self.wait(after_s + 70)
        delay_s = self.now_s - saved_s
        self.assertTrue(self.saves.has_changed())
        self.saves.accept()
        return delay_s

    def test_the_likelier_a_save_the_sooner_it_is_noticed(self):
        for name, limit_s in (
                ("2-election/0.c", 0.025), ("1-rpc/7.c", 0.125),
                ("1-rpc/7.c", 0.025), ("2-election/0.c", 0.025),
                ("3-replication/1.c", 0.25), ("2-election/new.c", 0.25),
                ("../my-tests/2-election/mine.py", 0.25)):
            self.assertLess(self.delay_s(lambda: self.save(name)), limit_s,
                            name)
        self.assertLess(self.delay_s((self.labs / "1-rpc/3.c").unlink), 0.125)

    def test_waiting_is_cheap_on_any_folder(self):
        for self.cost, self.wakeup_s in (
                (FAST, 0), (FAST, 4e-4), (SLOW_CPU, 0), (SLOW_SERVER, 1e-4)):
            self.wait(30)
            began_s, began_cpu_s = self.now_s, self.cpu_s
            self.wait(30)
            self.assertLess(self.cpu_s - began_cpu_s,
                            0.016 * (self.now_s - began_s), self.cost)
            self.assertLess(self.delay_s(lambda: self.save("2-election/0.c")),
                            0.5, self.cost)

    def test_an_ordinary_pause_delays_no_save(self):
        for self.absence_s in 60, 890:
            self.assertLess(self.delay_s(lambda: self.save("2-election/0.c")),
                            0.025)

    def test_an_idle_session_makes_far_fewer_file_calls(self):
        spent_s = []
        for self.absence_s in 0, 901:
            began_cpu_s = self.cpu_s
            self.wait(self.absence_s + 30)
            spent_s.append(self.cpu_s - began_cpu_s)
        self.assertLess(spent_s[1], spent_s[0] / 5)

    def test_an_idle_session_notices_a_save_and_speeds_up(self):
        chance = random.Random(1)
        for name, limit_s in 3 * (
                ("2-election/0.c", 0.5), ("2-election/9.c", 0.5),
                ("1-rpc/0.c", 3), ("3-replication/0.c", 3),
                ("2-election/new.c", 3), ("other/new.c", 3)):
            (self.labs / "2-election/new.c").unlink(missing_ok=True)
            self.saves.accept()
            self.absence_s = 901
            self.assertLess(self.delay_s(lambda: self.save(name),
                                         chance.uniform(1, 6)), limit_s, name)
            self.assertLess(self.delay_s(lambda: self.save(name)), 0.025)

    def test_one_slow_look_delays_no_save(self):
        self.wait(1)
        self.cost = 1.0, 0
        self.wait(1e-9)
        self.cost = FAST
        self.assertLess(self.delay_s(lambda: self.save("2-election/0.c")),
                        0.025)

    def test_a_file_is_accepted_when_the_editor_has_finished_writing(self):
        self.events = [(self.now_s + 0.01 * number,
                        lambda: self.save("2-election/0.c"))
                       for number in range(10)]
        self.saves.accept()
        self.assertEqual(self.events, [])
        self.assertFalse(self.saves.has_changed())
