"""The tours, and scenarios on seeded bugs.

The full run has the tours on every correct variant of their labs, instead of
a sample. TAKEOVERS=N sets the number of random takeovers at each step.
"""

import json
import os
import pathlib
import random
import string
import tempfile
import unittest
from dataclasses import replace
from unittest import mock

from conclave.course import tasks
from conclave.playground import tours
from conclave.playground.session import Session
from conclave.puzzles import catalog
from conclave.scenarios import initial, labs
from conclave.scenarios.syntax import parse
from full_run import IS_FULL
from manual import film
from paths import ROOT
from playing import alarms, endings, graded, played, random_moves, reference

SLOW = 32
SAMPLE = "ticking-timer", "begins-by-probing", "keeps-a-tail"
SCENARIOS = {name: parse(tours.text_of(name)) for name in tours.TOURS}


class Tours(unittest.TestCase):
    def check(self, scenario):
        for seed in scenario.seed, 2, 3:
            with self.subTest(scenario.title, code=scenario.bug, seed=seed):
                for outcome in endings(replace(scenario, seed=seed)):
                    self.assertEqual((alarms(outcome), outcome.impossible),
                                     ([], {}))

    def test_they_pass_on_correct_code(self):
        checked = set()
        for scenario in SCENARIOS.values():
            self.assertEqual(initial.warning(scenario), "")
            self.check(scenario)
            variants = [
                path.stem for path in sorted(ROOT.glob(
                    f"solution/right/*-{scenario.lab}/*.patch"))
                if path.stem in SAMPLE or IS_FULL]
            for name in variants:
                self.check(replace(scenario, bug=name))
            checked.update(variants)
        self.assertLessEqual(set(SAMPLE), checked)

    def check_takeovers(self, start, count):
        for seed in range(int(os.environ.get("TAKEOVERS", 1))):
            text = start + random_moves(random.Random(f"{start}{seed}"),
                                        parse(start), count)
            with self.subTest(text):
                self.assertEqual(alarms(played(text)), [])

    def test_a_takeover_at_any_step_breaks_no_rule(self):
        for scenario in SCENARIOS.values():
            for line in scenario.stops():
                self.check_takeovers(scenario.text_until(line), 20)

    def test_every_lab_can_be_played(self):
        for lab in labs.names():
            start = f"lab {lab}\nrun 1000\n"
            self.check_takeovers(start, 60)
            if labs.profile(lab).has_log or lab in ("register", "failover"):
                clients = played(start + "".join(
                    f"write {node} x\nrun 90\nread {node}\nrun 90\n"
                    for node in (1, 2, 3))).view["clients"]
                self.assertIn("x", [reply for *_, reply in clients], lab)

    def test_scenarios_of_kit_1_6_still_run(self):
        paths = list(pathlib.Path(__file__).with_name("kit-1.6").iterdir())
        self.assertTrue(paths)
        for path in paths:
            self.check(parse(path.read_text()))

    def test_recordings_and_figures_are_up_to_date(self):
        self.assertEqual(
            [path.name for path, text in tours.generated(reference()).items()
             if path.read_text(encoding="utf-8") != text], [], "run make docs")

    def test_the_readmes_animation_is_up_to_date_and_small(self):
        (path, text), = film.generated(reference()).items()
        self.assertTrue(path.read_text(encoding="utf-8") == text,
                        "run make docs")
        self.assertLess(len(text.encode()), 200_000)
        self.assertNotIn("infinite", text)
        self.assertIn(f"({path.relative_to(ROOT)})",
                      (ROOT / "README.md").read_text())

    def test_the_animation_needs_the_run_that_its_captions_describe(self):
        with mock.patch.object(film, "parse", lambda text: parse(
                text.replace("expect 4 leader", "expect 3 leader"))):
            with self.assertRaisesRegex(SystemExit, "no longer holds"):
                film.generated(reference())

    def test_figure_8_catches_its_bug_and_loses_its_caption(self):
        scenario = replace(SCENARIOS["figure8"], bug="old-term-counted")
        self.assertIn("state-machine-safety",
                      [one.rule for one in endings(scenario)[0].violations])
        line, caption = list(scenario.captions().items())[4]
        step = Session(reference()).step(scenario, line)
        self.assertNotEqual(step["caption"], caption)
        self.assertIn("committed up to entry 2", step["caption"])

    def test_each_asks_before_it_shows_the_key(self):
        for name, scenario in SCENARIOS.items():
            data = tours.page(name).split('id="data">')[1].split("</script")[0]
            shown = [(step["line"], step["question"]) for step
                     in json.loads(data)["steps"] if step["question"]]
            self.assertTrue(scenario.questions, name)
            self.assertEqual(
                [(line, one["key"]) for line, one in shown
                 if one["is_asked"] or one["key"]],
                [pair for one in scenario.questions for pair
                 in ((one.line, 0), (one.outcome_line, one.key))], name)

    def test_a_key_that_the_run_contradicts_is_not_confirmed(self):
        for role, is_wrong in ("candidate", False), ("leader", True):
            text = ("question What next?\nanswer This\nanswer That\n"
                    f"timeout 1\nexpect 1 {role} answer=2\nsay That.")
            step = Session(reference()).step(parse(text), 6)
            self.assertEqual(step["question"]["is_off_script"], is_wrong)
            self.assertEqual(graded(text).passed, not is_wrong)

    def test_each_is_offered_for_tasks_of_its_lab(self):
        with tempfile.TemporaryDirectory() as scratch:
            root = pathlib.Path(scratch)
            for name, scenario in SCENARIOS.items():
                lab, = ROOT.glob(f"labs/*-{scenario.lab}")
                tour = tours.TOURS[name]
                self.assertIn(f"/tour-{name}.svg)",
                              (lab / "README.md").read_text(encoding="utf-8"))
                ids = {task.id.rstrip(string.ascii_lowercase): task.id
                       for task in tasks.of_lab(lab)}
                (title, path), = {
                    tours.tour_for(root, ids[f"{tour.lab}/{number}"])
                    for number in tour.tasks}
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
    def test_those_of_kit_1_7_reach_their_goals_only_with_the_bug(self):
        session = Session(reference())
        paths = sorted(pathlib.Path(__file__).with_name("kit-1.7").iterdir())
        self.assertEqual(len(paths), 7)
        for path in paths:
            scenario = parse(path.read_text())
            with self.subTest(scenario.title):
                self.assertIn(path.stem, catalog.puzzles())
                steps = [session.step(scenario, line)
                         for line in (0, *scenario.stops())]
                styles = "".join(
                    "".join(style for style, *_ in step["alerts"]) or "-"
                    for step in steps)
                self.assertRegex(styles, "^--+(good){1,2}$")
                self.assertTrue(steps[-1]["live"]["puzzle"]["difference"])
                puzzle = steps[0]["live"]["puzzle"]
                self.assertIn(f"goal {scenario.goal[0]} {puzzle['goal']}",
                              scenario.lines)
                self.assertIn(f"hint {puzzle['hints'][0]}", scenario.lines)
                correct, = endings(replace(scenario, bug=""))
                self.assertEqual(alarms(correct), [])

    def test_an_alert_highlights_the_messages_that_it_cites(self):
        scenario = parse("lab election\nbug vote-not-durable\ntimeout 1\n"
                         "stall 2\ncall 1>2")
        step = Session(reference()).step(scenario, 5)
        cited, = (one for one in step["messages"] if one["mark"] == "cited")
        frame = f"frame {cited['frame']}"
        self.assertEqual((cited["link"], cited["label"]), ((2, 1), "granted"))
        self.assertIn(frame, step["alerts"][0][2])
        self.assertIn(f"{frame}: granted", step["picture"])

    def test_only_the_bug_makes_a_history_wrong(self):
        start = "lab kv\nelect 1 2\nask 1 SESSION\nrun 100\n"
        for commands, is_wrong in (
                ("REQ 1 1 INCR n; REQ 1 1 INCR n", True),
                ("REQ 1 1 SET n 1; SET n 2; REQ 1 1 SET n 1; GET n", True),
                ("INCR n; INCR n; GET n", False),
                ("REQ 1 1 INCR n; REQ 1 2 INCR n; DEL n; GET n", False),
                ("REQ 1 1 SET n 1; REQ 1 1 SET n 2; GET n", False),
                ("SET n 1; SET n 2 PX 5; GET n; DECR m; GET m", False),
                ("SET n x; INCR n; INCRBY m y; GET; MULTI; GET n", False)):
            text = start + "".join(f"ask 1 {one}\nrun 20\n"
                                   for one in commands.split("; "))
            self.assertEqual(alarms(played(text)), [], commands)
            text = "bug retry-applied-twice\n" + text
            self.assertEqual([one.rule for one in alarms(played(text))],
                             ["linearizability"] if is_wrong else [], commands)
            self.assertEqual(graded(text).passed, not is_wrong, commands)
