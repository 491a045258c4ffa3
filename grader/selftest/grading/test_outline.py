"""--outline shortens a replay, and agrees with the full trace."""

import os
import re
import shlex
import subprocess
import unittest

from conclave import Method, encode_reply, encode_request
from conclave.engine import outline
from conclave.observed.frames import Frame
from paths import ROOT

SLOW = 3


def grade(*arguments):
    return subprocess.run(
        ["grader/grade", "--submission", "solution", "--no-memory-checks",
         *arguments], cwd=ROOT, env={**os.environ, "CONCLAVE_STEPS": "0"},
        text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


@unittest.skipUnless((ROOT / "solution").is_dir(), "needs solution/")
class Outline(unittest.TestCase):
    def test_the_replay_in_the_readme_fits_on_a_screen(self):
        arguments = re.search(r'(?m)^make grade ARGS="(.*)"',
                              (ROOT / "README.md").read_text())[1]
        text = grade(*shlex.split(arguments))
        self.assertEqual(len(set(re.findall(r"as process (\d+)", text))), 5)
        self.assertRegex(text, r"(?s)node (\d)  leads term.*node \1 is cut off"
                               r".*leads term.*heals.*Total +1/1")
        # A busy machine may need more elections.
        rows = [line for line in text.splitlines() if " term " not in line]
        self.assertLessEqual(len(rows), 28, text)
        self.assertLessEqual(max(map(len, text.splitlines())), 100, text)

    def test_leaders_and_losses_are_those_of_the_full_trace(self):
        for test in "leader_cut_off", "swarm":
            replay = "--world", "sim", "--replay", f"election/{test}:1"
            trace, outline = grade(*replay), grade(*replay, "--outline")
            logged = set(re.findall(r"n(\d) +t(\d+) +role +leader,", trace))
            self.assertTrue(logged)
            self.assertEqual(
                set(re.findall(r"node (\d)  leads term (\d+)", outline)),
                logged)
            self.assertEqual(
                sum(map(int, re.findall(r"has dropped (\d+)", outline))),
                trace.count("(lost: "))

    def test_it_needs_a_replay(self):
        self.assertIn("--outline requires --replay", grade("--outline"))


class Elections(unittest.TestCase):
    def lines(self, *frames):
        return [text for _, text in outline._elections(frames)]

    def request(self, method, time_us):
        return Frame("REQUEST", method, 1, encode_request(method, term=1),
                     time_us=time_us, frm=1, to=2)

    def vote(self, voter, *delivered_us):
        method = Method.REQUEST_VOTE
        return Frame("REPLY", method, 1,
                     encode_reply(method, term=1, granted=True), time_us=20,
                     frm=voter, to=1, delivered_us=list(delivered_us))

    def test_a_leader_has_only_the_votes_that_reached_it_in_time(self):
        self.assertEqual(
            self.lines(self.request(Method.REQUEST_VOTE, 10), self.vote(2, 30),
                       self.vote(3), self.vote(4, 50), self.vote(5, 40),
                       self.request(Method.APPEND_ENTRIES, 40)),
            ["node 1  leads term 1, with votes from nodes 2, 5"])

    def test_a_winner_that_sends_no_heartbeat_is_not_said_to_have_lost(self):
        self.assertEqual(
            self.lines(self.request(Method.REQUEST_VOTE, 10),
                       self.vote(2, 30)),
            ["node 1  asks for votes in term 1, and sends no heartbeat in it"])
