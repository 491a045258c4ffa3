"""An exception in a test is located, and is charged to the student only if a
reply can cause it."""

import asyncio
import pathlib
import tempfile
import unittest

from conclave import RespError
from conclave.common import tracebacks
from conclave.common.failure import ODD_ANSWER, unreadable
from conclave.course import discover
from conclave.language.cluster import Cluster

SOURCE = '''import asyncio
from conclave import test
@test("Claim", points=1)
async def claim(c, reply):
    {}
'''
REPLIES = (None, 7, b"", b"x", [], [b"x", 1], RespError("ERR no"))


class Exceptions(unittest.TestCase):
    def blamed(self, line, replies=REPLIES):
        """For the replies that raise, whether the test is at fault."""
        found = set()
        with tempfile.TemporaryDirectory() as directory:
            path = pathlib.Path(directory, "tests.py")
            path.write_text(SOURCE.format(line))
            test, = discover.tests_in(path, "conclave_course_slips")
            for reply in replies:
                try:
                    asyncio.run(test.function(object.__new__(Cluster), reply))
                except ODD_ANSWER as error:
                    self.assertIn("tests.py:5", unreadable(error, "").observed)
                    found.add(tracebacks.is_mistake_in_test(error))
        return found

    def test_slips_of_the_author(self):
        for line in ("await c.isolat(1)", "await asyncio.slep(1)",
                     "await c.kill()", "await c.cmd(1, 'X', timeout=1)",
                     "c.check(reply, expect='', observed='')",
                     "await c.check(True, '', '')", "reply.decod()"):
            self.assertEqual(self.blamed(line, REPLIES[1:]), {True}, line)

    def test_no_reply_makes_a_correct_line_look_wrong(self):
        for line in ("reply.decode()", "reply[1]", "int(reply)", "reply + 1",
                     "a, b = reply", "c.check(len(reply) < 9, '', '')",
                     "c.check(*reply)", "reply.split(b' ')[1].upper()",
                     "await c.sleep(reply)", "reply.startswith('ERR')"):
            self.assertEqual(self.blamed(line), {False}, line)
