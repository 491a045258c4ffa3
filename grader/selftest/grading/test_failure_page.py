"""For seeded bugs, a failure's page has all that the terminal has, and draws
the operations that its run really had."""

import pathlib
import re
import tempfile
import unittest

import recorded
from conclave.bugs import planted
from full_run import IS_FULL
from paths import ROOT

SLOW = 22

# A bug, and a test that fails: a memory bug, a violated rule with log lines,
# the checker in a randomized and in a scripted test, and a test whose later
# seeds run after a violation.
SAMPLE = (("late-reply-written", "rpc/late_reply"),
          ("old-term-counted", "replication/figure_8"),
          ("any-node-reads", "kv/swarm"),
          ("retry-applied-twice", "kv/failover"),
          ("paxos-ballot-keeps-rivals-id", "paxos/outbid"))
DIAGNOSIS = "cause", "exited", "noticed", "waiting", "location", "suspects"


def every_bug():
    for path in sorted(ROOT.glob("solution/bugs/*/*.patch")):
        bug = planted.load(path)
        if bug.changes and bug.caught_by:
            yield bug.name, bug.caught_by[0], path


def last_fields(output):
    """The lines of each field of the explanation that ends a report."""
    block = re.split(r"(?m)^(?:FAILED|CRASHED|TIMEOUT) \S+/", output)[-1]
    fields, label = {}, None
    for line in block.splitlines()[1:]:
        field = re.match(r"  (\S.{8}| {9}) (.*)", line)
        if field and not field[2].lstrip().startswith("..."):
            label = field[1].strip() or label
            fields.setdefault(label, []).append(field[2])
    return fields


def words(text):
    """Without what only fits a text to the terminal."""
    text = re.sub(r"\S*<\d+ more characters>\S*|; from character .*"
                  r"|; the last operations that got .*", "", text)
    return re.findall(r"\w+", re.sub(r"\(at .*? in \w+\)|\S*/", "", text))


class FailurePage(unittest.TestCase):
    def check_in_order(self, terminal, page):
        rest = iter(re.findall(r"\w+", page))
        self.assertTrue(all(word in rest for word in words(terminal)),
                        f"{terminal!r} is not in {page[-2000:]!r}")

    def check_fields(self, fields, page):
        report = {**dict(page["report"]), "actual": page["test"]["observed"],
                  "expected": page["test"]["expected"]}
        for label in "expected", "actual", *DIAGNOSIS:
            shown = report.get(label, "")
            if label == "cause":  # It starts with a crash after the failure.
                shown = f"{report['actual']} {shown}"
            self.check_in_order(" ".join(fields.get(label, ())), shown)
        printed = [re.sub(r"^ *[\d.]+ +n\d+ +t\d+ ", "", line)
                   for line in fields.get("your log", ())]
        self.check_in_order(" ".join(printed),
                            " ".join(text for _, _, text in page["logs"]))

    def check_bars(self, rows, page):
        bars = page["contradiction"]["bars"]
        self.assertEqual(len(rows), len(bars))
        operations = {row[5]: row for row in page["operations"]}
        for row, bar in zip(rows, bars):
            self.assertIn(bar["text"], row)
            if not bar["is_open"] and bar["attempt"] in operations:
                node, _, ended, *_ = operations[bar["attempt"]]
                self.assertEqual((node, ended),
                                 (bar["node"], bar["replied_us"]))
        self.assertEqual([bars[-1]["replied_us"], bars[-1]["node"]],
                         [page["wrong"]["time"], page["wrong"]["node"]])
        if "debugger" in page:
            number, _ = page["debugger"]["replies"][-1]
            step, = (one for one in page["debugger"]["steps"]
                     if one["n"] == number)
            self.assertEqual(step["node"], bars[-1]["node"])

    def check_bug(self, path, test):
        """Returns the labels of the terminal's fields."""
        folder = recorded.FOLDER / "failure-page"
        planted.plant(planted.load(path), ROOT, folder)
        with tempfile.TemporaryDirectory() as pages:
            output, _, page = recorded.grade(
                folder, pathlib.Path(pages), "--only", test,
                lab=test.partition("/")[0], CONCLAVE_MEMORY_CHECKS="1")
        if page is None:  # It fails only with real processes or other seeds.
            return set()
        fields = last_fields(output)
        self.check_fields(fields, page)
        if "replies" in fields:
            self.check_bars(fields["replies"], page)
        return set(fields)

    def test_the_page_has_what_the_terminal_has(self):
        bugs = every_bug() if IS_FULL else [
            (name, test, *ROOT.glob(f"solution/bugs/*/{name}.patch"))
            for name, test in SAMPLE]
        seen = set()
        for name, test, path in bugs:
            with self.subTest(name):
                seen |= self.check_bug(path, test)
        self.assertLessEqual({"expected", "actual", "cause", "location",
                              "your log", "replies"}, seen)
