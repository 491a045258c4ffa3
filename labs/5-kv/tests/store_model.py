"""What one store answers, whatever it is asked: a model of lab 5's."""

from __future__ import annotations

import re
from typing import Any, NamedTuple, Sequence

from conclave import TOLERANCE_MS

from . import pool

Words = tuple[Any, ...]

READS = ("GET", "GETM", "MGET", "EXISTS", "DBSIZE", "PTTL")
SESSIONS_MAX = 2
_MOST = 2 ** 63 - 1


class Pair(NamedTuple):
    """What a key holds."""
    value: bytes
    version: int
    goes_ms: float | None     # by the test's clock; None: it stays


class Model:
    """A store's keys and sessions. A command's answer is a value; a string:
    an error's first word, and perhaps its last; or a range, in which a number
    lies."""

    def __init__(self, version: int) -> None:
        self.keys: dict[str, Pair] = {}
        self.version = version       # the last that was given
        self.now_ms = 0.0            # when the command was sent,
        self.until_ms = 0.0          # and when it was answered
        self.written_ms = 0.0        # when the last write was sent
        self.stood_ms = 0.0          # restarts: no time passes for keys
        self.slowest_ms = 0.0        # from a command to its answer
        self.gone: list[str] = []    # what has expired since all was read
        # The last request that was done, and its answer. First stands who has
        # written nothing for the longest.
        self.sessions: dict[int, tuple[int, Any]] = {}

    def late_ms(self) -> float:
        """So much longer than it was given a key may live."""
        return self.stood_ms + self.slowest_ms

    def answered(self, now_ms: float) -> None:
        """What was sent together has its answers now."""
        self.until_ms = now_ms
        self.slowest_ms = max(self.slowest_ms, now_ms - self.now_ms)

    def restarted(self, now_ms: float) -> None:
        """The node leads again. It knows the time of its last entry, and not
        what has passed since (kv_clock.h)."""
        self.stood_ms += now_ms - self.written_ms
        self.now_ms = now_ms

    def expire(self) -> None:
        """What has had its time is gone."""
        for key, pair in list(self.keys.items()):
            if pair.goes_ms is not None and pair.goes_ms <= self.now_ms:
                del self.keys[key]
                self.gone.append(key)

    def is_new(self, session: int, number: int) -> bool:
        """Whether a session's request will be done now."""
        return session in self.sessions and number > self.sessions[session][0]

    def begin(self, session: int) -> None:
        """A session has this number. If there are too many, one is forgotten.
        """
        self.sessions[session] = 0, None
        if len(self.sessions) > SESSIONS_MAX:
            del self.sessions[next(iter(self.sessions))]

    def answer(self, words: Words) -> Any:
        """A command takes effect: its answer."""
        if words[0] == "SESSION":
            self.version += 1
            self.begin(self.version)
            return self.version
        if words[0] != "REQ":
            return getattr(self, "_" + words[0].lower())(*words[1:])
        session, number = words[1:3]
        if words[3] in READS:
            return self.answer(words[3:])
        if session not in self.sessions:
            return "NOSESSION"
        done, again = self.sessions[session]
        if number <= done:
            return again if number == done else "OLDSEQUENCE"
        reply = self.answer(words[3:])
        del self.sessions[session]
        self.sessions[session] = number, reply
        return reply

    def _write(self, key: str, value: bytes, goes_ms: float | None) -> int:
        self.version += 1
        self.written_ms = self.now_ms
        self.keys[key] = Pair(value, self.version, goes_ms)
        return self.version

    def _end(self, life_ms: int | None) -> float | None:
        return None if life_ms is None else self.now_ms + life_ms

    def _get(self, key: str) -> bytes | None:
        return self._mget(key)[0]

    def _getm(self, key: str) -> Any:
        pair = self.keys.get(key)
        return pair and [pair.value, pair.version]

    def _mget(self, *keys: str) -> list[bytes | None]:
        return [self.keys[one].value if one in self.keys else None
                for one in keys]

    def _exists(self, *keys: str) -> int:
        return sum(one in self.keys for one in keys)

    def _dbsize(self) -> int:
        return len(self.keys)

    def _pttl(self, key: str) -> Any:
        pair = self.keys.get(key)
        if pair is None or pair.goes_ms is None:
            return -2 if pair is None else -1
        return range(
            max(0, int(pair.goes_ms - self.until_ms) - TOLERANCE_MS),
            int(pair.goes_ms - self.now_ms + self.late_ms())
            + TOLERANCE_MS + 1)

    def _set(self, key: str, value: bytes, _: str = "",
             life_ms: int | None = None) -> bytes:
        self._write(key, value, self._end(life_ms))
        return b"OK"

    def _del(self, *keys: str) -> int:
        count = sum(self.keys.pop(one, None) is not None for one in keys)
        self.version += count
        return count

    def _incrby(self, key: str, amount: int) -> Any:
        pair = self.keys.get(key, Pair(b"0", 0, None))
        if not re.fullmatch(rb"0|-?[1-9][0-9]{0,18}", pair.value) \
                or int(pair.value) not in pool.INT64 \
                or int(pair.value) + amount not in pool.INT64:
            return "ERR"
        self._write(key, b"%d" % (int(pair.value) + amount), pair.goes_ms)
        return int(pair.value) + amount

    def _append(self, key: str, value: bytes) -> Any:
        pair = self.keys.get(key, Pair(b"", 0, None))
        if len(pair.value) + len(value) > pool.MAX_VALUE_BYTES:
            return "ERR"
        self._write(key, pair.value + value, pair.goes_ms)
        return len(pair.value + value)

    def _cas(self, key: str, version: int, value: bytes) -> Any:
        pair = self.keys.get(key)
        former = pair.version if pair else 0
        if former == version:
            return self._write(key, value, None)
        return f"VERSION {former}"

    def _pexpire(self, key: str, life_ms: int) -> int:
        pair = self.keys.get(key)
        if pair:
            self._write(key, pair.value, self._end(life_ms))
        return int(pair is not None)

    def _msetnx(self, *pairs: Any) -> int:
        if any(one in self.keys for one in pairs[::2]):
            return 0
        for key, value in zip(pairs[::2], pairs[1::2]):
            self._write(key, value, None)
        return 1


def is_so(wanted: Any, reply: Any, error: str) -> bool:
    """Whether a reply is what the model says; error: its text, if it is one.
    """
    if isinstance(wanted, str):
        first, *last = wanted.split()
        told = error.split() or [""]
        return told[0] == first and told[-1:] == (last or told[-1:])
    if error:
        return False
    return reply in wanted if isinstance(wanted, range) else reply == wanted


def in_words(wanted: Any) -> str:
    """The model's answer, for people."""
    if isinstance(wanted, range):
        return f"{wanted[0]} to {wanted[-1]}"
    if isinstance(wanted, str):
        return f"the error {wanted}"
    text = "nil" if wanted is None else repr(wanted)
    return text if len(text) <= 160 else text[:150] + "..."


def draw(rng: Any, model: Model, keys: Sequence[str], words: Sequence[str],
         is_awkward: bool = False) -> Words:
    """One of these commands, about some of the keys. An awkward command takes
    its arguments from the pool."""
    word = rng.choice(words)
    key, other = rng.sample(keys, 2)
    value = rng.choice((b"", b"x", b"9", b"-1", b"%d" % (3_000 - _MOST),
                        b"%d" % (_MOST - 3_000)))
    life_ms = rng.choice((1000, 1000, 6_000_000_000))
    version = (model.keys[key].version if key in model.keys else 0) + \
        rng.choice((0, 0, 0, 1))
    amounts: Sequence[int] = (1, -7, 10 ** 18, -10 ** 18, _MOST)
    suffixes: Sequence[bytes] = (b"", b"y")
    if is_awkward:
        value, life_ms = rng.choice(pool.STRINGS), rng.choice(pool.LIVES_MS)
        amounts, suffixes = pool.NUMBERS, pool.STRINGS
    return (word, *{
        "GET": (key,), "GETM": (key,), "PTTL": (key,), "DBSIZE": (),
        "MGET": (key, other), "EXISTS": (key, other, key), "DEL": (key, other),
        "SET": (key, value, *rng.choice(((), ("PX", life_ms)))),
        "INCRBY": (key, rng.choice(amounts)),
        "APPEND": (key, rng.choice(suffixes)),
        "CAS": (key, version, value), "PEXPIRE": (key, life_ms),
        "MSETNX": (key, value, other, b"z")}[word])
