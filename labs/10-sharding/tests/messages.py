"""What controllers ask of other groups: README.md, The messages' bytes."""

from __future__ import annotations

import itertools
from typing import Any, Callable, Dict, Mapping, NamedTuple, Optional, Sequence

from conclave import Message, Reader
from conclave_lab_5_kv.messages import answers_text, entry_commands, entry_text

STEP = 3    # the format of a step of a move
FREEZE, INSTALL, DELETE = 1, 2, 3
NAMES = {FREEZE: "Freeze", INSTALL: "Install", DELETE: "Delete"}
_MAP_KEY_BYTES = 1025   # longer than any key of a client
_NOT_APPLIED = {1: "not the leader", 2: "leadership lost, outcome unknown",
                3: "busy", 4: "cancelled, outcome unknown", 5: "too large"}
_SAID = {0: "done", 1: "SHARD_OLD", 2: "SHARD_GONE"}


class Move(NamedTuple):
    """A step of a move."""

    act: int
    shard: int
    number: int  # of the map

    def __str__(self) -> str:
        return (f"{NAMES.get(self.act, f'step {self.act}')} shard {self.shard} "
                f"for map {self.number}")


def move_of(entry: bytes) -> Optional[Move]:
    """None: the entry is something else."""
    if len(entry) < 19 or entry[0] != STEP:
        return None
    return Move(entry[9], entry[10], int.from_bytes(entry[11:19], "little"))


def ranges(shards: Sequence[int]) -> str:
    """Writes [0, 1, 2, 5] as "0-2, 5"."""
    runs = [[shard for _, shard in run] for _, run in itertools.groupby(
        enumerate(shards), lambda pair: pair[1] - pair[0])]
    return ", ".join(f"{run[0]}-{run[-1]}" if run[1:] else str(run[0])
                     for run in runs) or "none"


def map_text(value: bytes) -> str:
    """"map 3 (shard 8 from group 1 to 2)", or "map 3 (finished)"."""
    number = Reader(value).number("u64")
    routes = list(zip(value[8::2], value[9::2]))
    moves = [f"shard {ranges([at for at, one in enumerate(routes) if one == route])}"
             f" from group {route[0]} to {route[1]}"
             for route in sorted(set(routes)) if route[0] != route[1]]
    return f"map {number} ({'; '.join(moves) or 'finished'})"


def map_command(entry: bytes) -> Any:
    """The entry's command, if it reads or writes the map."""
    return next((one for one in entry_commands(entry)
                 if one.keys and len(one.keys[0]) == _MAP_KEY_BYTES), None)


def step_in_words(entry: bytes) -> str:
    """An entry: "Freeze shard 8 for map 4", or what clients want."""
    command = map_command(entry)
    if command:
        return f"write {map_text(command.fields['value'])}" \
            if "value" in command.fields else "read the map"
    return str(move_of(entry) or entry_text(entry))


def answer_text(entry: bytes, answer: bytes) -> str:
    """What a group's state machine answered to an entry."""
    move, command = move_of(entry), map_command(entry)
    if move:
        said = Reader(answer).number("u8")
        return _SAID.get(said, f"answer {said}") + \
            f", {len(answer) - 1} bytes of contents" * (len(answer) > 1)
    if command and len(answer) > 25 and "value" not in command.fields:
        return map_text(Reader(answer[17:]).value("span"))
    return answers_text(answer)


def reply_text_with(describe: Callable[[bytes, bytes], str]
                    ) -> Callable[..., Dict[str, str]]:
    """Describes Propose's replies, given a function like answer_text."""
    def reply_text(request: Mapping[str, Any], reply: Mapping[str, Any]
                   ) -> Dict[str, str]:
        if not reply["proposed"]:
            return {"proposed": "", "leader": "",
                    "answer": describe(request["entry"], reply["answer"])}
        is_known = reply["leader"] < 1 << 31
        return {"proposed": _NOT_APPLIED.get(reply["proposed"], "refused"),
                "leader": f"try node {reply['leader']}" * is_known, "answer": ""}
    return reply_text


PROPOSE = Message(96, "Propose", request=[("entry", "rest")],
                  reply=[("proposed", "u8"), ("leader", "u32"),
                         ("answer", "rest")], in_words={"entry": step_in_words},
                  reply_text=reply_text_with(answer_text))


MESSAGES = (PROPOSE,)
