"""Every story of every lab reaches, on real nodes, the state that each of its
steps describes, whatever a visitor typed before. A story that does not get
there says what happened.

    SEED=2 make test ARGS=stories     other commands before each story
    LABS=kv make test ARGS=stories    all of a lab's stories in slow motion,
                                      and while the speed changes
"""

import asyncio
import concurrent.futures
import itertools
import json
import os
import pathlib
import random
import tempfile
import time
import unittest
from unittest import mock

from browser import Browser
from conclave.demo.commands import Commands
from conclave.demo.conditions import (NodeState, State, committed, logs_match,
                                      on_majority, uncommitted)
from conclave.demo.lab import LabDemo, Step, find
from conclave.demo.stage import LiveStage
from conclave.demo.story import Player
from conclave.demo.watch import Watch
from demo_driver import LIMIT_S, Demo
from demo_visitor import visit
from full_run import IS_FULL
from paths import ROOT
from store_client import wait_until

SLOW = 70
LABS = [path.parent.name.partition("-")[2]
        for path in sorted(ROOT.glob("labs/*/demo.py"))]
# Longer than a leader takes to step down with step_down_ms=0.
PAUSE_S = 7.0
# This lab repeats the stories of kv, so they run with a leader of either kind.
OPTIONS = {"membership": ("--with", "step_down_ms=0")}
FAULTS = "partition", "pause", "incrby bob"
SLOW_SAMPLE = ("flow", 2), ("paxos", 1)
CHANGING_SAMPLE = ("flow", 1), ("paxos", 2)
SPEEDS = "full", "1/2", "full", "1/3"
SEED = os.environ.get("SEED", "1")


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Stories(unittest.TestCase):
    def start(self, *words):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        demo = Demo(pathlib.Path(folder.name) / "demo", *words)
        self.addCleanup(demo.kill)
        demo.until("`help` lists")
        return demo

    def play(self, demo, lab, stories, speeds=()):
        """Plays them in turn, each after some random commands, or else at the
        speeds, which take turns. `stories` has their numbers too."""
        rng = random.Random(f"{SEED} {lab}")
        changes = (f"speed {speed}" for speed in itertools.cycle(speeds))
        for number, story in stories:
            for line in [next(changes)] if speeds \
                    else visit(lab, rng, 10 if IS_FULL else 3):
                if IS_FULL or not line.startswith("load"):  # It is expensive.
                    demo.type(line)
            demo.type("finished")
            demo.until("unknown command 'finished'")
            demo.type(f"patience {LIMIT_S:g}", f"story {number}")
            for at, step in enumerate(story.steps, 1):
                text = demo.until(rf"^\[{at}/{len(story.steps)}\] (.*)")[1]
                if "The scenario stops" in text:
                    observed = demo.until("^Observed: ").string
                    self.fail("\n".join([f"{story.name}, step {at}.",
                                         observed, *demo.said[-80:]]))
                if story.name == "Figure 8" and at == 5:
                    # After a long pause, as many entries for the time follow.
                    demo.type(*["set other 1"] * 15)
                if speeds[1:]:  # while the step is read
                    demo.type(next(changes))
                if any(word in step.line for word in FAULTS) \
                        or story.holds_clock and speeds[1:]:
                    time.sleep(PAUSE_S)
                demo.type("story next")
                if speeds[1:]:  # while the next one runs
                    demo.type(f"speed {rng.choice(speeds)}")
            demo.until("^The scenario has ended")
            if speeds == ("slow",):
                demo.type("speed")
                demo.until("runs at 1/5 speed, over slow links")
                self.assertNotIn("the cluster runs at full speed", demo.said)
        demo.type("quit")
        self.assertEqual(demo.end(), 0)
        self.assertNotIn("Safety rule", "\n".join(demo.said))

    def test_every_step_has_a_condition(self):
        self.assertGreaterEqual(len(LABS), 6)
        for lab in LABS:
            for story in find(ROOT / "labs", lab).stories:
                for step in story.steps:
                    self.assertTrue(Step(*step).conditions, step)

    def test_a_falsely_suspected_primary_may_return_in_any_role(self):
        """The assignment has it report the nodes that it still suspects, and
        the monitor may then make it the primary."""
        story = find(ROOT / "labs", "failover").stories[1]
        (healed,) = [step for step in story.steps if step.line == "heal"]

        def holds(roles, views):
            nodes = {number: NodeState(role, view, role == "primary",
                                       {"update": view})
                     for number, (role, view)
                     in enumerate(zip(roles.split(), views), 1)}
            state = State(nodes, names={"leader": 2, "new": 3,
                                        "first_term": 4})
            return all(condition(state) for condition in healed.conditions)

        self.assertTrue(holds("monitor backup primary backup", [6] * 4))
        self.assertTrue(holds("monitor primary backup backup", [9] * 4))
        self.assertFalse(holds("monitor primary primary backup", [5, 4, 5, 5]))
        self.assertFalse(holds("monitor none primary backup", [5] * 4))

    def test_a_silent_node_suspects_no_member(self):
        story = find(ROOT / "labs", "discovery").stories[2]
        (suspects,) = story.cues.values()
        roster = [[1, b"suspect", 0]]
        self.assertTrue(suspects(
            State({5: NodeState("agent", replies=[roster, []])})))
        self.assertFalse(suspects(State({5: NodeState("silent")})))

    def test_every_story_is_true(self):
        self.play_all(lambda name: True, ())

    def test_every_story_is_true_in_slow_motion(self):
        self.play_some(SLOW_SAMPLE, ("slow",))

    def test_every_story_is_true_while_the_speed_changes(self):
        self.play_some(CHANGING_SAMPLE, SPEEDS)

    def play_some(self, sample, speeds):
        named = os.environ.get("LABS", "").split()
        self.play_all(lambda name: name[0] in named if named
                      else IS_FULL or name in sample, speeds)

    def play_all(self, is_chosen, speeds):
        # Labs are loaded before any thread starts: loading is not thread-safe.
        stories = {lab: [(number, story) for number, story
                         in enumerate(find(ROOT / "labs", lab).stories, 1)
                         if is_chosen((lab, number))] for lab in LABS}
        with concurrent.futures.ThreadPoolExecutor(len(LABS)) as pool:
            plays = {lab: pool.submit(self.play,
                                      self.start("--lab", lab,
                                                 *OPTIONS.get(lab, ())),
                                      lab, stories[lab], speeds)
                     for lab in LABS if stories[lab]}
            for lab, play in plays.items():
                with self.subTest(lab=lab):
                    play.result()

    def test_locks_and_outcomes_are_shown(self):
        def is_shown(*row):
            first = len(demo.said)
            demo.type("status", "nothing")
            demo.until("unknown command")
            return list(row) in [line.split() for line in demo.said[first:]]

        demo = self.start("--lab", "transactions")
        demo.type("shard move 2 8", "mset alice 1 bob 2", "get bob")
        wait_until(lambda: is_shown("T1", "0", "alice", "committed"),
                   "the commit is shown")
        demo.type("txn prepare 8 9000000000000000 1 0 incrby bob 30")
        wait_until(lambda: is_shown("T2", "8", "bob", "locked"),
                   "the lock is shown")
        demo.type("get bob")
        wait_until(lambda: is_shown("T2", "8", "bob", "aborted"),
                   "the abort is shown")
        words = demo.process.args
        state = pathlib.Path(words[words.index("--data") + 1]) / "demo.json"
        wait_until(lambda: json.loads(state.read_text())["unique"] > 9e15,
                   "a demo that keeps the data would use a higher ID")

    def test_a_story_recovers_from_what_needs_more_than_a_restart(self):
        """The visitor damages a file, or loses all state, or raises the IDs
        that a shard accepts."""
        cases = (
            ("kv", 1, "set a blue; set b 1; set c 2; damage 2 blue pink; "
             "multi; @1 multi; @3 multi; patience 0.01"),
            ("failover", 1, "set a 1; restart all"),
            ("transactions", 2, "txn prepare 8 9000000000000000 1 8 get bob; "
             "txn end 8 9000000000000000 1 abort"))
        for lab, number, lines in cases if IS_FULL else cases[:2]:
            demo = self.start("--lab", lab)
            demo.type(*lines.split("; "), f"story {number}")
            while demo.until(r"^(\[\d/\d\])|^The scenario has ended")[1]:
                self.assertNotIn("stops", demo.said[-1], demo.said)
                demo.type(f"patience {LIMIT_S:g}", "story next")
            demo.kill()

    def test_a_story_runs_its_own_job_despite_a_visitors(self):
        demo = self.start("--lab", "mapreduce")
        demo.type("@4 lag 200", "@1 count", "story 3")
        self.assertIn("Node 4 computes", demo.until(r"^\[1/2\] (.*)")[1])
        self.assertNotIn("ERR", "\n".join(demo.said))

    def test_a_story_that_does_not_happen_stops(self):
        """Without nodes, nobody is elected."""
        demo = self.start("--nodes", "3")
        demo.type("story 1")
        demo.until(r"^\[1/6\] Node")
        demo.type("story next")
        demo.until(r"^\[2/6\] Node")
        demo.type("kill all", "patience 2", "story next")
        demo.until(r"^\[3/6\] The scenario stops, because")
        self.assertRegex(demo.until("^Expected: .*")[0], r"\b[Aa] node\b")
        self.assertNotRegex(demo.said[-1], "[Nn]ode 0")
        demo.until(r"^Observed: no node serves \(nodes 1.*3: down\)")
        self.assertRegex(demo.until(".").string, "^Your `patience 2` may be")

    def test_a_closed_story_leaves_no_command_and_no_speed(self):
        demo = self.start("--lab", "paxos")
        demo.type("story 2")
        demo.until(r"^\[1/3\]")
        demo.type("story next")
        demo.until(r"^\[2/3\]")
        demo.type("story stop", "heal")
        demo.until("^the cluster runs at full speed")
        demo.type("@2 decide 1 plum", "finished")
        first = len(demo.said)
        demo.until("unknown command 'finished'")
        self.assertEqual(sum(line.startswith('"')
                             for line in demo.said[first:]), 1, demo.said)


class Disturbed(unittest.IsolatedAsyncioTestCase):
    async def test_a_viewers_fault_shortens_a_wait(self):
        clock = itertools.count()
        state = State({1: NodeState("down")})
        stage = mock.Mock(now_s=lambda: next(clock),
                          state=mock.AsyncMock(return_value=state))
        player = Player(LabDemo(), [1], 0, stage, None, None, None)
        player._perform = lambda *_: asyncio.Future()  # It never happens.
        commands = Commands(LabDemo(), mock.Mock(), None, mock.Mock(names=[]),
                            *[None] * 4)
        commands.play = player
        commands.note_typed("heal")
        self.assertFalse(player.has_foreign_fault)
        commands.note_typed("kill 1")
        with mock.patch.multiple("conclave.demo.story", _DISTURBED_S=0,
                                 _POLL_S=0):
            self.assertEqual(await player._perform_in_time(None, None),
                             "node 1: down")


class EarlierEntries(unittest.IsolatedAsyncioTestCase):
    """Stories write the same values, and so may a visitor."""

    NODES = 1, 2, 3
    TEXTS = "fruit = apple", "fruit = kiwi", ""

    def setUp(self):
        self.logs = {node: ([], 0) for node in self.NODES}  # entries, commit
        watch = Watch(dict.fromkeys(self.NODES, "unused:1"), LabDemo(),
                      lambda _: False)
        cluster = mock.Mock(reconfigured=False, is_damaged=False,
                            start_empty=self.start_empty)
        cluster.faults.having.return_value = []
        self.stage = LiveStage(
            cluster, watch, mock.Mock(), mock.Mock(logs=self.tails), None,
            mock.Mock(in_flight=0, requests=[]), mock.Mock(), None)

    async def start_empty(self):
        self.logs = {node: ([], 0) for node in self.NODES}

    async def tails(self):
        return [{"id": node, "group": 1, "commit": commit, "entries": entries,
                 "ineffective": []}
                for node, (entries, commit) in self.logs.items()]

    def random_entries(self, rng, before, term):
        return [[len(before) + 1 + at, term, rng.choice(self.TEXTS)]
                for at in range(rng.randint(1, 4))]

    async def test_only_a_storys_own_entries_satisfy_its_conditions(self):
        for seed in range(200):
            rng = random.Random(seed)
            earlier = self.random_entries(rng, [], 2)
            stale = [[index, 1, self.TEXTS[0]] for index in range(1, 12)]
            self.logs = {1: (earlier, len(earlier)), 2: (earlier[:1], 0),
                         3: (rng.choice((stale, earlier)), 0)}
            await self.stage.reset()
            term = rng.choice((2, 3))
            if rng.random() < 0.2:
                await self.stage.empty("the state is lost")
                earlier, term = [], 1
            own = self.random_entries(rng, earlier, term)
            stored, applied = {}, {}
            for node in self.NODES:
                entries = own[:rng.randint(0, len(own))]
                count = rng.randint(0, len(entries))
                self.logs[node] = earlier + entries, len(earlier) + count
                stored[node] = [text for _, _, text in entries]
                applied[node] = stored[node][:count]
            state = await self.stage.state()
            for text in self.TEXTS[:2]:
                for node in self.NODES:
                    self.assertEqual(committed(text, str(node))(state),
                                     text in applied[node], seed)
                copies = sum(text in texts for texts in stored.values())
                self.assertEqual(on_majority(text)(state), copies > 1, seed)
                waiting = [str(node) for node in self.NODES
                           if text in stored[node][len(applied[node]):]]
                self.assertTrue(uncommitted(text, " ".join(waiting))(state))

    async def test_logs_can_match_before_a_story_has_written(self):
        self.logs = dict.fromkeys(self.NODES, ([[1, 1, self.TEXTS[0]]], 1))
        await self.stage.reset()
        self.assertTrue(logs_match("all")(await self.stage.state()))


class Layout(unittest.TestCase):
    def test_the_fullest_page_fits_a_laptop(self):
        folder = tempfile.TemporaryDirectory(prefix="cv-demo-")
        self.addCleanup(folder.cleanup)
        browser = Browser(1280, 720)
        self.addCleanup(browser.close)
        demo = Demo(pathlib.Path(folder.name) / "demo", "--lab",
                    "transactions")
        self.addCleanup(demo.kill)
        browser.open(demo.until(r"(http://127\.0\.0\.1:\S+)")[1])
        browser.size(1280, 720)
        browser.until("DATA.panels?.[0]?.slice(1).map((row) => row[2]).join()"
                      " === '0-5,6-10,11-15'")
        demo.type("set colour green")
        demo.until("^OK ")
        group = browser.until("DATA.keys?.[0]?.[3]")
        browser.click(f'.node[data-key="{group}"]')
        browser.until("drawing.textContent.includes('colour=green')")
        demo.type("story 1")
        browser.until("DATA.story && DATA.story.step > 0 && DATA.cluster")
        self.assertGreaterEqual(browser.run(
            "Math.min(...[...drawing.querySelectorAll('text')].map((text) => "
            "parseFloat(getComputedStyle(text).fontSize) * "
            "text.getScreenCTM().a))"), 18)
        browser.click("#tabs :last-child")
        browser.until("""(() => {
            const box = (one) => one.getBoundingClientRect();
            const lanes = box(document.getElementById("lanes"));
            const heads = [...document.querySelectorAll("#heads button")];
            return heads.length === 9 && lanes.bottom <= innerHeight
                && heads.every((one) => box(one).bottom <= lanes.bottom)
                && [...document.querySelectorAll("html, #right")]
                    .every((one) => one.scrollHeight <= one.clientHeight);
        })()""")
        has_prevote = "shown.some((one) => one.kind === 'PreVote')"
        self.assertFalse(browser.run(has_prevote))
        browser.click("#kit")
        browser.until(has_prevote)
