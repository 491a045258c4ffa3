"""What the moves do to the reference solution, and what is said about them.

SCENARIOS=N sets the number of random scenarios for each lab.
"""

import os
import random
import re
import unittest
from xml.etree import ElementTree

from conclave.picture import picture
from conclave.playground import tours
from conclave.scenarios.syntax import parse
from playing import alarms, played, random_moves, reference
from transcripts import assert_transcript

SLOW = 4
EVERY_MOVE = """lab persistence
write 2 early
timeout 1
duplicate 1>2
stall 2
deliver 1>2 RequestVote #2
sync 2
unstall 2
wait 1 45
deliver 2>1 late
wait 1
drop all late
call 1>3 RequestVote
write 1 x
read 1
replicate 1 3
heartbeat 1 3
snapshot 1
partition 2
deliver 1>2
stall 1
write 1 y
crash 1
timeout 1
restart 1
heal
elect 2 1,3
run 1000
step
expect 2 leader term=1
"""


def random_scenario(rng, lab):
    count = rng.choice([1, 2, 3, 3, 3, 4, 5, 7])
    setup = f"lab {lab}\nnodes {count}\nseed {rng.randint(1, 9999)}\n"
    return parse(setup + random_moves(rng, parse(setup), 80))


def outcomes(scenario):
    return reference().run(scenario, *scenario.positions())


def entries(node):
    return {(index, term) for first, last, term in node["log"]
            for index in range(first, last + 1)}


class Moves(unittest.TestCase):
    def test_every_move(self):
        scenario, lines = parse(EVERY_MOVE), []
        for move, outcome in zip(scenario.moves, outcomes(scenario)[1:]):
            lines += [move.text, f"    {outcome.sentence}", *(
                f"    | {one['name']}: {one['label']}"
                for one in outcome.view["messages"])]
        lines += map(str, [*outcome.view["clients"], *outcome.facts.values(),
                           list(outcome.impossible), alarms(outcome)])
        assert_transcript(self, "moves", "\n".join(lines))

    def test_a_sentence_implies_no_delivery_that_did_not_happen(self):
        for dropped, start in (
                ("1>4\ndrop 2>3", "2 messages arrived"),
                ("1,2>4", "Node 3 received RequestVote from node 1; node 3 "
                          "refused RequestVote from node 2"),
                ("2>3,4", "Nodes 3 and 4 received RequestVote from node 1")):
            self.assertRegex(played(
                "nodes 4\ncut 1 2\ntimeout 1\ntimeout 2\n"
                f"drop {dropped}\ndeliver all").sentence, f"^{start}")

    def test_a_sentence_says_when_the_answer_is_no(self):
        text = "elect 1 2\nreplicate 1 2\nelect 2 1\n"
        for moves, start in (
                ("deliver 2>3 AppendEntries", "Node 3 rejected AppendEntries"),
                ("deliver 2>3 AppendEntries\ndeliver 3>2",
                 "Node 2 received a rejection from node 3"),
                ("timeout 3\ncall 3>1", "Node 1 refused RequestVote")):
            self.assertRegex(played(text + moves).sentence, f"^{start}")

    def test_a_link_names_its_most_important_message(self):
        text = "elect 1 2\nreplicate 1 2,3\ndrop all\nwrite 1 x\nwait 1 100\n"
        view = played(text).view
        late = view["messages"][0]
        for label in "entry 2", "vote?":
            view["messages"] = [
                dict(late, label=label),
                dict(late, label="heartbeat", late=False, routine=True)]
            self.assertIn(f"late {label} (one of 2 messages)",
                          picture.draw(view))

    def test_the_limits_stop_a_run(self):
        for text in ("timeout 1\n" + "duplicate all\n" * 30,
                     "nodes 1\n" + "run 1000\n" * 130):
            scenario = parse(text)
            outcome, = reference().run(scenario, scenario.moves[-1].line)
            self.assertIn("is past the limit", outcome.failure)

    def test_random_moves_raise_no_alarm_and_are_told_truly(self):
        commits = claims = 0
        for lab in "election", "replication", "persistence":
            for seed in range(int(os.environ.get("SCENARIOS", 5))):
                rng = random.Random(f"{lab}{seed}")
                scenario = random_scenario(rng, lab)
                steps = outcomes(scenario)
                with self.subTest(lab=lab, seed=seed):
                    self.assertEqual(alarms(steps[-1]), [])
                    claims += sum(map(self.check_sentence, steps, steps[1:]))
                    self.check_names(scenario, steps[-1].view, rng)
                commits += any(node["commit"] for one in steps
                               for node in one.view["nodes"])
        self.assertGreater(commits, 4)
        self.assertGreater(claims, 20)

    def test_changes_of_several_entries_are_told_truly(self):
        for name in "figure7", "minority", "snapshot":
            scenario = parse(tours.text_of(name))
            steps = reference().run(scenario, *(
                move.line for move in scenario.moves
                if move.verb not in ("say", "expect", "show")))
            self.assertGreater(sum(map(self.check_sentence, steps, steps[1:])),
                               3)

    def check_sentence(self, before, after):
        """Compares the claims about logs with a difference of sets."""
        claims = 0
        for clause in after.sentence.lower().split("; "):
            for verb, first, last in re.findall(
                    r"(appended|discarded) entr\w+ (\d+)–?(\d*)", clause):
                subject = re.match(r"nodes? ((\d|, | and )+)", clause)[1]
                for node in map(int, re.findall(r"\d", subject)):
                    old, new = (one.view["nodes"][node - 1]
                                for one in (before, after))
                    changed = entries(new) - entries(old) \
                        if verb == "appended" else entries(old) - entries(new)
                    self.assertEqual(
                        {index for index, _ in changed if index > new["base"]},
                        set(range(int(first), int(last or first) + 1)), clause)
                    claims += 1
        return claims

    def check_names(self, scenario, view, rng):
        """Each link has a label, and a message's name selects that message."""
        def contents(messages):
            return [(one["link"], one["fields"]) for one in messages]

        held = view["messages"]
        svg = ElementTree.fromstring(f"<p>{picture.draw(view)}</p>")[0]
        self.assertEqual(
            {one.get("data-key") for one in svg
             if "message" in one.get("class", "")},
            {one["name"].split()[0] for one in held})
        for message in rng.sample(held, min(1, len(held))):
            lines = [*scenario.lines, f"drop {message['name']}"]
            after, = reference().run(parse("\n".join(lines)), len(lines))
            self.assertEqual(
                contents(after.view["messages"]),
                contents(one for one in held if one is not message))
