"""The names in the key `staff`, and the commands that apply it."""

import contextlib
import errno
import grp
import io
import json
import os
import pathlib
import pwd
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from adapters import convert
from basics import atomic, existing_access, posix_acl, privacy, staff_accounts
from basics.posix_acl import GROUP, USER
from conclave import cli
from conclave.command.options import parse
from conclave.course import course_file, syllabus
from conclave.course.course_keys import AUTOGRADERS
from packing import __main__ as packing
from packing import archive
from paths import ROOT

ANN, BOB, CS, SAM, STAFF, USERS = range(54361, 54367)
ACCOUNTS = [pwd.struct_passwd((name, "", number, group, "", "/", ""))
            for name, number, group in (("ann", ANN, ANN), ("bob", BOB, USERS),
                                        ("cs", CS, CS), ("sam", SAM, USERS))]
GROUPS = [grp.struct_group((name, "", number, logins))
          for name, number, logins in (
              ("ann", ANN, []), ("cs", CS, ["sam"]), ("all users", USERS, []),
              ("tas", STAFF, ["ann", "bob", "deleted"]))]


def by(entries, field):
    return {entry[field]: entry for entry in entries}.__getitem__


def groups_of(login, primary):
    return [primary,
            *(group.gr_gid for group in GROUPS if login in group.gr_mem)]


@unittest.skipUnless(os.geteuid() == 0, "needs root, to give files away")
class Key(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.top.chmod(0o755)
        self.course = self.top / "course.ini"
        self.declare("tas")
        self.addCleanup(staff_accounts._accounts_in.cache_clear)
        for patch in (
                mock.patch.multiple(pwd, getpwnam=by(ACCOUNTS, 0),
                                    getpwuid=by(ACCOUNTS, 2),
                                    getpwall=ACCOUNTS.copy),
                mock.patch.multiple(grp, getgrnam=by(GROUPS, 0),
                                    getgrgid=by(GROUPS, 2)),
                mock.patch("os.getgrouplist", groups_of),
                mock.patch.dict(os.environ, CONCLAVE_COURSE=str(self.course))):
            patch.start()
            self.addCleanup(patch.stop)

    def declare(self, names):
        self.course.write_text(
            f"[course]\nsecret = keys/secret\nstaff = {names}\n")
        return course_file.read(self.course, ROOT)

    def staff(self, names):
        return staff_accounts.resolve(self.declare(names).staff, self.course)

    def access(self, path):
        return path.stat().st_mode & 0o7777, path.stat().st_gid

    def make(self, *words):
        with contextlib.redirect_stdout(io.StringIO()) as output, \
                contextlib.redirect_stderr(output), \
                mock.patch.object(packing.discover, "load_all", lambda _: []):
            return packing.main(words), output.getvalue()

    def test_a_name_is_an_account_or_else_a_group(self):
        staff = self.staff("cs, @cs tas 7 @7 nobody 99999999999 ann ann")
        self.assertEqual(staff.members, [
            (USER, CS), (GROUP, CS), (GROUP, STAFF), (USER, 7), (GROUP, 7),
            (USER, ANN)])
        self.assertEqual(staff.unknown, ["nobody", "99999999999"])
        self.assertIsNone(staff_accounts.find("a\0b"))

    def test_the_course_files_owner_is_staff(self):
        os.chown(self.course, ANN, ANN)
        self.assertEqual(self.staff("bob").members, [(USER, BOB), (USER, ANN)])
        self.assertEqual(self.staff("tas").members, [(GROUP, STAFF)])

    def test_an_accounts_namesake_group_is_personal_only_without_others(self):
        for owner, count in (ANN, 0), (CS, 1):
            name = staff_accounts.name_of((USER, owner))
            notes = staff_accounts.notes(self.staff(name), self.top)
            self.assertEqual([note.split()[-1] for note in notes],
                             ["@cs"] * count)

    def test_a_group_of_listed_accounts_is_not_shut_out(self):
        for names, group, count in (("ann bob", STAFF, 0), ("ann", STAFF, 1),
                                    ("ann bob", USERS, 1),
                                    ("tas sam", USERS, 0)):
            secret = self.top / f"{names} {group}"
            secret.touch()
            secret.chmod(0o640)
            os.chown(secret, 0, group)
            notes = existing_access.protect_secret(secret, self.staff(names))
            self.assertEqual(len(notes), count, names)

    def test_without_acls_logins_get_access_only_through_their_group(self):
        unsupported = mock.Mock(side_effect=OSError(errno.ENOTSUP, ""))
        for names, group, mode, notes in (
                ("tas", USERS, 0o660, 0), ("ann bob", STAFF, 0o660, 0),
                ("ann bob", USERS, 0o600, 1), ("tas sam", STAFF, 0o660, 1)):
            os.chown(self.top, ANN, group)
            path = self.top / f"{names} {group}"
            with mock.patch.multiple(os, getxattr=unsupported,
                                     setxattr=unsupported), \
                    privacy.private(path, staff=self.staff(names)):
                found = staff_accounts.notes(self.staff(names), self.top)
                self.assertEqual(len(found), notes, path)
                atomic.replace_file(path, "")
            self.assertEqual(self.access(path),
                             (mode, STAFF if mode & 0o60 else 0))
            self.assertEqual(path.stat().st_uid, ANN)

    def test_a_pipe_is_written_as_it_is(self):
        ends = os.pipe()
        for end in ends:
            self.addCleanup(os.close, end)
        pipe = pathlib.Path(f"/dev/fd/{ends[1]}")
        with privacy.private(pipe, staff=self.staff("ann bob")):
            with privacy.open_file(pipe, "w") as file:
                file.write("text")
        self.assertEqual(os.read(ends[0], 9), b"text")

    def test_root_gives_nothing_to_a_directorys_unlisted_owner(self):
        os.chown(self.top, SAM, USERS)
        with privacy.private(self.top / "new", staff=self.staff("tas")):
            atomic.replace_file(self.top / "new", "")
            atomic.replace_file(self.top / "no output", "")
        self.assertEqual((self.top / "new").stat().st_uid, 0)
        self.assertEqual(self.access(self.top / "no output"), (0o600, 0))

    @unittest.skipUnless(shutil.which("setfacl"), "needs setfacl")
    def test_a_default_acl_never_opens_a_file_before_the_rule_applies(self):
        subprocess.check_call(["setfacl", "-m", f"d:u:{SAM}:rx", self.top])
        with privacy.private(), mock.patch.object(privacy, "grant"):
            atomic.replace_file(self.top / "a", "")
            privacy.open_file(self.top / "b", "x").close()
            privacy.mkdir(self.top / "c")
            archive.write_folder({}, self.top / "d")
        for name in "abcd":
            self.assertEqual((self.top / name).stat().st_mode & 0o077, 0, name)

    def test_the_key_is_in_no_package_and_no_digest(self):
        first, second = self.declare("tas"), self.declare("ann")
        self.assertEqual(syllabus.digest(first), syllabus.digest(second))
        self.assertNotIn("staff", course_file.text_for(AUTOGRADERS, first))

    def test_make_secret_shares_a_new_secret_and_keeps_an_existing_one(self):
        secret = self.top / "keys/secret"
        self.assertEqual(self.make("secret"), (0, f"Created {secret}\n"))
        self.assertEqual(self.access(secret), (0o660, STAFF))
        self.assertEqual(self.access(secret.parent), (0o2770, STAFF))
        text = secret.read_text()
        for path, error in ((secret, "already exists"),
                            (secret / "x", "cannot write")):
            status, output = self.make("secret", "--secret", str(path))
            self.assertEqual((status, secret.read_text()), (2, text))
            self.assertIn(error, output)

    def test_make_course_names_the_staff_and_an_unknown_name(self):
        self.declare("tas, bobb")
        with mock.patch.object(packing.discover, "load_hunt", lambda _: []):
            status, output = self.make("course")
        self.assertEqual(status, 0, output)
        self.assertIn("\nstaff: the group tas\n", output)
        self.assertEqual(output.count("no account or group 'bobb'"), 1)

    def test_exports_of_other_commands_go_to_the_staff(self):
        result, text, package = (self.top / name
                                 for name in ("a.json", "a.txt", "a.zip"))
        with contextlib.ExitStack() as cleanup:
            cli._keep_private(parse(["--json", str(result)]), cleanup)
            atomic.replace_file(result, json.dumps({"labs": [], "seconds": 1}))
        with mock.patch.multiple(convert, look=mock.Mock(),
                                 FORMS={"text": str}):
            self.assertEqual(convert.main(
                ["text", str(result), "--all", "-o", str(text)]), 0)
        archive._write_autograder({}, package, True, False, self.staff("tas"))
        for path in result, text, package:
            self.assertEqual(self.access(path), (0o660, STAFF), path)
            self.assertFalse(posix_acl.has_names(posix_acl.read(path)))
