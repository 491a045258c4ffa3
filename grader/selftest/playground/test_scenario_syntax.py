"""The parser of scenarios: spelling, mistakes, limits and random bytes."""

import pathlib
import random
import tempfile
import unittest

from conclave.playground import tours
from conclave.scenarios import syntax
from conclave.scenarios.syntax import BadScenario, parse
from transcripts import assert_transcript

SLOW = 2
TEXTS = [tours.text_of(name) for name in tours.TOURS]
MISTAKES = (
    "timout 1", "time out 1", "send 1>2", "frobnicate", "timeout", "crash 4",
    "crash 1 2", "wait 1 5000", "deliver 1 2", "deliver 1>1",
    "drop 1>2 RequestVotes", "elect 1 2 3", "partition 1,2 2,3", "partition *",
    "expect 1 leeder", "expect 1 term", "expect 1 log=a",
    "expect 1 leader follower", "nodes 8", "log 1 2,1", "cut 1",
    "config append_windw 1", "config append_window 2000", "heal\nnodes 5",
    "log * 1\nnodes 5", "lab election\n\nwrite 1 x", "lab 4\nlog 1 1",
    "cut 2 2", "ask 1", "ask 1 SET k 'x", "lab rpc\nelect 1 2", "show all",
    "lab register\ndrop 1>2 LocalWrit", "lab rpc\nexpect 1 term=1",
    "log 1 1,2\nterm 1 1", "config pre_vote 2", "partition 1 |",
    "step\nending a\nconfig pre_vote 1", "answer No", *(
        f"question Who?\nanswer 1\n{rest}" for rest in (
            "answer 2\nsay One.", "expect 1 leader answer=1", "step\nanswer 2",
            "answer 2\nexpect 1 leader answer=3", "answer 2\n" * 4,
            "answer 2\nexpect 1 leader answer=1\nending a",
            "answer 2\nexpect 1 leader answer=1\nexpect 2 down answer=2")))


def meaning(text):
    scenario = parse(text)
    return (scenario.lab, scenario.nodes, scenario.config, scenario.logs,
            [(move.verb, str(move.args).lower()) for move in scenario.moves])


class Syntax(unittest.TestCase):
    def refusal(self, text):
        with self.assertRaises(BadScenario) as caught:
            parse(text)
        return caught.exception

    def test_spelling_does_not_matter(self):
        rng = random.Random(1)
        spellings = {"\n": ["\r\n", "\n\n", " \n\t", "\n# note\n", "\r"],
                     " ": [" ", "\t", "  "], ">": [">", " > ", "->", " -> "],
                     "=": ["=", " = "]}
        with tempfile.TemporaryDirectory() as scratch:
            path = pathlib.Path(scratch, "test.scenario")
            for text in TEXTS * 5:
                other = "".join(rng.choice(spellings.get(
                    one, [one.upper(), one.lower()])) for one in text)
                path.write_bytes(other.encode(
                    rng.choice(["utf-8", "utf-8-sig"])))
                self.assertEqual(meaning(syntax.read(path)), meaning(text))
            path.write_text(TEXTS[0], "utf-16")
            with self.assertRaisesRegex(
                    BadScenario, "test.scenario is not UTF-8 text; save it"):
                syntax.read(path)

    def test_mistakes_are_explained(self):
        assert_transcript(self, "mistakes", "".join(
            f"{text!r}\n    {self.refusal(text)}\n" for text in MISTAKES))

    def test_a_slip_in_any_move_suggests_that_move(self):
        for verb, (_, example) in syntax.MOVES.items():
            self.assertEqual(parse(f"lab 4\n{verb} {example}").moves[0].verb,
                             verb)
            for at in range(len(verb) - 1):
                head, tail = verb[:at], verb[at + 2:]
                for slip in {head + verb[at + 1] + verb[at] + tail,
                             verb[:at + 1] + verb[at:]} - {verb}:
                    self.assertEqual(
                        str(self.refusal(f"\n{slip} {example}")),
                        f"line 2: unknown move '{slip}'; did you mean "
                        f"'{verb}'?")

    def test_both_spellings_of_faults(self):
        for spellings, wanted in (
                (["partition 1,2 3,4", "partition 1 2 | 3 4", "partition 1,2",
                  "partition 1, 2|3,4"], [[1, 2], [3, 4]]),
                (["partition 1 | 2"], [[1], [2], [3], [4]]),
                (["partition 1 2"], [[1], [2], [3, 4]]),
                (["cut 1>3", "cut 1 > 3"], [(1, 3)]),
                (["cut 1 3"], [(1, 3), (3, 1)])):
            for line in spellings:
                self.assertEqual(parse(f"nodes 4\n{line}").moves[0].args,
                                 [wanted], line)

    def test_a_command_keeps_its_case_and_its_quotes(self):
        move, = parse("ask 2 set Key#1 'a,  # b'  # a comment").moves
        self.assertEqual(move.args, [2, ["SET", "Key#1", "a,  # b"]])

    def test_limits(self):
        self.assertEqual(len(parse("step\n" * 500).moves), 500)
        self.assertEqual(self.refusal("step\n" * 501).line, 501)
        self.assertEqual(parse("#" * 65536).moves, [])
        self.assertIn("64 KiB", str(self.refusal("#" * 65537)))

    def test_endings_start_from_the_same_moves(self):
        scenario = parse("step\nending a\ncrash 1\nending b\ncrash 2\nheal")
        self.assertEqual([[move.line for move in path]
                          for path in scenario.paths()], [[1, 3], [1, 5, 6]])
        self.assertEqual(scenario.text_until(5), "step\ncrash 2\n")

    def test_a_takeover_keeps_the_moves_and_drops_the_questions(self):
        for scenario in map(parse, TEXTS):
            for line in scenario.positions():
                taken = parse(scenario.text_until(line))
                asked = {one.line for one in scenario.questions}
                self.assertEqual(taken.questions, [])
                self.assertEqual([move.args for move in taken.moves], [
                    move.args for move in scenario.path(line)
                    if move.line not in asked and move.verb != "config"])

    def test_a_damaged_move_is_parsed_or_refused_at_its_line(self):
        rng = random.Random(2)
        lines = [line for text in TEXTS for line in text.splitlines()]
        parts = [*"#>,=*- \0\x0c²٣İ\u2028\ud800", "9" * 5000, "", "all", "#2"]
        refused = 0
        for _ in range(5000):
            line = rng.choice(lines)
            for _ in range(rng.randint(1, 3)):
                at = rng.randint(0, len(line))
                line = line[:at] + rng.choice(parts) \
                    + line[at + rng.randrange(4):]
            try:
                parse(f"nodes 7\n{line}\nheal")
            except BadScenario as error:
                refused += 1
                self.assertEqual(error.line, 2, repr(line))
                self.assertLess(len(str(error).encode()), 500, repr(line))
        self.assertTrue(1000 < refused < 4900, refused)
