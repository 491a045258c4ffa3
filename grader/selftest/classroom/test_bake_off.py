"""Proves that a bake-off blames the author whose nodes fail with everyone,
and nobody where two are right; and that its matrix says so to its readers."""

import argparse
import json
import pathlib
import tempfile
import unittest

from classroom.bake_off import cli, matrix
from classroom.bake_off.blame import judge, pair_of
from classroom.bake_off.meet import Meeting
from classroom.bake_off.quarrels import Quarrel, in_names
from classroom.common.trouble import Trouble
from classroom.intake.entries import Entry
from conclave.engine.explore import Found
from conclave.observed.frames import Frame

NAMES = ["ada", "bob", "cyd", "ref"]


def met(**failures):
    """All pairs; ada_bob=[0, -1] fails in two seeds: once a rule names the
    first author's node, once nobody's."""
    found = {}
    for place, one in enumerate(NAMES):
        for other in NAMES[place:]:
            said = failures.get(f"{one}_{other}", [])
            found[one, other] = Meeting(
                argparse.Namespace(seeds=20), (one, other), tuple(
                    Found(seed, "rule", author + 1 if author >= 0 else -1, 5,
                          "this", "that", () if one == other else (0, 1, 0))
                    for seed, author in enumerate(said, 1)))
    return found


class Blame(unittest.TestCase):
    def judged(self, later=(), **failures):
        self.asked = []

        def look_again(unclear):
            self.asked += unclear
            return frozenset(later)

        return {pair: sorted(who) for pair, who in judge(
            met(**failures), NAMES, look_again).items()}

    def test_who_fails_alone_is_to_blame_whoever_is_named(self):
        self.assertEqual(
            self.judged(bob_bob=[0], ada_bob=[0, 0], bob_cyd=[-1]),
            {("bob", "bob"): ["bob"], ("ada", "bob"): ["bob"],
             ("bob", "cyd"): ["bob"]})
        self.assertEqual(self.asked, [])

    def test_who_fails_beside_the_reference_is_to_blame(self):
        self.assertEqual(self.judged(cyd_ref=[1], ada_cyd=[0]),
                         {("cyd", "ref"): ["cyd"], ("ada", "cyd"): ["cyd"]})

    def test_of_two_who_fail_the_rule_names_one(self):
        self.assertEqual(self.judged(
            ada_ada=[0], bob_bob=[0], ada_bob=[1])["ada", "bob"], ["bob"])

    def test_two_who_get_on_with_the_reference_are_looked_at_again(self):
        self.assertEqual(self.judged(later=["cyd"], ada_cyd=[0, -1]),
                         {("ada", "cyd"): ["cyd"]})
        self.assertEqual(self.asked, ["ada", "cyd"])

    def test_a_rule_decides_what_the_reference_does_not(self):
        self.assertEqual(self.judged(ada_cyd=[1, 1]),
                         {("ada", "cyd"): ["cyd"]})

    def test_otherwise_the_protocol_leaves_it_open(self):
        for seeds in [-1], [0, 1], [1, -1]:
            self.assertEqual(self.judged(ada_cyd=seeds), {("ada", "cyd"): []})

    def test_the_reference_stands_last_in_a_pair(self):
        self.assertEqual(pair_of("ref", "zoe"), ("zoe", "ref"))
        self.assertEqual(pair_of("zoe", "ada"), ("ada", "zoe"))


class Shown(unittest.TestCase):
    def made(self, names=tuple(NAMES)):
        found = {(one, other): one_met for (one, other), one_met in met(
            bob_bob=[0], ada_bob=[0], bob_cyd=[0], bob_ref=[0],
            ada_cyd=[-1]).items()}
        blame = {pair: frozenset({"bob"} & set(pair))
                 for pair, one in found.items() if one.failures}
        return matrix.made(
            "replication", "4 authors", names, found, blame,
            {"<b>tom": "it does not build: <i>"},
            [Quarrel("bob", ["ada", "cyd", "ref"], ("bob", "ref"), 2, 9, 20,
                     "A <rule>", "this", "that", ["12 a frame"], "", "again!"),
             Quarrel("", ["ada", "cyd"], ("ada", "cyd"), 3, 7, 20)])

    def test_the_matrix_fits_any_terminal(self):
        wide = "\n".join(matrix.text(self.made(), 80))
        self.assertIn("ada  .   x   ?   .", wide)
        self.assertIn("bob  x   x   x   x", wide)
        self.assertIn("bob, with everyone", wide)
        self.assertIn("ada + cyd: 7 of 20 seeds fail", wide)
        self.assertIn("left out: <b>tom: it does not build", wide)
        narrow = matrix.text(self.made(), 12)
        self.assertIn("1 ada .x?.", narrow)

    def test_the_page_escapes_what_people_chose(self):
        with tempfile.TemporaryDirectory() as folder:
            matrix.write(self.made(), pathlib.Path(folder))
            page = pathlib.Path(folder, matrix.PAGE).read_text()
            told = json.loads(pathlib.Path(folder, matrix.DATA).read_text())
        self.assertIn("&lt;b&gt;tom", page)
        self.assertNotIn("<b>tom", page)
        self.assertEqual(page.count('class="bad own"'), 4 + 1)  # and a legend
        self.assertEqual(page.count('href="#q1"'), 2)
        self.assertEqual(told["cells"], [".x?.", "xxxx", "?x..", ".x.."])
        self.assertEqual(told["quarrels"][0]["replay"], "again!")

    def test_frames_name_authors(self):
        self.assertEqual(
            in_names(Frame("PING", 0, 7, b"", 12, frm=1, to=2), {1: "ada"}),
            "frame 12  ada's node 1 -> node 2  PING    call 7  "
            "(not delivered)")


class Command(unittest.TestCase):
    def test_a_replay_names_two_authors(self):
        known = [Entry(name, (pathlib.Path(name),)) for name in ("ada", "a+b")]
        for text, asked in (("ada+ref:7", ("ada", "ref", 7)),
                            ("a+b+ada:1", ("a+b", "ada", 1))):
            self.assertEqual(cli._asked(text, known), asked)
        with self.assertRaisesRegex(Trouble, "no student .* 'tom'"):
            cli._asked("ada+tom:7", known)
        for text in "ada:7", "ada+ref", "ref:x":
            with self.assertRaisesRegex(Trouble, "A.B:SEED.*ada"):
                cli._asked(text, known)
