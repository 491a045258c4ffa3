"""Imitates a login server: no libuv, an old Python, NFS and many CPUs."""

import errno
import fcntl
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from classroom.grading import crew, grading, one
from classroom.results import store
from conclave.command import grade_settings, options, watch
from conclave.common import cpus, ports, surroundings
from conclave.demo.cluster import Folder
from conclave.submissions.build import Builder
from conclave.worlds import real_world
from paths import ROOT
from shared_objects import share_objects

SLOW = 6


class OnServer(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        patch = mock.patch.dict(
            os.environ, PATH=f"{self.top}:{os.environ['PATH']}",
            BUILD=f"{self.top}/build", MAKEFLAGS="")
        patch.start()
        self.addCleanup(patch.stop)

    def tool(self, name, body):
        (self.top / name).write_text(f"#!/bin/sh\n{body}\n")
        (self.top / name).chmod(0o755)

    def run_command(self, *command):
        done = subprocess.run(command, cwd=ROOT, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True)
        return done.returncode, done.stdout + done.stderr


class WithoutRoot(OnServer):
    def test_only_real_nodes_ask_for_libuv(self):
        for name in "grader", "handout", "labs", "Makefile":
            (self.top / name).symlink_to(ROOT / name)
        with mock.patch("shared_objects.share_bytecode"):
            share_objects(self.top)
        (self.top / "build/release/handout/uv/folder.c.o").unlink()
        (self.top / "uv.h").write_text("#error no libuv\n")
        self.tool("pkg-config", f"echo -I{self.top}")
        self.tool("id", "echo 1000")
        self.tool("apt-get", "exit 1")
        self.tool("sudo", f"echo asked >>{self.top}/calls; exit 1")
        os.environ.pop("UV_LIBS", None)
        lab = shutil.copytree(ROOT / "solution/1-rpc", self.top / "my/1-rpc")
        grade = (sys.executable, "grader/grade", "rpc/echo", "--submission",
                 lab.parent, "--no-memory-checks", "--world")
        status, output = self.run_command(*grade, "sim")
        self.assertEqual(status, 0, output)
        self.assertFalse((self.top / "calls").exists())
        for name in "proxy", "check":  # An earlier shell may have had libuv.
            (self.top / "build/release" / name).touch()
            status, output = self.run_command(*grade, "both")
            self.assertEqual(status, 4, output)
            self.assertIn("libuv was not found, and real nodes need", output)
        self.assertEqual((self.top / "calls").read_text(), "asked\n")
        self.assertIn("Conclave needs libuv",
                      self.run_command("make", "kit")[1])
        (lab / "more.c").write_text("int main(void) { return 0; }\n")
        self.assertIn("the name main in your code",
                      self.run_command(*grade, "sim")[1])

    def test_commands_switch_to_a_newer_python(self):
        self.tool("python3", "exit 1")
        self.tool("python3.20", 'case $1 in -*) ;; *) echo new "$@" ;; esac')
        self.assertIn("new grader/learn", self.run_command("make", "learn")[1])
        old = ("import sys; sys.path.insert(0, 'grader'); import launch; "
               "sys.version_info = 3, 6; sys.argv = ['grader/grade', 'rpc']; "
               "launch.run('conclave.cli')")
        self.assertEqual(self.run_command(sys.executable, "-c", old),
                         (0, "new grader/grade rpc\n"))


class NetworkHome(OnServer):
    def test_locks_follow_the_rules_of_nfs(self):
        def flock(file, operation):
            if not (file.readable() if operation & fcntl.LOCK_SH
                    else file.writable()):
                raise OSError(errno.EBADF, "Bad file descriptor")

        abandoned = self.top / store.WORK / "ada.1"
        abandoned.mkdir(parents=True)
        (abandoned / one._LOCK).touch()
        with mock.patch("fcntl.flock", flock), crew.claim(self.top), \
                grading._locked(self.top, fcntl.LOCK_SH):
            one.sweep(self.top)
        self.assertFalse(abandoned.exists())

    def test_missing_locks_get_a_remedy(self):
        error = OSError(errno.ENOLCK, "No locks available")
        for take in (crew.claim(self.top).__enter__,
                     store.locked(self.top, "ledger").__enter__,
                     Builder(ROOT, self.top).tools,
                     lambda: Folder(self.top / "demo")):
            with mock.patch("fcntl.flock", side_effect=error), \
                    self.assertRaisesRegex(
                        surroundings.Unfit,
                        f"cannot lock {self.top}.*local disk"):
                take()

    def test_an_unreadable_home_explains_any_error(self):
        for number in errno.EACCES, errno.EKEYEXPIRED, errno.ESTALE:
            with mock.patch("os.open", side_effect=OSError(number, "")):
                self.assertIn("kinit", surroundings.cause_of(ImportError()))
                with self.assertRaisesRegex(surroundings.Unfit, "kinit"):
                    watch.settled(self.top)
        with mock.patch("os.open", side_effect=OSError(errno.EMFILE, "")):
            self.assertEqual(surroundings.cause_of(ImportError()), "")

    def test_a_socket_avoids_a_directory_that_cannot_hold_it(self):
        unfit = self.top / ("long" * 30)
        unfit.mkdir()
        with mock.patch("tempfile.tempdir", str(unfit)):
            directory = real_world._make_folder()
        shutil.rmtree(directory)
        self.assertEqual(str(directory.parent), "/tmp")
        self.assertEqual(os.listdir(unfit), [])


class Classmates(OnServer):
    def test_workers_respect_jobs_and_the_process_limit(self):
        for args, tests, room, expected in (
                ([], 1, None, 128), ([], 1, 96, 8), ([], 2, 96, 4),
                ([], 8, 50, 1), (["--jobs=1"], 1, None, 1),
                (["--jobs=8"], 2, None, 4)):
            with mock.patch.multiple(cpus, room=lambda: room,
                                     tests_at_once=tests, max_workers=3):
                grade_settings.resolve(options.parse(args),
                                       grade_settings.Code(ROOT))
                self.assertEqual(cpus.workers(128), expected, (args, room))
        self.assertGreater(options.parse([]).jobs, 0)  # Scripts may read it.
        with mock.patch.multiple(cpus, room=lambda: 400, max_workers=None):
            self.assertEqual(surroundings.limit_jobs(16, 4), 2)
            self.assertEqual(cpus.workers(128), 16)

    def test_the_users_other_processes_count(self):
        with mock.patch("resource.getrlimit", return_value=(100, 100)), \
                mock.patch("os.geteuid", return_value=1000), \
                mock.patch.multiple(cpus, _tasks_of=lambda user: 30,
                                    _room_of_groups=list):
            self.assertEqual(cpus.room(), 70)

    def test_only_the_users_own_threads_are_counted(self):
        names = {"/proc": ["1", "2", "3", "self"], "/proc/1/task": ["1", "4"],
                 "/proc/2/task": ["2"]}
        owners = [mock.Mock(st_uid=1000), mock.Mock(st_uid=1001),
                  FileNotFoundError()]
        with mock.patch.object(cpus, "os", listdir=names.get,
                               stat=mock.Mock(side_effect=owners)):
            self.assertEqual(cpus._tasks_of(1000), 2)

    def test_a_cluster_keeps_its_own_ports_and_number(self):
        _, text = self.run_command("make", "-s", "cluster-conf")
        found = set(map(int, re.findall(r":(\d+)", text)))
        self.assertEqual(len(found), 8, text)
        self.assertGreater(min(found), ports.LOWEST_PORT)
        self.assertIn(f"\ncluster {os.getuid() + 1}\n", text)
        self.assertEqual(self.run_command("make", "-s", "cluster-conf"),
                         (0, text))
        self.assertEqual((self.top / "build").stat().st_mode & 0o77, 0)
