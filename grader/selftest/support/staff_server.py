"""A server on which an instructor, an assistant, root and a student work on
one course. All accounts have the same primary group."""

import os
import pathlib
import pickle
import shutil
import subprocess
import sys
import tempfile
import traceback
import unittest
import zipfile
from typing import NamedTuple
from unittest import mock

import system_python
from basics import staff_accounts
from conclave.course import course_staff
from intake_class import IntakeClass
from paths import ROOT

INSTRUCTOR, ASSISTANT, STUDENT, EVERYONE, STAFF, CLASS = range(54341, 54347)
LABS = "rpc", "election"
COURSE = """[course]
name = C
zone = UTC
question_points = 0
[late]
percent_a_day = 10
free_days = 2
[lab rpc]
due = 2026-10-01
results = ../rpc/results
{}
[lab election]
due = 2026-10-15
results = ../election/results
"""


class Directory(NamedTuple):
    """A lab's directory."""

    mode: int
    group: int = STAFF
    acl: str = ""


CLOSED, PRIVATE = Directory(0o2770), Directory(0o755)


def groups_of(user):
    return [CLASS, STAFF] if user in (INSTRUCTOR, ASSISTANT) else [CLASS]


def list_groups(test):
    """The accounts exist only as ids, so the system lists no groups."""
    patch = mock.patch.object(staff_accounts, "_groups_of", groups_of)
    patch.start()
    test.addCleanup(patch.stop)


def as_user(user, function, umask=0o022):
    """Calls the function in a child process of that account."""
    if user:
        system_python.require_open_to_others()
    reader, writer = os.pipe()
    child = os.fork()
    if not child:
        try:
            if user:
                os.setgroups(groups_of(user))
                os.setgid(EVERYONE)
                os.setuid(user)
            os.umask(umask)
            result = function()
        except BaseException:
            result = AssertionError(traceback.format_exc())
        with open(writer, "wb") as pipe:
            pickle.dump(result, pipe)
        os._exit(0)
    os.close(writer)
    with open(reader, "rb") as pipe:
        result = pickle.load(pipe)
    os.waitpid(child, 0)
    if isinstance(result, AssertionError):
        raise result
    return result


def tree(top):
    return [pathlib.Path(top), *pathlib.Path(top).rglob("*")]


def readable(user, paths):
    return as_user(user, lambda: [path for path in paths
                                  if os.access(path, os.R_OK)])


def make_directory(name, mode, group=EVERYONE, owner=INSTRUCTOR):
    shutil.rmtree(name, ignore_errors=True)
    os.mkdir(name)
    os.chown(name, owner, group)
    os.chmod(name, mode)


@unittest.skipUnless(os.geteuid() == 0, "needs root, to act as other users")
class Server(IntakeClass):
    @classmethod
    def setUpClass(cls):
        """The accounts share one open copy of the kit's solutions."""
        super().setUpClass()
        patch = mock.patch.object(course_staff, "close_solutions")
        patch.start()
        cls.addClassCleanup(patch.stop)
        kit = pathlib.Path(tempfile.mkdtemp(prefix="cv-kit-", dir="/tmp"))
        cls.addClassCleanup(shutil.rmtree, kit)
        shutil.copytree(ROOT / "solution", kit / "solution",
                        ignore=shutil.ignore_patterns("bugs"))
        subprocess.run(["chmod", "-R", "a+rX", kit], check=True)
        for name in "Makefile", "build", "grader", "handout", "labs":
            (kit / name).symlink_to(ROOT / name)
        for name, module in list(sys.modules.items()):
            if name.startswith("classroom.") and hasattr(module, "ROOT"):
                patch = mock.patch.object(module, "ROOT", kit)
                patch.start()
                cls.addClassCleanup(patch.stop)

    def setUp(self):
        super().setUp()
        self.addCleanup(os.umask, os.umask(0o022))
        os.chmod(".", 0o755)
        needed = [ROOT / "labs/1-rpc", pathlib.Path.cwd()]
        if readable(ASSISTANT, needed) != needed:
            self.skipTest("other accounts cannot read the kit")
        # The commands then find their modules loaded and their caches filled.
        self.code("warm-up/ann/a.c", 1)
        self.do("warm-up --lab rpc --out warm-up-results", None)
        list_groups(self)
        self.start(CLOSED, CLOSED)

    def setfacl(self, *arguments):
        if not shutil.which("setfacl"):
            self.skipTest("setfacl is not installed")
        if subprocess.call(["setfacl", *arguments]):
            self.skipTest("the temporary directory has no ACLs")

    def start(self, *layout, staff=f"@{STAFF}"):
        self.staff = staff
        for lab, directory in zip(LABS, layout):
            make_directory(lab, directory.mode, directory.group)
            if directory.acl:
                self.setfacl("-m", directory.acl, lab)
            self.upload(lab, 1)
        for user in INSTRUCTOR, ASSISTANT:
            make_directory(str(user), 0o755, owner=user)
            self.course(user)
        self.write("book.csv", "Student,ID,Section,rpc (1),election (2)\n"
                   'Points Possible,,,10,10\n"Alder, Ann",101,A,,\n')

    def upload(self, lab, score):
        """It is two days late, and newer than those with lower scores."""
        day = "03" if lab == "rpc" else "17"
        self.write(f"{lab}-times.csv",
                   f"id,submitted\n101,2026-10-{day} 12:{score:02}\n")
        with zipfile.ZipFile(f"{lab}.zip", "w") as download:
            number = f"{score}{len(lab)}"
            download.writestr(f"alderann_LATE_101_7{number}_{lab}.c",
                              f"int score = {score};\n")
            download.writestr(f"alderann_LATE_101_8{number}_answers.md",
                              f"My answer is {score}.\n")

    def course(self, user, keys=""):
        text = COURSE.format(keys)
        if self.staff:
            text = text.replace("[late]", f"staff = {self.staff}\n[late]")
        os.chown(self.write(f"{user}/course.ini", text), user, EVERYONE)

    def declare(self, staff):
        self.staff = staff
        for user in INSTRUCTOR, ASSISTANT:
            self.course(user)

    def run_as(self, user, line, umask=0o022, statuses=(0, 1)):
        """Root works with the instructor's course file."""
        os.environ["CONCLAVE_COURSE"] = f"{user or INSTRUCTOR}/course.ini"
        status, output = as_user(
            user, lambda: self.run_command(*line.split()), umask)
        self.assertIn(status, statuses, f"{user}: {line}\n{output}")
        return output

    def grade(self, user, lab="rpc", umask=0o022):
        return self.run_as(
            user, f"{lab}.zip --lab {lab} --roster {lab}-times.csv", umask)

    def check_access(self, lab, is_shared, story=""):
        """Asks of every file whether each of the three can read it."""
        paths = tree(f"{lab}/results")
        for user, expected in ((INSTRUCTOR, paths), (STUDENT, []),
                               (ASSISTANT, paths if is_shared else [])):
            self.assertCountEqual(readable(user, paths), expected,
                                  f"account {user} after:\n{story}")
        self.assertEqual([path for path in paths if not path.stat().st_uid],
                         [], story)
