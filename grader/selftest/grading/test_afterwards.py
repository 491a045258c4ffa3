"""afterwards.py: what is judged of real nodes, when a test is over."""

import struct
import unittest

from conclave.observed import afterwards
from conclave.observed.record import (APPLY, RESTORE, SNAPSHOT,
                                      START, Act, Record)

GROUPS = {1: 1, 2: 1, 3: 1, 4: 2, 5: 2}
STARTED = Act(START)


def head(request):
    """Of a request, or of a reply that says no error."""
    return struct.pack("<IQQ", 40, 0, 0) if request else struct.pack("<i", 0)


class Judged(unittest.TestCase):
    """Nodes 1 to 3 are a group, and 4 and 5 are."""

    def setUp(self):
        self.record = Record(lambda one: None)
        self.record.feed("B 1 * raft 50 150 300 1.0")
        self.acts = {node: [] for node in GROUPS}

    def says(self, frm, to, method, body, kind="REQUEST"):
        payload = head(kind == "REQUEST") + body
        number = len(self.record.frames) + 1
        self.record.feed(f"F {number} {number} {frm} {to} 1 {frm} {kind} "
                         f"{method} 1 {len(payload)} {payload.hex()}")

    def leads(self, frm, to, term):
        self.says(frm, to, 2, struct.pack("<QIQQQI", term, frm, 0, 0, 0, 0))

    def votes(self, frm, to, term):
        self.says(frm, to, 1, struct.pack("<Q?", term, True), "REPLY")

    def broken(self):
        return [(one.rule, one.node) for one in afterwards.violations(
            self.record, self.acts, GROUPS)]

    def asks(self, frm, to, term):
        self.says(frm, to, 1, struct.pack("<QIQQ", term, frm, 0, 0))

    def test_a_vote_counts_only_in_the_term_of_its_request(self):
        self.asks(1, 2, 4)
        self.votes(2, 1, 4)
        self.leads(1, 2, 4)
        self.assertEqual(self.broken(), [])
        self.leads(1, 2, 5)
        self.assertEqual(self.broken(), [("vote-quorum", 1)])

    def test_a_spare_is_not_needed_for_a_majority(self):
        self.leads(4, 5, 4)
        self.assertEqual(self.broken(), [("vote-quorum", 4)])
        self.record.feed("B 2 5 spare")
        self.assertEqual(self.broken(), [])

    def test_two_leaders_of_a_group_in_a_term(self):
        for voter, candidate, term in ((2, 1, 4), (3, 2, 5), (5, 4, 4),
                                       (1, 3, 4)):
            self.votes(voter, candidate, term)
        self.leads(1, 2, 4)
        self.leads(2, 3, 5)
        self.leads(4, 5, 4)
        self.assertEqual(self.broken(), [])
        self.leads(3, 2, 4)
        self.assertEqual(self.broken(), [("election-safety", 3)])

    def test_two_votes_in_a_term(self):
        self.votes(2, 1, 4)
        self.votes(2, 1, 4)
        self.votes(2, 3, 5)
        self.assertEqual(self.broken(), [])
        self.votes(2, 3, 4)
        self.assertEqual(self.broken(), [("vote-once", 2)])

    def test_a_candidate_votes_for_itself(self):
        self.votes(2, 1, 4)
        self.says(2, 3, 1, struct.pack("<QIQQ", 4, 2, 0, 0))
        self.assertEqual(self.broken(), [("vote-once", 2)])

    def test_who_is_played_by_the_test_may_do_what_it_likes(self):
        del self.acts[3]
        self.votes(2, 1, 4)
        self.leads(1, 2, 4)
        self.leads(3, 2, 4)
        self.acts[1] = [STARTED, Act(APPLY, 1, 4, hash=7)]
        self.acts[2] = [STARTED, Act(APPLY, 1, 4, hash=8)]
        self.assertEqual(self.broken(), [])

    def test_entries_are_applied_in_their_order(self):
        self.acts[1] = [STARTED, Act(APPLY, 1, 1), Act(APPLY, 2, 1), STARTED,
                        Act(RESTORE, 2, 1), Act(APPLY, 3, 1)]
        self.assertEqual(self.broken(), [])
        self.acts[2] = [STARTED, Act(APPLY, 1, 1), Act(APPLY, 3, 1)]
        self.assertEqual(self.broken(), [("apply-order", 2)])

    def test_two_entries_at_one_index(self):
        self.acts[1] = [STARTED, Act(APPLY, 1, 1, hash=7)]
        self.acts[4] = [STARTED, Act(APPLY, 1, 1, hash=8)]
        self.assertEqual(self.broken(), [])
        self.acts[3] = [STARTED, Act(APPLY, 1, 1, hash=8)]
        self.assertEqual(self.broken(), [("state-machine-safety", 3)])
        self.record.feed("B 2 1 log 1")
        self.assertEqual(self.broken(), [])

    def test_two_states_after_one_entry(self):
        self.acts[1] = [STARTED, Act(APPLY, 1, 1), Act(SNAPSHOT, 1, 1, hash=7)]
        self.acts[2] = [STARTED, Act(RESTORE, 1, 1, hash=8)]
        self.assertEqual(self.broken(), [("snapshot-equal", 2)])

    def test_different_states_name_a_restore_since_the_last_start(self):
        restore = [STARTED, Act(RESTORE, 1, 1)]
        self.acts[1] = [*restore, Act(APPLY, 2, 1),
                        Act(SNAPSHOT, 2, 1, hash=7)]
        self.acts[2] = [*restore, STARTED, Act(APPLY, 1, 1), Act(APPLY, 2, 1),
                        Act(SNAPSHOT, 2, 1, hash=8)]
        found, = afterwards.violations(self.record, self.acts, GROUPS)
        self.assertEqual(found.observed,
                         "at index 2, the snapshot of node 1 (from term 1, "
                         "after a restore) differs from that of node 2 (from "
                         "term 1)")

    def test_nothing_is_judged_where_nobody_is_elected(self):
        self.leads(1, 2, 4)
        self.leads(2, 3, 4)
        self.record.notes.clear()
        self.assertEqual(self.broken(), [])
