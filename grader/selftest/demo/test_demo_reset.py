"""States that a random visitor rarely reaches: a click acts now or says why
not, and Reset cures what nothing else does."""

import asyncio
import pathlib
import random
import shutil
import signal
import tempfile
import unittest
from unittest import mock

from conclave.demo import __main__ as demo_main, loading
from conclave.demo.cluster import Folder
from conclave.demo.commands import Commands
from conclave.demo.lab import LabDemo
from conclave.demo.pace import Pace
from conclave.demo.prompt_client import PromptClient
from conclave.demo.stage import LiveStage
from conclave.demo.watch import Health, Watch
from demo_driver import Demo
from demo_tab import Tab
from paths import ROOT

SLOW = 6
DONE = "^the cluster is reset$"


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Reset(unittest.TestCase):
    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(scratch.cleanup)
        self.data = pathlib.Path(scratch.name, "demo")

    def open(self, *options):
        self.demo = Demo(self.data, *options)
        self.addCleanup(self.demo.kill)
        address = self.demo.until(r"http://\S+")[0]
        self.demo.until("the timeout for replies")
        tab = Tab(address)
        self.addCleanup(tab.close)
        return tab

    def quit(self):
        self.demo.type("quit")
        self.assertEqual(self.demo.end(), 0)
        self.assertNotRegex("\n".join(self.demo.said),
                            "Traceback|Safety rule|raised|look for a bug")

    def test_no_click_waits_and_none_fires_later(self):
        tab = self.open("--nodes", "3")
        tab.ask("load 1", "clients are writing")
        tab.until(lambda: "writes/s" in tab.ask("status", "load"), "it writes")
        tab.ask("kill all", "is killed")
        tab.ask("kill leader", "^there is no confirmed leader now")
        tab.ask("set late 1", "^waiting for a node.*`reset`")
        tab.ask("@1 ping", "because it is down; `reset`")
        tab.ask("load 0", "^stopping the load")
        tab.until(lambda: tab.data["cluster"]["is_load_stopping"], "it stops")
        tab.ask("load 0", "still reading back")
        tab.ask("restart 1", "^node 1 runs again")
        tab.ask("speed 1/10", "^slow motion")
        tab.send("reset")
        tab.ask("pause 1", "^the reset was interrupted")
        tab.ask("reset", DONE)
        self.assertIn("no longer waits for `set late 1`", tab.transcript())
        tab.ask("get late", r"^\(nil\)")
        tab.ask("speed", "full speed$")
        self.quit()

    def test_an_emptied_node_starts_only_when_the_others_have_a_leader(self):
        tab = self.open("--nodes", "3")
        tab.ask("set pay 100", "^OK")
        tab.ask("kill 2", "is killed")
        shutil.rmtree(self.data / "node-2")
        tab.ask("restart 2", "^node 2 failed to start: .* has lost its files")
        tab.ask("reset", DONE)
        self.assertIn("it copies the data from its leader", tab.transcript())
        tab.ask("get pay", '"100"')
        self.quit()

    def test_a_piped_line_does_not_overtake_one_in_the_background(self):
        self.open("--nodes", "1")
        self.demo.type("patience 171 &", "patience 172")
        self.assertEqual([self.demo.until(r"is now (17\d) s")[1]
                          for _ in range(2)], ["171", "172"])
        self.quit()

    def test_damage_costs_only_the_data_that_it_must(self):
        tab = self.open("--nodes", "3")
        for key in "fruit", "a", "c":
            tab.ask(f"set {key} apple", "^OK")
        # Damage at the end of a log would count as a torn write.
        tab.ask("set z 1", "^OK")
        tab.until(lambda: str(tab.data["tails"]).count("z = 1") == 3,
                  "all logs have the last write")
        tab.ask("damage all apple grape", "^node 3 failed to start.*`reset`")
        tab.ask("reset", DONE)
        tab.ask("damage 2 apple grape", "^node 2 failed to start")
        for path in self.data.glob("node-2/[!.]*"):  # as if it had written
            path.write_bytes(path.read_bytes().replace(b"grape", b"melon"))
        self.assertIn("node 2's files cannot be repaired",
                      tab.ask("reset", "cannot be repaired|is reset"))
        tab.until(lambda: tab.transcript().count("cluster is reset") == 2,
                  "it is reset")
        tab.ask("damage 2 a b", "^node 2 (runs again|failed to start)")
        tab.ask("reset", DONE)
        tab.ask("get fruit", '^"apple"')
        self.assertNotIn("data is lost", tab.transcript())
        tab.ask("kill all", "node 3 is killed")
        tab.until(lambda: len(tab.having("down")) == 3, "all are down")
        for path in self.data.glob("node-*/[!.]*"):
            path.write_bytes(b"No demo has written this." * 99)
        tab.ask("reset", DONE)
        self.assertIn("empty, and their data is lost", tab.transcript())
        tab.ask("set fruit kiwi", "^OK")
        tab.ask("get fruit", '^"kiwi"')
        tab.ask("damage all kiwi plum", "^node 3 (runs again|failed)")
        self.quit()

    def test_failover_works_at_its_second_start(self):
        for options in (), ("--keep",):
            self.open("--lab", "failover", *options).ask("set a 1", "^OK")
            self.quit()
        self.assertIn("their data is lost", "\n".join(self.demo.said))

    def test_paxos_says_how_to_get_a_leader_after_a_story(self):
        tab = self.open("--lab", "paxos")
        tab.send("story 2")
        tab.until(lambda: tab.data["cluster"]["slowed"] == "1/250 speed",
                  "the clock is held")
        self.assertEqual(tab.data["cluster"]["says"],
                         "running without a leader")
        tab.send("story stop")
        tab.until(lambda: tab.data["cluster"]["slowed"] == "1/3 speed",
                  "the clock runs")
        tab.ask("append a", "`reset` restarts them with one")
        tab.ask("reset", DONE)
        tab.ask("append a", r"^\(integer\)")
        self.quit()

    def test_broadcast_keeps_its_posts_unless_a_node_has_crashed(self):
        tab = self.open("--lab", "broadcast")
        self.assertFalse(tab.data["cluster"]["can_restart"])
        tab.ask("@3 hold 1", "^OK")
        tab.ask("@1 say fifo hi", "^OK")
        tab.ask("reset", DONE)
        tab.until(lambda: "hi" in tab.ask("@3 read fifo", "."), "it is there")
        tab.ask("kill 1", "only `reset` starts it again")
        tab.ask("restart 1", "cannot restart.*; `reset`")
        self.assertNotIn("data is lost", tab.transcript())
        tab.ask("reset", DONE)
        self.assertIn("data is lost", tab.transcript())
        tab.ask("@3 read fifo", "empty")
        self.quit()


class Loads(unittest.IsolatedAsyncioTestCase):
    def start_process(self, _, words, *rest):
        """It reads its writes back until the test ends that."""
        def end(*_):
            if not process.ended.done():
                process.ended.set_result(None)

        loop = asyncio.get_running_loop()
        process = mock.Mock(ready=loop.create_future(), end=end,
                            ended=loop.create_future(), clients=int(words[5]))
        process.ready.set_result(None)
        process.log.last.return_value = []
        process.signal = lambda number: number == signal.SIGKILL and end()
        self.processes.append(process)
        return process

    async def settle(self):
        for _ in range(20):
            await asyncio.sleep(0)

    async def test_the_latest_load_command_wins_and_none_is_refused(self):
        for seed in range(20):
            rng = random.Random(seed)
            self.processes, said, clicks = [], [], []
            cluster = mock.Mock(pace=Pace())
            cluster.pace.set_slow(1 + seed % 2)
            load = loading.LoadProcess("kv", [], cluster.pace, mock.Mock())
            commands = Commands(LabDemo(), cluster, mock.Mock(), mock.Mock(),
                                load, said.append, None, None)
            with mock.patch.object(loading.process, "Process",
                                   self.start_process):
                for clients in rng.choices((0, 0, 2, 3, 4), k=6):
                    was_stopping = load.is_stopping
                    clicks.append(asyncio.ensure_future(
                        commands.obey(f"load {clients}", True)))
                    await self.settle()
                    if was_stopping and clients:
                        self.assertFalse(load.is_stopping, said)
                        self.assertIn("ended before it had read", said[-1])
                    if load.is_stopping and rng.random() < 0.3:
                        self.processes[-1].end()
                        await self.settle()
                    if rng.random() < 0.15:  # A story begins.
                        load.kill()
                        clients = 0
                        await self.settle()
                        self.assertFalse(load.is_running, said)
                if load.is_stopping:
                    self.processes[-1].end()
                await asyncio.gather(*clicks)
            self.assertEqual(
                [one.clients for one in self.processes
                 if not one.ended.done()], [clients] if clients else [], said)
            self.assertEqual(
                [int(line.split()[0]) for line in said if "writing" in line],
                [one.clients for one in self.processes])
            self.assertEqual(said.count(commands.speed_notice()),
                             len(self.processes) if seed % 2 else 0)


class Parts(unittest.TestCase):
    def test_only_a_wait_that_cannot_end_by_itself_advises_a_reset(self):
        for up in {1, 2, 3}, {1, 2}, {1}:
            watch = Watch(dict.fromkeys((1, 2, 3), "unused:1"), LabDemo(),
                          up.__contains__)
            cluster = mock.MagicMock(ids=[1, 2, 3], reconfigured=set())
            client = PromptClient(cluster, watch, None, None, None)
            self.assertEqual("`reset`" in client.waiting_notice(), len(up) < 2)

    def test_a_reset_forgets_the_clients_commands(self):
        client = mock.Mock(in_flight=0, requests=["get a"])
        cluster = mock.Mock(reconfigured=set(), is_damaged=False)
        looks = mock.Mock(logs=mock.AsyncMock(return_value=[]))
        asyncio.run(LiveStage(cluster, None, None, looks, None, client, None,
                              None).reset())
        self.assertEqual(client.requests, [])

    def test_a_lab_keeps_its_own_command_reset(self):
        async def obey(line):
            await commands.obey(line, True)

        client = mock.Mock(ask=mock.AsyncMock(return_value="OK"))
        commands = Commands(LabDemo(writes={"RESET": ""}), mock.Mock(),
                            mock.Mock(), client, None, mock.Mock(), None, None)
        commands.play = mock.AsyncMock(stories=[])
        asyncio.run(obey("reset"))
        commands.play.reset.assert_not_awaited()
        asyncio.run(obey("story reset"))
        commands.play.reset.assert_awaited_once()
        client.ask.assert_awaited_once_with(["reset"], False)

    def test_a_cluster_is_back_once_no_node_can_depose_its_leader(self):
        for leader, is_damaged, term, commit, is_stable in (
                ("leader", False, 4, 0, True), ("leader", False, 5, 9, False),
                ("leader", True, 4, 8, False), ("leader", True, 4, 9, True),
                ("", False, 0, 0, True)):
            watch = Watch({1: "unused:1", 2: "unused:2"},
                          LabDemo(leader=leader), lambda _: True)
            watch.health = {1: Health(True, leader, 4, 1, True, commit=9),
                            2: Health(True, "follower", term, commit=commit)}
            stage = LiveStage(mock.Mock(is_damaged=is_damaged), watch,
                              *[None] * 6)
            self.assertEqual(stage._is_stable(), is_stable, (term, commit))

    def test_a_demo_that_started_no_node_has_left_nothing_to_keep(self):
        with tempfile.TemporaryDirectory() as scratch, \
                mock.patch.object(demo_main, "is_person", lambda: True), \
                mock.patch("builtins.input", lambda _: ""), \
                mock.patch("builtins.print"):
            folder = Folder(pathlib.Path(scratch, "demo"))
            self.addCleanup(folder.close)
            folder.empty(3, 1)
            self.assertFalse(demo_main._would_keep(folder))
            (folder.path / "node-1").mkdir()
            self.assertTrue(demo_main._would_keep(folder))
