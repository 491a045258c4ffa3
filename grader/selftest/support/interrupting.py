"""Stops a command as an impatient user does."""

import signal
import time


def press_ctrl_c_until_exit(process):
    while process.poll() is None:
        process.send_signal(signal.SIGINT)
        time.sleep(0.001)
