"""What coordinators ask of groups: README.md, The messages' bytes."""

from __future__ import annotations

from typing import NamedTuple, Optional, Tuple

from conclave import Frame, Message, Reader
from conclave_lab_5_kv.messages import answers_text, commands_text
from conclave_lab_10_sharding import messages

PREPARE, END, FORGET = 1, 2, 3
NAMES = {PREPARE: "Prepare", END: "End", FORGET: "Forget"}
_FORMAT = 4
_PREPARE_IN_LANE = 4    # an act
_OVERDRAFT = 8          # a bit of a Prepare's act
_YES, _REFUSED, _LOCKED, _OLD, _QUEUED = range(5)
_VOTES = {_YES: "yes", _REFUSED: "refused", _LOCKED: "locked", _OLD: "old"}


class Step(NamedTuple):
    """A step of a transaction, as it is sent to a group."""

    act: int
    shard: int
    stamp: Tuple[int, int]  # the transaction's: counter, writer
    rest: bytes             # without the lane


def step_of(entry: bytes) -> Optional[Step]:
    """None: the entry is something else."""
    reader = Reader(entry)
    if reader.number("u8") != _FORMAT:
        return None
    reader.number("u64")  # its time
    act, shard = reader.number("u8") & ~_OVERDRAFT, reader.number("u8")
    stamp = reader.number("u64"), reader.number("u64")
    rest = reader.value("rest")
    if act == _PREPARE_IN_LANE:
        return Step(PREPARE, shard, stamp, rest[:1] + rest[3:])
    return Step(act, shard, stamp, rest)


def step_text(step: Step, name: str) -> str:
    """"Prepare 7.2 in shard 3, home 1: SET x", if its name is "7.2"."""
    act, shard, _, rest = step
    text = f"{NAMES.get(act, f'step {act}')} {name} in shard {shard}"
    if act == PREPARE and rest:
        text += f", home {rest[0]}: {commands_text(rest[1:])}"
    if act == END and rest:
        text += ": commit" if rest[0] else ": abort"
    return text


def entry_text(entry: bytes) -> str:
    """A step of a transaction, or what others propose."""
    step = step_of(entry)
    if step is None:
        return messages.step_in_words(entry)
    return step_text(step, f"{step.stamp[0]}.{step.stamp[1]}")


def _answer_text(entry: bytes, answer: bytes) -> str:
    step, reader = step_of(entry), Reader(answer)
    if step is None:
        return messages.answer_text(entry, answer)
    if not reader.number("u8"):
        return "the shard is not served here"
    if step.act != PREPARE:
        return "forgotten" if step.act == FORGET else \
            "committed" if reader.number("u8") else "aborted"
    vote = reader.number("u8")
    if vote in (_YES, _REFUSED):
        return (f"votes {_VOTES[vote]} "
                f"({answers_text(reader.value('rest'))})")
    if vote not in (_LOCKED, _OLD):
        return "queued" if vote == _QUEUED else f"unknown vote {vote}"
    other = f"{reader.number('u64')}.{reader.number('u64')}"
    return f"votes locked (by {other})" if vote == _LOCKED \
        else f"votes old ({other} has ended)"


def _label(frame: Frame) -> str:
    """A decision or a vote, which the first word of its text does not show."""
    request, reply = frame.request or frame, frame.msg or {}
    step = step_of((request.msg or {}).get("entry", b""))
    if step is None or reply.get("proposed"):
        return ""
    if frame is request and step.act == END and step.rest:
        return f"End: {'commit' if step.rest[0] else 'abort'}"
    if frame is request or step.act != PREPARE:
        return ""
    is_served, vote = reply["answer"][:2]
    return f"votes {_VOTES[vote]}" if is_served and vote in _VOTES else ""


PROPOSE = Message(messages.PROPOSE, messages.PROPOSE.name,
                  messages.PROPOSE.request, messages.PROPOSE.reply,
                  in_words={"entry": entry_text},
                  reply_text=messages.reply_text_with(_answer_text), label=_label)

INQUIRE = Message(97, "Inquire",
                  request=[("counter", "u64"), ("writer", "u64"), ("forward", "u8")],
                  reply=[("claimed", "u8")])

MESSAGES = (PROPOSE, INQUIRE)
