"""MEMBER ADD makes no voter of a node that cannot store entries.
test_live_majority.py has the removals."""

import shutil
import unittest

from full_run import only_in_full_run
from operated_store import FIRST, SETTINGS, WITHOUT_PRE_VOTE, OperatedStore
from previous_kit import previous_node
from sim_world import real_node

SLOW = 1
MAX_ROOM_MB = 1 << 20


def start_newcomer(store, program):
    store.stop(4)
    store.place(4)
    store.reload()
    store.program = program
    store.start(4)


class Newcomers(unittest.TestCase):
    def check_programs(self, wrong, right, cause, settings=SETTINGS):
        store = OperatedStore(self, real_node("membership"), settings)
        store.stop(3)
        store.leader()
        start_newcomer(store, wrong)
        self.assertRegex(store.ask_leader("MEMBER", "ADD", 4), cause)
        self.assertEqual(store.ask_leader("MEMBERS"), list(FIRST))
        start_newcomer(store, right)
        store.insist("MEMBER", "ADD", 4)
        store.catch_up([4])

    def test_a_program_that_describes_itself(self):
        self.check_programs(real_node("kv"), real_node("membership"),
                            "^-ERR node 4 .* has fixed voters")

    def test_without_pre_vote(self):
        """If the leader changes in the trial, the next finds the node down."""
        self.check_programs(real_node("kv"), real_node("membership"),
                            "it stopped after an entry|does not answer",
                            WITHOUT_PRE_VOTE)

    @only_in_full_run
    def test_programs_of_the_previous_kit(self):
        self.check_programs(previous_node("kv"), previous_node("membership"),
                            "^-ERR node 4 .* has fixed voters",
                            SETTINGS + "pre_vote 1\n")

    def test_a_nearly_full_disk(self):
        store = OperatedStore(self, real_node("membership"),
                              SETTINGS + "min_room_mb 1\n")
        if shutil.disk_usage(store.where).free >> 20 >= MAX_ROOM_MB:
            self.skipTest("needs a disk with less than 1 TB free")
        store.settings[-1] = f"min_room_mb {MAX_ROOM_MB}"
        store.place(4)
        store.start(4)
        store.settings[-1] = "min_room_mb 1"
        store.reload(*FIRST)
        reply = "-SLOW"
        while reply.startswith("-SLOW"):   # A busy machine loses answers.
            reply = store.ask_leader("MEMBER", "ADD", 4)
        self.assertRegex(reply, "^-ERR node 4 .* less free disk space")
