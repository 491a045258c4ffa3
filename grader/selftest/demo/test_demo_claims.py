"""The demo's claims about unwritten steps and lost writes are exact."""

import random
import unittest

from authoring.partial import Partial
from conclave.demo.lab import find
from conclave.demo.load_key import LoadKey
from conclave.demo.node_code import Code
from paths import ROOT


class UnwrittenSteps(unittest.TestCase):
    def test_exactly_the_later_steps_are_unwritten(self):
        for demo, folder in (
            ("replication", "3-replication"),
            ("kv", "4-persistence"),
            ("kv", "5-kv"),
        ):
            requirements = find(ROOT / "labs", demo).requirements
            partial = Partial(ROOT / "solution" / folder)
            for done, label in enumerate(partial.labels, 1):
                files = {
                    name: text.encode()
                    for name, text in partial.after(label).items()
                }
                later = [
                    f"{folder[2:]}/{label}" for label in partial.labels[done:]
                ]
                self.assertEqual(
                    Code(requirements, [{folder: (ROOT, files)}]).unwritten,
                    [
                        wanted
                        for wanted in requirements
                        if wanted.step in later
                    ],
                    label,
                )

    def test_options_count_but_keys_and_values_do_not(self):
        code = Code(
            find(ROOT / "labs", "kv").requirements,
            [{"5-kv": (ROOT, {"state.c": b"KV_SET KV_GET /* KV_CHECK */"})}],
        )
        self.assertIsNone(code.missing_for(["set", "ex", "a nx"]))
        self.assertEqual(
            code.missing_for(["SET", "a", "1", "EX", "5"]).step, "kv/4a"
        )
        self.assertEqual(
            code.missing_for(["set", "a", "1", "nx"]).step, "kv/3a"
        )


class LostWrites(unittest.TestCase):
    def test_a_loss_is_reported_exactly_if_there_was_one(self):
        """The store may apply an unanswered write late."""
        for seed in range(500):
            rng, key = random.Random(seed), LoadKey("k")
            value, delayed, has_lost = rng.randrange(100), [], False
            key.check(b"%d" % value)
            for _ in range(20):
                number, chance = key.next_number(), rng.random()
                if chance < 0.03:
                    key.acknowledge(number)
                    has_lost = True
                elif chance < 0.7:
                    key.acknowledge(number)
                    value = number
                else:
                    delayed.append(number)
                    if rng.random() < 0.5:
                        value = delayed.pop(rng.randrange(len(delayed)))
                key.check(b"%d" % value)
            self.assertEqual(bool(key.loss), has_lost, seed)
