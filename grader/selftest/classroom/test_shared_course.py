"""Who can read the results of a course that several accounts work on.

STAFF_SEEDS=N draws N sequences of commands for each layout of directories.
"""

import os
import pathlib
import random
import re
import subprocess

from basics import access_notes, privacy
from staff_server import (ASSISTANT, CLASS, CLOSED, EVERYONE, INSTRUCTOR, LABS,
                          PRIVATE, STAFF, STUDENT, Directory, Server, as_user,
                          make_directory, readable, tree)

SLOW = 16
SEEDS = int(os.environ.get("STAFF_SEEDS", 1))
UMASKS = 0o000, 0o002, 0o022, 0o027, 0o077
FOR_ASSISTANT = f"u:{ASSISTANT}:rwx,d:u:{ASSISTANT}:rwx"
# The directories of the two labs.
LAYOUTS = {
    "private": (PRIVATE, Directory(0o711, False)),
    "closed to others": (CLOSED, CLOSED),
    "open to others": (Directory(0o2775, False, CLASS),
                       Directory(0o2775, False)),
    "first lab shared": (CLOSED, PRIVATE),
    "second lab shared": (Directory(0o2755, False), CLOSED),
    "ACLs": (Directory(0o700, True, EVERYONE, FOR_ASSISTANT),
             Directory(0o2775, True, CLASS, FOR_ASSISTANT))}


class Sequences(Server):
    def draw(self, rng, user, lab, step):
        """Prepares a command's input, and returns the command."""
        report = f"--report {lab}/results"
        kind = rng.choice(["grade", "grade", "extension", "extension",
                           "points", "accept", "post"])
        if kind == "grade":
            self.upload(lab, step)
            return f"{lab}.zip --lab {lab} --roster {lab}-times.csv"
        if kind == "extension":  # It changes the free days of the second lab.
            self.course(user or INSTRUCTOR,
                        f"extensions = 101: 2026-10-0{rng.randint(1, 4)}")
            return report
        if kind == "points":
            self.write(f"{lab}-points.csv", f"id,Questions (10)\n101,{step}\n")
            return f"{report} --manual {lab}-points.csv"
        if kind == "accept":
            return f"{report} --accept"
        return f"{report} --accept --canvas book.csv --column {lab}"

    def run_sequence(self, rng, layout):
        self.start(*layout)
        shared = {lab: place.is_shared for lab, place in zip(LABS, layout)}
        users = [INSTRUCTOR, 0] + [ASSISTANT] * 2 * all(shared.values())
        for lab in LABS:
            self.grade(rng.choice(users), lab, rng.choice(UMASKS))
        story = ""
        for step in range(2, 9):
            user, lab = rng.choice(users), rng.choice(LABS)
            line, umask = self.draw(rng, user, lab, step), rng.choice(UMASKS)
            output = self.run_as(user, line, umask)
            story += f"account {user}, umask {umask:03o}: {line}\n"
            self.assertNotRegex(output, "unreadable|denied|out of date \\(")
            for lab in LABS:
                self.check_access(lab, shared[lab], story)

    def test_the_same_accounts_can_read_the_results_after_each_command(self):
        for name, layout in LAYOUTS.items():
            for seed in range(SEEDS):
                with self.subTest(layout=name, seed=seed):
                    self.run_sequence(random.Random(f"{name} {seed}"), layout)


class Permissions(Server):
    def advice(self):
        """What the instructor's grade says about access to the results."""
        return re.findall("note: .*(?:can read|no access to) [^ ]*results.*",
                          self.grade(INSTRUCTOR))

    def test_another_labs_rewritten_results_keep_their_access(self):
        for name in "first lab shared", "second lab shared":
            self.start(*LAYOUTS[name])
            for lab in LABS:
                self.grade(INSTRUCTOR, lab)
            self.course(INSTRUCTOR, "extensions = 101: 2026-10-04")
            self.assertIn("also changed in results",
                          self.run_as(INSTRUCTOR, "--report rpc/results"))
            for lab, directory in zip(LABS, LAYOUTS[name]):
                self.check_access(lab, directory.is_shared, name)

    def check_sharing_lasts(self, reader):
        for score, user in enumerate((ASSISTANT, 0, INSTRUCTOR), 2):
            self.upload("rpc", score)
            output = self.grade(user, umask=0o077)
            # A note does not name the user's own account.
            is_named = reader and reader != f"the account {user}"
            named = re.findall(
                "note: (.*) can read [^ ]*results. Name the staff", output)
            self.assertEqual(len(named), 1 if is_named else 0, output)
            self.assertIn(reader if is_named else "", "".join(named))
            self.assertNotIn("List colleagues", output)
            self.check_access("rpc", True, f"account {user} graded")

    def test_the_key_shares_results_in_an_open_directory(self):
        self.start(Directory(0o2775, False), PRIVATE)
        advice, = self.advice()
        self.assertIn(f"the group {STAFF} will get no access", advice)
        self.assertEqual(self.advice(), [])
        self.declare(f"@{STAFF}")
        # This is the manual's command for existing files.
        self.setfacl("-Rm", f"g:{STAFF}:rwX", "rpc/results")
        self.check_sharing_lasts(None)

    def test_results_that_were_shared_later_with_setfacl_stay_shared(self):
        self.start(PRIVATE, PRIVATE)
        self.assertEqual(self.advice(), [])
        self.setfacl("-Rm", f"u:{ASSISTANT}:rwX", "rpc/results")
        self.check_sharing_lasts(f"the account {ASSISTANT}")

    def test_a_colleague_outside_the_group_keeps_the_group_in(self):
        self.start(Directory(0o2770, True, CLASS + 1), PRIVATE)
        self.setfacl("-m", FOR_ASSISTANT, "rpc")
        self.assertIn(f"the account {ASSISTANT} and the group {CLASS + 1} can",
                      self.grade(0))
        self.upload("rpc", 2)
        os.chmod("rpc/results", 0o770)  # New files get their writer's group.
        self.grade(ASSISTANT)
        self.check_access("rpc", True)
        self.assertIn(f"the group {CLASS + 1} can", access_notes.notes(
            pathlib.Path("rpc/results/marks.csv"))[0])

    def test_a_closed_group_that_includes_students_is_named(self):
        self.start(Directory(0o2770, True, CLASS), PRIVATE)
        note, = self.advice()
        self.assertIn(f"the group {CLASS} can read", note)
        self.assertTrue(note.endswith(f": staff = @{CLASS}"), note)
        self.declare(f"{ASSISTANT}")
        note, = self.advice()
        subprocess.check_call(note.rpartition(": ")[2], shell=True)
        self.upload("rpc", 2)
        self.assertEqual(self.advice(), [])
        self.check_access("rpc", True)

    def test_a_class_that_reads_an_older_kits_results_is_shut_out(self):
        self.grade(INSTRUCTOR)
        self.setfacl("-Rm", f"g:{CLASS}:rX", "rpc")
        alarm, offer = self.advice()
        self.assertIn(f"the group {CLASS} can read", alarm)
        subprocess.check_call(alarm.rpartition(": ")[2], shell=True)
        self.assertEqual(self.advice(), [offer])
        self.check_access("rpc", True)

    def test_a_change_of_the_staff_regrades_nothing(self):
        self.grade(INSTRUCTOR)
        self.run_as(INSTRUCTOR, "--report rpc/results --accept")
        result = pathlib.Path("rpc/results/students/alderann-101/result.json")
        before = result.stat().st_ino, result.stat().st_mtime_ns
        self.declare(f"@{STAFF}")
        self.assertNotRegex(self.grade(ASSISTANT),
                            "can read [^ ]*results|differ|changed")
        self.assertEqual((result.stat().st_ino, result.stat().st_mtime_ns),
                         before)

    def test_an_unknown_name_is_reported_and_locks_nobody_out(self):
        self.grade(INSTRUCTOR)
        self.declare("no-such-group")
        self.upload("rpc", 2)
        for lab in LABS:
            self.assertIn("no account or group 'no-such-group'",
                          self.grade(INSTRUCTOR, lab))
            self.check_access(lab, lab == "rpc")

    def test_results_and_exports_go_to_the_declared_staff(self):
        self.start(*[Directory(0o2770, True, CLASS)] * 2)
        self.declare(f"{INSTRUCTOR}, {ASSISTANT}")
        for lab, user in zip(LABS, (ASSISTANT, 0)):
            self.assertNotRegex(self.grade(user, lab), "note: .*results")
        self.run_as(ASSISTANT, "--term --out rpc/term.csv")
        self.run_as(INSTRUCTOR, "rpc/results --export jplag --out rpc/e")
        paths = tree("rpc")[1:] + tree("election")[1:]
        for user in INSTRUCTOR, ASSISTANT:
            self.assertEqual(readable(user, paths), paths)
        self.assertEqual(readable(STUDENT, paths), [])

    def test_an_existing_open_directory_gets_private_files(self):
        self.start(PRIVATE, PRIVATE)
        make_directory("rpc/results", 0o755)
        self.grade(INSTRUCTOR, umask=0)
        self.run_as(INSTRUCTOR, "--report rpc/results --canvas book.csv "
                    "--column rpc", 0)
        self.assertEqual(readable(STUDENT, tree("rpc/results")[1:]), [])

    def test_a_replaced_file_keeps_its_own_access(self):
        self.grade(INSTRUCTOR)
        modes = {"marks.csv": 0o640, "index.html": 0o664,
                 "students/alderann-101/result.json": 0o600}
        for name, mode in modes.items():
            os.chmod(f"rpc/results/{name}", mode)
        self.upload("rpc", 3)
        self.grade(0)
        self.assertEqual(
            self.table("rpc/results/marks.csv", "id")["101"]["final"], "3")
        for name, mode in modes.items():
            info = os.stat(f"rpc/results/{name}")
            self.assertEqual((info.st_mode & 0o7777, info.st_uid, info.st_gid),
                             (mode, INSTRUCTOR, STAFF), name)

    def test_a_students_file_in_tmp_passes_on_no_access(self):
        self.grade(INSTRUCTOR)
        make_directory("tmp", 0o1777, owner=0)
        table = pathlib.Path("tmp/term.csv")
        as_user(STUDENT, table.touch)
        self.run_as(0, f"--term --out {table}")
        self.assertIn("101", table.read_text())
        self.assertEqual(readable(STUDENT, [table]), [])

    def test_results_below_a_directory_that_the_class_reads_are_private(self):
        make_directory("rpc", 0o2750)
        as_user(INSTRUCTOR, lambda: os.mkdir("rpc/grading"))
        self.run_as(INSTRUCTOR, "rpc.zip --lab rpc --out rpc/grading/results")
        self.check_access("rpc/grading", False)

    def test_root_gives_away_only_what_it_creates(self):
        self.grade(INSTRUCTOR)
        results = pathlib.Path("rpc/results")
        target, own = self.write("target", "root's"), results / "notes.txt"
        own.write_text("root's")
        (results / "link").symlink_to(target.absolute())
        (results / "index.html").unlink()
        (results / "index.html").symlink_to(target.absolute())
        (results / "items.csv").unlink()
        os.link(target, results / "hard-link")
        self.run_as(0, "--report rpc/results")
        for name in "index.html", "items.csv":
            self.assertEqual((results / name).lstat().st_uid, INSTRUCTOR)
        (results / ".lock").unlink()
        (results / ".lock").symlink_to(target.absolute())
        self.assertIn(".lock was a link to another account's file",
                      self.run_as(0, "rpc.zip --lab rpc"))
        self.assertEqual((results / ".lock").lstat().st_uid, INSTRUCTOR)
        for path in target, own:
            self.assertEqual((path.read_text(), path.stat().st_uid),
                             ("root's", 0))

    def test_root_writes_through_a_link_to_the_users_own_file(self):
        self.grade(INSTRUCTOR)
        link, target = pathlib.Path("rpc/latest"), pathlib.Path("rpc/first")
        link.symlink_to(target.name)
        for text in "new", "replaced":
            with privacy.private(), privacy.open_file(link, "w") as file:
                file.write(text)
            self.assertTrue(link.is_symlink())
            self.assertEqual((target.read_text(), target.stat().st_uid),
                             (text, INSTRUCTOR))

    def test_the_terms_table_and_an_export_follow_their_own_place(self):
        for lab in LABS:
            self.grade(ASSISTANT, lab)
        home = str(INSTRUCTOR)
        for user, place in (0, home), (INSTRUCTOR, "rpc"):
            for line, name in (("--term", "term.csv"),
                               ("rpc/results --export jplag", "e")):
                output = self.run_as(user, f"{line} --out {place}/{name}", 0)
                self.assertEqual(f"{STAFF} can read {place}/{name}" in output,
                                 place != home)
            paths = [pathlib.Path(place, "term.csv"), *tree(f"{place}/e")]
            self.assertEqual(readable(INSTRUCTOR, paths), paths)
            self.assertEqual(readable(ASSISTANT, paths),
                             [] if place == home else paths)
            self.assertEqual(readable(STUDENT, paths), [])
            self.check_access("rpc", True)
