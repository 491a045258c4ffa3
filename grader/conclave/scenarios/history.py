"""Checks that the replies to a scenario's clients are linearizable.

A key is not checked once a command without a model here has named it. A ledger
has no keys, and its reads promise only that the node still leads.
"""

from __future__ import annotations

import re
from typing import Sequence

from ..language.kv_history import NOT_DONE, History, Operation, kind_of
from ..observed.record import Violation
from .clients import Request
from .player import Player

RULE = "linearizability"
_WORDS = {"GET": 2, "SET": 3, "DEL": 2, "INCRBY": 3, "APPEND": 3}

# A command and its attempts. Only a request in a session has more than one.
_Call = tuple[tuple[str, ...], list[Request]]


def _calls(requests: Sequence[Request], reads: Sequence[str]) -> list[_Call]:
    calls: dict[object, _Call] = {}
    unchecked = set()
    for request in requests:
        words = tuple(request.words)
        if not words or kind_of(request.value) in NOT_DONE:
            continue
        identity: object = request.sent_at
        if words[0] == "REQ" and words[3:]:
            if words[3].upper() not in reads:
                identity = tuple(word.lstrip("+0") for word in words[1:3])
            words = words[3].upper(), *words[4:]
        if words[0].startswith("FLUSH"):
            return []
        if words[0] == "INCR":
            words = "INCRBY", *words[1:], "1"
        first, attempts = calls.setdefault(identity, (words, []))
        attempts.append(request)
        if first != words or not (_has_model(words) or words[0] in reads):
            unchecked.update([*first, *words])
    return [call for call in calls.values()
            if _has_model(call[0]) and call[0][1] not in unchecked]


def _has_model(words: Sequence[str]) -> bool:
    return len(words) == _WORDS.get(words[0]) and (
        words[0] != "INCRBY" or bool(re.fullmatch(r"-?[0-9]{1,15}", words[2])))


def _answered(requests: Sequence[Request]) -> list[Request]:
    return sorted((one for one in requests
                   if one.answered_at and not kind_of(one.value)),
                  key=lambda one: one.answered_at)


def _stale_reads(requests: Sequence[Request]) -> list[Violation]:
    """A ledger's reads at a leader that was deposed before they began."""
    answered = _answered(requests)
    return [Violation(
        0, read.node, RULE,
        "a read sees every write that was acknowledged before it began",
        f"node {write.node} acknowledged '{write.text}' in term "
        f"{write.first_term}; a later read at node {read.node}, in term "
        f"{read.last_term}, returned {read.reply}")
        for read in answered if read.verb == "read"
        for write in answered if write.verb == "write"
        and write.answered_at < read.sent_at
        and write.first_term > read.last_term > 0][:1]


def violations(player: Player) -> list[Violation]:
    """The first reply that no order of the commands explains, if any."""
    profile = player.scenario.profile
    if profile.has_ledger:
        return _stale_reads(player.clients.requests)
    if not profile.is_linearizable:
        return []
    calls = _calls(player.clients.requests, list(profile.demo.reads))

    history, wrong_replies = History(), []
    for client, (words, attempts) in enumerate(calls, 1):
        operation = Operation(client, words, attempts[0].sent_at)
        replies = _answered(attempts)
        if replies:
            operation.return_us = replies[0].answered_at
            operation.reply, operation.attempt = replies[0].value, client
        history.operations.append(operation)
        wrong_replies += [one for one in replies
                          if one.value != replies[0].value]
    contradiction = history.judge(player.c.kv.checker)
    if contradiction is not None:
        _, attempts = calls[contradiction.wrong.attempt - 1]
        wrong_replies.append(_answered(attempts)[0])
    if not wrong_replies:
        return []
    wrong = _answered(wrong_replies)[0]
    return [Violation(
        0, wrong.node, RULE,
        "each command takes effect once, between its request and its reply",
        f"{wrong.text} at node {wrong.node} returned {wrong.reply}, which no "
        "order of the commands explains")]
