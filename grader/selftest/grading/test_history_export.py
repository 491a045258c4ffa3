"""Checks that --history writes Porcupine's and Jepsen's formats, and that the
exported history gets the same verdict as the original."""

import pathlib
import random
import re
import subprocess
import tempfile
import unittest

import sim_world
from conclave.external import history
from paths import ROOT

FORMATS = history.PORCUPINE, history.JEPSEN
# The lines that Porcupine's own parsers accept.
LINES = {
    history.PORCUPINE: r'\{:process \d+, :type :(invoke|ok), '
    r':f :(get|put|append), :key "[^"\\]*", :value (nil|"[^"\\]*")\}',
    history.JEPSEN: r"INFO\s+jepsen\.util\s+-\s+\d+\s+:(invoke|ok)\s+"
    r"(:read\s+(nil|\d+)|:write\s+\d+|:cas\s+\[\d+ \d+\])",
}
VIOLATIONS = {
    "stale read": '1 1 2 SET "x" "a" => OK\n1 3 4 SET "x" "b" => OK\n'
    '2 5 6 GET "x" => "a"\n',
    "lost append": '1 1 2 APPEND "x" "a" => "1"\n1 3 4 APPEND "x" "b" => "2"\n'
    '2 5 6 GETM "x" => "a" 3\n',
    "increment done twice": '1 1 2 INCRBY "n" "1" => "1"\n'
    '1 3 4 INCRBY "n" "1" => "3"\n',
    "increment lost": '1 1 2 INCRBY "n" "1" => "1"\n'
    '1 3 4 INCRBY "n" "1" => "1"\n',
    "deleted key returns": '1 1 2 SET "x" "a" => OK\n1 3 4 DEL "x" => "1"\n'
    '1 5 6 MGET "y" "x" => nil "a"\n',
    "second key": '1 1 - SET "x" "a"\n2 2 3 GET "y" => "a"\n',
}


def quote(value):
    if value is None:
        return "nil"
    return '"' + "".join(f"\\x{byte:02x}" for byte in value) + '"'


def execute(rng, store):
    """Runs a random command on a sequential store: (request, reply)."""
    key = rng.choice([b"x", b'a "key"\n'])
    value = rng.choice([b"", b"0", b"a", b";", b"=>", b"\xff\\", b"nil"])
    old, name = store.get(key), quote(key)
    kind = rng.choice("GET GET SET DEL APPEND INCRBY CASV MGET EXISTS".split())
    if kind == "INCRBY":
        amount = rng.choice([1, -1])
        store[b"n"] = b"%d" % (int(store.get(b"n", 0)) + amount)
        return f'INCRBY "n" "{amount}"', quote(store[b"n"])
    if kind == "MGET":
        return f'MGET {name} "n"', f"{quote(old)} {quote(store.get(b'n'))}"
    if kind == "GET":
        return f"GET {name}", quote(old)
    if kind in ("DEL", "EXISTS"):
        store[key] = None if kind == "DEL" else old
        return f"{kind} {name}", f'"{int(old is not None)}"'
    if kind == "APPEND":
        store[key] = (old or b"") + value
        return f"APPEND {name} {quote(value)}", f'"{len(store[key])}"'
    if kind == "CASV":
        store[key] = value if old is None else old
        return f"CASV {name} nil {quote(value)}", "OK" if old is None else "0"
    store[key] = value
    return f"SET {name} {quote(value)}", "OK"


def linearizable_history(rng):
    store, lines = {}, []
    for moment in range(100, 400, 20):
        request, reply = execute(rng, store)
        if rng.random() < 0.2 and not request.startswith("MGET"):
            second = 'SET "t" "1"', "OK"
            request = f"MULTI {request} ; {second[0]}"
            reply = f"{reply} ; {second[1]}"
        call, end = moment - rng.randrange(50), moment + rng.randrange(50)
        lines.append(f"{moment % 3} {call} " + (
            f"- {request}" if rng.random() < 0.1
            else f"{end} {request} => {reply}"))
    return "\n".join(lines) + "\n"


class Export(unittest.TestCase):
    def setUp(self):
        self.checker = sim_world.make(
            f"{sim_world.BUILD}/release/check") / "check"
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.directory = pathlib.Path(directory.name)

    def verdicts(self, texts, form):
        paths = [self.directory / str(index) for index in range(len(texts))]
        for path, text in zip(paths, texts):
            path.write_text(text)
        done = subprocess.run([self.checker, "--format", form, *paths],
                              capture_output=True, text=True, errors="replace")
        self.assertEqual(done.stderr, "")
        return re.findall(r"(?m)^/.*/\d+: (.*)$", done.stdout)

    def test_linearizable_histories_stay_linearizable(self):
        texts = [linearizable_history(random.Random(n)) for n in range(150)]
        for form in (history.CONCLAVE, *FORMATS):
            exported = [history.convert(text, form)[0] for text in texts]
            self.assertEqual(self.verdicts(exported, form),
                             ["linearizable"] * len(texts), form)
            for line in ("".join(exported).splitlines()
                         if form in LINES else []):
                self.assertTrue(re.fullmatch(LINES[form], line), line)

    def test_violations_stay_violations(self):
        for form in (history.CONCLAVE, *FORMATS):
            exported = [history.convert(text, form)[0]
                        for text in VIOLATIONS.values()]
            self.assertEqual(
                dict(zip(VIOLATIONS, self.verdicts(exported, form))),
                dict.fromkeys(VIOLATIONS, "not linearizable"), form)

    def test_the_user_is_told_what_the_format_loses(self):
        recorded = self.directory / "recorded"
        recorded.write_text('1 1 - INCRBY "n" "1"\n2 1 2 SET "x" "a" => OK\n'
                            '2 3 4 GETM "x" => "a" 7\n'
                            '2 5 6 GETM "x" => "a" 5\n')
        head, omitted, lost = history.export(
            recorded, self.directory / "out", history.PORCUPINE, self.checker)
        self.assertIn("(porcupine-kv, linearizable)", head)
        self.assertRegex(omitted, "Keys left out.*INCRBY.*'n'")
        self.assertIn("The complete history is not linearizable", lost)

    def test_info_and_fail_events_are_read_as_jepsen_defines_them(self):
        def events(outcome, seen):
            return "".join(
                f'{{:process {process}, :type :{kind}, :f :{name}, :key "k", '
                f":value {value}}}\n" for process, kind, name, value in (
                    (0, "invoke", "put", '"a"'), (0, outcome, "put", '"a"'),
                    (1, "invoke", "get", "nil"), (1, "ok", "get", seen)))

        cases = [events(outcome, seen) for outcome in ("info", "fail")
                 for seen in ('""', '"a"')]
        self.assertEqual(self.verdicts(cases, history.PORCUPINE),
                         ["linearizable"] * 3 + ["not linearizable"])

    def test_the_examples_in_the_docs_keep_their_verdicts(self):
        texts = [(ROOT / "docs/examples/histories" / name).read_text()
                 for name in ("bad-stale-read.txt", "good-overlap.txt")]
        texts = [re.sub(r"(?m)^#.*\n", "", text) for text in texts]
        for form in FORMATS:
            exported = [history.convert(text, form)[0] for text in texts]
            self.assertEqual(self.verdicts(exported, form),
                             ["not linearizable", "linearizable"])
