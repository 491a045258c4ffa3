"""A node writes nothing when it gets an entry that it already has. The report
must not call such an entry "never written"."""

import unittest

from conclave import Method, encode_reply, encode_request
from conclave.common.layout import Member
from conclave.observed import lost_entries
from conclave.observed.lost_entries import Fate
from conclave.observed.promised_entries import Promises
from conclave.observed.disk_events import DiskHistory
from conclave.observed.failed_run import FailedRun
from conclave.observed.record import Record

COMMAND = b"the first command"
RECORDED_BYTES = 4096
WRITE = ["2600 1 change 1 0 create log / 0 0",
         f"2600 1 change 2 1 append log / 0 {len(COMMAND)}",
         f"2600 1 data {COMMAND.hex()}"]
EMPTY_RESTART = ["90000 1 crash process", "91000 1 recovered node 0 0"]


def append(leader, term):
    """The leader sends entry 1, of term 1."""
    method = Method.APPEND_ENTRIES
    return (leader, method,
            encode_request(method, term=term, leader=leader,
                           entries=[(1, COMMAND)]),
            encode_reply(method, term=term, success=True, match_index=1))


def campaign(candidate, term):
    method = Method.REQUEST_VOTE
    return (candidate, method,
            encode_request(method, term=term, candidate=candidate),
            encode_reply(method, term=term, granted=True))


def first_chunk(leader, term):
    method = Method.INSTALL_SNAPSHOT
    return (leader, method,
            encode_request(method, term=term, leader=leader, data=b"state",
                           last_included_index=9, last_included_term=term),
            encode_reply(method, term=term, next_offset=5))


def run_of(calls, disk_lines):
    """The calls are between nodes 1 and 2, at 2 ms, 4 ms and so on. As in a
    real record, a long frame is cut short."""
    record = Record(lambda violation: None)
    for call, (caller, method, request, reply) in enumerate(calls, 1):
        frames = [(f"{caller} {3 - caller}", "REQUEST", request),
                  (f"{3 - caller} {caller}", "REPLY", reply)]
        for number, (ends, kind, payload) in enumerate(frames, 2 * call):
            record.feed(f"F {number}000 {number} {ends} {caller} {caller} "
                        f"{kind} {int(method)} {call} {len(payload)} "
                        f"{payload[:RECORDED_BYTES].hex()}")
            record.feed(f"D {number}500 {number} 0")
    return FailedRun(99000, {1: Member(), 2: Member()}, record.frames,
                     disks=DiskHistory([*disk_lines, *EMPTY_RESTART]))


def fate(calls, disk_lines):
    return lost_entries.find(run_of(calls, disk_lines), "", 1, ()).fate()


class ResentEntries(unittest.TestCase):
    def check(self, *calls):
        self.assertIs(fate(calls, WRITE), Fate.NOT_RECOVERED)
        self.assertIs(fate(calls, []), Fate.NEVER_WRITTEN)

    def test_a_former_leader_gets_its_own_entry(self):
        self.check(campaign(1, 1), append(1, 1), append(2, 2))

    def test_a_follower_gets_an_entry_again_after_an_unfinished_snapshot(self):
        self.check(append(2, 1), first_chunk(2, 2), append(2, 3))

    def test_an_entry_arrived_when_any_frame_first_brought_it(self):
        """The record shows entry 2 in a frame of its own, but not behind a
        long entry."""
        method = Method.APPEND_ENTRIES
        reply = encode_reply(method, term=1, success=True, match_index=2)
        hidden = (2, method, encode_request(
            method, term=1, leader=2,
            entries=[(1, b"x" * RECORDED_BYTES), (1, COMMAND)]), reply)
        shown = (2, method, encode_request(
            method, term=1, leader=2, prev_log_index=1, prev_log_term=1,
            entries=[(1, COMMAND)]), reply)
        for calls in ([hidden, shown], [shown, hidden, shown],
                      [hidden, first_chunk(2, 1), shown]):
            entry = Promises(run_of(calls, []), 1, 99000).entries()[-1]
            self.assertEqual((entry.command.data, entry.command.since_us),
                             (COMMAND, 2500))

    def test_an_entry_is_promised_by_the_first_reply_that_covers_it(self):
        method = Method.APPEND_ENTRIES
        request = encode_request(method, term=1, leader=2,
                                 entries=[(1, COMMAND), (1, b"the second")])
        calls = [(2, method, request, encode_reply(
            method, term=1, success=True, match_index=match_index))
            for match_index in (1, 2, 2)]
        entries = Promises(run_of(calls, []), 1, 99000).entries()
        self.assertEqual(
            [(entry.index, entry.promised_us) for entry in entries],
            [(1, 3000), (2, 5000)])
