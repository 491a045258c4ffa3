"""Draws a command, and checks its outcome against a model of its key.

Every write gives a key a new version. The test reads the key between attempts,
so it sees each execution, even one that writes the same value again.
"""

from __future__ import annotations

import re
from typing import Any, NamedTuple

from conclave import describe_reply
from conclave_lab_5_kv.words import word_of

from ._clerks import LONG_MS, App
from ._history import DONE, FENCED, NOT_DONE, Operation

READS = ("GET", "EXISTS", "PTTL")
WRITES = ("SET", "PSETEX", "DEL", "INCRBY", "APPEND", "CAS", "PEXPIRE")
_VALUES = (b"", b"0", b"7", b"a\0b", b"v" * 512, b"%d" % (2**63 - 1))
_ANY_VERSION = -1
_REFUSAL = "a refusal"


class State(NamedTuple):
    value: bytes | None = None
    version: int = 0


class Effect(NamedTuple):
    answer: Any
    is_write: bool = False
    value: bytes | None = None  # that it writes; None deletes the key


def effect_of(words: tuple[Any, ...], state: State,
              new_version: int = 0) -> Effect:
    """Lab 5's specification, for a key that does not expire."""
    name, value, exists = words[0], state.value, state.value is not None
    if name in READS:
        return Effect({"GET": value, "EXISTS": int(exists),
                       "PTTL": -1 if exists else -2}[name])
    if name in ("DEL", "PEXPIRE"):
        return Effect(int(exists), exists, None if name == "DEL" else value)
    if name == "APPEND":
        joined = (value or b"") + words[2]
        return Effect(len(joined), True, joined)
    if name == "INCRBY":
        if value is not None and not re.fullmatch(rb"-?\d+", value):
            return Effect(_REFUSAL)
        total = int(value or 0) + words[2]
        if not -2**63 <= total < 2**63:
            return Effect(_REFUSAL)
        return Effect(total, True, b"%d" % total)
    if name == "CAS":
        if words[2] == state.version or (words[2] == _ANY_VERSION and exists):
            return Effect(new_version, True, words[3])
        return Effect(_REFUSAL)
    return Effect(b"OK", True, words[-1])


class Key:
    """The key of one call. Besides that call, only the test writes it."""

    def __init__(self, app: App):
        self._app, self._c = app, app.c
        self.name = b"key-" + app.new_item()[1:-1]
        self.words: tuple[Any, ...] = ()
        self._state = State()
        self._changes: list[tuple[State, State]] = []  # that the call made
        self._readable: list[State] = []
        self._changes_at_fence: int | None = None

    async def draw_command(self, name: str, changes_key: bool) -> None:
        """Without `changes_key`, the store refuses a CAS or an INCRBY, and DEL
        and PEXPIRE find no key."""
        rng = self._c.rng
        while True:
            value = rng.choice((None, None, *_VALUES))
            written = rng.choice((value or b"", *_VALUES))
            version = rng.choice((0, 1, _ANY_VERSION))  # 1: the present one
            args: dict[str, list[Any]] = {
                "SET": [written], "APPEND": [written], "PEXPIRE": [LONG_MS],
                "PSETEX": [LONG_MS, written], "CAS": [version, written],
                "INCRBY": [rng.choice((0, 1, -1, 2**40))]}
            self.words = (name, self.name, *args.get(name, []))
            effect = effect_of(self.words,
                               State(value, int(value is not None)))
            if (name in (*READS, "SET", "PSETEX", "APPEND")
                    or effect.is_write == changes_key):
                break
        if value is not None:
            await self._write(value)
            if name == "CAS" and version == 1:
                self.words = (name, self.name, self._state.version, written)
        self._readable = [self._state]

    async def look(self) -> None:
        state = State(*await self._app.direct("GETM", self.name) or ())
        if state != self._state:
            self._changes.append((self._state, state))
            self._state = state

    async def _write(self, value: bytes) -> None:
        """A CAS cannot hide an execution that the test has not seen yet."""
        version = await self._c.cmd(self._app.leader, "CAS", self.name,
                                    self._state.version, value, quiet=True)
        if word_of(version) == "VERSION":
            return
        self._c.check(isinstance(version, int), "the leader executes a CAS",
                      f"it replied {describe_reply(version)}")
        self._c.note(f"another client sets {self.name.decode()} to "
                     f"{describe_reply(value)}")
        self._state = State(value, version)
        if self._changes_at_fence is None:
            self._readable.append(self._state)

    async def overwrite(self) -> None:
        await self.look()
        await self._write(b"%d" % self._c.rng.randrange(100, 1000))

    async def start_over(self) -> None:
        """Prepares for another call with the same command."""
        await self.overwrite()
        self._changes, self._readable = [], [self._state]

    async def fence(self) -> None:
        """From now on, the call's token does not hold its lock."""
        await self.look()
        if self._changes_at_fence is None:
            self._changes_at_fence = len(self._changes)

    async def check(self, call: Operation) -> None:

        def require(holds: bool, expected: str, actual: str,
                    rule: str = "true_outcome") -> None:
            self._c.check(holds, expected, f"{call}, but {actual}",
                          node=call.node, subject=call.subject, violates=rule)

        await self.look()
        count = len(self._changes)
        require(count <= 1, "a command is executed at most once",
                f"the store executed it {count} times")
        require(self._changes_at_fence in (None, count),
                "a former holder of a lock changes nothing",
                "the store executed it after the token had lost its lock",
                "one_holder")
        effects = [effect_of(self.words, state) for state in self._readable]
        answers = [effect.answer for effect in effects if not effect.is_write]
        for before, after in self._changes:
            require(call.outcome not in (NOT_DONE, FENCED),
                    f"a command that returns {call.outcome} has no effect",
                    "the store executed it")
            effect = effect_of(self.words, before, after.version)
            require(effect.is_write and effect.value == after.value,
                    "the store executes the application's command, once",
                    f"the key went from {describe_reply(before.value)} to "
                    f"{describe_reply(after.value)}")
            answers = [effect.answer]
            if self.words[0] in ("PSETEX", "PEXPIRE") and after == self._state:
                require(await self._app.direct("PTTL", self.name) > 0,
                        "the command sets an expiry", "the key has none")
        if call.outcome == DONE:
            when = ("" if self._changes_at_fence is None
                    else " while the token held its lock")
            require(bool(answers), f"a command that returns {DONE} was "
                    f"executed{when}", f"it did not change the key{when}")
            shown = [answer if answer is _REFUSAL else describe_reply(answer)
                     for answer in dict.fromkeys(answers)]
            reply = _REFUSAL if word_of(call.reply) else call.reply
            require(reply in answers,
                    f"{DONE} comes with the command's own answer",
                    f"that answer can only be {' or '.join(shown)}{when}")
