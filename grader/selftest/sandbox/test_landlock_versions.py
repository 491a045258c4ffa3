"""An ordinary user gets what docs/sandbox.md says, with each version of
Landlock up to this kernel's."""

import contextlib
import os
import pathlib
import shutil
import socket
import subprocess
import tempfile
import unittest

import system_python
from compiler import CC
from conclave.processes import sandbox_probe
from conclave.processes.sandbox import BUBBLEWRAP, LIMITS, NODE, SIM
from paths import ROOT
from staff_server import INSTRUCTOR, as_user

PYTHON = "/usr/bin/python3"
# Prints the names of the attempts that succeed.
ATTEMPTS = """
import os, sys, _socket as s
top, allowed, other = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
attempts = {
    "write own": lambda: open(top + "/own/file", "w"),
    "rename own": lambda: os.rename(top + "/own/file", top + "/own/new"),
    "read given": lambda: open(top + "/given"),
    "read private": lambda: open(top + "/private"),
    "write given": lambda: open(top + "/given", "a"),
    "truncate": lambda: os.truncate(top + "/private", 0),
    "open to truncate": lambda: os.open(top + "/given", os.O_TRUNC),
    "TCP": s.socket,
    "UDP": lambda: s.socket(s.AF_INET, s.SOCK_DGRAM),
    "MPTCP": lambda: s.socket(s.AF_INET, s.SOCK_STREAM, 262),
    "Unix": lambda: s.socket(s.AF_UNIX),
    "pair": s.socketpair,
    "allowed port": lambda: s.socket().connect(("127.0.0.1", allowed)),
    "other port": lambda: s.socket().connect(("127.0.0.1", other)),
    "fast open": lambda: s.socket().sendto(
        b"x", s.MSG_FASTOPEN, ("127.0.0.1", other))}
for name, attempt in attempts.items():
    try:
        attempt()
        print(name)
    except OSError:
        pass
"""


def expected(version, level, kind):
    names = {"write own", "rename own", "read given"}
    if level == LIMITS and version == 0:
        names |= {"read private", "write given"}
    if kind == SIM:
        return names | {"pair"}  # for its own processes
    return (
        names
        | {"TCP", "allowed port"}
        | ({"other port"} if version < 4 else set())
    )


@unittest.skipUnless(os.path.exists(PYTHON), f"needs {PYTHON}")
class Versions(unittest.TestCase):
    def setUp(self):
        if os.geteuid() == 0:  # as_user would ask only after the compiling.
            system_python.require_open_to_others()
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.top.chmod(0o777)
        shutil.copy(ROOT / "Makefile", self.top)  # The probe reads it.
        (self.top / "Makefile").chmod(0o644)
        self.link("real", *(ROOT / "grader/confine").glob("*.c"), "-r")
        self.kernel = sandbox_probe._kernel(
            self.link("confine", self.top / "real")
        )
        if not self.kernel.filters:
            self.skipTest("this kernel cannot filter system calls")

    def link(self, name, *arguments):
        subprocess.run([*CC, *arguments, "-o", self.top / name], check=True)
        (self.top / name).chmod(0o755)
        return self.top / name

    def attempt(self, confine, level, kind):
        sandbox = sandbox_probe.choose(level, confine, self.top)
        work = pathlib.Path(tempfile.mkdtemp(dir=self.top))
        (work / "own").mkdir()
        for name in "given", "private":
            (work / name).write_text("text")
        with socket.create_server(
            ("127.0.0.1", 0)
        ) as allowed, socket.create_server(("127.0.0.1", 0)) as other:
            ports = [server.getsockname()[1] for server in (allowed, other)]
            command = [
                PYTHON,
                "-IS",
                "-c",
                ATTEMPTS,
                str(work),
                *map(str, ports),
            ]
            return set(
                subprocess.check_output(
                    sandbox.wrap(
                        command,
                        kind,
                        [work / "given"],
                        [work / "own"],
                        ports[:1],
                    ),
                    cwd="/",
                    text=True,
                    env={},
                ).splitlines()
            )

    def check(self, level):
        user = INSTRUCTOR if os.geteuid() == 0 else 0  # 0 stays who it is.
        for version in range(self.kernel.landlock + 1):
            confine = self.link(
                f"confine-{version}",
                self.top / "real",
                f"-DVERSION={version}",
                pathlib.Path(__file__).with_name("old_landlock.c"),
                "-Wl,--wrap=syscall",
            )
            for kind in NODE, SIM:

                def attempt():
                    with contextlib.suppress(sandbox_probe.Unavailable):
                        return self.attempt(confine, level, kind)

                found = as_user(user, attempt)
                if found is None and version == 0 and level == BUBBLEWRAP:
                    self.skipTest(
                        "bubblewrap does not work for an ordinary user"
                    )
                self.assertEqual(
                    found, expected(version, level, kind), (version, kind)
                )

    def test_bubblewrap(self):
        self.check(BUBBLEWRAP)

    def test_limits(self):
        self.check(LIMITS)
