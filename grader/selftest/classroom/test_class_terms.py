"""Generates whole terms with slips, and compares them with term_model.py.

TERM_SEEDS=2000 runs more terms, and TERM_SEEDS=17:18 only seed 17.
"""

import collections
import os
import pathlib
import shutil

from instant_class import InstantClass
from term_slips import SlipperyTerm


class Terms(InstantClass):
    def test_a_grade_follows_the_guide_or_its_change_is_named(self):
        chosen = os.environ.get("TERM_SEEDS")
        top, counts = pathlib.Path.cwd(), collections.Counter()
        for seed in range(*map(int, (chosen or "24").split(":"))):
            (top / f"{seed}/term").mkdir(parents=True)
            os.chdir(top / f"{seed}/term")
            term = SlipperyTerm(self, seed, counts)
            with self.subTest(seed=seed):
                try:
                    term.run()
                except AssertionError as error:
                    self.fail("\n".join([str(term.facts), *term.log,
                                         f"seed {seed}: {error}"]))
            shutil.rmtree(top / str(seed))
        if chosen:
            print(dict(counts))
        else:
            self.assertEqual(set(counts),
                             {"wrong grades", "unrequested falls",
                              "earlier attempts"})
