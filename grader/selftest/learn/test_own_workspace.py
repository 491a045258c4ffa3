"""A student's workspace is whole and private, and every command uses it."""

import contextlib
import io
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest
from unittest import mock

from basics import git
from packing import workspace

SLOW = 10
AUTHOR = ("-c", "user.name=A", "-c", "user.email=a@example.org",
          "-c", "commit.gpgsign=false")


def temporary(add_cleanup):
    return pathlib.Path(add_cleanup(tempfile.TemporaryDirectory()))


def make_workspace(home, *options):
    with mock.patch.object(sys, "argv", ["", str(home), *options]), \
            contextlib.redirect_stdout(io.StringIO()):
        return workspace.main()


class Interrupted(unittest.TestCase):
    def test_nothing_blocks_the_next_command(self):
        home = temporary(self.enterContext) / "labs"
        self.enterContext(mock.patch.object(workspace.clangd, "refresh"))
        self.enterContext(mock.patch.object(
            workspace.discover, "load_all", return_value=[]))
        self.enterContext(mock.patch.object(
            workspace, "_package", return_value={"a": workspace.Entry(b"")}))
        with mock.patch.object(workspace, "_start_repository",
                               side_effect=KeyboardInterrupt):
            self.assertEqual(make_workspace(home), 130)
            self.assertFalse(home.exists())
            with mock.patch.object(shutil, "rmtree"):  # as after kill -9
                make_workspace(home)
        self.assertTrue(list(home.rglob("a")))
        self.assertEqual(make_workspace(home), 0)
        self.assertEqual(sorted(os.listdir(home)), [".git", "a", "labs"])


class Upstream(unittest.TestCase):
    def test_a_partners_push_is_noticed_without_a_fetch(self):
        top = temporary(self.enterContext)
        theirs, mine = top / "theirs", top / "mine"

        def commit(clone):
            git.output(clone, *AUTHOR, "commit", "--allow-empty", "-m", "x")

        git.output(top, "init", "theirs")
        commit(theirs)
        git.output(top, "clone", "theirs", "mine")
        self.assertEqual(git.behind_upstream(theirs), [])
        self.assertEqual(git.behind_upstream(mine), [])
        commit(theirs)
        self.assertIn("is behind origin/", *git.behind_upstream(mine))
        git.output(mine, "fetch")
        git.output(mine, "config", "remote.origin.uploadpack", "sleep 9999 #")
        self.enterContext(mock.patch.object(git, "_REMOTE_S", 0.1))
        self.assertTrue(git.behind_upstream(mine))
        git.output(mine, "merge")
        commit(mine)
        self.assertEqual(git.behind_upstream(mine), [])


class FromLab3(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.home = temporary(cls.enterClassContext) / "labs"
        cls.home.mkdir(0o755)
        assert make_workspace(cls.home, "--from", "3") == 0

    def run_command(self, *command):
        done = subprocess.run(command, cwd=self.home, text=True,
                              capture_output=True)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def append(self, name, text):
        path = self.home / "labs" / name
        self.addCleanup(path.write_text, path.read_text())
        path.write_text(path.read_text() + text)

    def test_it_is_private_and_make_learn_closes_the_work(self):
        self.assertEqual(self.home.stat().st_mode & 0o077, 0)
        paths = [self.home / name
                 for name in ("labs", ".history", "build", ".git")]
        for path in paths:
            path.mkdir(exist_ok=True)
            path.chmod(0o755)
        self.run_command("grader/learn", "--checkpoints")
        for path in paths:
            self.assertEqual(path.stat().st_mode & 0o077, 0, path)

    def test_a_node_has_the_supplied_labs_until_they_are_started(self):
        def compiled():
            return self.run_command("make", "-n", "node-replication").split()

        words = compiled()
        for name in ("reference/1-rpc/rpc.c", "labs/3-replication/leader.c",
                     "reference/2-election/election.c"):
            self.assertIn(name, words)
        self.append("2-election/election.c", "static int mine;\n")
        words = compiled()
        self.assertIn("labs/2-election/election.c", words)
        self.assertIn("reference/1-rpc/rpc.c", words)

    def test_a_submission_has_only_the_electives_with_work(self):
        self.append("7-register/answers.md", "My answer.\n")
        git.output(self.home, "clone", ".", "../theirs")
        git.output(self.home.with_name("theirs"), *AUTHOR, "commit",
                   "--allow-empty", "-m", "x")
        branch = git.output(self.home, "branch", "--show-current").strip()
        git.output(self.home, "remote", "add", "-f", "origin", "../theirs")
        git.output(self.home, "branch", "-u", f"origin/{branch.decode()}")
        self.assertIn("is behind", self.run_command("make", "submission"))
        with tarfile.open(self.home / "build/submission.tar.gz") as archive:
            labs = {name.split("-")[0] for name in archive.getnames()}
        self.assertEqual(labs, {"KIT", *"123457"})
