"""Schedules: lines of a time and an order, and the same in words.

    1200000 partition leader rest     1.200 s  the leader is cut off from the
                                               rest

grader/sim/explore/schedule.h and orders.h describe the lines.
"""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Dict, List, NamedTuple, Sequence, Tuple

from ..common import wraps
from ..language.disk_settings import setting_text

_CONFIG = "# config "  # begins lines of the configuration


class Action(NamedTuple):
    """Something that is done to a cluster."""

    at_us: int
    order: str


@dataclass
class Schedule:
    """A seed's cluster, and what is done to it."""

    config: str = ""              # text that the nodes are given
    actions: List[Action] = field(default_factory=list)
    authors: Tuple[int, ...] = ()  # whose the nodes are, in a mixed cluster

    @property
    def text(self) -> str:
        """The actions, as the simulator reads them."""
        return "".join(f"{action.at_us} {action.order}\n" for action in self.actions)

    @property
    def guests(self) -> List[int]:
        """The nodes that are not the first author's."""
        return [node for node, one in enumerate(self.authors, 1) if one]

    @property
    def ids(self) -> Tuple[int, ...]:
        """Of the nodes."""
        return tuple(int(line.split(" ")[1])
                     for line in self.config.splitlines()
                     if line.startswith("node "))

    def number(self, name: str) -> int:
        """One of the configuration's."""
        return next(int(line.split(" ")[1])
                    for line in self.config.splitlines()
                    if line.startswith(name + " "))

    def clock_notes(self) -> List[str]:
        """A note for the report if a node's clock starts high."""
        return [wraps.note(f"the clock of node {node}", int(uptime_us))
                for name, node, uptime_us in (
                    one.order.split(" ") for one in self.actions
                    if one.order.startswith("uptime "))][:1]

    def logs(self) -> Dict[int, str]:
        """Node -> terms of the log that it starts with: "1,1,2"."""
        return {int(node): terms for node, terms in re.findall(
            r"^node (\d+) .*\blog=(\S+)", self.config, re.MULTILINE)}


def parse(text: str) -> Schedule:
    """What the simulator prints of a schedule."""
    schedule = Schedule()
    for line in text.split("\n"):
        if line.startswith(_CONFIG):
            schedule.config += line[len(_CONFIG):] + "\n"
        elif line.startswith("#"):
            told = re.search(r" authors=([\d,]+)", line)
            if told is not None:
                schedule.authors = tuple(map(int, told[1].split(",")))
        elif line:
            at, _, order = line.partition(" ")
            schedule.actions.append(Action(int(at), order))
    return schedule


def steps(actions: Sequence[Action]) -> List[Tuple[int, str]]:
    """(time_us, text) of all of them, with one line for what heals everything."""
    found: List[Tuple[int, str]] = []
    for number, action in enumerate(actions):
        if action.order.split(" ")[0] in ("heal", "clients") and all(
                _heals(one) for one in actions[number:]):
            found.append((action.at_us, "all faults end, and every node that "
                          "is down starts"))
            break
        found.append((action.at_us, words(action.order)))
    return found


def timed(at_us: int, text: str) -> str:
    return f"{at_us / 1e6:8.3f} s  {text}"


def _heals(action: Action) -> bool:
    word = action.order.split(" ")
    return word[0] in ("heal", "resume", "start", "disk") or \
        action.order.startswith("clients 0 ") or \
        word[0] == "crash" and word[-1] == "0"


def words(order: str) -> str:
    """One order in words."""
    name, *rest = order.split(" ")
    tell_it = _TELLS.get(name)
    try:
        return tell_it(rest) if tell_it else order
    except (IndexError, ValueError):
        return order


def _node(word: str) -> str:
    """A node of an order."""
    if word == "*":
        return "every node"
    if word == "leader":
        return "the leader"
    found = re.fullmatch(r"other:(\d+)", word)
    if found:
        return f"follower #{int(found[1]) + 1}"
    return f"node {word}"


def _set(word: str) -> str:
    """A set of nodes."""
    if word == "rest":
        return "the rest"
    return " and ".join(_node(one) for one in word.split(","))


def _partition(rest: List[str]) -> str:
    if len(rest) == 2 and rest[1] == "rest":
        return f"a partition separates {_set(rest[0])} from the rest"
    return "the network is partitioned into " + " | ".join(map(_set, rest))


def _link(rest: List[str]) -> str:
    frm, to, *faults = rest
    if (frm, to) == ("*", "*"):
        where = "on every link"
    elif to == "*":
        where = f"from {_node(frm)}"
    elif frm == "*":
        where = f"to {_node(to)}"
    else:
        where = f"from {_node(frm)} to {_node(to)}"
    return f"{', '.join(map(_fault, faults))} {where}"


def _fault(word: str) -> str:
    name, _, value = word.partition("=")
    first, _, second = value.partition(",")
    if name in ("loss", "dup"):
        what = "lost" if name == "loss" else "duplicated"
        return f"{float(first):.0%} of frames are {what}"
    if name == "tail":
        return f"{float(first):.0%} of frames are delayed by up to {second} ms"
    if name == "reorder":
        return f"{float(first):.0%} of frames are reordered by up to " \
               f"{second} ms"
    told = {"cut=1": "all frames are lost", "clog=1": "all frames are held "
                                                      "back",
            "cut=0": "frames pass again", "clog=0": "held frames are released"}
    if word in told:
        return told[word]
    plain = {"delay_ms": f"frames take {value} ms",
             "jitter_ms": f"jitter is up to {value} ms",
             "chunk": f"data arrives in chunks of at most {value} bytes"}
    return plain.get(name, word)


def _crash(rest: List[str]) -> str:
    node, point, count = rest
    if count == "0":
        return f"{_node(node)} will no longer crash at the crash point " \
               f"'{point}'"
    what = {"send": "outgoing frame", "write": "disk write",
            "sync": "issued sync", "synced": "completed sync",
            "apply": "applied entry"}[point]
    return f"{_node(node)} will crash at {what} #{count}, counted from now"


def _start(rest: List[str]) -> str:
    return "every node that is down starts" if rest[0] == "*" \
        else f"{_node(rest[0])} starts"


def _clients(rest: List[str]) -> str:
    count, pause_ms = rest
    if count == "0":
        return "clients stop sending requests"
    return (f"{count} client{'s' * (count != '1')} begin{'s' * (count == '1')} "
            f"to send requests, each about every {pause_ms} ms")


def _propose(rest: List[str]) -> str:
    node, count, size = rest
    what = "a command" if count == "1" else f"{count} commands"
    return f"{what} of {size} bytes {'is' if count == '1' else 'are'} " \
           f"proposed to {_node(node)}"


def _disk(rest: List[str]) -> str:
    node, *settings = rest
    return f"the disk of {_node(node)}: " + ", ".join(map(setting_text, settings))


_TELLS = {
    "partition": _partition,
    "link": _link,
    "crash": _crash,
    "start": _start,
    "bridge": lambda rest: f"{_set(rest[1])} and {_set(rest[2])} are "
                           f"partitioned, but both reach {_node(rest[0])}",
    "star": lambda rest: f"the other nodes can reach only {_node(rest[0])}",
    "mend": lambda rest: "the partitions heal",
    "heal": lambda rest: "all network faults stop",
    "reset": lambda rest: f"streams from {_node(rest[0])} to "
                          f"{_node(rest[1])} are reset",
    "kill": lambda rest: f"{_node(rest[0])} is killed",
    "pause": lambda rest: f"{_node(rest[0])} is paused",
    "resume": lambda rest: f"{_node(rest[0])} resumes",
    "terminate": lambda rest: f"{_node(rest[0])} receives SIGTERM",
    "rate": lambda rest: f"the clock of {_node(rest[0])} runs at "
                         f"{float(rest[1]):.0%}",
    "wall": lambda rest: f"the wall clock of {_node(rest[0])} jumps by "
                         f"{float(rest[1]) / 1000:+.1f} s",
    "jitter": lambda rest: f"timers of {_node(rest[0])} fire up to "
                           f"{int(rest[1]) / 1000:g} ms late",
    "uptime": lambda rest: f"the clock of {_node(rest[0])} "
                           + wraps.describe(int(rest[1])),
    "disk": _disk,
    "clients": _clients,
    "readers": lambda rest: f"the clients are replaced by {rest[0]} that only "
                            f"read, each about every {rest[1]} ms",
    "logs": lambda rest: f"the nodes' initial logs end at index {rest[0]} or "
                         "earlier",
    "terms": lambda rest: f"the terms in the initial logs are above {rest[0]}",
    "propose": _propose,
    "ask": lambda rest: f"{_node(rest[0])} receives the command "
                        f"{' '.join(rest[1:])}",
    "powercut": lambda rest: "the test checks what would survive a power "
                             "failure on all nodes",
}
