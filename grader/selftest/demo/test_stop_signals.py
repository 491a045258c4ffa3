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
UNDER_NOHUP = """
import asyncio, os, signal
from conclave.common import stop_signals

async def server(stop):
    os.kill(os.getpid(), signal.SIGHUP)
    await asyncio.sleep(0.01)
    print(stop.is_set())

signal.signal(signal.SIGHUP, signal.SIG_IGN)
stop_signals.serve(server)
"""


def run(program, *arguments):
    done = subprocess.run(
        [sys.executable, "-c", program, *arguments],
        env={**os.environ, "PYTHONPATH": str(ROOT / "grader")},
        capture_output=True, text=True, timeout=600)
    return done.returncode, done.stdout, done.stderr


class StopSignals(unittest.TestCase):
    def test_a_closed_terminal_does_not_stop_a_server_under_nohup(self):
        self.assertEqual(run(UNDER_NOHUP), (0, "False\n", ""))

    def test_no_moment_of_the_end_is_open_to_another_signal(self):
        for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
            with self.subTest(signal=number.name):
                self.assertEqual(run(SERVER, str(number.value)),
                                 (0, "ended\n", ""))
