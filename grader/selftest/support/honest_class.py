"""Generates students who follow lab 2's recipes, each without the others.

They share one structure, and differ only by the few choices that
honest_election.txt lists, whose first alternative is the most likely.
"""

import re

from classroom.reports import shipped
from paths import SOLVED

STEPS = "1 2 3 4a 4b 4c 4d 5a 5b 6a 6b".split()
_PIECES = re.findall(r"(?ms)^== (\w+) (.*?)\n(.*?)(?=^==|\Z)", (
    (SOLVED / "honest_election.txt").read_text()))
_INNERMOST = re.compile(r"(?s)<<(?:(\w+)\?)?((?:(?!<<).)*?)>>")


def election(rng, step=STEPS[-1]):
    """A student's election.c after a step."""
    done = STEPS[:STEPS.index(step) + 1]

    def choose(found):
        choices = found[2].split("~")
        if found[1]:
            return choices[found[1] not in done]
        return rng.choice([choices[0], *choices])

    code = shipped.starter("2-election")["election.c"]
    for first, place, text in _PIECES:
        while "<<" in text:
            text = _INNERMOST.sub(choose, text)
        if first in done:
            old = place if place.startswith("/*") else re.search(
                rf"(?ms)^\w[^\n]* {place}\(.*?^}}\n", code)[0]
            assert old in code, place
            code = code.replace(old, text)
    # A student names each thing in one of three ways.
    endings = {name: rng.choice(("_a", "_b", "_c"))
               for name in sorted(set(re.findall(r"\$(\w+)", code)))}
    return re.sub(r"\$(\w+)", lambda name: name[1] + endings[name[1]], code)
