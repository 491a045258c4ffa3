"""The advice and the extra runs of a report belong to the failure that it
shows, and change no verdict."""

import re
import unittest

from c_bugs import Planted
from conclave import Failure, test as scenario
from conclave.common.failure import shows_harm
from conclave.demo import lab as demos
from conclave.engine import verdict
from conclave.puzzles import catalog
from conclave.reports import timeline
from made_results import made_result
from paths import ROOT
from transcripts import chosen_failure

SLOW = 6


@scenario("A claim", points=1, hint="The test's hint.")
async def made(c):
    """It is never run."""


def judged(name, failure):
    result = made_result(name, "", "A", "peer", "own", 1, 1, "")
    return verdict.judged(made.conclave_test, result, failure)


class Advice(unittest.TestCase):
    def test_a_second_failure_does_not_replace_the_hint(self):
        for hint in "The rule's hint.", "":
            result = judged("a/b", Failure("", "", hint=hint, broken="rule"))
            result = verdict.closed(made.conclave_test, result,
                                    Failure("", "", hint="Another hint."))
            self.assertEqual(result.hint, hint)

    def test_a_harm_comes_from_the_rule_or_from_a_marked_check(self):
        for test, broken, is_marked, harm in (
                ("term_resets_role", "", True, "stubborn-leader"),
                ("term_resets_role", "", False, ""),
                ("term_resets_role", "grant-term", True, ""),
                ("stands", "vote-quorum", False, "half-the-votes"),
                ("late_vote_not_counted", "vote-quorum", False, "late-vote")):
            with self.assertRaises(Failure) as raised, shows_harm(is_marked):
                raise Failure("", "", broken=broken)
            result = judged(f"election/{test}", raised.exception)
            self.assertEqual(catalog.harm_of(result), harm)

    def test_a_demo_asks_for_a_majority_only_if_its_lab_has_one(self):
        labs = "rpc", "kv", "register", "failover", "gossip"
        self.assertEqual(
            [lab for lab in labs
             if "majority" in demos.find(ROOT / "labs", lab).advice],
            ["kv", "register"])


class ShownFailure(Planted):
    def screen(self, *args, **environment):
        return self.grade(*args, "--world=sim", CONCLAVE_MEMORY_CHECKS="0",
                          **environment)

    def change(self, right, wrong):
        self.assertIn(right, self.original)
        self.file.write_text(self.original.replace(right, wrong, 1))

    def only_test(self, *args):
        self.screen(*args)
        (test,) = self.results["labs"][0]["tests"]
        return test

    def test_a_generated_test_shows_a_shorter_equal_failure(self):
        self.change("        set_role(FOLLOWER, leader);",
                    "        raft.leader = leader;")
        first = self.only_test("--only=figure_two", "--trace-hash")
        shown = self.only_test("--only=figure_two")
        for key in "status", "score", "rule", "broken":
            self.assertEqual(shown[key], first[key])
        shorter, longer = (
            int(re.findall(r"(?m)^\d+", "\n".join(test["story"]))[-1])
            for test in (shown, first))
        self.assertLess(shorter, longer)
        again = self.only_test("--replay", shown["replay"].split()[-1])
        self.assertEqual(again["story"], shown["story"])

    def test_an_earlier_check_is_explained_only_if_it_fails(self):
        tests = "--only=new_term_first", "--only=logs_behind_refused"
        for right, wrong, check in (
                ("(term, NO_NODE)", "(term, raft.voted_for)",
                 ["election/term_resets_role"]),
                ("store_term_at(", "0 * store_term_at(", [])):
            self.change(right, wrong)
            screen = self.screen(*tests, CONCLAVE_SUSPECTS="1")
            self.assertIn(chosen_failure(self.output), check or [
                test["name"] for test in self.results["labs"][0]["tests"]])
            self.assertEqual(
                re.findall(r"FAILED (\S+) \(a step's check", screen), check)
            self.assertEqual(len(self.results["labs"][0]["tests"]), 2)

    def test_the_page_has_the_hint_of_the_diagnosis(self):
        self.plant('static void bad(void *arg) { char *volatile p = malloc(4);'
                   ' await_sleep(20); free(p); node_fatal("%d", p[0]); }',
                   'co_spawn("bad", bad, NULL);')
        pages = self.folder.with_suffix(".pages")
        screen = self.grade("--only=stands", "--world=sim", "--html", pages)
        page = (pages / "election-stands-sim.html").read_text()
        hint = dict(timeline.data_of(page)["report"]).get("hint", "")
        self.assertIn(f" hint {hint} ", screen)
        self.assertIn("is freed", hint)
