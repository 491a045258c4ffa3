"""A machine that allows little, played on this one.

    machine = standin.Machine(tasks=100, read_only=[folder])
    status, said = machine.run(["make"], cwd=folder)

What runs there is an ordinary user's without an account, who may start so many
processes, and can make no namespace and mount nothing (as in a container).
Root is needed to play it.
"""

import os
import pathlib
import resource
import shlex
import shutil
import subprocess
import tempfile
import unittest
from dataclasses import dataclass, field
from typing import Sequence

from paths import ROOT

CONFINE = ROOT / (os.environ.get("BUILD") or "build") / "release" / "confine"
USER = 61_000 + os.getpid() % 184  # nobody's, and no other test's
PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# (This machine's cache for compilers is not there.)
ENV = {"PATH": PATH, "HOME": "/", "CCACHE_DISABLE": "1"}
MB = 1 << 20
_TOP = "/var/tmp"   # where other users get to
_LOOPBACK = (f"PYTHONPATH={shlex.quote(str(ROOT / 'grader'))} python3 -B -c "
             "'from conclave.processes import sandbox_net as net; "
             "net._bring_up(b\"lo\")'")


def needs_root():
    """A reason to skip, or ""."""
    if os.geteuid() != 0:
        return "only root can play another user"
    if shutil.which("unshare") is None:
        return "there is no unshare(1)"
    able = subprocess.run(
        ["unshare", "--mount", "mount", "-t", "tmpfs", "tmpfs", "/mnt"],
        capture_output=True, check=False)
    return "" if able.returncode == 0 else "nothing can be mounted here"


class Folder(unittest.TestCase):
    """A test with a folder that other users get to."""

    def setUp(self):
        why = needs_root()
        if why:
            self.skipTest(why)
        subprocess.run(["make", "-s", "confine"], cwd=ROOT, check=True,
                       env={**os.environ, "MAKEFLAGS": ""})
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="cv-t-", dir=_TOP))
        self.folder.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)


@dataclass
class Machine:
    """What it allows."""

    user: int = USER            # who runs; 0: root of a container
    tasks: int = 100            # processes and threads
    file_mb: int = 100          # of one file
    read_only: Sequence[pathlib.Path] = ()
    tmp: str = "mode=1777"      # how /tmp is mounted: noexec, size=1m, ...
    network: bool = True        # False: the loopback alone
    env: dict[str, str] = field(default_factory=dict)
    used_s: float = 0.0         # of CPU time, by what has run there

    def run(self, words: Sequence[str], cwd: pathlib.Path
            ) -> tuple[int, str]:
        """Runs a program there: its exit status, and what it printed."""
        confine = pathlib.Path(cwd) / ".confine"
        shutil.copy2(CONFINE, confine)
        lines = [] if self.network else [_LOOPBACK]  # the kit may lie in /tmp
        lines.append(f"mount -t tmpfs -o {self.tmp} tmpfs /tmp")
        for one in self.read_only:
            name = shlex.quote(str(one))
            lines += [f"mount --bind {name} {name}",
                      f"mount -o remount,ro,bind {name}"]
        inner = [str(confine), "--tool", "--sockets",
                 "--limit", f"nproc={self.tasks}",
                 "--limit", f"fsize={self.file_mb * MB}"]
        if self.user:
            inner += ["--user", str(self.user)]
        lines.append("exec " + shlex.join([*inner, "--", "/usr/bin/env",
                                           *words]))
        kinds = ["--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
        before = _children_s()
        done = subprocess.run(
            ["unshare", *kinds, *([] if self.network else ["--net"]), "sh",
             "-ec",
             "\n".join(lines)],
            cwd=cwd, env={**ENV, **self.env}, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.used_s += _children_s() - before
        confine.unlink()
        return done.returncode, done.stdout.decode(errors="replace")


def _children_s():
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime
