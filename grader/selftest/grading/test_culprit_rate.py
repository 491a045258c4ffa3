"""How often a report names the earlier lab with a seeded bug, and how often it
blames a correct one. `make test-all ARGS=culprit_rate` measures the figures of
docs/benchmarks.md; otherwise one bug of each kind is tried."""

import unittest

import planted_stacks
from conclave.course import discover
from full_run import IS_FULL
from paths import ROOT

# For each lab: how many of its bugs count, and the tests of a later lab.
EARLIER = {
    "2-election": (7, "replication/leader_fails", "replication/swarm"),
    "3-replication": (8, "kv/sets_and_gets", "kv/crashes", "kv/swarm"),
    "4-persistence": (5, "kv/kept", "kv/crashes", "kv/swarm")}
CURRENT = ("2-election", "3-replication", "4-persistence", "5-kv")
PER_LAB = 5


def cluster_bugs(lab):
    """Yields each bug that a test without scripted peers catches, and that
    test. Only there does the timing of the other labs matter."""
    course = discover.load_all(ROOT / "labs", [lab.partition("-")[2]])[-1]
    clusters = {discover.test_id(course.lab, test) for test in course.tests
                if "sim" in test.worlds and not test.peers
                and not test.plan.startswith(("follower", "leader"))}
    for bug in planted_stacks.bugs_of(lab):
        tests = [test for test in bug.caught_by if test in clusters]
        if tests:
            yield bug, tests[-1]


def culprits(cases, count, without=()):
    """The results of the first `count` cases in which a test fails."""
    found = []
    for bug, tests in cases:
        result = planted_stacks.grade(planted_stacks.write_stack(bug), *tests,
                                      "-x", without=without)
        if result.test:
            found.append(result.culprit)
            print(f"{bug.stage}/{bug.name}: {result.test}: {result.culprit!r}",
                  flush=True)
        if len(found) == count:
            return found
    raise AssertionError(f"only {len(found)} bugs make a test fail")


class Rates(unittest.TestCase):
    def test_nine_in_ten_bugs_of_an_earlier_lab_are_named(self):
        named = []
        for lab in list(EARLIER)[:None if IS_FULL else 1]:
            count, *tests = EARLIER[lab]
            cases = ((bug, tests) for bug, _ in cluster_bugs(lab))
            found = culprits(cases, count if IS_FULL else 1)
            named += [culprit == lab for culprit in found]
        print(f"{sum(named)} of {len(named)} bugs in an earlier lab are named")
        self.assertGreaterEqual(sum(named), 0.9 * len(named))

    def test_no_bug_of_the_current_lab_is_blamed_on_an_earlier_one(self):
        """As in a class, the student lacks the solution of the current lab."""
        for lab in CURRENT[:None if IS_FULL else 1]:
            cases = ((bug, [test]) for bug, test in cluster_bugs(lab))
            with self.subTest(lab):
                found = culprits(cases, PER_LAB if IS_FULL else 1, [lab])
                self.assertEqual(set(found), {""})
