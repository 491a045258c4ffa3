"""Closing a terminal's window stops its container, and a directory that a Mac
protects gets the right advice. The engine is a mock; no container runs."""

import itertools
import os
import pathlib
import pty
import select
import shutil
import subprocess
import tempfile
import unittest

from paths import ROOT

# It prints to the descriptor $EVENTS, which every process inherits. A second
# hangup, as the kernel sends when the shell has exited, arrives during `stop`.
ENGINE = """#!/bin/bash
case "$1 $*" in
--version*) echo "${0##*/} version 1" ;;
stop*) kill -HUP $$; echo "stop $2" >&$EVENTS ;;
*--init*)
    while [ "$1" != --name ]; do shift; done
    echo "run $2" >&$EVENTS
    exec sleep "$LASTS_S"
    ;;
run*) [ -z "$REFUSAL" ] || { echo "$REFUSAL" >&2; exit 125; } ;;
esac
"""
HANGS_S = 120


class Window(unittest.TestCase):
    def setUp(self):
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, self.home)
        for name in "docker", "podman":
            (self.home / name).write_text(ENGINE)
            (self.home / name).chmod(0o755)
        self.env = {"PATH": os.environ["PATH"], "HOME": str(self.home),
                    "HISTFILE": "", "CONCLAVE_COURSE": "",
                    "CONCLAVE_CONTAINER": str(self.home / "docker")}

    def type_in_a_window(self, line, **env):
        """Returns the terminal, and the pipe with the engine's events."""
        read, write = os.pipe()
        os.set_inheritable(write, True)
        shell, terminal = pty.fork()
        if shell == 0:
            os.chdir(ROOT)
            os.execvpe("bash", ["bash", "--norc", "-i"],
                       {**self.env, "EVENTS": str(write), **env})
        os.close(write)
        self.addCleanup(os.waitpid, shell, 0)
        window, events = open(terminal, "wb", 0), open(read, "rb", 0)
        self.addCleanup(window.close)
        self.addCleanup(events.close)
        window.write(f"{line}\n".encode())
        return window, events

    def next_event(self, events):
        """It is empty when every process has exited."""
        self.assertTrue(select.select([events], [], [], HANGS_S)[0])
        return events.readline().decode().split()

    def test_closing_the_window_stops_that_container(self):
        for engine, shell, pipe in itertools.product(
                ("docker", "podman"), ("sh", "bash --posix"), ("", "| cat")):
            with self.subTest(engine=engine, shell=shell, pipe=pipe):
                window, events = self.type_in_a_window(
                    f"{shell} grader/container learn {pipe}", LASTS_S="100",
                    CONCLAVE_CONTAINER=str(self.home / engine))
                _, name = self.next_event(events)
                window.close()
                self.assertEqual(self.next_event(events), ["stop", name])
                self.assertEqual(self.next_event(events), [])

    def test_a_command_that_ends_leaves_no_process(self):
        _, events = self.type_in_a_window("grader/container learn; exit",
                                          LASTS_S="0")
        self.assertEqual(self.next_event(events)[0], "run")
        self.assertEqual(self.next_event(events), [])

    def test_only_a_protected_directory_gets_the_privacy_setting(self):
        for refusal, name in itertools.product(
                ("mount source /host_mnt", "Error: statfs "),
                ("Desktop", "Documents", "Downloads", "code")):
            text = f"{refusal}{self.home}/{name}/kit: operation not permitted"
            done = subprocess.run(
                [ROOT / "grader/container", "learn"], text=True,
                capture_output=True, env={**self.env, "REFUSAL": text})
            self.assertEqual(done.returncode, 2)
            self.assertEqual("Privacy" in done.stderr, name != "code")
            self.assertEqual("File sharing" in done.stderr, name == "code")
