"""The simulator's manual mode (grader/sim/commands/drive_manual.h): the nodes'
clocks and states, and the messages that wait for a move."""

from __future__ import annotations

from dataclasses import replace
from typing import Callable

from ..observed.frames import Frame
from ..observed.named_messages import name_of
from ..observed.raft_state import RaftState, self_reported
from ..picture.messages import NEGATIVE, Message
from ..picture.progress import Progress
from ..worlds.sim_world import SimWorld
from .labs import OTHER, Profile
from .scenario import DELIVERED, LOST, Pattern

ALL_CLOCKS, NO_CLOCK = -1, 0


class Network:
    def __init__(self, world: SimWorld, profile: Profile):
        self.world = world
        self.sent: dict[int, Message] = {}  # by frame number
        self.held: list[Message] = []       # oldest first
        self.past: list[tuple[Message, str]] = []  # DELIVERED or LOST
        self.progress = Progress()
        # Replies that acknowledged an entry which had been replaced already.
        self.false_replies: list[Frame] = []
        self.clocks_us: dict[int, int] = {}  # of the running nodes
        self.held_syncs: dict[int, int] = {}
        # A node that is down keeps its last state, with the role "down".
        self.states = {node: RaftState("down") for node in world.ids}
        self.history: list[tuple[int, RaftState]] = []  # each reported state
        self._reports: dict[int, str] = {}
        self._profile = profile
        self._requests: dict[tuple[int, int], Message] = {}  # by call
        self._replies: dict[tuple[int, int], Message] = {}
        self._pending: dict[int, int] = {}  # deliveries so far, by frame
        self._frames_seen = 0

    def command(self, verb: str, *numbers: int) -> None:
        ran_until_us = self.world.now_us + numbers[0] if verb == "run" else 0
        # There is no answer once a node has crashed the simulator.
        answer = " ".join(self.world.order("manual", verb, *numbers))
        if not answer:
            return
        head, *nodes = answer.split(" | ")
        self.world.sim.now_us, *held = map(int, head.split())
        before = dict(self.states)
        self._read_nodes(nodes)
        frames = self.world.record.frames
        for frame in frames[self._frames_seen:]:
            if frame.type in ("REQUEST", "REPLY"):
                self._add(frame, max(0, ran_until_us - frame.time_us))
                self._check_reply(self.sent[frame.n], before[frame.frm])
        self._frames_seen = len(frames)
        self.held = [self.sent[number] for number in sorted(held)]
        self._read_fates(held, ran_until_us)

    def _check_reply(self, reply: Message, sender: RaftState) -> None:
        """`sender` is the state before the command that caused the reply."""
        request, fields = self._requests.get(reply.call), reply.frame.msg or {}
        index = fields.get("match_index", 0)
        if reply.kind == "AppendReply" and fields.get("success") and request \
                and index in request.indexes and index > sender.base \
                and (sender.term or 0) > request.term:
            term, _ = (request.frame.msg or {})["entries"][
                request.indexes.index(index)]
            if term != term_at(sender, index):
                self.false_replies.append(reply.frame)

    def _read_fates(self, held: list[int], ran_until_us: int) -> None:
        for number, count in list(self._pending.items()):
            message = self.sent[number]
            arrivals_us = message.frame.delivered_us
            self._pending[number] = len(arrivals_us)
            if len(arrivals_us) > count:
                self.past.append((message, DELIVERED))
                age_us = max(0, ran_until_us - arrivals_us[count])
                request = self._requests.get(message.call)
                if request and not (message.is_request
                                    or self.is_late(message, age_us)):
                    self.progress.answered(request, message)
            if number not in held and (arrivals_us or message.frame.lost):
                del self._pending[number]
                if not arrivals_us:
                    self.past.append((message, LOST))

    def timers_ms(self, limit_ms: int) -> dict[int, int]:
        """How long each node's clock would run until it asks for votes."""
        words = self.world.order("manual", "timers", 1000 * limit_ms)
        return {int(node): round(int(left_us) / 1000)
                for node, left_us in zip(words[::2], words[1::2])}

    def _read_nodes(self, lines: list[str]) -> None:
        self.clocks_us, self.held_syncs, reports = {}, {}, {}
        for line in lines:
            word, clock_us, syncs, report = (line + " ").split(" ", 3)
            node = int(word)
            self.clocks_us[node] = int(clock_us)
            self.held_syncs[node] = int(syncs)
            reports[node] = report
            if report != self._reports.get(node):
                self.states[node] = self_reported(report) or RaftState(
                    "starting" if self._profile.has_raft else "up")
                self.history.append((node, self.states[node]))
        for node in self._reports.keys() - reports.keys():
            self.states[node] = replace(self.states[node], role="down")
        self._reports = reports

    def _add(self, frame: Frame, age_us: int) -> None:
        fields = frame.msg or {}
        is_reply = frame.type == "REPLY"
        request = self._requests.get((frame.stream, frame.call_id))
        sender = self.states[frame.frm]
        name = name_of(frame.method)
        kinds = self._profile.kinds.get(
            frame.method, (name, f"{name}Reply") if name else (OTHER, OTHER))
        message = Message(
            frame, kinds[is_reply], fields.get("term", 0),
            self.clocks_us.get(frame.frm, 0) - age_us
            + 1000 * fields.get("budget_ms", 0),
            (sender.role, sender.term) == ("leader", fields.get("term")))
        if not is_reply:
            self._requests[message.call] = message
            self.progress.sent(message)
        elif request:
            message = message._replace(deadline_us=request.deadline_us,
                                       is_leaders=request.is_leaders)
            self._replies[message.call] = message
        self.sent[frame.n] = message
        self._pending[frame.n] = 0

    def is_late(self, message: Message, ago_us: int = 0) -> bool:
        """Whether the call's deadline has passed for its caller."""
        caller = message.link[not message.is_request]
        return self.clocks_us.get(caller, 0) - ago_us >= message.deadline_us

    def matching(self, pattern: Pattern) -> list[Message]:
        return [one for one in self.held if pattern.matches(one)
                and (not pattern.is_late or self.is_late(one))]

    def find(self, link: tuple[int, int],
             pattern: Pattern) -> Message | None:
        found = [one for one in self.matching(pattern)
                 if one.link == link and self.is_late(one) == pattern.is_late]
        return found[pattern.skip] if pattern.skip < len(found) else None

    def reply_to(self, request: Message) -> Message | None:
        return next((one for one in reversed(self.held)
                     if not one.is_request and one.call == request.call), None)

    def verdict_on(self, message: Message) -> str:
        """The label of a reply, or of the latest reply to a request, if that
        label is in NEGATIVE."""
        reply = self._replies.get(message.call) if message.is_request \
            else message
        return reply.label if reply and reply.label in NEGATIVE else ""

    def tick_until(self, node: int, limit_ms: int,
                   is_done: Callable[[], object] = bool) -> bool:
        """Runs one clock, or all, until a condition holds or the limit is
        reached. Returns whether the condition holds."""
        watched = min(self.clocks_us, default=0) if node == ALL_CLOCKS \
            else node
        until_us = self.clocks_us.get(watched, 0) + 1000 * limit_ms
        while not is_done():
            left_us = until_us - self.clocks_us.get(watched, until_us)
            if left_us <= 0 or self.world.sim.has_ended:
                return False
            # A lease is safe only if the clocks run at similar rates.
            self.command("tick", left_us,
                         ALL_CLOCKS if self._profile.has_leases else node)
        return True


def last_index(state: RaftState) -> int:
    return state.log[-1].last if state.log else state.base


def term_at(state: RaftState, index: int) -> int | None:
    return next((run.term for run in state.log
                 if run.first <= index <= run.last), None)
