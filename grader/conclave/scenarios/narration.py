"""Puts observed messages and changes of state into words."""

from __future__ import annotations

from typing import Dict, Iterator, List, Mapping, Sequence, Tuple

from ..observed.raft_state import NO_VOTE, RaftState
from .messages import Message, entries_text, listed
from .network import last_index, term_at

_MAX_CHANGES = 3  # in one sentence


def nodes_text(nodes: Sequence[int]) -> str:
    return f"node{'s' * (len(nodes) > 1)} {listed(nodes)}" if nodes \
        else "no node"


def messages_text(messages: Sequence[Message]) -> str:
    if len(messages) != 1:
        return f"{len(messages) or 'no'} messages"
    sender, receiver = messages[0].link
    return f"node {sender}'s {messages[0].kind} to node {receiver}"


def received(messages: Sequence[Message]) -> str:
    kinds = {one.kind for one in messages}
    senders = sorted({one.frame.frm for one in messages})
    receivers = sorted({one.frame.to for one in messages})
    if len(kinds) != 1 or len(senders) > 1 and len(receivers) > 1:
        return f"{messages_text(messages)} arrived"
    return (f"{nodes_text(receivers)} received {kinds.pop()} from "
            f"{nodes_text(senders)}")


def _changes(old: RaftState, new: RaftState) -> Iterator[Tuple[int, str]]:
    """What a running node did, with a rank; the lowest matters most."""
    if old.term is None or new.term is None or new.role == "down":
        return
    if old.role != new.role == "follower":
        yield 1, "stepped down"
    is_new = (old.role, old.term) != (new.role, new.term)
    if is_new and new.role == "leader":
        yield 0, f"became the leader of term {new.term}"
    elif is_new and new.role == "candidate":
        yield 1, f"started an election for term {new.term}"
    elif new.vote != NO_VOTE and (old.term, old.vote) != (new.term, new.vote):
        yield 3, f"voted for node {new.vote} in term {new.term}"
    elif old.term != new.term:
        yield 6, f"adopted term {new.term}"
    if new.base > old.base:
        yield 2, f"switched to a snapshot up to entry {new.base}"
    # Two logs can begin to differ only where a run of one term starts or ends.
    known = max(state.log[0].first if state.log else state.base + 1
                for state in (old, new))
    first = min((index for run in (*old.log, *new.log)
                 for index in (run.first, run.last + 1) if index >= known
                 and term_at(old, index) != term_at(new, index)), default=0)
    if 0 < first <= last_index(old):
        yield 2, f"discarded {entries_text(first, last_index(old))}"
    if 0 < first <= last_index(new):
        yield 5, f"appended {entries_text(first, last_index(new))}"
    if (new.commit or 0) > (old.commit or 0):
        yield 4, f"committed up to entry {new.commit}"


def sentence(action: str, before: Mapping[int, RaftState],
             after: Mapping[int, RaftState]) -> str:
    """A move's action, followed by its most important effects."""
    changes: Dict[Tuple[int, str], List[int]] = {}
    for node in after:
        for change in _changes(before[node], after[node]):
            changes.setdefault(change, []).append(node)
    important = sorted(changes)[:_MAX_CHANGES]
    by_subject: Dict[str, List[str]] = {}
    for change, nodes in changes.items():
        if change in important:
            by_subject.setdefault(nodes_text(nodes), []).append(change[1])
    clauses = [action]
    for subject, verbs in by_subject.items():
        if action.startswith(subject + " "):
            clauses[0] = listed([action, *verbs])
        else:
            clauses.append(f"{subject} {listed(verbs)}")
    text = "; ".join(clauses)
    return f"{text[0].upper()}{text[1:]}."
