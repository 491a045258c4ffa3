"""What is shown and checked is true: timers, counts, indexes, initial states
and `expect` lines."""

import html
import itertools
import random
import re
import unittest
from dataclasses import replace

from conclave.engine.trial import run_sim
from conclave.picture import tables
from conclave.playground import tours
from conclave.playground.session import Session
from conclave.scenarios import as_test, initial, labs
from conclave.scenarios.syntax import parse
from playing import alarms, graded, played, random_moves, reference

SLOW = 3
WRITTEN = "elect 1 2\nwrite 1 x\nreplicate 1 2\n"


def node(text, number):
    return played(text).view["nodes"][number - 1]


class Messages(unittest.TestCase):
    def test_an_idle_wait_is_no_setback_for_later_moves(self):
        def headings(text):
            scenario = parse(text)
            step = Session(reference()).step(scenario, scenario.stops()[-1])
            return [heading for _, heading, _ in step["alerts"]]

        idle = "crash 1\ncrash 2\ncrash 3\nstep\n"
        self.assertEqual(headings(idle), ["This move did not succeed"])
        self.assertEqual(headings(idle + "restart 1"), [])
        self.assertEqual(headings(idle + "crash 1\nrestart 1"),
                         ["An earlier move did not succeed"])

    def test_a_long_reply_is_shown_whole(self):
        reply = "ERR INCRBY works only on the key 'counter', and on no other"
        view = {**played("heal").view, "clients": [(1, "INCRBY a 1", reply)]}
        shown = re.findall(r'bold" [^>]*>([^<]*)',
                           "".join(tables.draw(view)[1]))
        self.assertIn(reply, html.unescape(" ".join(shown)))

    def test_a_lab_without_a_node_is_not_said_to_be_missing(self):
        with self.assertRaisesRegex(ValueError, "^the lab 12 has no node"):
            labs.named("12")


class Facts(unittest.TestCase):
    def test_a_false_expectation_fails_the_test(self):
        for true, false in (
                ("1 leader", "1,2 leader"), ("3 term=0", "3 term=1"),
                ("2 vote=1", "2 vote=none"), ("1 votes=2", "2 votes=1"),
                ("1 commit=2", "1 commit=1"), ("2 log=1,1", "2 log=1"),
                ("2 last=2", "2 last=2 snapshot=1"),
                ("1 acked=x", "2 acked=x"), ("3 sent=none", "3 sent=ok"),
                ("2 reply=none", "1 reply=none"),
                ("1 shows=none", "1 shows=x")):
            self.assertTrue(graded(f"{WRITTEN}expect {true}").passed, true)
            result = graded(f"{WRITTEN}expect {false}\nstep")
            self.assertEqual((result.passed, result.expected),
                             (False, f"line 4: expect {false}"))

    def test_a_caption_can_name_only_what_has_happened(self):
        for line in ("show 1>2 entry=3", "show 2>1 rejected",
                     "show 1>2 entry=2 lost", "show 1>3 entry=2 delivered",
                     "say Done.\nshow 1>2 entry=2 delivered"):
            self.assertTrue(played(WRITTEN + line).impossible, line)

    def test_a_timer_runs_out_when_it_says(self):
        for seed, pre_vote in itertools.product((1, 2, 3), (0, 1)):
            text = (f"lab election\nseed {seed}\nconfig pre_vote {pre_vote}\n"
                    "elect 1 2\nrun 70\ncrash 1\npartition 2\n")
            left_ms = node(text, 2)["timer"][0]
            self.assertEqual(
                [bool(played(f"{text}heal\nwait 2 {ms}").view["messages"])
                 for ms in (left_ms - 1, left_ms + 1)], [False, True])

    def test_a_vote_counts_once_and_only_if_it_arrives_in_time(self):
        for moves, votes in (("", "1 vote"), ("drop 2>1", "1 vote"),
                             ("duplicate 2>1\ndeliver all granted", "2 votes"),
                             ("wait 1 45\ndeliver 2>1 late", "1 vote"),
                             ("deliver 2>1\ntimeout 1", "1 vote")):
            text = f"nodes 5\ntimeout 1\ndeliver 1>2\n{moves}"
            self.assertEqual(node(text, 1)["lines"][1], votes, moves)

    def test_indexes_follow_a_repair_and_a_snapshot(self):
        for name, steps, wanted in (
                ("figure7", slice(3, 6), [(11, 0), (5, 0), (12, 11)]),
                ("snapshot", slice(6, 7), [(5, 4)])):
            scenario = parse(tours.text_of(name))
            self.assertEqual(
                [one.view["nodes"][2]["indexes"] for one in
                 reference().run(scenario, *scenario.stops()[steps])], wanted)

    def test_the_session_table_is_each_nodes_own(self):
        text = ("lab kv\nelect 1 2\nask 1 SESSION\nrun 200\n"
                "ask 1 REQ 1 4 INCRBY n 7\nrun 200\npartition 3\n"
                "ask 1 REQ 1 6 INCR n\nrun 120\n")
        self.assertEqual(played(text).view["panels"][-1][1:], [
            ["1", "1", "6", "8"], ["2", "1", "6", "8"], ["3", "1", "4", "7"]])

    def test_no_client_reads_the_session_table_outside_the_playground(self):
        scenario, replies = parse("lab kv"), []

        async def probe(c):
            await c.start()
            replies.append(await c.cmd(1, "REQINFO", "1", "1"))

        run_sim(replace(reference().build(scenario).test.trial,
                        spec=as_test.spec_of(scenario, "play", [], probe)))
        self.assertIn("only in the playground", str(replies))

    def test_a_counter_is_split_only_where_that_is_certain(self):
        text = ("lab gossip\nrun 450\npartition 3\nask 1 INCRBY counter 5\n"
                "ask 1 DECR counter\nask 3 INCRBY counter {}\n"
                "run 1000\nrun 1000\n")
        for amount, rows in ((20, ["1 4 0", "2 4 0", "3 0 20"]),
                             (4, ["1 ? ?", "2 ? ?", "3 ? ?"])):
            table = played(text.format(amount)).view["panels"][-1]
            self.assertEqual(list(map(" ".join, table[1:4])), rows)

    def test_balances_and_the_coordinator_follow_a_transfer(self):
        scenario = parse(tours.text_of("dead-coordinator"))
        views = [one.view for one in reference().run(
            scenario, scenario.stops()[0],
            *(one.outcome_line for one in scenario.questions))]
        self.assertEqual(
            [[row[2] for row in view["panels"][-1][1:3]] for view in views],
            [["100", "100"], ["100", "100"], ["70", "130"]])
        self.assertEqual([[one["id"] for one in view["nodes"]
                           if "coordinator" in one["lines"]]
                          for view in views], [[], [3], [3]])

    def test_a_cut_has_a_direction(self):
        for cut, roles in (("1>2", "candidate 0"), ("2>1", "candidate 1"),
                           ("2 1", "candidate 0"), ("1 2\nheal", "leader 1")):
            facts = played(f"cut {cut}\ntimeout 1\ncall 1>2").facts
            self.assertEqual(f"{facts[1]['role']} {facts[2]['term']}", roles)

    def test_watching_does_not_change_a_run(self):
        for seed in range(3):
            start = "lab persistence\n" + WRITTEN
            text = start + random_moves(random.Random(seed), parse(start), 30)
            scenario = parse(text)
            watched = reference().run(scenario, *scenario.positions(),
                                      has_films=True)
            self.assertEqual(watched[-1].view, played(text).view)


class InitialStates(unittest.TestCase):
    def test_an_unreachable_state_runs_with_a_warning(self):
        for setup in ("log 1 1", "log 1 1\nterm * 1", "nodes 2\nlog 1 1",
                      "log 1 1,3\nlog 2 2,3\nterm * 4",
                      "log 1,2 1,1\nlog 3 1,2\nterm * 2 3",
                      "log 1 1\nterm 1 1 1\nterm 2 1 2"):
            result = graded(f"{setup}\nheal")
            self.assertTrue(result.passed, setup)
            self.assertIn("cannot reach", result.observed, setup)

    def test_a_state_that_raft_has_reached_is_accepted_and_restored(self):
        for seed in range(15):
            moves = WRITTEN + random_moves(random.Random(seed), parse(""), 40)
            facts = played(moves + "restart 1\nrestart 2\nrestart 3").facts
            setup = checks = ""
            for number, one in facts.items():
                term, vote, log = one["term"], one["vote"], one["log"]
                if log != "none":
                    setup += f"log {number} {log}\n"
                if term != "0":
                    setup += (
                        f"term {number} {term} {vote}\n".replace("none", ""))
                checks += f"expect {number} term={term} vote={vote} "
                checks += f"log={log}\n"
            self.assertEqual(initial.warning(parse(setup)), "", setup)
            self.assertEqual(alarms(played(setup + checks)), [], setup)
