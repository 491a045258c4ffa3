"""The optional steps that measure time: their figures, verdicts and plots."""

import json
import os
import pathlib
import re
import shutil
import tempfile
import unittest
from xml.etree import ElementTree

import graded
from conclave.bugs import planted
from conclave.command import names
from conclave.course import discover
from conclave.observed.measurement import PERCENTS, RECORDED
from paths import ROOT
from transcripts import assert_transcript

SLOW = 16
STEPS = "election/8", "replication/10e", "replication/10f", "replication/8f"
FIGURE = ROOT / "docs/images/time-without-leader.svg"
MEDIAN = PERCENTS.index(50)
SVG = "{http://www.w3.org/2000/svg}"
# The same experiment, in which the longest logs decide who can win.
UNEQUAL_LOGS = '''
import json
from statistics import median
from conclave import test
from conclave_lab_2_election import _downtime

@test("Unequal logs", points=1, part="C", nodes=5, peers=[5], start=False,
      worlds=["sim"], config=_downtime._config(300, 600),
      logs={node: [1] * node for node in (1, 2, 3, 4)})
async def unequal_logs(c):
    """The leader falls silent."""
    times = await _downtime._downtimes(c)
    return json.dumps([median(ms) for ms in times.values()])
'''


def directory(add_cleanup):
    path = pathlib.Path(tempfile.mkdtemp(prefix="cv-latency-"))
    add_cleanup(shutil.rmtree, path)
    return path


def grade(submission, pages, *args, **env):
    return graded.results("--submission", submission, "--html", pages,
                          labs=args, **{"TIMEOUTS": "", **env})


def plot(pages, name, suffix):
    path, = pages.glob(f"{name.replace('/', '-')}*-plot.{suffix}")
    return path.read_text()


class Reference(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.pages = directory(cls.addClassCleanup)
        cls.results = grade("solution", cls.pages, *STEPS)
        if os.environ.get("CONCLAVE_REWRITE_TRANSCRIPTS") == "1":
            for path, text in cls.records().items():
                path.write_text(text)
            cls.results = grade("solution", cls.pages, *STEPS)
            FIGURE.write_text(cls.figure())

    @classmethod
    def records(cls):
        found = {}
        for result in cls.results:
            lab, name = result["name"].split("/")
            path, = ROOT.glob(f"labs/*-{lab}/tests/{RECORDED}")
            found.setdefault(path, []).append(
                f'"{name}": {plot(cls.pages, result["name"], "json")}')
        return {path: "{\n" + ",\n".join(lines) + "\n}\n"
                for path, lines in found.items()}

    @classmethod
    def figure(cls):
        return plot(cls.pages, "election/time_without_leader", "svg")

    def test_it_meets_every_target(self):
        self.assertEqual([result["status"] for result in self.results],
                         ["passed"] * len(STEPS))
        text = "\n\n".join(result["observed"] for result in self.results)
        assert_transcript(self, "latency", re.sub(r"Plot: \S*/", "Plot: ",
                                                  text))

    def test_the_recorded_curves_are_current(self):
        for path, text in {**self.records(), FIGURE: self.figure()}.items():
            self.assertEqual(path.read_text(), text,
                             "Run `make transcripts ARGS=latency`.")

    def test_the_frames_account_for_the_time_that_the_client_saw(self):
        for result in self.results[1:]:
            series = json.loads(plot(self.pages, result["name"], "json"))
            mean_ms = re.search(r"takes (\S+) ms", result["observed"])[1]
            bound_ms = re.search(r"total.* (\S+)\n", result["observed"])[1]
            self.assertAlmostEqual(sum(series["places"]), float(mean_ms),
                                   delta=0.01)
            self.assertLessEqual(float(bound_ms), series["times"][0])

    def test_elections_match_four_medians_of_the_thesis(self):
        hidden = directory(self.addCleanup)
        (hidden / "2-election").mkdir()
        (hidden / "2-election/tests.py").write_text(UNEQUAL_LOGS)
        unequal, = graded.results("--submission", "solution", "--hidden",
                                  hidden, labs=["election/unequal_logs"])
        equal = json.loads(plot(self.pages, self.results[0]["name"], "json"))
        medians = [times[MEDIAN] for times in equal.values()]
        medians += json.loads(unequal["observed"])
        self.assertEqual(len(medians), 4)
        for ours, published in zip(medians, (423, 469, 502, 599)):
            self.assertAlmostEqual(ours, published, delta=published / 10)

    def test_a_curve_is_drawn_where_its_axis_says(self):
        name = "replication/distant_writes"
        picture = plot(self.pages, name, "svg")
        self.assertIn(picture, plot(self.pages, name, "html"))
        root = ElementTree.fromstring(picture)
        ticks = {text.text: float(text.get("x"))
                 for text in root.iter(f"{SVG}text")
                 if text.get("text-anchor") == "middle"}
        curve = max((line.get("points").split()
                     for line in root.iter(f"{SVG}polyline")), key=len)
        times = json.loads(plot(self.pages, name, "json"))["times"]
        self.assertEqual(len(curve), len(times))
        for point, ms in zip(curve, times):
            x = ticks["0"] + (ticks["100"] - ticks["0"]) * ms / 100
            self.assertAlmostEqual(float(point.split(",")[0]), x, delta=1)


class OtherCode(unittest.TestCase):
    def setUp(self):
        self.pages = directory(self.addCleanup)

    def variant(self, name):
        labs = directory(self.addCleanup)
        planted.plant(planted.load_design(
            ROOT / f"solution/right/3-replication/{name}.patch"), ROOT, labs)
        return labs

    def edited(self, file, old, new):
        labs = directory(self.addCleanup)
        for folder in "1-rpc", "2-election", "3-replication":
            shutil.copytree(ROOT / "solution" / folder, labs / folder)
        path = labs / "3-replication" / file
        self.assertIn(old, path.read_text())
        path.write_text(path.read_text().replace(old, new))
        return labs

    def test_a_missed_target_names_the_place(self):
        for name, place in (("own-disk-first", "before sending"),
                            ("one-append-at-a-time", "at the follower"),
                            ("applies-after-a-rest", "after the reply")):
            result, = grade(self.variant(name), self.pages, "replication/10e")
            self.assertEqual(result["status"], "failed", name)
            self.assertIn(f"ms more {place}", result["observed"], name)
            self.assertIn(result["observed"],
                          plot(self.pages, result["name"], "html"))

    def test_a_shortcut_gets_no_figure(self):
        for step, edit, reason in (
                ("10f", ("peer.c", "node_config()->append_window", "128"),
                 "in flight"),
                ("10e", ("follower.c", "await_durable();", ""), "durable"),
                ("8f", ("leader.c", "++lead.round", "lead.round"),
                 "confirmed")):
            result, = grade(self.edited(*edit), self.pages,
                            f"replication/{step}")
            self.assertEqual(result["status"], "failed", step)
            self.assertIn(reason, result["expected"] + result["broken"])
            self.assertEqual(list(self.pages.glob("*-plot.*")), [])

    def test_narrow_timeouts_split_more_votes(self):
        result, = grade("solution", self.pages, "election/8",
                        TIMEOUTS="300-400")
        self.assertIn("Your code, 300-400 ms", result["observed"])
        series = json.loads(plot(self.pages, result["name"], "json"))
        self.assertGreater(series["2 nodes down"][MEDIAN], 600)

    def test_a_bad_range_stops_only_the_experiment(self):
        other, experiment = grade(
            "solution", self.pages, "election/adopts_term", "election/8",
            "--world=sim", TIMEOUTS="600-300")
        self.assertEqual(other["status"], "passed")
        self.assertIn("TIMEOUTS is '600-300'", experiment["observed"])

    def test_only_its_own_label_selects_an_optional_check(self):
        courses = discover.load_all(ROOT / "labs", ["replication"])

        def chosen(*words):
            return {test.name for course in names.choose(courses, words)[0]
                    for test in course.tests}

        self.assertEqual(len(chosen(*STEPS)), len(STEPS))
        for name in "2", "3", "2/C", "3/C", "2/7", "3/8", "3/10", "3/11":
            self.assertEqual(chosen(name) & chosen(*STEPS), set(), name)
