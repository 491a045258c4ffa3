"""Shows the commands of the kit's test apps as what they do in a student's
code, because students never see these commands in an assignment.

    SAWTERM 3                      election_saw_term(3)
    RPC.CALL 2 echo hi TIMEOUT 50  await_call(peer 2, echo "hi", timeout 50 ms)

A store's commands, such as SET, are already in the student's terms.
"""

from __future__ import annotations

import re
from typing import Any, Callable, Sequence

from ..common.resp import RespError, Word
from ..observed.commands import short
from ..observed.frames import OUTCOMES, TYPES

_MAX_TEXT = 24  # characters of one argument
_MAX_CHUNKS = 6
_MAX_FRAMES = 3
_MAX_EVENTS = 5
# {n} is the n-th argument, and {n!q} quotes it. {n!o} is a list of outcomes,
# and {n!t} is a frame type.
# "{options}" stands for all further arguments.
_TEMPLATES = {
    "SAWTERM": "election_saw_term({0})",
    "PROPOSE": "await_propose({0!q}{limit})",
    "ANSWER": "await_propose({0!q}{limit})",
    "CONFIRM": "await_leadership({limit})",
    "FRAME.HEADER": "frame_put_header({0!t}, method {1}, call id {2}, "
                    "payload of {3} bytes)",
    "RPC.CALL": "await_call(peer {0}, {1} {2!q}{options})",
    "RPC.MANY": "{3} times await_call(peer {0}, {1} {2!q}{options})",
    "RPC.CANCEL": "the test cancels the token named {0!q}",
    "RPC.PENDING": "rpc_pending()",
    "RPC.UP": "rpc_is_up({0})",
    "RPC.PING": "await_rpc_ping(peer {0}, timeout {1} ms)",
    "RPC.SESSIONS": "{0} times rpc_session_open [first client number "
                    "repeated, last sequence]",
    "ONCE.COUNT": "once_count()",
    "SERVICE.BUSY": "service_busy()",
    "SERVICE.SERVED": "{0} handlers [started, finished, cancelled]",
    "SERVICE.COUNTER": "the sum of the executed adds",
    "SERVICE.LAST": "the last request's [sender, client, sequence]",
    "SERVICE.BUDGET": "the milliseconds until the last request's deadline_us",
    "SERVICE.OUTCOME": "the last handler's result",
    "SERVICE.REFUSE": "the fail handler now returns RPC_REFUSED",
    "SERVICE.DRAIN": "await_service_drain()",
    "SERVICE.PAD": "the echo handler now appends {0} bytes to its replies",
    "SERVICE.GATE CLOSED": "the test's handlers now wait before their work",
    "SERVICE.GATE OPEN": "the test's handlers continue",
    "SERVICE.FORWARD -1": "the echo handler no longer calls another node",
    "SERVICE.FORWARD": "the echo handler now calls node {0} for its reply",
    "GROUP.ADD": "await_group_add(member {0}{options})",
    "GROUP.REMOVE": "group_remove(member {0})",
    "GROUP.MEMBERS": "the group's members",
    "GROUP.ALL": "await_group_all({0} {1!q}{options})",
    "GROUP.QUORUM": "await_group_quorum(need {0}, {1} {2!q}{options})",
    "WARMUP.ALL": "await_all(jobs that return {0!o})",
    "WARMUP.RACE": "await_race(jobs that return {0!o})",
    "WARMUP.START": "future_start(a job that returns {0!o})",
    "WARMUP.AWAIT": "await_future(a job that has returned {0!o})",
    "WARMUP.FUTURE": "future_start and await_future(a job that returns {0!o})",
    "WARMUP.TICKS": "await_ticks(period {0} ms, count {1})",
    "WARMUP.RETRY": "await_retry(at most {0} attempts, base {1} ms, cap {2} "
                    "ms; the attempts return {3!o})",
    "STAMP.NEWER": "stamp_is_newer(({0}, {1}), ({2}, {3}))",
    "SHARD PHASES": "the phases of its shards",
    "SHARD FREEZE": "Freeze shard {0} for map {1}",
    "SHARD INSTALL": "Install shard {0} for map {1}",
    "SHARD DELETE": "Delete shard {0} for map {1}",
    "TXN PREPARE": "Prepare {1}.{2} in shard {0}, home {3}{commands}",
    "TXN END": "End {1}.{2} in shard {0}: {3}",
    "TXN FORGET": "Forget {1}.{2} in shard {0}",
}
_OPTIONS = {
    "TIMEOUT": "timeout {} ms", "WITHIN": "token's deadline in {} ms",
    "ATTEMPT": "{} ms per attempt", "SESSION": "session {}",
    "CLIENT": "client {}", "SEQUENCE": "sequence {}", "NAME": "token {}",
    "WINDOW": "{} at a time", "AGREE": "only the reply {} agrees",
    "VOTER": "only member {} agrees", "PREFIX": 'reply already holds "{}"',
    "FILL": "*result uninitialized"}
_TOKENS = {"CANCELLED": "token already cancelled",
           "EXPIRED": "token's deadline has passed",
           "DUE": "token's deadline is now",
           "SOON": "token's deadline in 0.5 ms"}
# Their reply only says that the app has executed the command.
_NO_RESULT = ("SAWTERM", "GROUP.REMOVE", "RPC.CANCEL", "SERVICE.PAD",
              "SERVICE.GATE", "SERVICE.FORWARD", "SERVICE.REFUSE")
_FUTURES = ("WARMUP.START", "WARMUP.AWAIT", "WARMUP.FUTURE")
_PROPOSALS = ("PROPOSE", "ANSWER", "CONFIRM")
# LOST stands for two results (handout/node/boot_refusal.c).
_REFUSALS = {"MOVED": "PROPOSED_NOT_LEADER", "BUSY": "PROPOSED_BUSY",
             "CLUSTERDOWN": "PROPOSED_NOT_LEADER",
             "TOOLARGE": "PROPOSED_TOO_LARGE"}
# The names of each enum's values, in the order of their numbers.
_KV_KINDS = ("KV_DONE", "KV_NOTHING", "KV_NUMBER", "KV_VALUE", "KV_VALUES",
             "KV_WRONG_VERSION", "KV_NOT_A_NUMBER", "KV_TOO_LONG",
             "KV_NO_SESSION", "KV_OLD_SEQUENCE", "KV_LEFT_OUT", "KV_TOO_MUCH",
             "KV_ELSEWHERE", "KV_SHARD_FULL", "KV_LOCKED")
_PHASES = "SHARD_ABSENT", "SHARD_SERVING", "SHARD_FROZEN"
_VOTES = ((r"LOCKED (\d+) (\d+) (\d+) (\d+)",
           r"VOTE_LOCKED (by \1.\2 in shard \3, home \4)"),
          (r"OLD (\d+) (\d+)", r"VOTE_OLD (\1.\2 has ended)"),
          *((rf"REFUSED {number} (\d+)", rf"VOTE_REFUSED ({name}, version \1)")
            for number, name in enumerate(_KV_KINDS)),
          (r"REFUSED (\d+) (\d+)",
           r"VOTE_REFUSED (the invalid kind \1, version \2)"))
_FIELD = re.compile(r"\{(\w+)(?:!(\w))?\}")


def _text(word: Word) -> str:
    return word.decode(errors="replace") if isinstance(word, bytes) \
        else str(word)


def _short(word: Word, quote: str = "") -> str:
    text = _text(word)
    size = len(word if isinstance(word, bytes) else text.encode())
    if not text.isprintable() or "\ufffd" in text:
        return f"<{size} bytes>"
    if len(text) > _MAX_TEXT:
        return f"{quote}{text[:_MAX_TEXT // 2]}...{quote} <{size} bytes>"
    return f"{quote}{text}{quote}"


def _outcomes(word: Word) -> str:
    names = {str(number): name for number, name in OUTCOMES.items()}
    listed = [names.get(one) or _short(one) for one in _text(word).split(",")]
    return (", ".join(listed[:4])
            + (f", ... ({len(listed)} in all)" if len(listed) > 4 else ""))


def _frame_type(number: object) -> str:
    names = {str(value): f"FRAME_{name}" for value, name in TYPES.items()}
    return names.get(str(number), f"type {number}")


def _phases(phases: Sequence[Any]) -> str:
    """For example, "SHARD_SERVING: 0 1 2; SHARD_FROZEN: 3"."""
    shards: dict[str, list[str]] = {}
    for shard, phase in enumerate(phases):
        name = _PHASES[phase] if phase in range(len(_PHASES)) \
            else f"the invalid phase {phase}"
        shards.setdefault(name, []).append(str(shard))
    return "; ".join(f"{name}: {' '.join(numbers)}"
                     for name, numbers in shards.items())


def frames_text(results: Sequence[Any]) -> str:
    """The results of frame_next: frames, and the name of an error."""
    texts = []
    for result in results[:_MAX_FRAMES]:
        if isinstance(result, list) and len(result) == 4:
            kind, method, call_id, payload = result
            shown = _short(payload, '"')
            texts.append(f"a frame ({_frame_type(kind)}, method {method}, "
                         f"call id {call_id}, payload {shown})")
        else:
            texts.append(_short(result))
    if len(results) > _MAX_FRAMES:
        texts.append(f"... ({len(results)} in all)")
    return ", ".join(texts) or "no frame"


def _warm_up(command: str, reply: Sequence[Any]) -> str:
    """The function's result. A check describes the events of a future."""
    result, *events = map(_text, reply)
    if command in _FUTURES or not events:
        return result
    more = f", ... ({len(events)} in all)" if events[_MAX_EVENTS:] else ""
    return f"{result}, after {', '.join(events[:_MAX_EVENTS])}{more}"


def _options(rest: Sequence[Word]) -> str:
    pairs = zip(map(_text, rest[::2]), map(_short, rest[1::2]))
    return "".join(
        ", " + (_TOKENS.get(value, value) if name == "BEGIN" else
                _OPTIONS.get(name, _short(name).strip("{}") + " {}")
                .replace("{}", value)) for name, value in pairs)


def _commands(rest: Sequence[Word]) -> str:
    """Keys keep their odd bytes, because the reader has to compare them."""
    texts = [short(one if isinstance(one, bytes) else str(one).encode())
             for one in rest]
    if texts[:1] == ["LANE"] and len(texts) > 1:
        return f", lane {texts[1]}: {' '.join(texts[2:])}"
    return f": {' '.join(texts)}"


_RESTS: dict[str, Callable[[Sequence[Word]], str]] = {
    "options": _options, "commands": _commands,
    "limit": lambda rest: "".join(f", token's deadline in {_short(one)} ms"
                                  for one in rest[:1])}


def _filled(template: str, arguments: Sequence[Word]) -> str:
    """Returns "" if the command lacks an argument."""
    count = 1 + max((int(name) for name, _ in _FIELD.findall(template)
                     if name.isdigit()), default=-1)

    def field(found: re.Match[str]) -> str:
        if found[1] in _RESTS:
            return _RESTS[found[1]](arguments[count:])
        word = arguments[int(found[1])]
        if found[2] == "t":
            return _frame_type(_short(word))
        return _outcomes(word) if found[2] == "o" else \
            _short(word, '"' if found[2] == "q" else "")

    return _FIELD.sub(field, template).replace("(, ", "(") \
        if len(arguments) >= count else ""


def _chunks(chunks: Sequence[Word]) -> str:
    sizes = [str(len(one)) for one in chunks if isinstance(one, bytes)]
    return (f"frame_next({'chunks of ' if len(sizes) > 1 else ''}"
            + ", ".join(sizes[:_MAX_CHUNKS])
            + (", ..." if len(sizes) > _MAX_CHUNKS else "") + " bytes)")


def _head(words: Sequence[Word]) -> list[str]:
    return [_text(one[:32] if isinstance(one, bytes) else one).upper()
            for one in words[:2]]


def call_text(words: Sequence[Word]) -> str:
    """Returns what a command does, or "" if it needs no translation."""
    head = _head(words)
    if head[:1] == ["FRAME.READ"]:
        return _chunks(words[1:])
    for length in 2, 1:
        template = _TEMPLATES.get(" ".join(head[:length]))
        if template is None:
            continue
        if head[0] == "RPC.CALL" and not {"ATTEMPT", "SESSION"}.isdisjoint(
                map(_text, words[4::2])):
            template = template.replace("await_call", "await_call_retry")
        return _filled(template, words[min(length, len(head)):])
    return ""


def result_text(words: Sequence[Word], reply: Any) -> str | None:
    """Returns the reply to a translated command in the student's terms: "" if
    the reply says nothing, and None if it needs no translation."""
    head = _head(words)
    if isinstance(reply, RespError):
        for pattern, text in _VOTES if head == ["TXN", "PREPARE"] else ():
            if re.fullmatch(pattern, reply.text):
                return re.sub(pattern, text, reply.text)
        name, _, rest = reply.text.partition(" ")
        if head[0] in _PROPOSALS:  # The text is the app's, for its clients.
            return _REFUSALS.get(name, f"error {_short(name)}")
        if name in OUTCOMES.values():
            return (name + (" " if rest else "")
                    + _short(rest, '"' if rest else ""))
    elif head[0] in _NO_RESULT:
        return ""
    elif head == ["SHARD", "PHASES"] and isinstance(reply, list):
        return _phases(reply)
    elif head[0] == "FRAME.READ" and isinstance(reply, list):
        return frames_text(reply)
    elif head[0].startswith("WARMUP.") and isinstance(reply, list) and reply:
        return _warm_up(head[0], reply)
    elif reply == b"OK":
        return "OK"
    elif head[0] == "RPC.CALL" and reply == b"":
        return "OK, with an empty reply"
    elif head[0] in _PROPOSALS and isinstance(reply, list) and len(reply) > 1:
        return f"PROPOSED_OK, index {reply[0]}, term {reply[1]}"
    return None
