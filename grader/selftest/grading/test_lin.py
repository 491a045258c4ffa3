"""Proves that the linearizability checker is right on histories with known
verdicts: those of docs/examples/histories, each of which gives the reason in
its first lines, and those that were recorded from real systems, where they are
at hand beside the project. How fast it is, it says but does not judge."""

import json
import os
import pathlib
import random
import re
import subprocess
import tempfile
import time
import unittest

from paths import ROOT

CHECK = ROOT / (os.environ.get("BUILD") or "build") / "release" / "check"
RECORDED = pathlib.Path(os.environ.get("CONCLAVE_HISTORIES") or
                        ROOT.parent / "shared" / "data" / "linearizability")
HOW_TO_GET = ("the recorded histories are not part of Conclave: clone "
              "https://github.com/anishathalye/porcupine, and set "
              "CONCLAVE_HISTORIES to its test_data directory")
VERDICTS = {0: "linearizable", 1: "not linearizable", 2: "unknown"}


def check(*words):
    """(exit status, what it printed)"""
    done = subprocess.run([str(CHECK), *map(str, words)], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def check_text(text, *words):
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as file:
        file.write(text)
        file.flush()
        return check(*words, file.name)


def recorded_verdicts():
    """{file name: (format, linearizable)} for some of Porcupine's data."""
    known = {f"{clients}-{verdict}.txt": ("porcupine-kv", verdict == "ok")
             for clients in ("c01", "c10") for verdict in ("ok", "bad")}
    for good, numbers in ((True, (2, 5, 7, 18, 25, 31, 38, 45, 53)),
                          (False, (0, 1, 3, 10, 12, 20, 33, 40, 50, 57, 60))):
        for number in numbers:
            known[f"etcd_{number:03}.log"] = "jepsen-register", good
    return known


class Verdicts(unittest.TestCase):
    def test_our_own_histories(self):
        paths = sorted((ROOT / "docs/examples/histories").glob("*.txt"))
        self.assertGreater(len(paths), 20)
        for path in paths:
            with self.subTest(path.name):
                good = path.name.startswith("good-")
                text = path.read_text()
                self.assertTrue(text.startswith(
                    "# linearizable: " if good else "# not linearizable: "),
                    "the first line must give the verdict and the reason")
                status, printed = check("--format", "conclave", path)
                self.assertEqual(status, 0 if good else 1, printed)
                self.assertEqual(printed.splitlines()[0], VERDICTS[status])
                self.assertEqual(good, printed.count("\n") == 1, printed)

    @unittest.skipUnless(RECORDED.is_dir(), HOW_TO_GET)
    def test_histories_recorded_from_real_systems(self):
        files = {path.name: path for path in RECORDED.glob("*/*")}
        for name, (form, good) in recorded_verdicts().items():
            with self.subTest(name):
                self.assertIn(name, files, HOW_TO_GET)
                status, printed = check("--format", form, files[name])
                self.assertEqual(status, 0 if good else 1, printed)


class Words(unittest.TestCase):
    def test_a_failure_names_what_cannot_be(self):
        noise = "".join(f"7 {at} {at + 5} SET y {at} => OK\n"
                        f"7 {at + 6} {at + 9} GET x => 1\n"
                        for at in range(1000, 3000, 10))
        status, printed = check_text("1 100 200 SET x 1 => OK\n" + noise +
                                     "2 4000 5000 SET x 2 => OK\n"
                                     "3 6000 6500 GET x => 1\n"
                                     "2 7000 7500 GET x => 2\n")
        self.assertEqual(status, 1)
        self.assertIn("(3 of 204 operations on key x)", printed)
        self.assertIn("client 3     0.006000 s   0.006500 s  GET x => 1",
                      printed)
        self.assertIn("which returned at 0.006500 s.", printed)
        self.assertIn("is impossible, because x is 2", printed)
        self.assertNotIn("y", re.sub(r"\b(They|any|is well|key)\b", "",
                                     printed).split("operations on")[0])

    def test_what_cannot_be_read_is_said(self):
        for line, words in (
                ("1 100 200 FLY x => OK", "unknown request"),
                ("1 100 200 SET x => OK", "unknown request"),
                ("1 100 200 EXISTS x => 7", "cannot have"),
                ("1 100 200 GET x", "cannot have"),
                ("1 100 - GET x => 1", "cannot have"),
                ("1 300 200 GET x => 1", "earlier than the call"),
                ("one 100 200 GET x => 1", "unknown request"),
                ('1 100 200 GET "x => 1', "unknown request")):
            with self.subTest(line):
                status, printed = check_text(f"# a comment\n\n{line}\n")
                self.assertEqual(status, 3, printed)
                self.assertIn(":3: ", printed)
                self.assertIn(words, printed)

    def test_a_byte_order_mark_is_skipped(self):
        for start in "\ufeff", "\ufeff# a comment\n":
            status, printed = check_text(f"{start}1 100 200 GET x => 1\n")
            self.assertEqual(status, 1, printed)

    def test_wrong_usage_is_no_verdict(self):
        self.assertEqual(check()[0], 3)
        self.assertEqual(check("--format", "toml", "x")[0], 3)
        self.assertEqual(check("/does/not/exist")[0], 3)

    def test_unknown_is_never_a_pass(self):
        status, printed = check_text("1 100 200 SET x 1 => OK\n", "--steps", 0)
        self.assertEqual((status, printed.splitlines()[0]), (2, "unknown"))
        self.assertIn("reached its limit after 0 steps", printed)


def stale_history(rng, count, write, keys="k"):
    """Eight clients of a correct store, but one late read returns an old value. Returns
    the lines, the number of that read, and its key."""
    clocks, plan = [0] * 8, []
    for _ in range(count):
        client = clocks.index(min(clocks))
        call = clocks[client] + rng.randint(1, 20)
        effect = call + rng.randint(1, 300)
        clocks[client] = effect + rng.randint(1, 300)
        plan.append((effect, f"{client} {call} {clocks[client]}"))
    lines, values, stale = [], {key: ["nil"] for key in keys}, None
    age = rng.choice([15, 25, count // 20])
    for number, (_, start) in enumerate(sorted(plan)):
        key = rng.choice(keys)
        old = values[key][-1]
        if rng.random() < 0.5:
            request, new, reply = write(key, old, number)
            values[key].append(new)
            lines.append(f"{start} {request} => {reply}")
        elif stale is None and number > 0.9 * count:
            stale = number, key
            lines.append(f"{start} GET {key} => {values[key][-age]}")
        else:
            read = rng.sample(keys, min(2, len(keys)))
            lines.append(f"{start} MGET {' '.join(read)} => "
                         + " ".join(values[one][-1] for one in read))
    return lines, *stale


def _set(key, old, number):
    return f"SET {key} v{number}", f"v{number}", "OK"


def _swap(key, old, number):
    return f"CASV {key} {old} v{number}", f"v{number}", "OK"


def _increment(key, old, number):
    total = str(int(old.replace("nil", "0")) + 1 + number % 9)
    return f"INCRBY {key} {1 + number % 9}", total, total


def _append(key, old, number):
    new = f"{old.replace('nil', '')}{number},"
    return f"APPEND {key} {number},", new, len(new)


class Blame(unittest.TestCase):
    def violation(self, lines):
        status, printed = check_text("\n".join(lines), "--json")
        self.assertEqual(status, 1, printed)
        return json.loads(printed)["violation"]

    def test_a_long_history_blames_the_stale_read_and_few_others(self):
        rng = random.Random(1)
        for write in _set, _swap, _increment, _append:
            for keys in "k", "abc":
                lines, stale, key = stale_history(rng, 1000, write, keys)
                with self.subTest(write.__name__, keys=keys):
                    found = self.violation(lines)
                    numbers = [one["number"] for one in found["operations"]]
                    self.assertEqual((numbers[-1], found["key"]), (stale, key))
                    self.assertLess(len(numbers), 10)  # so the limit has cut nothing
                    if write is _set:  # The others depend on all writes before them.
                        self.violation([lines[number] for number in numbers])
                    if write is not _append:  # Its values are shortened.
                        lines[stale] = f"{lines[stale].partition('=>')[0]}=> {found['state']}"
                        self.assertEqual(check_text("\n".join(lines))[0], 0)

    def test_a_lost_one_of_many_equal_appends_blames_at_most_ten(self):
        """Without the reply to any one append, the read would be right."""
        for count in 9, 10, 30:
            lines = [f"1 {at}0 {at}5 APPEND k x => OK" for at in range(1, count + 1)]
            found = self.violation([*lines, f"1 900 910 GET k => {'x' * (count - 1)}"])
            self.assertEqual([one["number"] for one in found["operations"]],
                             [0, *range(count - 8, count + 1)])
            self.assertEqual(found["state"], "x" * count)

    def test_writes_of_several_keys_are_not_blamed_because_a_search_gives_up(self):
        rng, lines = random.Random(3), []
        for at in range(1, 61):
            request = rng.choice([f"MSET a v{at} b v{at}", f"SET a v{at}", f"APPEND b v{at}"])
            lines.append(f"1 {at}0 {at}5 {request} => OK")
        found = self.violation([*lines, "1 700 710 SET a old => OK",
                                "1 720 730 MSET a new b new => OK", "1 740 750 GET a => old"])
        self.assertEqual([one["number"] for one in found["operations"]], [60, 61, 62])

    def test_a_long_value_is_shown_with_its_end(self):
        found = self.violation([f"1 10 20 SET k {'a' * 99}z => OK", "1 30 40 GET k => nil"])
        self.assertEqual(found["state"], f'"{"a" * 24}...{"a" * 15}z" (100 bytes)')

    def test_an_order_that_shows_only_much_later_is_not_blamed(self):
        """Either write of x can be the last, until a read decides it."""
        noise = [f"3 {at} {at + 5} SET y {at} => OK" for at in range(1000, 5000, 10)]
        for value in "12":
            found = self.violation([
                "1 10 20 MSET x 1 y 0 => OK", "2 10 20 SET x 2 => OK", *noise,
                f"1 6000 6010 GET x => {value}", "1 6020 6030 GET y => 1000",
                "1 6040 6050 GET y => 4990"])
            self.assertEqual((found["operations"][-1]["request"], found["state"]),
                             ("GET y", "4990"))

    def test_blaming_takes_at_most_twice_the_steps_of_the_verdict(self):
        lines, _, _ = stale_history(random.Random(2), 20_000, _set)
        text = "\n".join(lines)
        steps = int(check_text(text, "--effort")[1].splitlines()[-1].split()[0])
        self.assertEqual(check_text(text, "--steps", steps // 3)[0], 2)
        self.assertLessEqual(len(self.violation(lines)["operations"]), 10)

    def test_the_value_is_the_one_after_all_blamed_operations(self):
        found = self.violation(["1 10 20 SET x a => OK", "1 30 50 SET x b => OK",
                                "2 40 60 GETM x => b 1"])
        self.assertEqual(found["state"], "b at version 2 or later")

    def test_a_key_that_an_overlapping_write_explains_is_not_blamed(self):
        found = self.violation(["1 100 200 MSET x 1 y 1 => OK", "1 300 400 DEL y => 1",
                                "2 500 700 SET x 2 => OK", "1 500 600 MGET x y => 2 1"])
        self.assertEqual((found["key"], found["state"]), ("y", "nil"))

    def test_a_torn_write_is_shown_with_the_read_that_saw_it(self):
        found = self.violation(["1 100 400 MSET x 1 y 1 => OK", "2 200 300 MGET x y => 1 nil"])
        self.assertEqual([one["request"] for one in found["operations"]],
                         ["MSET x 1 y 1", "MGET x y"])


def history(seed, mix, values, ops=10_000, clients=50, keys=10, lost=0.05):
    """A history of a store that works: lines in the conclave format."""
    rng = random.Random(seed)
    free = [(rng.randrange(1000), client) for client in range(clients)]
    plan = []
    for _ in range(ops):
        free.sort()
        called, client = free[0]
        ended = called + rng.randrange(100, 2000)
        plan.append((rng.randrange(called, ended), called, ended, client))
        free[0] = (ended + rng.randrange(1, 500), client)
    store, lines = {}, []
    for number, (_, called, ended, client) in enumerate(sorted(plan)):
        key, name = f"k{rng.randrange(keys)}", rng.choice(mix)
        value = str(rng.randrange(values) if values else number)
        old = store.get(key)
        words, new, answer = [name, key, value], value, "OK"
        if name == "GET":
            words, new, answer = [name, key], old, old or "nil"
        elif name == "APPEND":
            new = (old or "") + value
            answer = str(len(new))
        elif name == "CASV":
            words.insert(2, old or value)
            if rng.random() < 0.5 or old is None:
                words[2], new, answer = f"not{value}", old, "0"
        gone = rng.random() < lost
        if new is not None and not (gone and rng.random() < 0.5):
            store[key] = new
        lines.append(f"{client} {called} {'-' if gone else ended} "
                     f"{' '.join(words)}" + ("" if gone else f" => {answer}"))
    return "\n".join(lines) + "\n"


class Server:
    """The store behind lost_history, with versions."""

    def __init__(self, rng):
        self.rng, self.version = rng, 0
        self.values, self.versions = {}, {}

    def write(self, key, value):
        self.version += self.rng.randrange(1, 3)
        self.values[key], self.versions[key] = value, self.version
        return "OK"

    def perform(self, name, key, *rest):
        """The answer, in the words of a history."""
        old = self.values.get(key)
        if name == "MGET":
            return " ".join(_word(self.values.get(one)) for one in (key, *rest))
        if name == "GET":
            return _word(old)
        if name == "GETM":
            return _word(old) + (f" {self.versions[key]}" if old else "")
        if name == "SET":
            return self.write(key, rest[0])
        if name == "APPEND":
            self.write(key, (old or "") + rest[0])
            return str(len(self.values[key]))
        if name == "DEL":
            return "0" if old is None else "1" * bool(self.write(key, None))
        version = self.versions.get(key) if old is not None else 0
        if int(rest[0]) != version:
            return "0"
        return self.write(key, rest[1])


def _word(value):
    return "nil" if value is None else value


def lost_history(seed, ops=400, clients=15, outages=3, keys=("x", "y", "z")):
    """Clients of a few keys, which they read together; while the store is away
    they hear nothing, and ask again: each attempt may take effect, at once,
    late, or never. Lines in the conclave format."""
    rng = random.Random(seed)
    server, calls, lines = Server(rng), [], []
    away = [rng.randrange(ops * 150) for _ in range(outages)]
    events = [(rng.randrange(5000), number, "ask", number, None)
              for number in range(clients)]
    count, known = clients, {}
    while events:
        events.sort(reverse=True)
        now, _, what, client, words = events.pop()
        count += 1
        if what == "do":
            answer = server.perform(*words[0])
            if words[1] is not None:
                ended = now + rng.randrange(50, 1500)
                words[1][2:] = [ended, words[0], answer]
                if words[0][0] == "GETM" and answer != "nil":
                    known[client, words[0][1]] = answer.split()[1]
                events.append((ended + rng.randrange(3000), count, "ask",
                               client, None))
            continue
        if len(calls) >= ops:
            continue
        if words is None:
            key, value = rng.choice(keys), f"{client}.{count}_"
            words = rng.choice([
                ("GET", key), ("GETM", key), ("SET", key, value), ("DEL", key),
                ("APPEND", key, value), ("MGET", *keys),
                ("CAS", key, known.get((client, key), "0"), value)])
        call = [client, now, "-", words, None]
        if not any(at <= now < at + 12_000 for at in away):
            events.append((now + rng.randrange(50, 1500), count, "do", client,
                           (words, call)))
        else:
            if rng.random() < 0.5:
                events.append((now + rng.randrange(100, 40_000), count, "do",
                               client, (words, None)))
            events.append((now + 3000, count + 0.5, "ask", client, words))
        calls.append(call)
    for client, called, ended, words, answer in calls:
        if words[0] == "CAS" and words[2] == "0":
            words = ("CASV", words[1], "nil", words[3])
        if ended != "-":
            lines.append(f"{client} {called} {ended} {' '.join(words)} "
                         f"=> {answer}")
        elif words[0] not in ("GET", "GETM", "MGET"):
            lines.append(f"{client} {called} - {' '.join(words)}")
    return lines


class Lost(unittest.TestCase):
    """Many writes without an answer, to keys that are read together."""

    def test_what_happened_is_found(self):
        began, lost = time.monotonic(), []
        for seed in range(12):
            with self.subTest(seed):
                lines = lost_history(seed)
                lost.append(sum(line.split()[2] == "-" for line in lines))
                status, printed = check_text("\n".join(lines) + "\n")
                self.assertEqual(status, 0, printed)
        self.assertGreater(min(lost), 15)
        print(f"     12 histories with {min(lost)} to {max(lost)} writes of "
              f"unknown outcome: {time.monotonic() - began:.3f} s")

    def test_what_cannot_have_happened_is_proven(self):
        for seed in range(6):
            lines = lost_history(seed, ops=60, clients=5, outages=1)
            lines += ["90 900000 900100 SET x last => OK",
                      "91 900000 - SET x other", "92 900000 - APPEND x more",
                      "90 900400 900500 GET x => other"]
            for key, verdict in (("y", 0), ("x", 1)):
                with self.subTest(seed=seed, key=key):
                    status, printed = check_text("\n".join(
                        [*lines, f"90 900600 900700 SET {key} last => OK",
                         f"90 900800 900900 MGET y x => last other"
                         if key == "y" else
                         "90 900800 900900 GET x => other"]) + "\n")
                    self.assertEqual(status, verdict, printed)


class Size(unittest.TestCase):
    def test_ten_thousand_operations(self):
        for name, mix, values in (
                ("reads, writes and swaps", ("GET", "SET", "CASV"), 0),
                ("the same with 5 values", ("GET", "SET", "CASV"), 5),
                ("reads and writes", ("GET", "SET"), 0),
                ("reads and appends", ("GET", "APPEND"), 0)):
            with self.subTest(name):
                text = history(1, mix, values)
                began = time.monotonic()
                status, printed = check_text(text)
                self.assertEqual(status, 0, printed)
                print(f"     10,000 operations, {name}: "
                      f"{time.monotonic() - began:.3f} s")
