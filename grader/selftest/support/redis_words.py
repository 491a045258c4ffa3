"""Random commands of Redis, right and wrong: what test_redis_same.py asks of a
leader and of a Redis beside it."""

import time

HOUR_S = 3600

KEYS = [b"a", b"b", b"c", b"n", b"key:1", b"key:2", b"{a}x", b"long " * 9, b"",
        b"\0\r\n\xff", b"*", b"[x]"]
VALUES = [b"", b"0", b"1", b"10", b"-5", b"007", b"-0", b"+1", b" 1", b"1 ",
          b"3.5", b"9223372036854775807", b"-9223372036854775808",
          b"9223372036854775808", b"text", b"with 'quotes' and \"more\"",
          bytes(range(256)), b"x" * 900]
NUMBERS = [b"0", b"1", b"-1", b"2", b"-3", b"7", b"100", b"007", b"-0", b"+1",
           b" 1", b"1.5", b"1e3", b"", b"many", b"9223372036854775807",
           b"9223372036854775808", b"-9223372036854775808",
           b"-9223372036854775809", b"4611686018427387904",
           b"9223372036854775", b"-9223372036854776", b"99999999999999999999"]
NO_TIMES = [one for one in NUMBERS if one not in (b"1", b"2", b"7", b"100")]
FLOATS = NUMBERS + [b"0.1", b"-2.25", b"3.0e2", b"nan", b"inf", b"1e400",
                    b"0x10", b"1e-3"]
PATTERNS = [b"*", b"", b"a", b"?", b"key:*", b"k*[12]", b"[a-c]", b"[^a]",
            b"[c-a]", b"\\*", b"[", b"\\", b"a**", b"*\xff", b"[[]x]", b"K*"]

# What may stand behind a command's name: k a key, v a value, n a number, f a
# fraction, p a pattern, r a place in a value, T a time (see _time); K several keys,
# P pairs of key and value; S, E, G, C, R the options of SET, EXPIRE, GETEX, SCAN and
# COPY.
FORMS = """
get k | set k v S | set k v S | set k v | mget K | mset P | msetnx P | setnx k v
setex k T v | psetex k Tm v | getset k v | getdel k | getex k G | getrange k n n
substr k n n | strlen k | append k v | incr k | decr k
incrby k n | decrby k n | del K | unlink K | exists K | touch K
type k | ttl k | pttl k | expiretime k | pexpiretime k | expire k T E
pexpire k Tm E | expireat k Ta E | pexpireat k Tam E | persist k | dbsize
ping | ping v | echo v
select n | multi | multi | exec | exec | exec | discard | watch K | unwatch
hello | hello 2 | hello 3 | hello n | reset | auth v | auth default v
auth v v | client setname k | client getname | nothing k
"""

# In a transaction these are refused.
ALONE = """
setrange k r v | setrange k r v | incrbyfloat k f | incrbyfloat k f
rename k k | renamenx k k | copy k k R | object encoding k | flushall | flushdb
keys p | keys p | scan 0 C | scan 0 C | scan x C | randomkey
"""


def _forms(text, known):
    forms = [form.split() for line in text.split("\n")
             for form in line.split("|") if form.strip()]
    return [form for form in forms if form[0] in known]


class Commands:
    """Draws them, one after the other."""

    def __init__(self, rng, known):
        self.rng = rng
        self.hours = 0       # no two expiries are the same, or near
        self.forms = _forms(FORMS, known | {"nothing"})
        self.alone = _forms(ALONE, known)

    def next_alone(self):
        """One that does not fit into a transaction, behind the end of it."""
        return [[b"discard"], self._fill(self.rng.choice(self.alone))]

    def next(self):
        """The words of a command, in a list of commands."""
        return [self._fill(self.rng.choice(self.forms))]

    def _fill(self, form):
        rng = self.rng
        words = [form[0].encode()]
        for what in form[1:]:
            words += self._part(what)
        if rng.random() < 0.06 and form[0] != "scan":
            at = rng.randint(1, len(words))    # a word too many, or too few
            words[at:at + 1] = rng.choice(
                [[], [rng.choice(VALUES), rng.choice(NUMBERS)]])
        if rng.random() < 0.1:
            words[0] = words[0].upper()
        return words

    def _part(self, what):
        rng = self.rng
        one = {"k": KEYS, "v": VALUES, "n": NUMBERS, "f": FLOATS,
               "p": PATTERNS, "r": [b"0", b"3", b"100", b"-1", b"x"]}
        if what in one:
            return [rng.choice(one[what])]
        if what == "K":
            return rng.choices(KEYS, k=rng.choice((1, 1, 2, 5, 30)))
        if what == "P":
            return [rng.choice(pool) for _ in range(rng.choice((1, 2, 5)))
                    for pool in (KEYS, VALUES)]
        if what[0] == "T":
            return [self._time(what)]
        if what in "SEGCR":
            return getattr(self, "_options_" + what.lower())()
        return [what.encode()]

    def _time(self, what):
        """A time far away, or long over, or none: never one that comes while the
        test runs. T: seconds from now; m: milliseconds; a: since 1970."""
        if self.rng.random() < 0.2:
            return self.rng.choice(NO_TIMES)
        self.hours += 1 + self.rng.randrange(3)
        away = self.rng.choice((1, 1, 1, -1)) * self.hours * HOUR_S
        if "a" in what:
            away += int(time.time())
        return b"%d" % (away * (1000 if "m" in what else 1))

    def _some(self, choices, most):
        """Some options, in any order, some of them twice."""
        words = []
        for _ in range(self.rng.choice((0, 0, 1, 1, 2, most))):
            word, *rest = self.rng.choice(choices).split()
            words.append(self.rng.choice((word, word.lower())).encode())
            words += [part for what in rest for part in self._part(what)]
        return words

    def _options_s(self):
        return self._some(("NX", "XX", "GET", "KEEPTTL", "EX T", "PX Tm",
                           "EXAT Ta", "PXAT Tam", "EX T", "PX Tm", "ZZ"), 3)

    def _options_e(self):
        return self._some(("NX", "XX", "GT", "LT", "GT", "LT", "NX", "ZZ"), 2)

    def _options_g(self):
        return self._some(("PERSIST", "EX T", "PX Tm", "EXAT Ta", "PXAT Tam",
                           "ZZ"), 2)

    def _options_c(self):
        """All keys at once: the order and the cursors are each store's own."""
        return self._some(("MATCH p", "MATCH p", "TYPE string", "TYPE list",
                           "COUNT n"), 2) + [b"COUNT", b"5000"]

    def _options_r(self):
        return self._some(("REPLACE", "DB 0", "DB 1", "ZZ"), 2)


def as_array(words):
    """A command as programs send it."""
    return b"*%d\r\n" % len(words) + b"".join(
        b"$%d\r\n%s\r\n" % (len(word), word) for word in words)


def as_line(words, rng):
    """The same as people type it, in one kind of quotes or the other."""
    return b" ".join(_quoted(word, rng) for word in words) + \
        rng.choice((b"\r\n", b"\n"))


def _quoted(word, rng):
    is_plain = word and all(33 <= byte < 127 and byte not in b"'\"\\"
                            for byte in word)
    if is_plain and rng.random() < 0.7:
        return word
    if all(byte not in b"\0\r\n" for byte in word) and rng.random() < 0.5 \
            and b"\\" not in word:
        return b"'" + word.replace(b"'", b"\\'") + b"'"
    return b'"' + b"".join(
        bytes([byte]) if 32 <= byte < 127 and byte not in b'"\\'
        else b"\\" + bytes([byte]) if byte in b'"\\'
        else {10: b"\\n", 13: b"\\r", 9: b"\\t"}.get(byte, b"\\x%02x" % byte)
        for byte in word) + b'"'


# What is no request: it is refused, and the connection closed.
BROKEN = [b'get "a\r\n', b"get 'a\r\n", b'get "a"b\r\n', b"get 'a'b\r\n",
          b"*2\r\n+get\r\n", b"*1\r\n$x\r\nget\r\n", b"*x\r\n",
          b"*1\r\n$-1\r\n", b"quit\r\n", b"*1\r\n$4\r\nQUIT\r\n"]
