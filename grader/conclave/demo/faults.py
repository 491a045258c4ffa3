"""The faults that are in force: of the network, the disks and the lab's own.

Every picture, the chart and the replies to commands describe them from this
one list, so that none of them can omit a fault.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Collection, Mapping, Sequence

from ..observed.frames import method_name
from ..reports.lanes import Faults, Link, links_text
from .words import listed

CUT, DELAY, DROPS, DISK, OWN = "cut", "delay", "drops", "disk", "fault"
_MOST_WORDS = 2  # in a summary


@dataclass(frozen=True)
class Fault:
    kind: str             # CUT, DELAY, DROPS, DISK or OWN
    label: str            # for a node that has it: "delay +150 ms"
    text: str             # in full: "node 2: delay +150 ms"
    nodes: Sequence[int]  # those that show it
    links: Sequence[Link] = ()


def in_force(network: Faults, delays_ms: Mapping[int, int],
             disks_ms: Mapping[int, int], own: Mapping[int, str] = {}
             ) -> list[Fault]:
    """`delays_ms` and `disks_ms` have what was added at each node, and `own`
    what a lab's command has done to it."""
    found = _cuts(network)
    for delay_ms, nodes in _nodes_by_value(delays_ms).items():
        links = [link for link in network.links if set(link) & set(nodes)]
        found.append(_at_nodes(DELAY, f"delay +{delay_ms} ms", nodes, links))
    withheld: dict[int, list[Link]] = {}
    for link in network.links:
        for method in network.withheld(link):
            withheld.setdefault(method, []).append(link)
    for method, links in withheld.items():
        senders = sorted({sender for sender, _ in links})
        found.append(_at_nodes(DROPS, f"{method_name(method)} lost", senders,
                               links))
    for delay_ms, nodes in _nodes_by_value(disks_ms).items():
        found.append(_at_nodes(DISK, f"disk +{delay_ms} ms", nodes, ()))
    for node, label in sorted(own.items()):
        found.append(_at_nodes(OWN, label, [node], ()))
    return found


def _nodes_by_value(values: Mapping[int, int]) -> dict[int, list[int]]:
    nodes: dict[int, list[int]] = {}
    for node, value in sorted(values.items()):
        if value:
            nodes.setdefault(value, []).append(node)
    return nodes


def _at_nodes(kind: str, label: str, nodes: Sequence[int],
              links: Sequence[Link]) -> Fault:
    unit = "node" if len(nodes) == 1 else "nodes"
    return Fault(kind, label, f"{unit} {listed(nodes)}: {label}", nodes, links)


def _cuts(network: Faults) -> list[Fault]:
    """The partition, and the cuts inside its sides. The nodes of the largest
    side do not show the partition."""
    sides = network.sides()
    cuts = network.having("cut")
    inside = [link for link in cuts
              if any(side.issuperset(link) for side in sides)]
    found = []
    if len(sides) > 1:
        *smaller, largest = sorted(sides, key=len)
        nodes = [node for node in network.ids
                 if node not in largest or len(smaller[-1]) == len(largest)]
        found.append(Fault(CUT, "cut", f"partition {sides_text(network)}",
                           nodes, sorted(cuts.keys() - set(inside))))
    if inside:
        ends = sorted(set().union(*inside))
        found.append(Fault(CUT, "cut", f"cut {links_text(inside)}", ends,
                           inside))
    return found


def sides_text(network: Faults) -> str:
    """Such as "2 | 3 | 1 4 5"."""
    return " | ".join(listed(sorted(side))
                      for side in sorted(network.sides(), key=len))


def at(faults: Sequence[Fault], nodes: Collection[int]) -> list[Fault]:
    """The faults that some of these nodes show."""
    return [fault for fault in faults if set(fault.nodes) & set(nodes)]


def summary(faults: Sequence[Fault]) -> str:
    """A few words, where there is no room for more."""
    kinds = list(dict.fromkeys(
        fault.label if fault.kind == OWN else fault.kind for fault in faults))
    if len(kinds) > _MOST_WORDS:
        return f"{len(faults)} faults"
    return ", ".join(kinds)


def clauses(faults: Sequence[Fault]) -> list[str]:
    """A sentence with all of them in full, if there are any."""
    if not faults:
        return []
    return ["Faults now:", *(f"{fault.text};" for fault in faults[:-1]),
            f"{faults[-1].text}."]
