"""What has really happened to the nodes, and what a roster may therefore
show."""

from __future__ import annotations

from typing import Callable, Iterator, NamedTuple, Sequence

LIMIT_MS = 30_000
_SOURCE = " (labs/15-discovery/README.md, The rules)"
STRANGERS = ("a node calls only its contacts and the members of "
             "its group" + _SOURCE)
_LIVING = ("members that have been connected for 30 s show "
           "each other as live" + _SOURCE)
_REST = ("after 30 s, a member that is down or cut off is "
         "shown as failed or left" + _SOURCE)
_INVENTED = ("a roster shows no stranger, and no port or leave "
             "that never existed" + _SOURCE)
_LEAVE = ("a member that leaves is shown as left, and not as failed "
          "(labs/15-discovery/README.md, Part A)")
_PORT = ("from 30 s after a service has changed, the rosters show its port "
         "(labs/15-discovery/README.md, Part B)")

Pair = tuple[int, int]  # the node that has the roster, and the node in the row


class Row(NamedTuple):
    state: str = "unknown"
    port: int = 0
    since_ms: float = 0

    @property
    def is_live(self) -> bool:
        return self.state in ("alive", "suspect")

    def __str__(self) -> str:
        return self.state + (f" with port {self.port}" if self.port else "")


class Demand(NamedTuple):
    """A requirement that a row does not meet."""

    due_ms: float
    text: str  # continues "node 1 "
    rule: str
    violates: str = ""


def moment(ms: float) -> str:
    return f"{ms / 1000:.1f} s"


class Truth:
    def __init__(self, ids: Sequence[int], now_ms: Callable[[], float]):
        self._now_ms = now_ms
        self.running = set(ids)
        self.groups = {node: {node} for node in ids}
        self._ever_members = {node: {node} for node in ids}
        self._sides: dict[int, int] = {}
        self._connected_ms: dict[Pair, float] = {}
        self._event_ms = now_ms()
        self._stops: dict[int, str] = {}  # why a node is down
        self._long_down: set[int] = set()  # every roster has had to drop these
        self._witnesses: dict[int, set[int]] = {}  # of each node that has left
        # The witnesses that had to show the node as live when it left.
        self._trusting: dict[int, set[int]] = {}
        self._ever_left: set[int] = set()
        # News of a return may not have spread.
        self._may_seem_left: set[int] = set()
        self.ports = dict.fromkeys(ids, 0)
        self._port_ms = dict.fromkeys(ids, now_ms())
        self._ever_ports = {node: {0} for node in ids}
        self._reconnect()

    def peers(self, node: int) -> set[int]:
        """The running members on a node's side of the partition, including
        itself."""
        return {other for other in self.groups[node] & self.running
                if self._sides.get(other) == self._sides.get(node)}

    def _reconnect(self) -> None:
        before, self._connected_ms = self._connected_ms, {}
        now_ms = self._now_ms()
        for node in self.running:
            for other in self.peers(node):
                self._connected_ms[node, other] = before.get((node, other),
                                                             now_ms)

    def _begin_event(self) -> None:
        if self._now_ms() >= self._event_ms + LIMIT_MS:
            self._long_down = set(self._stops)
            if not self._sides:
                self._may_seem_left -= self.running - set(self._witnesses)
        self._event_ms = self._now_ms()

    def join(self, node: int, contact: int) -> None:
        group = self.groups[node] | self.groups[contact]
        ever_members = self._ever_members[node] | self._ever_members[contact]
        self.groups.update(dict.fromkeys(group, group))
        self._ever_members.update(dict.fromkeys(group, ever_members))
        for member in node, contact:
            self._witnesses.pop(member, None)
        self._reconnect()

    def set_port(self, node: int, port: int) -> None:
        if port != self.ports[node]:
            self.ports[node], self._port_ms[node] = port, self._now_ms()
        self._ever_ports[node].add(port)

    def partition(self, sides: Sequence[Sequence[int]]) -> None:
        self._begin_event()
        self._sides = {}
        for number, side in enumerate(sides):
            self._sides.update(dict.fromkeys(side, number))
        self._reconnect()

    def stop(self, node: int, verb: str) -> None:
        self._begin_event()
        self._stops[node] = f"{verb} at {moment(self._now_ms())}"
        self.running.remove(node)
        for witnesses in self._witnesses.values():
            witnesses.discard(node)
        self._reconnect()

    def leave(self, node: int) -> None:
        self._ever_left.add(node)
        self._witnesses[node] = self.peers(node)
        self._trusting[node] = {
            other for other in self.peers(node)
            if self._connected_ms[node, other] + LIMIT_MS <= self._now_ms()}
        self.stop(node, "left")
        self._may_seem_left.add(node)

    def is_known_to_have_left(self, node: int) -> bool:
        return bool(self._witnesses.get(node))

    def start(self, node: int, is_stranger: bool = False) -> None:
        self._begin_event()
        self.running.add(node)
        del self._stops[node]
        self._long_down.discard(node)
        if is_stranger:
            self.groups[node].remove(node)
            self.groups[node], self._ever_members[node] = {node}, {node}
        else:
            self._witnesses.pop(node, None)
        self._reconnect()

    def unmet(self, pair: Pair, row: Row, was_shown: bool) -> Iterator[Demand]:
        """The requirements that a row violates once they are due."""
        if was_shown:
            for text in self._inventions(pair, row):
                yield Demand(0, text, _INVENTED, "nothing_invented")
        if pair in self._connected_ms:
            yield from self._unmet_if_connected(pair, row)
        elif was_shown:
            yield from self._unmet_if_gone(pair, row)

    def _inventions(self, pair: Pair, row: Row) -> Iterator[str]:
        node, other = pair
        if other not in self._ever_members[node] and row.state != "unknown":
            yield f"does not show node {other}, which is not in its group"
        if row.port not in self._ever_ports[other]:
            yield f"shows only ports that node {other}'s service has had"
        if row.state == "left" and other not in self._ever_left:
            yield f"does not show node {other}, which has never left, as left"

    def _unmet_if_connected(self, pair: Pair, row: Row) -> Iterator[Demand]:
        node, other = pair
        since_ms, port = self._connected_ms[pair], self.ports[other]
        if not row.is_live:
            text = "shows itself as alive" if node == other else (
                f"shows node {other} as alive or suspect; they have been "
                f"connected since {moment(since_ms)}")
            yield Demand(since_ms + LIMIT_MS, text, _LIVING)
        elif row.port != port:
            yield Demand(
                max(since_ms, self._port_ms[other]) + LIMIT_MS,
                f"shows node {other} with port {port}, which has been right "
                f"since {moment(self._port_ms[other])}", _PORT)

    def _unmet_if_gone(self, pair: Pair, row: Row) -> Iterator[Demand]:
        node, other = pair
        witnesses = self._witnesses.get(other, set())
        reason = self._stops.get(other,
                                 "has left" if witnesses else "is cut off")
        subject = f"node {other}, which {reason},"
        due_ms = self._event_ms + LIMIT_MS
        if row.is_live and other in self._long_down:
            yield Demand(0, f"does not show {subject} as live again", _REST)
        if (row.state == "failed" and node in witnesses
                and node in self._trusting[other]):
            yield Demand(0, f"never shows {subject} as failed", _LEAVE)
        if witnesses & self.peers(node):
            if row.state != "left":
                yield Demand(due_ms, f"shows {subject} as left", _LEAVE)
        elif row.state != "failed" and not (row.state == "left"
                                            and other in self._may_seem_left):
            yield Demand(due_ms, f"shows {subject} as failed", _REST)
