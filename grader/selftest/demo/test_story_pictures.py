"""A story's picture keeps what its caption mentions."""

import copy
import unittest
from types import SimpleNamespace
from unittest import mock

from conclave.demo.step_messages import StepMessages
from conclave.demo.client import Request
from conclave.demo.conditions import State
from conclave.demo.lab import LabDemo, Story, find
from conclave.demo.overview import NodeReport
from conclave.demo.pictures import Pictures, _limit_labels
from conclave.demo.session import Demo
from conclave.demo.sight import Sight
from conclave.demo.story import Player
from conclave.demo.watch import Health
from paths import ROOT
from random_views import tagged_view


def message(kind, link=(1, 2), time_us=10, fate="delivered"):
    frame = SimpleNamespace(time_us=time_us, lost=fate == "lost",
                            delivered_us=[11] if fate == "delivered" else [])
    return SimpleNamespace(kind=kind, link=link, frame=frame)


def labels(tags):
    return {box: [f"{tag.label}/{tag.color}" for tag in sum(rows, [])]
            for box, rows in tags.items()}


class Steps(unittest.IsolatedAsyncioTestCase):
    def setUp(self):
        self.step = StepMessages(lambda message: message.kind)

    def kept(self, cuts=()):
        return [view["label"] for view in self.step.views(cuts)]

    def test_a_message_outlasts_any_number_of_later_ones(self):
        self.step.reset(10)
        self.step.take(message("earlier", time_us=9))
        for kind in "prepare", *["commit"] * 1000:
            self.step.take(message(kind))
        self.assertEqual(self.kept(), ["prepare", "commit"])

    def test_no_message_contradicts_the_network(self):
        self.step.reset(0)
        for fate in "delivered", "lost", "flying":
            self.step.take(message(fate, fate=fate))
        for cuts, fate in ([], "delivered"), ([(1, 2)], "lost"):
            (view,) = self.step.views(cuts)
            self.assertEqual((view["label"], view["fate"]), (fate, fate))

    def test_a_link_between_groups_has_each_label_once(self):
        self.step.reset(0)
        for node, kind in enumerate(("prepare", "prepare", "commit")):
            self.step.take(message(kind, link=(9, node)))
        views = [{**view, "link": (3, 1)} for view in self.step.views(())]
        _limit_labels(views, 9)
        self.assertEqual([view["label"] for view in views if view["mark"]],
                         ["prepare", "commit"])

    async def test_a_caption_has_its_own_messages_and_no_preparation(self):
        async def type_line(line):
            typed.append(line)
            demo.client.requests.append(line)
            self.step.take(message(line))

        typed, shown = [], []
        # The demo's estimate of the time is ahead of the messages.
        demo = mock.Mock(sight=Sight([1], None, lambda: 900, []),
                         _story_tasks=set())
        demo.cluster.proxy._offset_error_s = 0.001
        demo.client.requests, demo._traffic.step = [], self.step
        stage = mock.AsyncMock(now_s=lambda: 0, patience_s=lambda: 1,
                               repairs=lambda _: ["heal"],
                               _next_unique=lambda: 1)
        stage.state.return_value = State({1: mock.Mock(has_crashed=False)})
        stage.stable_leader.return_value = 1
        player = Player(LabDemo(), [1], 0, stage, type_line,
                        lambda banner: Demo._show_story(demo, banner),
                        lambda _: shown.append(" ".join(self.kept())))
        player._read = mock.AsyncMock()
        steps = [(line, "") for line in ("a; b", "c", "wait", "")]
        story = Story("", steps, setup="move {leader}")
        await player._play_to_end(story, False)
        self.assertEqual(shown, ["a b", "c", "c wait", "c wait", ""])
        self.assertEqual(typed[:2], ["heal", "move 1"])
        self.assertEqual(demo.client.requests, typed[2:])

    async def test_the_page_has_a_storys_command_in_words(self):
        line = "@9 txn prepare 0 7 1 0 get a"
        words = "prepare get a (from node 9)"
        demo = mock.Mock(_lab=find(ROOT / "labs", "transactions"),
                         _obey=mock.AsyncMock())
        await Demo._type(demo, line)
        demo._tell.assert_called_once_with("typed", words)
        demo._obey.assert_awaited_once_with(line)
        banners = []
        player = Player(demo._lab, [9], 0, None, None, banners.append, str)
        done = mock.AsyncMock(return_value="")
        with mock.patch.multiple(player, _prepare=done, _state=done,
                                 _perform=done, _read=done):
            await player._play(Story("", [(line, "")]), False)
        self.assertEqual(banners[1]["text"], f"Running: {words}")

    def test_a_groups_box_shows_its_crashes(self):
        watch = mock.Mock(groups={1: [1, 2, 3]}, leader=lambda _: 0)
        for states, role, badge in (
                ("up up up", "no leader", ""),
                ("up down up", "no leader", "node 2 is down"),
                ("paused down up", "no majority",
                 "2 nodes are down or paused"),
                ("paused paused paused", "paused", "3 nodes are paused"),
                ("down down down", "down", "")):
            scene = mock.MagicMock(states=dict(enumerate(states.split(), 1)),
                                   disk_ms={})
            box = Pictures(watch, None, None, None)._group(scene, 1)
            self.assertEqual((box["role"], box["badge"]), (role, badge))

    def test_the_last_request_displaces_older_keys_in_a_story(self):
        keys = [f"key{number}" for number in range(30)]
        said = {"keys": [[key, "1"] for key in keys], "keys_at": [1] * 30}
        watch = mock.Mock(keys=keys, lab=LabDemo(), health={1: Health()})
        pictures = Pictures(watch, mock.Mock(said=said.get), None, None)
        for story in None, {"step": 1}:
            said["story"] = story
            drawn = pictures._draw(tagged_view(1, [], None), [1],
                                   [Request(["get", "a"], 1, "no answer")])
            self.assertIn("key0", drawn)
            self.assertEqual("no answer" in drawn, bool(story))


class Labs(unittest.TestCase):
    def test_failover_compares_values_with_the_newest_views_primary(self):
        old, new = [4, [2, 1], [3, 1]], [5, [3, 1], [4, 1]]
        peers = [[2, 0, 0, 1000, 2500], [3, 1, 1]]
        answers = [[new, peers, b"k", None], [old, [], b"k", b"old"],
                   [new, [], b"k", b"new"], [[0], [], b"k", None], []]
        shown = find(ROOT / "labs", "failover").overview({
            node: NodeReport(1, 0, False, [], answer, keys=["k", "j"])
            for node, answer in enumerate(answers, 1)})
        self.assertEqual(shown.query[1:], ["k"])
        self.assertEqual(labels(shown.tags), {
            1: ["suspects 2/amber"], 2: ["k=old/red"], 3: ["k=new/gray"],
            4: ["no k/red"]})
        self.assertEqual([panel.rows for panel in shown.panels], [
            [["5", "3", "4"]],
            [["2", "suspects it", "1.0 s, 2.5 s"],
             ["3", "trusts it", "none"]]])
        self.assertEqual([bar[:2] for bar in shown.timeline.bars[2]],
                         [(0, 1), (1, 3.5)])

    def test_only_a_straggler_is_marked(self):
        shown = find(ROOT / "labs", "mapreduce").overview({
            node: NodeReport(1, 0, True, [], answer)
            for node, answer in enumerate(([], [1], [200]), 2)})
        self.assertEqual(shown.faults, {4: "200× slower"})

    def test_a_worker_that_is_cut_off_counts_as_silent(self):
        def report(node, cut_off):
            replies = [[1, 1, 1000, 1000, 2, 3]] if node == 1 else [[1], []]
            return NodeReport(1, 0, True, replies, cut_off=cut_off, at_s=1)

        overview = copy.deepcopy(find(ROOT / "labs", "mapreduce").overview)
        shown = overview({1: report(1, [3]), 2: report(2, [3]),
                          3: report(3, [1, 2])})
        self.assertEqual({node: [bar.tag.label for bar in bars] for node, bars
                          in shown.timeline.bars.items()},
                         {2: [], 3: ["no answer"]})

    def test_a_key_is_tagged_in_the_group_that_serves_it(self):
        shown = find(ROOT / "labs", "sharding").overview({
            group: NodeReport(group, 1, True, [[group] * 16],
                              keys=["{colour}1"])
            for group in (1, 2)})  # Phase 2 is frozen.
        self.assertEqual(labels(shown.group_tags),
                         {1: ["{colour}1: shard 9/gray"]})

    def test_the_coordinator_is_the_node_that_sent_the_prepares(self):
        overview = copy.deepcopy(find(ROOT / "labs", "transactions").overview)
        reports = {
            1: NodeReport(1, 1, True, [[0], [[7, 1, 8, b"locked", b"b"]]]),
            4: NodeReport(2, 1, True, [[1], [[7, 1, 0, b"committed", b"a"]]]),
            9: NodeReport(3, 1, True, [[0], []], [[7, 1, 0]])}
        for color in "purple", "red":
            self.assertEqual(labels(overview(reports).group_tags), {
                1: ["T1 prepared, locked/amber"],
                2: ["home: shard 0/gray", "T1 decision: commit/green"],
                3: [f"coordinator: node 9/{color}"]})
            reports.pop(9, None)
        for typed, text in (("TXN END 0 7 1 abort", "decide to abort"),
                            ("txn end 8 7 1 commit", "commit in shard 8"),
                            ("txn prepare 8 7 1 0 get b", "prepare get b"),
                            ("@9 txn end 0 7 1 commit",
                             "decide to commit (from node 9)"),
                            ("txn end x", "txn end x")):
            self.assertEqual(overview.request_text(typed, "(error) LOST"),
                             (text, "(error) LOST"))
