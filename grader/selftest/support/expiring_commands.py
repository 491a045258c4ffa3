"""The commands of redis_words.py for the simulator, where keys do expire."""

import re

from paths import ROOT
from redis_words import NO_TIMES, Commands

WALL_START_S = 1_700_000_000  # of the simulator
STEP_S = 21
INT64_MAX = 2 ** 63 - 1
KEYS = b"{a}x", b"{a}y", b"{a}z"  # in one shard

_TABLE = re.findall(r'^    \{"(\w+)",.*, (true|false),',
                    (ROOT / "handout/apps/kv/kv_words.c").read_text(), re.M)
WRITES = {name for name, is_write in _TABLE if is_write == "true"}
_NAMES = {name for name, _ in _TABLE}
_OTHERS = {"multi", "exec", "discard", "watch", "unwatch", "keys", "flushall"}
# The store's own commands, and more of those that depend on the clock.
_MORE_FORMS = (
    "getm k", "cas k 0 v", "cas k n v", "session k", "expireat k Ta",
    "pexpireat k Tam", "set k v PXAT Tam", "set k v EXAT Ta",
    "set k v NX PXAT Tam", "set k v XX EXAT Ta", "set k v PX Tm")


def around(*limits):
    return [b"%d" % (limit + step) for limit in limits for step in (-1, 0, 1)]


# The limits of the store's integer types, its sums of times, and a value.
BOUNDARIES = around(0, 2 ** 31, -2 ** 31, 2 ** 32, INT64_MAX, -2 ** 63,
                    2 ** 64 - 2, INT64_MAX // 4, INT64_MAX // 4000,
                    INT64_MAX // 1000, -INT64_MAX // 1000, 2 ** 19, 2 ** 29)


def longest_ttls(now_s, unit_ms):
    """One that can be added to the present time, and two that cannot."""
    wall_s = WALL_START_S + now_s
    return [b"%d" % ((INT64_MAX - 1000 * (wall_s + away_s)) // unit_ms)
            for away_s in (5, -5, -10 ** 8)]


class ExpiringCommands(Commands):
    """`now_s` returns the virtual time. If a command is sent every STEP_S
    seconds, no key expires near a command or together with another key."""

    def __init__(self, rng, now_s):
        super().__init__(rng, _NAMES | _OTHERS)
        self.forms += self.alone + [form.split() for form in _MORE_FORMS]
        self.now_s = now_s
        self.times = 0
        missing = _NAMES - {form[0] for form in self.forms}
        assert not missing, f"add forms for {missing}"

    def next(self):
        """Kits differ in whether a transaction takes KEYS."""
        commands = super().next()
        if commands[0][0].lower() == b"keys":
            return [[b"discard"], *commands]
        return commands

    def next_for_session(self):
        """A request for REQ. Most are writes, and many name a time."""
        while True:
            words = self.next()[-1]
            name = words[0].lower().decode()
            if name in WRITES or name in _NAMES and self.rng.random() < 0.1:
                return words

    def _part(self, what):
        if what == "k":
            return [self.rng.choice(KEYS)]
        if what == "K":
            return self.rng.choices(KEYS, k=self.rng.randint(1, 3))
        if what == "P":
            return self._part("k") + self._part("v") + (
                self._part("P") if self.rng.random() < 0.3 else [])
        return super()._part(what)

    def _time(self, what):
        if self.rng.random() < 0.1:
            return self.rng.choice(NO_TIMES)
        self.times += 1
        seconds = 3 + self.times % 15 + STEP_S * self.rng.choice((-1, 0, 0, 1))
        if "a" in what:
            seconds += WALL_START_S + self.now_s()
        return b"%d" % (seconds * (1000 if "m" in what else 1))
