"""The oracle of the optional steps: which changes of the placement are legal.

A placement is a list with the group of each shard. No check compares it with
the reference solution's: only the groups, the counts and the number of moves
matter.
"""

from __future__ import annotations

from collections import Counter
from typing import AbstractSet, Any, Sequence

from conclave import Cluster

from ._map_history import _MAPS, _counts_text
from .controller import all_is_done
from .messages import INSTALL, ranges
from .rules import steps
from .words import SHARDS, map_of


def _fewest_moves(before: Sequence[int], groups: AbstractSet[int]) -> int:
    """The moves that balance a placement over these groups."""
    share, larger_shares = divmod(len(before), len(groups))
    counts = [before.count(group) for group in groups]
    staying = sum(min(count, share) for count in counts)
    staying += min(larger_shares, sum(count > share for count in counts))
    return len(before) - staying


def _installs(c: Cluster, after_number: int) -> dict[int, dict[int, int]]:
    """By map number, the group that has installed each moving shard."""
    found: dict[int, dict[int, int]] = {}
    for group, _, step in steps(c):
        if step.act == INSTALL and step.number > after_number:
            found.setdefault(step.number, {})[step.shard] = group
    return dict(sorted(found.items()))


def _check_plan(c: Cluster, what: str, before: Sequence[int],
                after: Sequence[int], moves: int, number: int = 0) -> None:
    """`number` is that of the change's map, if it has only one."""
    subject = _MAPS[0], number
    counts = Counter(after).values()
    change = f"from {_counts_text(before)} to {_counts_text(after)}"
    c.check(max(counts) - min(counts) <= 1, subject=subject,
            expected=f"after {what}, the groups' numbers of shards differ by "
            "at most one", observed=f"it went {change}")
    fewest = _fewest_moves(before, set(after))
    c.check(moves == fewest, subject=subject,
            expected=f"{what} makes the fewest moves, which is {fewest}",
            observed=f"it made {moves}, {change}")


def _check_each_map(c: Cluster, first: list[Any]) -> None:
    """Every map after `first`, a reply of SHARD MAP, is a whole change."""
    before = first[2::2]
    with c.hint("A controller can die after any map that it writes, and "
                "another one can write the next. So each map must be a whole "
                "change of the placement that it replaces."):
        for number, moved in _installs(c, first[0]).items():
            after = [moved.get(shard, group)
                     for shard, group in enumerate(before)]
            _check_plan(c, f"map {number}", before, after, len(moved), number)
            before = after


async def _check_groups(c: Cluster, what: str,
                        *allowed: AbstractSet[int]) -> list[Any]:
    """The map is finished, and has one of these sets of groups. Returns it."""
    shard_map = await map_of(c, 5)
    placement = shard_map[2::2]
    moving = [shard for shard in range(SHARDS)
              if shard_map[1 + 2 * shard] != placement[shard]]
    c.check(not moving, subject=_MAPS,
            expected=f"after {what}, the map is finished",
            observed=f"map {shard_map[0]} still has moving shards: "
            f"{ranges(moving)}")
    await all_is_done(c)
    choices = [f"{{{ranges(sorted(groups))}}}" for groups in allowed]
    c.check(set(placement) in allowed, subject=_MAPS,
            expected=f"after {what}, the serving groups are "
            + " or ".join(choices),
            observed=f"map {shard_map[0]} has {_counts_text(placement)}")
    return shard_map
