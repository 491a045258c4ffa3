"""Another account cannot read what the staff's commands write."""

import contextlib
import io
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

import standin
from basics import denied, existing_access, git, privacy, staff_accounts
from conclave.common import surroundings
from conclave.course.course_file import CourseFile
from packing import __main__ as packing
from packing import archive
from paths import ROOT
from shared_objects import share_objects

SLOW = 29
ASSISTANT, COLLEAGUE, STUDENT, EVERYONE, STAFF = range(54331, 54336)


class InOpenDirectory(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        self.addCleanup(os.umask, os.umask(0o022))
        self.top = pathlib.Path(directory.name)
        self.top.chmod(0o755)


class Modes(InOpenDirectory):
    def test_no_directory_gives_its_group_access(self):
        for mode in 0o755, 0o770, 0o2775, 0o2770, 0o2750:
            self.top.chmod(mode)
            place = self.top / oct(mode)
            with privacy.private():
                archive.replace(place / "new/text", b"")
                archive.write_folder({"run": archive.Entry(b"", True)},
                                     place / "package")
            for name, expected in (("new", 0o700), ("new/text", 0o600),
                                   ("package", 0o700), ("package/run", 0o700)):
                path = place / name
                self.assertEqual(path.stat().st_mode & 0o777, expected, path)
        self.assertEqual(os.umask(0o022), 0o022)

    def test_an_open_file_is_private_once_it_is_rewritten(self):
        replaced, opened = self.top / "replaced", self.top / "opened"
        for path in replaced, opened:
            path.touch(0o644)
        with privacy.private():
            archive.replace(replaced, b"")
            privacy.open_file(opened, "w").close()
        for path in replaced, opened:
            self.assertEqual(path.stat().st_mode & 0o777, 0o600)

    def test_the_rule_applies_neither_to_packages_nor_through_links(self):
        self.top.chmod(0o2770)
        outside, tree = self.top / "outside", self.top / "tree"
        archive.replace(outside / "file", b"")
        tree.mkdir()
        (tree / "link").symlink_to(outside)
        os.link(outside / "file", tree / "hard link")
        with privacy.private():
            privacy.grant(tree, self.top / "place")
        self.assertEqual(tree.stat().st_mode & 0o777, 0o700)
        self.assertEqual((outside / "file").stat().st_mode & 0o777, 0o644)

    def test_an_unreadable_secret_is_not_called_missing(self):
        plan = CourseFile(secret=self.top / "closed/secret")
        with mock.patch.object(denied, "unreadable", return_value="why"):
            self.assertEqual(packing._privacy_advice(plan)[-1], "note: why")

    def test_a_reader_of_closed_solutions_is_told_the_key(self):
        with mock.patch.object(denied, "unreadable", return_value="ask"):
            for name, cause in ("solution/1-rpc", "ask"), ("build/needs", ""):
                error = PermissionError(13, "denied", str(ROOT / name))
                self.assertEqual(surroundings.cause_of(error), cause)

    def test_packing_closes_the_solutions_and_the_secret(self):
        kit, secret = self.top / "course/kit", self.top / "my secret"
        archive.replace(kit / "solution/rpc.c", b"")
        for command in "init -q", "add .":
            subprocess.check_call(["git", *command.split()], cwd=kit.parent)
        self.assertEqual(git.history_of(kit, "solution").resolve(),
                         kit.with_name(".git"))
        self.assertIsNone(git.history_of(kit, "untracked"))
        with mock.patch.object(packing, "ROOT", kit), \
                mock.patch.object(packing.kit, "number", lambda _: "1.0"), \
                contextlib.redirect_stdout(io.StringIO()), \
                contextlib.redirect_stderr(io.StringIO()) as notes:
            advice, = packing._privacy_advice(CourseFile(secret=secret))
            self.assertRegex(advice, "create it: make secret$")
            self.assertEqual(packing.main(["secret", "--secret", str(kit)]), 2)
            self.assertEqual(
                packing.main(["secret", "--secret", str(secret)]), 0)
            self.assertEqual(
                packing._privacy_advice(CourseFile(secret=secret)), [])
            secret.chmod(0o644)
            note, = packing._privacy_advice(CourseFile(secret=secret))
        self.assertRegex(note, "is now closed; .*`staff`.* replace the secret")
        self.assertEqual(notes.getvalue().count("is now closed"), 2)
        for path in kit / "solution", kit.with_name(".git"), secret:
            self.assertEqual(path.stat().st_mode & 0o077, 0, path)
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

    def test_a_directory_with_other_uses_is_never_shared(self):
        staff = staff_accounts.Staff(["colleague"],
                                     [(staff_accounts.USER, COLLEAGUE)])
        with privacy.private():
            for name in "students/ann/result.json", "class.json", "thesis/a":
                archive.replace(self.top / name, b"")
        note, = existing_access.protect_results(self.top, staff)
        self.assertIn("not shared, because it also has the directory thesis",
                      note)
        with mock.patch.dict(os.environ, HOME=str(self.top)):
            existing_access.protect_results(self.top, staff, [self.top])
        self.assertEqual(self.top.stat().st_mode & 0o777, 0o755)
        self.assertEqual((self.top / "thesis").stat().st_mode & 0o777, 0o700)
        (self.top / "class.json").chmod(0o644)
        note, = existing_access.protect_results(self.top, staff)
        self.assertIn("is now closed", note)
        self.assertEqual(self.top.stat().st_mode & 0o027, 0)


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
        environment = {"PATH": standin.PATH, "TMPDIR": f"{self.top}/tmp",
                       "HOME": f"{self.top}/in"}
        if (self.top / "in/course.ini").exists():
            environment["CONCLAVE_COURSE"] = f"{self.top}/in/course.ini"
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
        course = self.top / "in/course.ini"
        course.write_text(f"[course]\nstaff = @{STAFF}\n")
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
            for top in (results, self.top / "out/export")
            for path in (top, *top.rglob("*"))])
        course.unlink()
        for line in (
                "grade rpc/echo --solution --world sim --no-memory-checks "
                "--html ../out/pages --json ../out/own.json --junit",
                "convert text ../out/own.json --all -o"):
            path = results / line.split()[0]
            self.run_watched(ASSISTANT, 0, f"grader/{line} {path}")
            self.assertEqual(path.stat().st_mode & 0o077, 0)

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
        self.assertIn(f"{results} was open to other accounts", report.stdout)
        self.assertEqual(self.readable_by(STUDENT), [])
