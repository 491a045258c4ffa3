"""Proves that the kit makes the best of the machine that it is on, and that
what the machine prevents is told by its cause and its cure."""

import errno
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import textwrap
import unittest
from unittest import mock

from conclave.common import cpus, failure, surroundings
from conclave.course import results
from conclave.engine import verdict
from conclave.processes import (sandbox, sandbox_probe,
                                sandbox_why)
from conclave.submissions import build
from made_results import made_result
from paths import ROOT

SLOW = 3
LIMIT_S = 300


class Scratch(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)

    def python(self, code, **env):
        """What a program of the kit's prints."""
        return subprocess.run(
            [sys.executable, "-B", "-c", textwrap.dedent(code)],
            env={**os.environ, "PYTHONPATH": str(ROOT / "grader"), **env},
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=LIMIT_S, check=False)


class Folders(Scratch):
    """Where temporary files go."""

    SHOW = """
        import conclave, os, tempfile
        print(tempfile.gettempdir(), os.environ.get("TMPDIR"), sep="|")
    """

    def test_the_users_choice_counts_if_it_can(self):
        done = self.python(self.SHOW, TMPDIR=str(self.folder))
        self.assertEqual(done.stdout.strip(), f"{self.folder}|{self.folder}")

    def test_a_folder_that_make_cannot_read_is_passed_over(self):
        odd = self.folder / "of mine"
        odd.mkdir()
        for name in (odd, self.folder / "none"):
            ours, theirs = self.python(
                self.SHOW, TMPDIR=str(name)).stdout.strip().split("|")
            self.assertTrue(surroundings.fits(ours), ours)
            self.assertIn(theirs, (ours, "None"))

    def test_a_disk_that_runs_no_programs_is_passed_over(self):
        def noexec(path):
            found = mock.Mock(f_flag=0)
            if str(path) in ("/tmp", "/var/tmp", "/var/tmp/release"):
                found.f_flag |= os.ST_NOEXEC
            return found

        with mock.patch.object(os, "statvfs", noexec):
            self.assertFalse(surroundings.fits("/tmp"))
            self.assertTrue(surroundings.fits(str(self.folder)))
            with mock.patch.dict(os.environ, BUILD="/var/tmp"), \
                    mock.patch.object(pathlib.Path, "mkdir"), \
                    self.assertRaisesRegex(surroundings.Unfit, "BUILD=DIR"), \
                    build.Builder(ROOT, self.folder)._lock():
                pass
            with mock.patch.object(surroundings, "_others",
                                   lambda: iter(["/var/tmp"])), \
                    mock.patch.object(tempfile, "gettempdir", lambda: "/tmp"):
                with self.assertRaisesRegex(
                        surroundings.Unfit, "cannot use /tmp for temporary "
                        "files, because it is mounted noexec. Set TMPDIR to"):
                    surroundings.settle()


class Terminal(Scratch):
    def test_a_closed_one_leaves_nothing(self):
        """make passes the signal on: it comes twice."""
        code = """
            import conclave, pathlib, sys, tempfile, time
            with tempfile.TemporaryDirectory(dir=sys.argv[1]) as folder:
                for number in range(2000):
                    (pathlib.Path(folder) / str(number)).touch()
                print("ready", flush=True)
                time.sleep(600)
        """
        inside = self.folder / "inside"
        inside.mkdir()
        process = subprocess.Popen(
            [sys.executable, "-B", "-c", textwrap.dedent(code), str(inside)],
            env={**os.environ, "PYTHONPATH": str(ROOT / "grader")},
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            # (Under nohup the signal would stay ignored.)
            preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_DFL))
        self.addCleanup(process.stdout.close)
        self.assertEqual(process.stdout.readline(), b"ready\n")
        process.send_signal(signal.SIGHUP)
        process.send_signal(signal.SIGHUP)
        process.wait(LIMIT_S)
        self.assertEqual(list(inside.iterdir()), [])


class Closed(unittest.TestCase):
    def test_no_command_needs_input_or_output(self):
        for words in ("<&-", ">&-", "<&- >&- 2>&-", "PYTHONUTF8=1 >&-"):
            name, _, rest = words.rpartition("=1 ")
            done = subprocess.run(
                ["sh", "-c", f"exec {sys.executable} {ROOT}/grader/grade "
                             f"--list rpc {rest}"],
                env={**os.environ, **({name: "1"} if name else {})},
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                timeout=LIMIT_S, check=False)
            self.assertEqual(done.returncode, 0, words)
            self.assertNotIn("Traceback", done.stdout)


class Processes(unittest.TestCase):
    def test_no_more_tests_than_there_is_room_for(self):
        one = surroundings.TASKS_OF_A_TEST
        for room, jobs in ((None, 8), (8 * one, 8), (3 * one, 3),
                           (one - 1, 1)):
            with mock.patch.object(cpus, "room", lambda: room):
                self.assertEqual(surroundings.jobs_that_fit(8), jobs)

    def test_too_few_are_told(self):
        with mock.patch.object(cpus, "room", lambda: 3):
            with self.assertRaisesRegex(surroundings.Unfit, "ulimit -u"):
                surroundings.jobs_that_fit(8)
            self.assertIn("only 3 more processes", surroundings.cause_of(
                BlockingIOError(errno.EAGAIN, "Resource unavailable")))

    def test_others_are_waited_for(self):
        start = mock.Mock(side_effect=[BlockingIOError, BlockingIOError, 7])
        with mock.patch.object(surroundings.time, "sleep"):
            self.assertEqual(surroundings.patiently(start), 7)
            start = mock.Mock(side_effect=BlockingIOError)
            self.assertRaises(BlockingIOError, surroundings.patiently, start)

    def test_a_container_says_how_many(self):
        with tempfile.TemporaryDirectory() as name:
            top = pathlib.Path(name)
            inner = top / "user/ours"
            inner.mkdir(parents=True)
            for folder, most in ((inner, "max"), (inner.parent, "100")):
                (folder / "pids.max").write_text(f"{most}\n")
                (folder / "pids.current").write_text("60\n")
            (top / "cgroup").write_text("0::/user/ours\n3:pids:/user/ours\n")
            for kind in "cgroup", "cgroup2":
                (top / "mountinfo").write_text(
                    f"1 1 0:1 / {top} rw - {kind} x rw\n")
                self.assertEqual(cpus._room_of_groups(top), [40])


class Errors(unittest.TestCase):
    def test_a_program_that_ended_says_what_it_did_not_get(self):
        for said, status, words in (
                ("No space left on device", 1, "disk is full"),
                ("", 80 + errno.EAGAIN, "ulimit -u"),
                ("", 80 + errno.ENOMEM, "out of memory")):
            self.assertIn(words, str(surroundings.refused(said, status)))
        self.assertIsNone(surroundings.refused(
            "3 |  puts(\"No space left on device\")", 1))

    def test_what_lacked_is_no_students_mistake(self):
        result = made_result("rpc/echo", "", "A", "", results.OWN, 1, 1,
                             "")
        error = failure.GraderError("the simulator ended")
        error.__cause__ = surroundings.refused("", 80 + errno.ENOMEM)
        result = verdict.judged(mock.Mock(), result, error)
        self.assertIn("not run, because this machine is out of memory",
                      result.observed)
        with mock.patch.object(os, "posix_fallocate",
                               side_effect=OSError(errno.ENOSPC, "")):
            self.assertIn("disk is full", str(surroundings.lack()))
        self.assertIsNone(surroundings.lack())

    def test_causes_and_cures(self):
        for number, words in ((errno.ENOSPC, "disk is full.*TMPDIR"),
                              (errno.EROFS, "BUILD=DIR"),
                              (errno.EMFILE, "ulimit -n")):
            self.assertRegex(surroundings.cause_of(
                OSError(number, "", "/some/where")), words)
        self.assertEqual(surroundings.cause_of(ValueError("ours")), "")
        for names in (["/"], ["ours", None, "/no/where"]):
            self.assertIn("free some space in /, or", surroundings.cause_of(
                OSError(errno.ENOSPC, "", *names)))
        self.assertEqual(surroundings.cause_of(
            OSError(errno.ENOENT, "", "ours")), "")


class Compilers(Scratch):
    def test_flags_that_break_the_kit_are_named(self):
        """The compiler takes them; the kit's sources do not."""
        with mock.patch.dict(os.environ, BUILD=str(self.folder), CC="cc",
                             CFLAGS="-Werror -Wconversion"), \
                mock.patch.object(build.Builder, "run_make",
                                  return_value=("status 2", "error: ...")), \
                self.assertRaisesRegex(
                    failure.GraderError, "do not build with CFLAGS='-Werror "
                    "-Wconversion' from your environment. Unset it"):
            build.Builder(ROOT, self.folder).tools()

    def test_what_the_machine_lacks_is_no_fault_of_the_sources(self):
        for said, told in (
                ("error: a.d: No space left on device", "the disk is full"),
                ("gcc: vfork: Resource temporarily unavailable",
                 "this user may start only 30 more processes")):
            with mock.patch.object(build.Builder, "run_make",
                                   return_value=("status 2", said)), \
                    mock.patch.object(cpus, "room", lambda: 30), \
                    self.assertRaises(Exception) as raised:
                build.Builder(ROOT, self.folder).reference_objects(
                    mock.Mock(folder="1-rpc"), ROOT / "solution/1-rpc")
            self.assertIn(told, surroundings.cause_of(raised.exception))


class Sandboxes(Scratch):
    """Why there is none: a machine that is made up."""

    def setUp(self):
        super().setUp()
        patch = mock.patch.object(sandbox_why, "SYSTEM", self.folder)
        patch.start()
        self.addCleanup(patch.stop)

    def set(self, name, value=""):
        path = self.folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(value)

    def test_what_forbids_namespaces_is_named(self):
        said = "bwrap: setting up uid map: Permission denied"
        for name, value, words in (
                ("proc/sys/kernel/apparmor_restrict_unprivileged_userns",
                 "1\n", "AppArmor .* sysctl -w kernel.apparmor_restrict"),
                ("proc/sys/kernel/unprivileged_userns_clone", "0\n",
                 "sysctl -w kernel.unprivileged_userns_clone=1"),
                ("proc/sys/user/max_user_namespaces", "0\n",
                 "sysctl -w user.max_user_namespaces"),
                (".dockerenv", "", "this container does not allow namespaces"),
                ("nothing", "", "grade as root")):
            with self.subTest(name):
                self.set(name, value)
                told = sandbox_why.namespaces(said)
                self.assertRegex(told, words)
                self.assertTrue(told.startswith("bubblewrap is installed"))
                (self.folder / name).unlink()

    def test_the_refusal_never_advises_what_is_there(self):
        """Ubuntu 24.04: bubblewrap is installed, and AppArmor stops it."""
        self.set("proc/sys/kernel/apparmor_restrict_unprivileged_userns", "1")
        bwrap = self.folder / "bwrap"
        bwrap.write_text("#!/bin/sh\necho 'bwrap: setting up uid map: "
                         "Permission denied' >&2\nexit 1\n")
        bwrap.chmod(0o755)
        confine = self.folder / "confine"
        confine.write_text("#!/bin/sh\necho landlock 0 seccomp 1\n")
        confine.chmod(0o755)
        path = f"{self.folder}:{os.environ['PATH']}"
        with mock.patch.dict(os.environ, {"PATH": path}), \
                mock.patch.object(os, "geteuid", lambda: 1000):
            found = sandbox_probe.choose(sandbox.AUTO, confine, ROOT)
        told = sandbox_probe.too_weak(found)
        self.assertRegex(told, "AppArmor does not let ordinary users")
        self.assertNotIn("install bubblewrap", told)
        self.assertIn("AppArmor", found.sentence)

    def test_a_home_that_others_cannot_enter_is_named(self):
        home = self.folder / "home"
        (home / "kit").mkdir(parents=True)
        self.folder.chmod(0o755)
        home.chmod(0o700)
        self.assertEqual(sandbox_why.closed_to_others(home / "kit/Makefile"),
                         home)
