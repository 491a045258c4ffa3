"""Students' names and descriptions of their messages."""

import random
import struct
import unittest

from conclave import Frame, encode_reply
from conclave.observed import frames, listing, named_messages

METHOD = 40000
FIELDS = "sum:i64 scores[team:span goals:u8] rest*[n:u16]"
BODY = struct.pack("<qII4sB5H", -2, 1, 4, b"Ajax", 3, 5, 6, 7, 8, 9)


def declare(text):
    return named_messages.declare(f"0.000100  n1  t0  message   {text}")


def shown(fields, body):
    declare(f"{METHOD} name=Scores")
    declare(f"{METHOD} reply={fields}")
    return listing.describe(Frame(
        "REPLY", METHOD, 1, encode_reply(METHOD, body=body), frm=1, to=2,
        delivered_us=[0]))


class NamedMessages(unittest.TestCase):
    def tearDown(self):
        named_messages.forget()

    def test_a_frame_has_its_name_and_fields(self):
        self.assertEqual(shown(FIELDS, BODY),
                         '1 -> 2  REPLY   Scores call 1: OK, sum -2, scores '
                         '[team "Ajax" goals 3], rest [n 5; 4 more]')

    def test_a_wrong_description_is_explained(self):
        for fields, reason in (("sum:int", "cannot read 'sum:int'"),
                               ("a[b:u8", "a ] is missing"),
                               ("a*[]", "cannot read ']'"),
                               ("a[b:u8]", "the body ends inside 'a'"),
                               ("größe:u8", "bytes are left"),
                               ("a\x1b:u8", "cannot read 'a?:u8'"),
                               ("a:u8", "bytes are left")):
            self.assertIn(f"31 bytes (message_fields: {reason}",
                          shown(fields, BODY))

    def test_a_node_cannot_rename_the_methods_of_the_kit(self):
        for number in "1", "00001", "05000", "70000":
            self.assertFalse(declare(f"{number} name=Mine"))
        self.assertEqual(frames.method_name(1), "RequestVote")

    def test_any_description_and_body_can_be_shown(self):
        rng = random.Random(1)
        cases = [("a*[" * 98 + "b:u8" + "]" * 98, BODY), ("a[" * 200, BODY)]
        for _ in range(2000):
            at, cut = rng.randrange(len(FIELDS)), rng.randrange(len(BODY))
            cases.append((FIELDS[:at] + rng.choice("[]*: x") + FIELDS[at + 1:],
                          BODY[:cut] + rng.randbytes(rng.randrange(9))))
        for fields, body in cases:
            self.assertRegex(shown(fields, body), r"Scores call 1: OK, .+\Z")
