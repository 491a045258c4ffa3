"""Each node's Raft state at one moment: what the record shows, and what the
node reports about itself."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Iterable, NamedTuple, Sequence

from .frames import Frame, Method
from .record import APPLY, RESTORE, START, Act

NO_VOTE = -1
_RAFT = (Method.REQUEST_VOTE, Method.APPEND_ENTRIES, Method.INSTALL_SNAPSHOT)


class Run(NamedTuple):
    """Consecutive log entries of one term."""

    first: int
    last: int
    term: int


def runs_of(entries: Iterable[tuple[int, int]]) -> list[Run]:
    """From (index, term) in the order of the indexes."""
    runs: list[Run] = []
    for index, term in entries:
        if runs and (runs[-1].last + 1, runs[-1].term) == (index, term):
            runs[-1] = runs[-1]._replace(last=index)
        else:
            runs.append(Run(index, index, term))
    return runs


@dataclass
class RaftState:
    """None stands for a value that is not known."""

    role: str | None = None
    term: int | None = None
    vote: int | None = None
    commit: int | None = None
    applied: int | None = None
    base: int = 0  # the last index of the snapshot; only self-reported
    log: list[Run] = field(default_factory=list)  # its end; only self-reported
    last_frame: Frame | None = None  # the latest one that shows its log
    acknowledged: int = 0  # the highest match_index in last_frame's term
    # Index -> term of the entries that it has shown as leader of this term.
    sent: dict[int, int] = field(default_factory=dict)


def self_reported(line: str) -> RaftState | None:
    """Parses the line of conclave_raft_state (handout/node/raft_status.c)."""
    try:
        role, *words = line.split()
        term, vote, commit, applied, base, *rest = map(int, words)
    except ValueError:  # the node's memory may be damaged
        return None
    runs = [Run(*run) for run in zip(rest[::3], rest[1::3], rest[2::3])]
    return RaftState(role, term, vote, commit, applied, base, runs[::-1])


def recorded(node: int, frames: Sequence[Frame], acts: Sequence[Act],
             started_us: int, is_scripted: bool) -> RaftState:
    """What a node's own frames and applied entries show.

    Term and vote must survive a restart; all else counts from `started_us`.
    A node's term is the highest that it has shown, a scripted peer's the last.
    """
    state = RaftState(applied=_applied(acts))
    for frame in frames:
        msg = frame.frm == node and frame.method in _RAFT and frame.msg
        if not msg or "term" not in msg or msg.get("outcome"):
            continue
        if msg["term"] < (state.term or 0) and not is_scripted:
            continue
        if msg["term"] != state.term:
            state.term, state.vote, state.role = msg["term"], None, "follower"
            state.commit, state.sent = None, {}
        if frame.method == Method.REQUEST_VOTE:
            if frame.type == "REQUEST" or msg["granted"]:
                state.vote = node if frame.type == "REQUEST" else frame.to
        if frame.time_us < started_us:
            state.role = None
        else:
            _learn_volatile(state, frame)
    return state


def _learn_volatile(state: RaftState, frame: Frame) -> None:
    msg = frame.msg or {}
    if frame.type == "REQUEST":
        asks = frame.method == Method.REQUEST_VOTE
        state.role = "candidate" if asks else "leader"
        state.commit = msg.get("leader_commit", state.commit)
        if msg.get("prev_log_index"):
            state.sent[msg["prev_log_index"]] = msg["prev_log_term"]
        for offset, (term, _) in enumerate(msg.get("entries", ()), 1):
            state.sent[msg["prev_log_index"] + offset] = term
    elif msg.get("success") or state.role is None:
        state.role = "follower"
    if frame.type == "REQUEST" or frame.method == Method.APPEND_ENTRIES:
        last = state.last_frame and state.last_frame.msg
        if not last or last["term"] != msg["term"]:
            state.acknowledged = 0
        if msg.get("success"):
            state.acknowledged = max(state.acknowledged, msg["match_index"])
        state.last_frame = frame


def _applied(acts: Sequence[Act]) -> int | None:
    """The index of the state machine in the latest incarnation."""
    return next((act.index for act in reversed(acts)
                 if act.kind in (START, APPLY, RESTORE)), None)
