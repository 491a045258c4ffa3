"""A lab's tags and timeline say what the nodes have reported."""

import copy
import itertools
import json
import pathlib
import random
import re
import tempfile
import unittest
from types import SimpleNamespace
from unittest import mock
from xml.etree import ElementTree

from conclave import RespError
from conclave.common.failure import GraderError
from conclave.demo.client import Line
from conclave.demo.cluster import STATE_FILE, Folder
from conclave.demo.conditions import State
from conclave.demo.lab import LabDemo, Step, Story, find
from conclave.demo.overview import (Bar, NodeReport, Overview, Panel, Tag,
                                    Timeline)
from conclave.demo.pictures import Pictures
from conclave.demo.stage import LiveStage
from conclave.demo.story import Player
from conclave.demo.watch import Watch
from conclave.picture import picture
from paths import ROOT
from random_views import tagged_view


def overview_of(lab):
    return copy.deepcopy(find(ROOT / "labs", lab).overview)


def report(*replies, answer=(), at_s=1, serves=True, group=1):
    return NodeReport(group, 1, serves, replies, answer, at_s)


def labels(tags):
    return {node: [f"{tag.label}/{tag.color}" for tag in sum(rows, [])]
            for node, rows in tags.items()}


def lane(overview, node):
    return [(round(bar.from_s, 2), round(bar.to_s, 2), bar.tag.label,
             bar.tag.color) for bar in overview.timeline.visible(node)]


def drawn(view):
    """The texts of the boxes, of the tables, and of the text form."""
    return [list(part.itertext()) for part
            in ElementTree.fromstring(f"<p>{picture.draw(view)}</p>")]


class Drawing(unittest.TestCase):
    def test_any_text_stays_text_with_any_number_of_nodes(self):
        rng = random.Random(1)
        for count in range(1, 10):
            label, meaning, title = (
                "".join(rng.choices("<b>&\"'é", k=4 * count))
                for _ in range(3))
            tag = Tag(label, "red", meaning)
            boxes, tables, spoken = drawn(tagged_view(
                count, [[tag]], Timeline(title, 0, 2, {1: [Bar(1, 9, tag)]})))
            self.assertEqual(boxes.count(label), count)
            self.assertEqual(tables.count(meaning), 1)
            self.assertIn(f"{label} ({meaning})", spoken[1])
            self.assertIn(f"{title}, node 1: {label} ({meaning}) from 1.0 to "
                          "2.0 s.", spoken)

    def test_the_legend_has_what_is_visible(self):
        bars = [Bar(at, at + .01, Tag("short", "blue", meaning))
                for at, meaning in ((0, "early"), (2, "shown"), (4, "late"))]
        _, tables, spoken = drawn(tagged_view(
            2, [[Tag("a", "red", "boxed")]],
            Timeline("T", 1, 3, {1: bars, 2: []})))
        self.assertEqual("".join(tables).split("\n")[5:],
                         ["boxedshown", "", ""])
        self.assertNotIn("short", tables)
        self.assertIn("T, node 2: nothing.", spoken)

    def test_an_unknown_color_is_named(self):
        with self.assertRaisesRegex(GraderError, "'pink'; use one of blue"):
            Tag("a", "pink")

    def test_an_arrow_between_close_boxes_keeps_its_direction(self):
        start, end = picture._arrow((1, 2), {1: 0, 2: 130}, 120 + 118j)
        self.assertLess(start.real, end.real)

    def test_a_faults_badge_covers_no_cross(self):
        for count in range(2, 7):  # Seven boxes leave less room than a cross.
            view = tagged_view(count, [], None)
            for node in view["nodes"]:
                node["badge"] = "delay +150 ms"
            view["messages"] = [
                dict(link=link, kind="Other", label="", fate="lost",
                     late=False, mark="")
                for link in itertools.permutations(range(1, count + 1), 2)]
            ring = "".join(picture._ring(view))
            badges = re.findall(r'"badge fault" x="(\d+)" y="(\d+)" '
                                r'width="(\d+)" height="(\d+)"', ring)
            tips = re.findall(r'tip lost" d="M(\d+) (\d+)L(\d+) (\d+)', ring)
            self.assertEqual((len(badges), len(tips)),
                             (count, 2 * len(view["messages"])))
            for badge, tip in itertools.product(badges, tips):
                left, top, width, height = map(int, badge)
                for x, y in tip[:2], tip[2:]:
                    self.assertFalse(left < int(x) < left + width
                                     and top < int(y) < top + height, count)

    def test_the_manuals_example(self):
        page = (ROOT / "docs/writing-labs.md").read_text()
        names = {"DEMO": LabDemo()}
        exec(re.search(r"(?s)## The demo.*?```python(.*?)```", page)[1], names)
        shown = names["DEMO"].overview({1: report([7, 40])})
        self.assertEqual(labels(shown.tags), {1: ["bid 7/blue"]})
        self.assertEqual(lane(shown, 1), [(-30, 0, "bid 7", "blue")])


class Labs(unittest.TestCase):
    def test_a_lease_is_drawn_only_while_it_was_seen(self):
        overview = overview_of("lease")
        for at_s, answer in enumerate(([1], [1], [1], [0], [0], [], [1]), 1):
            overview({1: report(answer=answer, at_s=at_s, serves=at_s != 3)})
        shown = overview({1: report(answer=[1], at_s=100)})
        self.assertEqual(lane(shown, 1), [
            (0, 1, "lease", "blue"), (1, 2, "lease", "amber"),
            (3, 4, "no lease", "red"), (6, 11, "lease", "blue")])

    def test_an_app_without_the_query_gets_no_timeline_of_leases(self):
        self.assertIsNone(overview_of("lease")({1: report()}).timeline)

    def test_the_page_has_a_table_that_a_course_appends(self):
        shown = overview_of("transactions")({1: report([1] * 16, [])})
        shown.panels.append(Panel(["bids"], []))
        view = Pictures._view(mock.MagicMock(), mock.MagicMock(overview=shown),
                              [])
        self.assertEqual([panel[0][0] for panel in view["panels"]],
                         ["transaction", "bids"])

    def test_a_silent_node_has_no_token(self):
        overview = overview_of("kvclient")
        for at_s, tokens in enumerate(({1: 2}, {1: 2, 2: 5}, {2: 5})):
            shown = overview({node: report(answer=[[b"a", token]], at_s=at_s)
                              for node, token in tokens.items()})
        self.assertEqual(labels(shown.tags), {2: ["token 5/blue"]})
        self.assertEqual([bar[2:] for bar in lane(shown, 1)], [
            ("token 2", "blue"), ("token 2", "red"), ("no answer", "gray")])

    def test_a_node_lacks_an_element_only_if_it_says_so(self):
        overview = overview_of("gossip")
        for _ in range(2):
            shown = overview({
                node: report([9999, 0], [], answer=answer) for node, answer
                in enumerate(([[b"a", 1]], [[b"a", 0]], []))})
        self.assertEqual(shown.query[1:], [b"a"])
        self.assertEqual(labels(shown.tags),
                         {0: ["a/blue"], 1: ["no a/red"], 2: []})

    def test_no_list_of_voters_is_too_long_for_a_log_entry(self):
        ranges = find(ROOT / "labs", "membership").entry.__globals__["_ranges"]
        self.assertEqual(ranges([1, 2, 3, 5, 6]), "1-3,5,6")
        view = {**tagged_view(1, [], None), "has_logs": True, "leader": 0,
                "log_notes": []}
        for chosen in range(2, 1024, 2):
            entry = "voters " + ranges(
                [node for node in range(10) if chosen >> node & 1])
            view["nodes"][0].update(log=[(1, 1, 1)], commands=[entry], base=0,
                                    commit=1, indexes=())
            self.assertIn(f">{entry}</text>", picture.draw(view))

    def test_copies_are_compared_by_unsigned_timestamps(self):
        shown = overview_of("register")({
            node: report([[b"k", b"v", *stamp]])
            for node, stamp in enumerate(((0, 0), (1, 5), (1, -1)))})
        self.assertEqual(labels(shown.tags), {
            0: ["no k/red"], 1: ["k=v/red"], 2: ["k=v/gray"]})

    def test_a_transaction_is_shown_with_all_its_shards_or_not_at_all(self):
        for sizes, wanted in (((3, 3, 2), "T2:0 T2:1 T2:2 T3:0 T3:1"),
                              ((1, 9), "T1:0 T2:0-8")):
            parts = []
            for counter, size in enumerate(sizes):
                parts += [[counter, 1, shard, b"locked", b"k"]
                          for shard in range(size)]
            shown = overview_of("transactions")({1: report([1] * 16, parts)})
            self.assertEqual(" ".join(
                ":".join(row[:2]) for row in shown.panels[-1].rows),
                wanted)
            self.assertEqual(labels(shown.group_tags),
                             {1: [f"T{len(sizes)} prepared, locked/amber"]})

    def test_only_a_silent_workers_maps_are_attributed_to_it(self):
        """Each map is a split, a start and an end. Node 3 stops at 2 s."""
        maps = {1: [], 2: [(0, 0, 4), (0, 5, 6)], 3: [(1, 0, 1)],
                4: [(0, 3, 4), (1, 4, 5)]}
        overview = overview_of("mapreduce")
        for now_s in 2, 6:
            reports = {}
            for node, spans in maps.items():
                reports[node] = report(
                    [1, 7, now_s * 1000, now_s * 1000, 2, 3, 4],
                    [b"7 map %d done %d %d" % (split, (now_s - began) * 10**6,
                                               (now_s - ended) * 10**6)
                     for split, began, ended in spans if ended <= now_s],
                    at_s=50 + now_s)
            shown = overview(reports)
            maps.pop(3, None)
        self.assertEqual([lane(shown, node) for node in (2, 3, 4)], [
            [(0, 4, "m0", "blue"), (5, 6, "m0", "gray")],
            [(0, 1, "m1", "blue"), (2, 6, "no answer", "red")],
            [(3, 4, "m0", "purple"), (4, 5, "m1", "amber")]])


class Playing(unittest.IsolatedAsyncioTestCase):
    async def test_a_node_without_the_query_has_no_tag(self):
        async def reply(line, _, commands):
            answer = [1] if line.address[-1] == "1" else RespError("ERR no")
            return [[b"role", b"leader"], answer][:len(commands)]

        watch = Watch({1: "unused:1", 2: "unused:2"},
                      LabDemo(overview=overview_of("lease")), lambda _: True)
        with mock.patch.object(Line, "ask_all", reply):
            await watch.look()
            await watch.look()
        self.assertEqual(labels(watch.overview.tags),
                         {1: ["lease/amber"], 2: []})

    async def test_a_paused_consumer_keeps_its_backlog(self):
        async def reply(line, _, commands):
            sent, taken = (9, 0) if line.address[-1] == "1" else (0, 4)
            queue = [0, b"plain", 3 - int(line.address[-1]), 0, sent, b"OK",
                     taken, b"OK"]
            return [[b"role", b"none"], [queue]][:len(commands)]

        states = {1: "up", 2: "up"}
        watch = Watch({1: "unused:1", 2: "unused:2"},
                      find(ROOT / "labs", "flow"),
                      lambda node: states[node] == "up",
                      is_paused=lambda node: states[node] == "paused")
        with mock.patch.object(Line, "ask_all", reply):
            for states[2] in "up", "paused", "down":
                await watch.look()
                self.assertEqual(
                    labels(watch.overview.tags),
                    {} if states[2] == "down" else {2: ["backlog 5/red"]})

    async def test_a_command_waits_for_its_cue(self):
        node = mock.Mock(role="down", has_crashed=False)
        stage = mock.Mock(now_s=lambda: 0, patience_s=lambda: -1,
                          state=mock.AsyncMock(return_value=State({1: node})))
        for holds, typed in (True, "ab"), (False, "a"):
            type_line = mock.AsyncMock()
            player = Player(LabDemo(), [1], 0, stage, type_line, print, print)
            player._names = {"new": 1, "unique": 1}
            observed = await player._perform(
                Story("", [], cues={"cue": lambda _: holds}),
                Step("a; cue; b", ""))
            self.assertEqual(type_line.mock_calls, list(map(mock.call, typed)))
            self.assertEqual(observed, "" if holds else "node 1: down")

    async def test_a_storys_transactions_do_not_change_its_unique(self):
        async def transact(line):
            typed.append(line)
            state.overview.least_unique += 20

        typed = []
        state = State({1: mock.Mock(has_crashed=False)},
                      overview=Overview(least_unique=1))
        live = LiveStage(mock.Mock(folder=mock.Mock(_unique=1)), state,
                         *[None] * 6)
        stage = mock.AsyncMock(
            now_s=lambda: 0, patience_s=lambda: 1, repairs=lambda _: [],
            _next_unique=live._next_unique)
        stage.state.return_value, stage.stable_leader.return_value = state, 1
        player = Player(LabDemo(), [1], 0, stage, transact, mock.Mock(),
                        mock.Mock())
        player._read = mock.AsyncMock()
        await player._play(Story("", [("incr k{unique}", "")] * 2), False)
        self.assertEqual(typed[0], typed[1])

    def test_unique_is_short_and_grows_with_kept_data(self):
        def next_unique(is_kept):
            folder = Folder(path)
            folder.load()
            if not is_kept:
                folder.empty(3, 1)
            folder.close()
            return LiveStage(SimpleNamespace(folder=folder),
                             SimpleNamespace(overview=Overview()),
                             *[None] * 6)._next_unique()

        with tempfile.TemporaryDirectory() as scratch:
            path = pathlib.Path(scratch) / "demo"
            self.assertEqual([next_unique(False), next_unique(True)], [1, 2])
            older = json.loads((path / STATE_FILE).read_text())
            del older["unique"]
            (path / STATE_FILE).write_text(json.dumps(older))
            self.assertGreater(next_unique(True), 10**15)
            self.assertEqual(next_unique(False), 1)
