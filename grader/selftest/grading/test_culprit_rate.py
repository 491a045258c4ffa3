"""How often a report names the earlier lab with a seeded bug, and how often it
blames a correct one. `make test-all ARGS=culprit_rate` measures both rates;
otherwise one bug of each kind is tried."""

import unittest

import planted_stacks
from conclave.bugs import planted
from conclave.course import discover
from full_run import IS_FULL
from paths import ROOT

SLOW = 20
_CLUSTER = "agreement follower_fails leader_fails reconnection"
_RESTARTS = "serves entries_survive one_restarts"
_STORE = "sets_and_gets kept snapshot log_is_bounded"
# Seeded bugs, and a later lab's tests of which at least one fails.
EARLIER = [
    ("own-vote-missing clock-of-32-bits never-again half-is-majority "
     "leader-deaf-to-terms vote-before-term log-length-only",
     "replication", "leader_fails swarm"),
    ("method-big-endian dials-once reply-without-method length-counts-itself",
     "replication", _CLUSTER),
    ("applier-not-woken no-no-op commit-scan-stops", "persistence", _RESTARTS),
    ("append-not-durable", "persistence", f"{_RESTARTS} majority_power"),
    ("restored-keeps-last-applied", "persistence",
     "restart_from_snapshot lagging_follower"),
    ("index-is-enough", "kv", "sets_and_gets crashes swarm"),
    ("no-syncs", "kv", _STORE),
    ("rename-without-folder-sync snapshot-not-synced", "kv",
     f"{_STORE} expiry_kept")]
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


def culprit_of(bug, tests, without=()):
    found = planted_stacks.grade(planted_stacks.write_stack(bug), *tests, "-x",
                                 without=without)
    print(f"{bug.stage}/{bug.name}: {found}", flush=True)
    assert found.test, f"{bug.name} fails none of {tests}"
    return found.culprit


class Rates(unittest.TestCase):
    def test_nine_in_ten_bugs_of_an_earlier_lab_are_named(self):
        cases = [(name, [f"{lab}/{test}" for test in tests.split()])
                 for names, lab, tests in EARLIER for name in names.split()]
        named = []
        for name, tests in cases[:None if IS_FULL else 1]:
            patch, = ROOT.glob(f"solution/bugs/[1-4]-*/{name}.patch")
            named.append(
                culprit_of(planted.load(patch), tests) == patch.parent.name)
        print(f"{sum(named)} of {len(named)} bugs in an earlier lab are named")
        self.assertGreaterEqual(sum(named), 0.9 * len(named))

    def test_no_bug_of_the_current_lab_is_blamed_on_an_earlier_one(self):
        """As in a class, the student lacks the solution of the current lab."""
        for lab in CURRENT[:None if IS_FULL else 1]:
            cases = list(cluster_bugs(lab))
            for bug, test in cases[:PER_LAB if IS_FULL else 1]:
                with self.subTest(bug.name):
                    self.assertEqual(culprit_of(bug, [test], [lab]), "")
