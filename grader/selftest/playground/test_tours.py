"""The tours and the challenges.

VARIANTS=all runs the tours on every correct variant of labs 2 to 4, instead of
one for each lab.
"""

import os
import pathlib
import tempfile
import unittest
from dataclasses import replace

from conclave.course import tasks
from conclave.playground import document, tours
from conclave.playground.session import Session
from conclave.scenarios.syntax import parse
from paths import ROOT
from playing import alarms, endings, reference

SLOW = 10
SAMPLE = "ticking-timer", "begins-by-probing", "keeps-a-tail"
SCENARIOS = {name: parse(tours.text_of(name)) for name in tours.TOURS}


class Tours(unittest.TestCase):
    def check(self, scenario):
        for seed in range(1, 6):
            with self.subTest(scenario.title, code=scenario.bug, seed=seed):
                for outcome in endings(replace(scenario, seed=seed)):
                    self.assertEqual((alarms(outcome), outcome.impossible),
                                     ([], {}))

    def test_they_pass_on_correct_code(self):
        for scenario in SCENARIOS.values():
            self.check(scenario)
            variants = [
                path.stem for path in sorted(ROOT.glob(
                    f"solution/right/*-{scenario.lab}/*.patch"))
                if path.stem in SAMPLE or os.environ.get("VARIANTS") == "all"]
            self.assertTrue(variants)
            for name in variants:
                self.check(replace(scenario, bug=name))

    def test_recordings_and_figures_are_up_to_date(self):
        self.assertEqual(
            [path.name for path, text in tours.generated(reference()).items()
             if path.read_text(encoding="utf-8") != text], [], "run make docs")

    def test_figure_8_catches_its_bug_and_loses_its_caption(self):
        scenario = replace(SCENARIOS["figure8"], bug="old-term-counted")
        self.assertIn("state-machine-safety",
                      [one.rule for one in endings(scenario)[0].violations])
        line, caption = list(document.captions(scenario).items())[4]
        step = Session(reference()).step(scenario, line)
        self.assertNotEqual(step["caption"], caption)
        self.assertIn("committed up to entry 2", step["caption"])

    def test_each_is_offered_for_tasks_of_its_lab(self):
        with tempfile.TemporaryDirectory() as scratch:
            root = pathlib.Path(scratch)
            for name, scenario in SCENARIOS.items():
                lab, = ROOT.glob(f"labs/*-{scenario.lab}")
                self.assertLessEqual(set(tours.TOURS[name]),
                                     {task.id for task in tasks.of_lab(lab)})
                title, path = tours.tour_for(root, tours.TOURS[name][0])
                self.assertEqual((title, path.read_text(encoding="utf-8")),
                                 (scenario.title, tours.page(name)))
            self.assertIsNone(tours.tour_for(root, "rpc/1"))

    def test_pages_contain_no_line_of_the_solution(self):
        session = Session(reference())
        text = tours.page("snapshot") \
            + session.export(SCENARIOS["figure8"], 0)["text"]
        lines = {line.strip() for path in ROOT.glob("solution/[1-4]-*/*.c")
                 for line in path.read_text().splitlines()}
        self.assertEqual([one for one in lines
                          if len(one) > 20 and one in text], [])


class Challenges(unittest.TestCase):
    def test_each_solution_reaches_its_goal_only_with_the_bug(self):
        session = Session(reference())
        self.assertEqual(len(session.challenges), 5)
        for scenario in map(parse, session.challenges.values()):
            with self.subTest(scenario.title):
                *earlier, last = (
                    [style for style, *_ in
                     session.step(scenario, line)["alerts"]]
                    for line in document.stops(scenario))
                self.assertEqual(last, ["good"])
                self.assertNotIn("good", sum(earlier, []))
                correct, = endings(replace(scenario, bug=""))
                self.assertEqual(alarms(correct), [])
