"""The puzzles, on the reference solution and on a design of its own.

TAKEOVERS=N sets the number of random attempts at each puzzle.
"""

import json
import os
import pathlib
import random
import re
import tempfile
import unittest
from dataclasses import replace

from conclave.bugs import planted
from conclave.course import discover, raft_rules, tasks
from conclave.playground import puzzles
from conclave.playground.recorder import Outcome
from conclave.playground.runner import Runner
from conclave.playground.session import Session
from conclave.puzzles import catalog
from conclave.puzzles.search import Unavailable
from conclave.scenarios.syntax import parse
from conclave.submissions.build import build_word
from paths import ROOT
from playing import alarms, endings, random_moves, reference

SLOW = 32
PUZZLES = catalog.puzzles()
# A part of the reference solution's line that enforces each rule.
LINES = {
    "double-vote": "voted_for", "half-the-votes": "majority(voters)",
    "forgotten-vote": "await_store_sync", "stubborn-leader": "(FOLLOWER",
    "late-vote": "is_standing", "careless-voter": "last_log_index >=",
    "small-quorum": "majority(count)", "lost-write": "await_durable",
    "own-disk": "await_durable", "long-log": "last_log_term !=",
    "old-leader": "args.term ==", "unchecked-log": "prev_log_term",
    "late-request": "== entry.term", "late-acknowledgement": "answer.term",
    "deposed-leader": "> round", "old-term": "== lead.term",
    "unsynced-log": "durable < wanted", "stale-read": "await_leadership",
    "new-leader-read": "knows_commits", "double-write": "sequence >"}


def step(text, **request):
    return json.loads(Session(reference()).answer(
        "step", json.dumps({"text": text, "line": 999, **request})))


class OnTheReference(unittest.TestCase):
    def test_each_changes_the_line_of_its_rule(self):
        self.assertEqual([*LINES], [*PUZZLES])
        for name, part in LINES.items():
            removed = [line for line in reference().change(name).diff
                       if line.startswith("-")]
            self.assertIn(part, "".join(removed), name)

    def test_the_witness_wins_and_parts_from_the_unchanged_run(self):
        for puzzle in PUZZLES.values():
            with self.subTest(puzzle.name):
                start, won = step(puzzle.text), step(puzzle.solved_text)
                self.assertEqual((start["alerts"], start["caption"]),
                                 ([], puzzle.opening))
                self.assertEqual([one[1] for one in won["alerts"]],
                                 ["Goal reached"])
                self.assertGreater(won["live"]["puzzle"]["parts_at"],
                                   start["line"])
                same = step(puzzle.solved_text, unchanged=True)
                first, *others = same["alerts"]
                self.assertEqual(first[1], "Harm prevented")
                self.assertLessEqual({one[0] for one in others}, {"note"})
                panel = same["live"]["puzzle"]
                self.assertIn("is restored", panel["change"])
                self.assertEqual({one[0] for one in panel["diff"]}, {" "})
                self.assertNotRegex(
                    str([won["alerts"], same["alerts"], panel["difference"],
                         panel["hints"]]),
                    r"(frame|[Ll]ine) \d|\d>\d|Expected|[a-z] \d \d")
                self.assertIn(puzzle.title, won["live"]["solved"])
                self.assertFalse(puzzle.solution_path(ROOT).exists())

    def test_a_difference_names_a_reply_in_flight(self):
        won = step(PUZZLES["late-acknowledgement"].solved_text)
        self.assertRegex(won["live"]["puzzle"]["difference"],
                         "to node 1 is 'ok'.*to node 1 is 'rejected'")

    def test_the_number_of_a_cited_reply_is_no_difference(self):
        def facts(label, **more):
            reply = dict(link=(2, 1), name="a", kind="VoteReply", label=label,
                         **more)
            view = {"messages": [reply], "clients": []}
            return puzzles._facts(
                Outcome(0, view, [], "", {1: {}, 2: {}}, {}, {}, []))

        self.assertEqual(facts("granted", frame=7), facts("granted"))
        self.assertNotEqual(facts("refused"), facts("granted"))

    def test_a_goal_counts_as_soon_as_the_picture_shows_it(self):
        text = PUZZLES["long-log"].text + \
            "elect 2 3\nreplicate 2 3\nheal\nheartbeat 1 3\n"
        self.assertFalse(step(text)["live"]["puzzle"]["is_solved"])
        self.assertEqual(step(text, unchanged=True)["alerts"], [])
        for moves in "elect 1 3", "elect 1 3\ncrash 1":
            (_, heading, words), = step(text + moves)["alerts"]
            self.assertEqual(heading, "Goal reached")
            self.assertIn("node 1 became the leader of term 3 without", words)

    def test_a_leader_that_steps_down_during_a_move_is_said_to(self):
        text = PUZZLES["old-leader"].text + "write 1 x\n"
        for move in "replicate 1 2", "heartbeat 1 2":
            changed = step(text + move)
            self.assertEqual(changed["alerts"], [])
            for one in changed, step(text + move, unchanged=True):
                self.assertIn("stepped down", one["caption"])
        self.assertIn("before node 2 accepted entry 2",
                      step(text + "replicate 1 2", unchanged=True)["caption"])

    def test_an_election_is_not_repeated_in_vain_or_in_silence(self):
        lost = step(PUZZLES["half-the-votes"].text + "elect 1 2",
                    unchanged=True)
        self.assertEqual(lost["nodes"][0]["lines"], ["term 1", "2 votes"])
        self.assertIn("got 2 votes, which were not enough", lost["caption"])
        self.assertIn("timed out 2 times",
                      step("elect 1 2\nelect 3 2")["caption"])

    def test_a_leader_that_never_stood_is_not_said_to_have_won(self):
        won = step(PUZZLES["stubborn-leader"].solved_text)
        self.assertIn("to term 2 without stepping down", won["caption"])
        self.assertEqual(won["nodes"][0]["lines"], ["term 2", "voted for 3"])

    def test_a_reply_after_its_timeout_is_said_to_be_discarded(self):
        def caption(moves):
            return step(PUZZLES["late-vote"].text + moves)["caption"]

        move = "deliver 2>1 VoteReply"
        self.assertIn("call had timed out", caption(f"timeout 1\n{move} late"))
        self.assertIn("has timed out", caption(f"timeout 1\n{move}"))
        self.assertNotIn("timed out", caption(move))

    def test_figure_8_loses_the_write_of_a_client(self):
        won = step(PUZZLES["old-term"].solved_text)
        self.assertIn("committed entry 2 of term 1", won["alerts"][0][2])

    def test_no_moves_win_on_the_unchanged_code(self):
        """Each attempt leaves the witness at a random point."""
        for puzzle in PUZZLES.values():
            for seed in range(int(os.environ.get("TAKEOVERS", 2))):
                rng = random.Random(f"{puzzle.name}{seed}")
                solved = parse(puzzle.solved_text)
                text = solved.text_until(rng.choice(solved.stops())) \
                    + random_moves(rng, solved, 20)
                outcome, = endings(replace(parse(text), is_unchanged=True))
                self.assertEqual(alarms(outcome), [], text)

    def test_the_recordings_are_up_to_date(self):
        self.assertEqual(
            [path.name for path, text in puzzles.generated(reference()).items()
             if path.read_text(encoding="utf-8") != text], [], "run make docs")

    def test_an_edited_goal_or_setup_solves_nothing(self):
        text = PUZZLES["double-vote"].solved_text
        for edited in (re.sub("(?m)^goal .*", "goal vote-once Vote.", text),
                       text.replace("\ngoal ", "\nterm 3 1\ngoal ")):
            shown = step(edited)
            self.assertFalse(shown["live"]["puzzle"]["is_solved"])
            self.assertEqual(shown["live"]["solved"], [])
            self.assertEqual(shown["alerts"][-1][1], "Edited")

    def test_the_changed_lookup_does_not_deny_a_stored_request(self):
        text = PUZZLES["double-write"].text + "ask 1 REQ 1 1 INCR n\n"
        for moves, is_unchanged, row in (
                ("", False, ["none", "none"]),
                ("replicate 1 2\n", False, ["?", "?"]),
                ("replicate 1 2\n", True, ["1", "1"])):
            table = step(text + moves, unchanged=is_unchanged)["panels"][-1]
            self.assertEqual(table[1], ["1", "1", *row])

    def test_a_wrong_name_or_lab_is_explained(self):
        self.assertIn("did you mean 'double-vote'",
                      step("lab election\npuzzle double-vot\n")["error"])
        self.assertIn("needs the line 'lab election'",
                      step("lab kv\npuzzle double-vote\n")["error"])

    def test_headers_name_existing_steps_tests_and_rules(self):
        self.assertEqual({one.name for one in catalog.load(catalog.SCRIPTS)},
                         {*PUZZLES})
        courses = discover.load_all(ROOT / "labs")
        trial = reference().build(parse("lab election")).test.trial
        known = {*raft_rules.known_to(trial.proxy), *(
            f"{one.lab.name}/{test.name}" for one in courses
            for test in one.lab.with_checks(one.tests))}
        steps = {task.id for one in courses
                 for task in tasks.of_lab(ROOT / "labs" / one.lab.folder)}
        for puzzle in PUZZLES.values():
            self.assertIn(puzzle.after, steps)
            names = "@".join(puzzle.failures).split("@")
            self.assertEqual({*filter(None, names)} - known, set(),
                             puzzle.name)


class OnOtherCode(unittest.TestCase):
    def runner(self, load, name):
        scratch = tempfile.TemporaryDirectory()
        self.addCleanup(scratch.cleanup)
        folder = ROOT / build_word() / "selftest-puzzles"
        planted.plant(load(planted.path_of(ROOT / "solution", name)), ROOT,
                      folder)
        return Runner(ROOT, folder, pathlib.Path(scratch.name))

    def test_another_design_has_puzzles_and_keeps_its_files(self):
        runner = self.runner(planted.load_design, "elects-in-rounds")
        path = runner.folder / "2-election/election.c"
        before = path.read_bytes()
        self.assertIn("voted_for", "".join(runner.change("double-vote").diff))
        self.assertEqual(path.read_bytes(), before)
        with self.assertRaisesRegex(Unavailable, "not started the lab repl"):
            runner.change("careless-voter")
        self.assertFalse(puzzles.shows_harm(runner, PUZZLES["double-vote"]))

    def test_a_rule_in_a_header_of_the_student_is_found(self):
        runner = self.runner(planted.load_design, "slow-voter")
        path = runner.folder / "2-election/election.c"
        rule = "raft.voted_for == NO_NODE || raft.voted_for == args->candidate"
        text = path.read_text().replace(rule, "may_give(args)")
        path.write_text(text.replace(
            '#include "store.h"', '#include "store.h"\n#include "ballot.h"'))
        header = path.with_name("ballot.h")
        header.write_text("static inline bool may_give(const struct "
                          f"request_vote *args)\n{{\n    return "
                          f"{rule};\n}}\n")
        self.addCleanup(header.unlink)
        self.assertIn("ballot.h:3", runner.change("double-vote").place)

    def test_a_crash_is_placed_in_the_file_that_ran(self):
        runner = self.runner(planted.load_design, "slow-voter")
        path = runner.folder / "2-election/election.c"
        path.write_text(path.read_text().replace(
            "raft.role = role;", "*(volatile int *)0 = 1;"))
        outcome, = runner.run(parse("lab election\ntimeout 1\n"), 2)
        self.assertIn("selftest-puzzles/2-election/election.c:",
                      outcome.failure)

    def test_code_that_breaks_the_rule_shows_the_harm_instead(self):
        runner = self.runner(planted.load, "votes-twice")
        puzzle = PUZZLES["double-vote"]
        with self.assertRaisesRegex(Unavailable, "already has this bug"):
            runner.change(puzzle.name)
        self.assertTrue(puzzles.shows_harm(runner, puzzle))
        scenario = parse(puzzle.harm_text)
        alert, = Session(runner).step(scenario, scenario.stops()[-1])["alerts"]
        self.assertEqual(alert[:2], ["bad", "The harm"])
        self.assertIn("The harm: ", puzzles.recorded_harm(puzzle))
