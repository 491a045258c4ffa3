"""What the keys of a shard must be, whatever the shard goes through."""

from __future__ import annotations

from typing import Any, Iterable, Sequence

from conclave import TOLERANCE_MS, Cluster, RespError, describe, harm
from conclave_lab_5_kv.store_model import READS, SESSIONS_MAX, Model

from .words import HOUR_MS, SERVED, ask, ask_together, _harm_of, key_in

Command = tuple[Any, ...]
_OF_MANY = ("DEL", "MGET", "EXISTS")
_LIVES_MS = (HOUR_MS, 2 * HOUR_MS, 3000 * HOUR_MS)   # the last needs 64 bits
_LEEWAY_MS = TOLERANCE_MS + 450        # a command takes less
BESIDE = ("this group serves the command's keys, regardless of the other "
          "commands sent at the same time")
EACH = ("Check each command separately, including all of its keys, and give "
        "each command its own reply.")


def keys_of(command: Command) -> tuple[Any, ...]:
    """Some may name several."""
    return command[1:] if command[0] in _OF_MANY else command[1:2]


def is_same(wanted: Any, reply: Any) -> bool:
    """Whether a reply matches. A string matches the start of an error."""
    if isinstance(wanted, str):
        return f"{reply} ".startswith(f"{wanted} ")
    return reply == wanted and not isinstance(reply, RespError)


def check_same(c: Cluster, rule: str, what: str, wanted: Any, reply: Any,
               why: str, hint: str | None = None,
               command: str = "", is_harmless: bool = False) -> None:
    """A reply; or, where a word is wanted, how an error begins. `command` is
    for _harm_of."""
    c.check(is_same(wanted, reply),
            expected=f"{what} returns {wanted!r}: {why}",
            observed=f"it returned {reply!r}", rule=rule, hint=hint,
            violates="" if is_harmless else _harm_of(command, wanted, reply))


class Keys:
    """Three keys of a shard: a model of them, and commands that are drawn."""

    words: Sequence[str] = ("SET", "SET", "APPEND", "INCRBY", "DEL", "GET")

    def __init__(self, c: Cluster, shard: int, rule: str) -> None:
        self.c, self.rng, self.rule = c, c.rng, rule
        # Each begins as the one before.
        self.names = [f"{{{key_in(shard)}}}{end}" for end in ("", "1", "10")]
        self.store = Model(0)
        # As they were looked at last: the model's version, and the shard's.
        self.versions: dict[str, tuple[int, int]] = {}

    def command(self, names: Sequence[str] = ()) -> Command:
        """Any command, on some of these keys, or of all."""
        names = names or self.names
        word = self.rng.choice(self.words)
        key = self.rng.choice(names)
        if word in _OF_MANY:
            count = self.rng.randint(1, min(2, len(names)))
            return (word, *self.rng.sample(names, count))
        if word == "GET":
            return word, key
        if word == "PEXPIRE":
            return word, key, self.rng.choice(_LIVES_MS)
        if word == "INCRBY":
            return word, key, self.rng.choice((1, 8))
        value = self.rng.choice((b"5", b"", b"\0x"))
        if word == "SET" and self.rng.random() < 0.5:
            return word, key, value, "PX", self.rng.choice(_LIVES_MS)
        return word, key, value

    def hint_at(self, node: int) -> str | None:
        """Where to look if that node is wrong."""
        return None

    async def write(self, node: int, without: Iterable[str] = ()) -> None:
        """A client's command, unless it is about one of some keys."""
        words, self.store.now_ms = self.command(), self.c.now_ms()
        if not set(keys_of(words)) & set(without):
            check_same(self.c, self.rule, describe(words),
                       self.store.answer(words),
                       await ask(self.c, node, *words),
                       "this group serves the key")

    async def look(self, node: int, without: Iterable[str] = ()) -> None:
        """Values, versions and times to live, of all but some keys: read at
        once."""
        names = sorted(set(self.names) - set(without))
        with self.c.story.quiet():
            replies = await ask_together(self.c, node, [
                (word, key) for key in names for word in ("GETM", "PTTL")])
        for key, reply, left_ms in zip(names, replies[::2], replies[1::2]):
            pair = self.store.keys.get(key)
            counted, version = self.versions.get(key, (0, 0))
            if pair and pair.version != counted and \
                    isinstance(reply, list) and reply[1] > version:
                version = reply[1]
                self.versions[key] = pair.version, version
            why, hint = self.why(key)
            check_same(self.c, self.rule, f"GETM {key}",
                       pair and [pair.value, version],
                       reply, why or "an unchanged value keeps its version, "
                       "and a new value gets a higher one",
                       hint or self.hint_at(node), command="GETM")
            self.check_life(key, left_ms, why, hint)

    def check_life(self, key: str, left_ms: Any, why: str,
                   hint: str | None) -> None:
        """PTTL was answered so. While a shard moves, or its node is down, its
        keys may grow no older: that is stood_ms."""
        pair = self.store.keys.get(key)
        wanted, is_so = ("a negative "
                         "number"), isinstance(left_ms, int) and left_ms < 0
        if pair and pair.goes_ms is not None:
            least_ms = pair.goes_ms - self.c.now_ms()
            wanted = f"about {least_ms:.0f}"
            is_so = isinstance(left_ms, int) and -_LEEWAY_MS \
                < left_ms - least_ms < self.store.stood_ms + _LEEWAY_MS
        self.c.check(
            is_so, rule=self.rule, observed=f"it returned {left_ms}",
            expected=f"PTTL {key} returns {wanted}: "
            f"{why or 'a key keeps its time to live'}", hint=hint or
            "Each key has its own TTL, or none. The remaining time in "
            "milliseconds can need 64 bits.",
            violates=harm.if_value(left_ms))

    def why(self, key: str) -> tuple[str, str | None]:
        """Why a key is what it is; and a hint, if any."""
        return "", None


class Sessions(Keys):
    """The same with sessions, of which a shard remembers SESSIONS_MAX."""

    def __init__(self, c: Cluster, shard: int, rule: str) -> None:
        super().__init__(c, shard, rule)
        self.given: list[int] = []     # all numbers that sessions have had
        self.asked: dict[tuple[int, int], Command] = {}   # with which number

    def request(self, is_served: bool) -> Command:
        """A command, perhaps a session's; where none is served, a new one."""
        words = self.command()
        if self.given and self.rng.random() < 0.6:
            session = self.rng.choice(self.given[-SESSIONS_MAX - 1:])
            number = max(1, self.store.sessions.get(session, (0,))[0] + (
                self.rng.choice((-1, 0, 0, 1, 1, 2)) if is_served else 1))
            if words[0] not in READS:
                return ("REQ", session, number,
                        *self.asked.setdefault((session, number), words))
            # A group may ignore a read's session or treat it like a write.
            # Send a read only where neither choice changes the session.
            if session not in self.store.sessions \
                    or number < self.store.sessions[session][0]:
                return ("REQ", session, number, *words)
            return words
        one, other = self.rng.sample(self.names, 2)
        return self.rng.choice((
            words, words, ("SESSION", one), ("SESSION", one),
            ("MSETNX", one, b"7", other, b"7")))

    def judge(self, words: Command, reply: Any) -> None:
        """It has taken effect, and was answered so."""
        if words[0] == "SESSION":
            self.begins(reply)
            return
        wanted, told = self.store.answer(words), describe(words)
        if words[0] != "REQ":
            check_same(self.c, SERVED, told, wanted, reply, BESIDE, EACH)
            return
        if words[3] in READS:   # treated like a write, it is rejected
            is_known = words[1] in self.store.sessions
            if is_same("OLDSEQUENCE" if is_known else "NOSESSION", reply):
                return
        check_same(
            self.c, SERVED, told, wanted, reply,
            "a write in a session executes once",
            "A session belongs to its shard. Check that the table also "
            "remembers rejections, and that the table is in every snapshot "
            "and in the contents that Freeze returns.")

    async def look(self, node: int, without: Iterable[str] = ()) -> None:
        """The keys; and each session's last request once more, and a read with
        an older number."""
        await super().look(node, without)
        again = [("REQ", session, done, *self.asked[session, done])
                 for session, (done, _) in self.store.sessions.items()
                 if done > 0]
        again += [("REQ", session, done - 1, "GET", self.names[0])
                  for _, session, done, *_ in again[:1] if done > 1]
        if again:
            for words, reply in zip(again, await ask_together(
                    self.c, node, again)):
                self.judge(words, reply)

    def begins(self, session: Any) -> None:
        """SESSION was answered so."""
        self.c.check(
            isinstance(session, int) and session not in self.given,
            expected="SESSION returns a number that this shard has not used "
            f"yet (used: {self.given})", observed=f"it returned {session!r}",
            rule=SERVED,
            hint="Use a new version as the session's number, so that the "
                 "number is never reused.",
            violates=harm.if_value(session))
        self.given.append(session)
        self.store.begin(session)
