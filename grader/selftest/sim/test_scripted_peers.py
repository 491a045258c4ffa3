"""The labs' scripted peers send only what docs/protocol.md allows. Each test
with such peers, graded or not, runs on the reference solution.
"""

import functools
import unittest

import peer_protocol
from conclave.course import discover, official, results
from conclave.course.rule import Rule
from conclave.course.spec import SIM
from conclave.engine import trial
from conclave.observed.frames import (Frame, Method, encode_reply,
                                      encode_request)
from sim_world import ROOT, reference

SLOW = 45

# Tests of the handling of malformed input, which a step or a header specifies.
MALFORMED = {
    "rpc/late_reply", "rpc/outcomes_returned", "rpc/ping_outcomes",
    "rpc/odd_frames_dropped", "rpc/expired", "rpc/at_rest",
    "replication/garbage_refused", "lease/lease_ends",
    "lease/ends_without_drift", "register/asks_again", "register/get_retries",
    "rpc/expired_not_intercepted", "election/malformed_request_fails",
    "replication/malformed_request_fails",
    "failover/heartbeats_flow", "failover/admits_a_server",
    "failover/update_answered", "failover/view_calls_wait",
    "rpc/expired_outcome", "rpc/other_frames_ignored",
    "rpc/streams_stay_open"}
built = functools.lru_cache(maxsize=None)(reference)


def violations_in(lab, test):
    sim, code = built(lab=lab.name)
    found = {}

    def look(c):
        for text, frame in peer_protocol.violations(c.frames, c.spec.peers):
            found.setdefault(text, frame)

    result = trial.run_sim(trial.Trial(
        spec=test, name=discover.test_id(lab, test), stack=results.OWN,
        binary=code, proxy=sim, seed=1, seeds=max(1, len(test.clusters)),
        replay="none", raft="election" in lab.stages, sanitized=False,
        trace=False, brief=True, world=SIM, replaced=lab.replaces,
        rules=(Rule("peers", "", "", "", look),)))
    assert result.passed, f"{result.name}: {result.observed}"
    return [f"{text}: {frame.msg}" for text, frame in found.items()]


class Peers(unittest.TestCase):
    def test_a_conflict_beyond_the_request_is_found(self):
        def exchange(conflict_index):
            method = Method.APPEND_ENTRIES
            payloads = (encode_request(method, term=3, leader=1,
                                       prev_log_index=4, prev_log_term=2),
                        encode_reply(method, term=3,
                                     conflict_index=conflict_index))
            return [Frame(kind, method, 7, data, frm=node, size=len(data))
                    for kind, node, data
                    in zip(("REQUEST", "REPLY"), (1, 2), payloads)]

        for index, count in (0, 0), (1, 0), (4, 0), (5, 1), (99, 1):
            self.assertEqual(len(list(peer_protocol.violations(
                exchange(index), [2]))), count, index)

    @unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
    def test_every_lab(self):
        found = {}
        for course in official.with_hidden(ROOT / "solution" / "hidden",
                                           discover.load_all(ROOT / "labs")):
            for test in course.lab.with_checks(course.tests):
                has_peers = test.peers or any(
                    one.get("peers") for one in test.clusters)
                if has_peers and SIM in test.worlds and not test.guests:
                    name = discover.test_id(course.lab, test)
                    found[name] = violations_in(course.lab, test)
        self.maxDiff = None
        self.assertEqual({name: texts for name, texts in found.items()
                          if texts and name not in MALFORMED}, {})
        self.assertEqual([name for name in MALFORMED if not found[name]], [])
