"""Another account cannot read what the staff's commands write."""

import contextlib
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

from basics import access_notes, denied, privacy, staff_accounts
from conclave.course.course_file import CourseFile
from packing import __main__ as packing
from packing import archive
from paths import ROOT
from shared_objects import share_objects

SLOW = 28
ASSISTANT, COLLEAGUE, STUDENT, EVERYONE, STAFF = range(54331, 54336)


class InOpenDirectory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        self.addCleanup(os.umask, os.umask(0o022))
        self.top = pathlib.Path(directory.name)
        self.top.chmod(0o755)


class Modes(InOpenDirectory):
    def test_only_a_directory_for_the_staff_gives_its_group_access(self):
        for directory, expected in ((0o755, 0o600), (0o770, 0o600),
                                    (0o2775, 0o600), (0o2770, 0o660),
                                    (0o2750, 0o600)):
            self.top.chmod(directory)
            path = self.top / oct(directory) / "marks.csv"
            with privacy.private():
                archive.replace(path, b"")
            self.assertEqual(path.stat().st_mode & 0o777, expected, path)
        self.assertEqual(os.umask(0o022), 0o022)

    def test_the_group_gets_nothing_outside_the_staffs_directory(self):
        staff = self.top / "staff"
        staff.mkdir()
        staff.chmod(0o2770)
        (staff / "inner").mkdir()
        (staff / "inner").chmod(0o2775)
        program = {"run": archive.Entry(b"", True)}
        with privacy.private():
            for directory in staff, staff / "inner", self.top:
                archive.replace(directory / "new/text", b"")
                archive.write_folder(program, directory / "package")
        for directory, mask in ((staff, 0o770), (staff / "inner", 0o770),
                                (self.top, 0o700)):
            for name, mode in (("new", 0o777), ("new/text", 0o666),
                               ("package", 0o777), ("package/run", 0o777)):
                self.assertEqual((directory / name).stat().st_mode & 0o777,
                                 mode & mask, directory / name)

    def test_results_give_their_access_unless_anyone_could_plant_them(self):
        (self.top / "students").mkdir()
        (self.top / "class.json").touch()
        for mode, expected in (0o755, 0o644), (0o1777, 0o600):
            self.top.chmod(mode)
            with privacy.private():
                archive.replace(self.top / oct(mode), b"")
            self.assertEqual((self.top / oct(mode)).stat().st_mode & 0o777,
                             expected)

    def test_a_group_that_might_expect_access_and_gets_none_is_named(self):
        for mode, inner, is_named in (
                (0o2775, 0o2755, True), (0o2755, 0o2755, False),
                (0o3777, 0o2755, False), (0o2775, 0o2700, False),
                (0o755, 0o2750, True), (0o755, 0o750, False),
                (0o2770, 0o2755, False)):
            path = self.top / f"{mode}-{inner}/marks.csv"
            path.parent.mkdir()
            path.parent.chmod(inner)
            self.top.chmod(mode)
            with privacy.private(path), \
                    mock.patch.object(staff_accounts.Staff, "includes",
                                      lambda *_: False):
                notes = "".join(access_notes.notes(path))
                archive.replace(path, b"")
                self.assertNotIn("no access",
                                 "".join(access_notes.notes(path)))
            self.assertEqual(f"will get no access to {path}. List colleagues"
                             in notes, is_named, (mode, inner))

    @unittest.skipUnless(shutil.which("setfacl"), "needs setfacl")
    def test_an_acls_mask_is_not_taken_for_the_groups_permissions(self):
        (self.top / "inner").mkdir()
        (self.top / "inner").chmod(0o2755)
        self.top.chmod(0o2750)
        subprocess.check_call(
            ["setfacl", "-m", f"u:{COLLEAGUE}:rwx", self.top])
        with privacy.private():
            archive.replace(self.top / "inner/file", b"")
        self.assertEqual((self.top / "inner/file").stat().st_mode & 0o777,
                         0o600)

    @unittest.skipUnless(shutil.which("setfacl"), "needs setfacl")
    def test_a_file_that_was_closed_does_not_inherit_an_acl_again(self):
        subprocess.check_call(
            ["setfacl", "-m", f"d:u:{COLLEAGUE}:rwx", self.top])
        path = self.top / "term.csv"
        for mode, count in (0o660, 1), (0o600, 0):
            with privacy.private():
                archive.replace(path, b"")
            self.assertEqual(path.stat().st_mode & 0o777, mode)
            self.assertEqual(len(access_notes.notes(path)), count)
            path.chmod(0o600)

    def test_the_rule_applies_neither_to_packages_nor_through_links(self):
        self.top.chmod(0o2770)
        outside, tree = self.top / "outside", self.top / "tree"
        archive.replace(outside / "file", b"")
        tree.mkdir()
        (tree / "link").symlink_to(outside)
        with privacy.private():
            privacy.grant(tree, self.top / "place")
        self.assertEqual(tree.stat().st_mode & 0o777, 0o770)
        self.assertEqual((outside / "file").stat().st_mode & 0o777, 0o644)

    def test_an_unreadable_secret_is_not_called_missing(self):
        plan = CourseFile(secret=self.top / "closed/secret")
        with mock.patch.object(denied, "unreadable", return_value="why"):
            self.assertEqual(packing._privacy_advice(plan)[-1], "note: why")

    def test_an_instructor_is_advised_before_students_start(self):
        kit, secret = self.top / "kit", self.top / "my secret"
        archive.replace(kit / "solution/rpc.c", b"")
        with mock.patch.object(packing, "ROOT", kit), \
                mock.patch.object(packing.kit, "number", lambda _: "1.0"), \
                contextlib.redirect_stdout(io.StringIO()):
            notes = packing._privacy_advice(CourseFile(secret=secret))
            self.assertEqual(len(notes), 2)
            subprocess.check_call(notes[0].rpartition(": ")[2], shell=True)
            self.assertRegex(notes[1], "create it: make secret$")
            self.assertEqual(
                packing.main(["secret", "--secret", str(secret)]), 0)
            self.assertEqual(
                packing._privacy_advice(CourseFile(secret=secret)), [])
            secret.chmod(0o644)
            note, = packing._privacy_advice(CourseFile(secret=secret))
        self.assertIn("Replace the secret, and run: chmod o-rwx", note)
        self.assertGreater(len(secret.read_text()), 32)

    def test_a_site_behind_a_link_stays_readable_when_it_is_rewritten(self):
        page, site = self.top / "www/index.html", self.top / "site"
        archive.replace(page, b"old")
        site.symlink_to(page.parent)
        os.umask(0o077)
        archive.write_folder({page.name: archive.Entry(b"new")}, site)
        self.assertEqual((page.read_text(), page.stat().st_mode & 0o777),
                         ("new", 0o644))

    def test_a_students_package_follows_the_umask(self):
        for mask in 0o002, 0o077:
            os.umask(mask)
            archive.write_folder({"grade": archive.Entry(b"", True),
                                  "text": archive.Entry(b"")}, self.top / "p")
            archive.replace(self.top / "p.tar.gz", b"")
            for name, mode in (("p", 0o777), ("p/grade", 0o777),
                               ("p/text", 0o666), ("p.tar.gz", 0o666)):
                self.assertEqual((self.top / name).stat().st_mode & 0o777,
                                 mode & ~mask, name)

    def test_only_a_file_that_others_can_reach_gets_a_note(self):
        results = self.top / "results"
        archive.replace(results / "marks.csv", b"")
        (results / "link").symlink_to("/etc/passwd")
        others, users = "other accounts on this machine", "the group users"
        for modes, group, readers in (
                ((0o711, 0o755, 0o644), "ada", [others]),
                ((0o711, 0o755, 0o644), "users", [others]),
                ((0o700, 0o755, 0o644), "ada", []),
                ((0o755, 0o700, 0o644), "ada", []),
                ((0o755, 0o755, 0o600), "users", []),
                ((0o750, 0o750, 0o640), "ada", []),
                ((0o750, 0o755, 0o644), "users", [users]),
                ((0o750, 0o750, 0o640), "users", [users])):
            for path, mode in zip((self.top, results, results / "marks.csv"),
                                  modes):
                path.chmod(mode)
            accounts = {os.geteuid(), STUDENT if group == "users" else 0}
            with mock.patch.object(staff_accounts, "_accounts_in",
                                   lambda _: accounts), \
                    mock.patch("grp.getgrgid", return_value=[group]):
                notes = access_notes.notes(
                    results, None, self.top / "missing")
            self.assertEqual(
                [(note.partition(" can read")[0], note.split()[-1])
                 for note in notes],
                [(f"note: {who}", str(results)) for who in readers], modes)


@unittest.skipUnless(os.geteuid() == 0, "needs root, to act as other users")
class SecondAccount(InOpenDirectory):
    """All accounts have the same primary group."""

    def setUp(self):
        super().setUp()
        self.kit = self.top / "kit"
        for name in "docs", "grader", "handout", "labs", "solution":
            shutil.copytree(ROOT / name, self.kit / name,
                            ignore=shutil.ignore_patterns(
                                "selftest", "released", "__pycache__"))
        for lab in self.kit.glob("solution/*-*/"):  # Each would be compiled.
            if any(lab.glob("*.c")) and lab.name[:2] not in ("1-", "2-"):
                shutil.rmtree(lab)
        shutil.copy(ROOT / "Makefile", self.kit)
        subprocess.run(["chmod", "-R", "a+rX", self.kit], check=True)
        (self.kit / "solution").chmod(0o700)
        for name in "in", "out", "tmp":
            (self.top / name).mkdir(0o700 if name == "in" else 0o755)
        for lab in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / lab,
                            self.top / "in/class/ada" / lab)
        (self.top / "in/secret").write_text("0123456789" * 4)

    def readable_by(self, user, *groups):
        return subprocess.run(
            ["find", "out", "tmp", "kit/build", "-mindepth", "1",
             "(", "-readable", "-o", "-executable", ")"],
            cwd=self.top, user=user, group=EVERYONE, extra_groups=groups,
            text=True, capture_output=True).stdout.split()

    def run_watched(self, user, umask, line):
        """Runs a command while a student tries to read its files."""
        environment = {"PATH": "/usr/bin:/bin", "TMPDIR": f"{self.top}/tmp",
                       "HOME": f"{self.top}/in"}
        if not user:
            environment["PATH"] = os.environ["PATH"]
        seen = set()
        with tempfile.TemporaryFile("w+") as log:
            with subprocess.Popen(
                    line.split(), cwd=self.kit, env=environment, user=user,
                    group=EVERYONE, extra_groups=[STAFF], umask=umask,
                    stdout=log, stderr=log) as process:
                while process.poll() is None:
                    time.sleep(0.2)
                    seen.update(self.readable_by(STUDENT))
            log.seek(0)
            output = log.read()
        self.assertIn(process.returncode, (0, 1), output)
        self.assertNotIn("Traceback", output)
        self.assertEqual(seen.union(self.readable_by(STUDENT)), set(), line)
        return output

    def grade(self, user, umask, options):
        output = self.run_watched(
            user, umask, "grader/grade-class ../in/class --out ../out/results "
            "--lab election --only election/one_vote_a_term --twice 0 "
            f"--secret ../in/secret {options}")
        self.assertEqual(re.findall("note: (.*) can read", output),
                         [f"the group {STAFF}"] if user else [])
        meta = json.loads(
            (self.top / "out/results/students/ada/meta.json").read_text())
        self.assertGreater(meta["score"], 0, output)
        self.assertEqual(meta["score"], meta["max_score"], output)

    def test_with_root_and_without(self):
        self.run_watched(0, 0, "grader/grade --version")  # creates build/
        share_objects(self.kit)
        self.grade(0, 0, "--sandbox user")
        self.run_watched(
            0, 0o077, "grader/grade rpc/echo --submission ../in/class/ada "
            "--sandbox user --world both --json ../out/ada.json")
        result = json.loads((self.top / "out/ada.json").read_text())
        self.assertGreater(result["score"], 0)
        self.run_watched(
            0, 0, "grader/convert text ../out/ada.json --all -o ../out/text")

        results = self.top / "out/results"
        shutil.rmtree(results)
        results.mkdir()
        subprocess.run(["chown", "-R", str(ASSISTANT), self.top], check=True)
        os.chown(results, ASSISTANT, STAFF)
        results.chmod(0o2770)
        tool = self.kit / "build/release/confine"
        tool.unlink()
        cache = self.kit / "grader/conclave/command/__pycache__"
        shutil.rmtree(cache)
        self.grade(ASSISTANT, 0o077, "--allow-weak-sandbox")
        for path in tool, cache:
            self.assertEqual(path.stat().st_mode & 0o077, 0, path)
        self.run_watched(ASSISTANT, 0, "grader/grade-class ../out/results "
                         "--export moss --out ../out/export")
        shared = self.readable_by(COLLEAGUE, STAFF)
        self.assertCountEqual(shared, [
            str(path.relative_to(self.top))
            for path in (results, *results.rglob("*"))])
        for line in (
                "grade rpc/echo --solution --world sim --no-memory-checks "
                "--html ../out/pages --json ../out/own.json --junit",
                "convert text ../out/own.json --all -o"):
            path = results / line.split()[0]
            self.assertIn(f"the group {STAFF} can read {results}.",
                          self.run_watched(ASSISTANT, 0,
                                           f"grader/{line} {path}"))

        self.run_watched(
            0, 0, "grader/grade rpc/echo --solution --world sim "
            "--no-memory-checks --junit ../out/root.xml "
            "--html ../out/root --gradescope ../out/root.json")
        written = {"out/root.xml", "out/root.json", "out/root/index.html"}
        self.assertLessEqual(written, set(self.readable_by(ASSISTANT)))

        subprocess.run(["chmod", "-R", "o+rX", results], check=True)
        report = subprocess.run(
            [sys.executable, ROOT / "grader/grade-class", "--report", results],
            text=True, capture_output=True)
        self.assertIn(f"chmod o-rwx {results}\n", report.stdout)
        self.assertEqual(results.stat().st_mode & 0o7777, 0o2775)
