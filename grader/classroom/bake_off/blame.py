"""Who is to blame when a cluster of two authors fails.

1. The reference takes the place of the one, then of the other, and each runs
   alone. What fails only with one author's nodes is that author's fault.
2. If that does not tell them apart, the broken rule does: it names a node, and
   so an author.
3. If it names nobody, or now the one and now the other, the protocol leaves
   it open: both get on with the reference, and nobody is known to be wrong.
"""

from __future__ import annotations

from typing import Callable, Mapping, Sequence

from .authors import REFERENCE
from .meet import Meeting, Pair

PASSES, BROKEN, OPEN, UNTRIED = ".", "x", "?", " "
Blame = dict[Pair, frozenset[str]]  # of pairs that fail; nobody: it is open


def pair_of(one: str, other: str) -> Pair:
    """The two in the order in which results have them."""
    return (one, other) if (one == REFERENCE, one) <= (other == REFERENCE,
                                                       other) \
        else (other, one)


def suspects(met: Mapping[Pair, Meeting], names: Sequence[str]
             ) -> frozenset[str]:
    """Who fails alone, or beside the reference."""
    return frozenset(
        name for name in names if name != REFERENCE and any(
            pair in met and met[pair].failures
            for pair in ((name, name), (name, REFERENCE))))


def judge(met: Mapping[Pair, Meeting], names: Sequence[str],
          look_again: Callable[[list[str]], frozenset[str]]) -> Blame:
    """Whose fault each failure is. look_again: who of some fails after all,
    alone or beside the reference, in more seeds."""
    known = suspects(met, names)
    failed = {pair: one for pair, one in met.items() if one.failures}
    unclear = sorted({name for pair in failed if not known & set(pair)
                      for name in pair})
    if unclear:
        known |= look_again(unclear)
    return {pair: _of(one, known) for pair, one in failed.items()}


def _of(meeting: Meeting, known: frozenset[str]) -> frozenset[str]:
    """Whose fault one failure is."""
    pair = frozenset(meeting.pair)
    guilty = known & pair
    if len(guilty) == 1:
        return guilty
    named = meeting.named()
    if guilty:
        return guilty & named or guilty
    return frozenset(named) if len(named) == 1 and \
        not named & {"", REFERENCE} else frozenset()


def cell(blame: Blame, met: Mapping[Pair, Meeting], one: str, other: str
         ) -> str:
    """A character of the matrix."""
    pair = pair_of(one, other)
    if pair not in met:
        return UNTRIED
    if pair not in blame:
        return PASSES
    return BROKEN if blame[pair] else OPEN
