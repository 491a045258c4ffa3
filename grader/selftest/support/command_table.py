"""Draws commands from a node's own command table.

Nothing here lists the commands. Names, arities and key positions come from
COMMAND, subcommands from HELP, and limits and options from the sources. The
generator learns what the other arguments are: it keeps each shape (a list of
kinds of arguments) that the node has accepted.
"""

import binascii
import re
import struct
from dataclasses import dataclass, field

from paths import ROOT
from redis_words import FLOATS, VALUES

MAX_KEY = 1024
MAX_ARGUMENTS = 1024
MAX_ARGUMENT = 1 << 20
MAX_REQUEST = 4 << 20
LONG_TTL = 10 ** 7   # no key may expire during a run

RELEASE = b"""if redis.call("get", KEYS[1]) == ARGV[1] then
    return redis.call("del", KEYS[1]) else return 0 end"""
EXTEND = RELEASE.replace(b'"del", KEYS[1]', b'"pexpire", KEYS[1], ARGV[2]')
ACQUIRE = b"""for i, key in ipairs(KEYS) do
    if redis.call("exists", key) == 1 then return 0 end end
    for i, key in ipairs(KEYS) do
    redis.call("set", key, ARGV[1], "PX", ARGV[2]) end return #KEYS"""
SCRIPTS = RELEASE, EXTEND, ACQUIRE

# Shapes that chance would not find. Bytes stand for themselves.
HINTS = {
    (b"eval",): [["script", b"1", "key", "value", "number"],
                 ["script", b"2", "key", "key", "value", "number"]],
    (b"txn", b"transfer"): [["number", "key", "key"]],
    (b"txn", b"prepare"): [["small", "number", "small", "small", "command"]],
    (b"txn", b"end"): [["small", "number", "small", "option"]],
    (b"shard", b"move"): [["small", "small"]],
    (b"shard", b"install"): [["small", "number", "value"]],
    (b"shard", b"again"): [["entry"]],
}
# Its purpose is to take a shard out of service until a controller moves it.
NEVER = {(b"shard", b"freeze")}
ENTRY_KEY = b"entry"


def shard_of(key):
    tag = re.search(rb"\{([^}]*)\}", key)
    return binascii.crc_hqx(tag[1] if tag and tag[1] else key, 0) % 16384 \
        // 1024


def tag_of(shard):
    return next(tag for tag in (b"{%d}" % n for n in range(999))
                if shard_of(tag) == shard)


TAGS = [tag_of(shard) for shard in range(3)]


def _source(*patterns):
    return "".join(path.read_text() for pattern in patterns
                   for path in sorted(ROOT.glob(pattern)))


def _limits():
    text = _source("labs/5-kv/kv.h", "labs/10-sharding/shard_entry.h",
                   "handout/clients/*.h", "handout/apps/kv/*")
    found = {int(base) << int(shift or 0) for base, shift in re.findall(
        r"#define \w*MAX\w*BYTES[\s\\]+\(?(\d+)u?(?: << (\d+))?", text)}
    return sorted(one for one in found | {1 << 16} if one <= MAX_ARGUMENT)


LIMITS = _limits()
OPTIONS = sorted({word.encode() for word in re.findall(
    r'"([A-Z]{2,8})"', _source("handout/apps/kv/*.c",
                               "handout/apps/transactions/*.c"))})


@dataclass
class Command:
    name: tuple
    arity: int    # as in Redis: -3 means at least 3
    is_read: bool = False
    positions: tuple = (0, 0, 0)
    shapes: list = field(default_factory=list)
    accepted: int = 0

    def is_key(self, at):
        first, last, step = self.positions
        return first > 0 and at >= first and (last < 0 or at <= last) \
            and (at - first) % step == 0


@dataclass
class Request:
    command: Command
    words: list
    shape: list = None

    @property
    def keys(self):
        """Without positions in the table, any argument may be a key."""
        if self.command.positions[0] == 0:
            return self.words[1:]
        return [word for at, word in enumerate(self.words)
                if self.command.is_key(at)]

    @property
    def size(self):
        return sum(len(word) + 16 for word in self.words)

    @property
    def breaks_protocol(self):
        """Whether the node may close the connection after its reply."""
        return len(self.words) > MAX_ARGUMENTS - 3 or self.size > MAX_REQUEST \
            - 100 or max(map(len, self.words)) > MAX_ARGUMENT

    def __repr__(self):
        shown = [repr(word) if len(word) < 40
                 else f"{word[:8]!r}...({len(word)})" for word in self.words]
        more = f" ...({len(shown)} words)" if len(shown) > 9 else ""
        return " ".join(shown[:9]) + more


def read_table(ask):
    """ask sends one command, and returns its reply as Connection does."""
    table = []
    for _, (name, arity, flags, *positions) in ask(b"command")[1]:
        name = name[1]
        positions = tuple(one[1] for one in positions[:3])
        kind, parts = ask(name, b"help") if arity[1] == -2 \
            and not positions[0] else ("-", None)
        if kind == "*" and parts:
            table += [Command((name, part), -2) for _, part in parts]
        else:
            table.append(Command((name,), arity[1],
                                 ("+", b"readonly") in flags[1], positions))
    for command in table:
        command.shapes += HINTS.get(command.name, [])
    return [command for command in table if command.name not in NEVER]


class Generator:
    def __init__(self, rng, table):
        self.rng = rng
        self.table = table
        self.keyed = [one for one in table if one.positions[0]]
        self.hinted = [one for one in table if one.name in HINTS]
        self.tag = TAGS[0]
        self.risk = 1   # the chance that an argument is an unusual one

    def draw(self, command=None, risk=None):
        rng = self.rng
        self.risk = rng.choice((0.2, 0.5, 1)) if risk is None else risk
        command = command or rng.choice(rng.choices(
            (self.keyed, self.hinted, self.table), (14, 2, 3))[0])
        if rng.random() < 0.3:
            self.tag = rng.choice(TAGS)
        shape = rng.choice(command.shapes) \
            if command.shapes and rng.random() < 0.75 else self._shape(command)
        words = list(command.name)
        for kind in shape:
            words += self._arguments(kind)
        if command.positions[1] < 0 and rng.random() < 0.15 * self.risk:
            words += self._many(command, len(words))
        if command.name == (b"shard", b"install") and not words[-1]:
            words[-1] = b"x"   # empty contents are valid, and clear the shard
        return Request(command, _without_short_ttl(words), shape)

    def learn(self, request, is_accepted):
        command = request.command
        command.accepted += is_accepted
        if is_accepted and request.shape not in (None, *command.shapes):
            command.shapes.append(request.shape)

    def _shape(self, command):
        rng = self.rng
        count = abs(command.arity)
        if command.arity < 0:
            count += rng.choice((0, 0, 1, 2, 2, 3, 4))
        if rng.random() < 0.05:
            count += rng.choice((-1, 1))
        optional = ("option", "option", "number", "small", "key", "value")
        return ["key" if command.is_key(at) else rng.choice(
            ("number", "small", "value", "value") if at < abs(command.arity)
            else optional) for at in range(len(command.name), count)]

    def _arguments(self, kind):
        rng = self.rng
        if isinstance(kind, bytes):
            return [kind]
        if kind == "command":
            return self.draw(rng.choice(self.keyed), self.risk).words
        if kind in ("script", "option"):
            return [rng.choice(SCRIPTS if kind == "script" else OPTIONS)]
        is_usual = rng.random() >= self.risk
        if kind == "small" or is_usual and kind in ("number", "value"):
            return [b"%d" % rng.randrange(3)]
        if is_usual and kind == "key":
            return [self.tag + rng.choice((b"a", b"b", b"c"))]
        return [getattr(self, kind)()]

    def _many(self, command, used):
        """More keys, up to the limit of a request or just beyond it."""
        rng = self.rng
        total = rng.choice((30, 30, MAX_ARGUMENTS - 3, MAX_ARGUMENTS - 1,
                            MAX_ARGUMENTS, MAX_ARGUMENTS + 1))
        width = rng.choice((0, 0, 0, MAX_KEY))
        tags = rng.choice(([self.tag], TAGS))
        return [(rng.choice(tags) + b"m%d" % at).ljust(width, b"k")
                if command.is_key(at) else b"v" * rng.choice((0, width))
                for at in range(used, total)]

    def size(self):
        rng = self.rng
        return rng.choice(LIMITS) // rng.choice((1, 1, 1, 2, 3)) \
            + rng.choice((-1, 0, 0, 1, rng.randrange(-30, 30)))

    def key(self):
        rng = self.rng
        tag = self.tag if rng.random() < 0.7 else rng.choice(TAGS)
        if rng.random() < 0.75:
            return tag + rng.choice((b"a", b"b", b"c"))
        return rng.choice((
            b"", b"\0\r\n\xff", bytes(MAX_KEY + 1), tag.ljust(MAX_KEY, b"k"),
            tag.ljust(MAX_KEY + 1, b"k"), tag.ljust(self.size(), b"k"),
            tag.ljust(70_000, b"k")))

    def value(self):
        rng = self.rng
        if rng.random() < 0.4:
            return rng.choice((b"x", b"y", b"\0")) * self.size()
        return rng.choice(VALUES)

    def number(self):
        rng = self.rng
        if rng.random() < 0.5:
            return rng.choice(FLOATS)
        return b"%d" % rng.choice((self.size(), self.size(), -self.size(),
                                   1 << 32, (1 << 64) - 1))

    def entry(self):
        """An entry of lab 5 with one command, and often damaged."""
        rng = self.rng
        entry = bytearray(struct.pack("<BQIBBHH", 2, 0, 1, 16, 0, 1,
                                      len(ENTRY_KEY)) + ENTRY_KEY)
        entry[rng.choice((0, 1, 9, 13, 13, 14, 15, 17))] = rng.randrange(35)
        if entry[0] == 3:  # a step of a move; act 1 would be a Freeze (NEVER)
            entry[9] = 0
        return bytes(entry[:rng.choice((99, 99, rng.randrange(24)))])


def _without_short_ttl(words):
    first = 3 if words[0] == b"eval" else 2
    if not any(re.fullmatch(rb"eval|p?setex|p?expire|EX|PX", word)
               for word in words):
        return words
    return words[:first] + [
        b"%d" % (int(word) + LONG_TTL)
        if re.fullmatch(rb"[1-9]\d{0,6}", word) else word
        for word in words[first:]]
