"""A server that is told to stop ends in order, however many signals follow."""

import os
import signal
import subprocess
import sys
import unittest

from paths import ROOT

# From the first signal on, the server gets another before each line that
# Python runs, in the standard library too.
SERVER = """
import os, sys
from conclave.common import stop_signals

def send(*_):
    os.kill(os.getpid(), int(sys.argv[1]))
    return send

async def server(stop):
    send()
    await stop.wait()
    sys.settrace(send)

stop_signals.serve(server)
send()
print("ended")
"""


class StopSignals(unittest.TestCase):
    def test_no_moment_of_the_end_is_open_to_another_signal(self):
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            with self.subTest(signal=number.name):
                done = subprocess.run(
                    [sys.executable, "-c", SERVER, str(number.value)],
                    env={**os.environ, "PYTHONPATH": str(ROOT / "grader")},
                    capture_output=True, text=True, timeout=600)
                self.assertEqual((done.returncode, done.stdout, done.stderr),
                                 (0, "ended\n", ""))
