"""Who can read the results of a course that several accounts work on.

STAFF_SEEDS=N draws N sequences of commands for each layout of directories.
"""

import os
import pathlib
import random

from basics import privacy
from staff_server import (ASSISTANT, CLASS, CLOSED, EVERYONE, INSTRUCTOR, LABS,
                          PRIVATE, STAFF, STUDENT, Directory, Server, as_user,
                          make_directory, readable, tree)

SLOW = 17
SEEDS = int(os.environ.get("STAFF_SEEDS", 1))
UMASKS = 0o000, 0o002, 0o022, 0o027, 0o077
FOR_ASSISTANT = f"u:{ASSISTANT}:rwx,d:u:{ASSISTANT}:rwx"
# The directories of the two labs.
LAYOUTS = {
    "open to others": (PRIVATE, Directory(0o2775)),
    "of the staff's group": (CLOSED, CLOSED),
    "of the class's group": (Directory(0o2770, CLASS),
                             Directory(0o2775, CLASS)),
    "ACLs": (Directory(0o700, EVERYONE, FOR_ASSISTANT),
             Directory(0o2775, CLASS, FOR_ASSISTANT))}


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

    def run_sequence(self, rng, layout, staff):
        self.start(*layout, staff=staff)
        users = [INSTRUCTOR, 0]
        for lab in LABS:
            self.grade(rng.choice(users), lab, rng.choice(UMASKS))
        users += [ASSISTANT] * 2 if staff else []
        story = ""
        for step in range(2, 7):
            user, lab = rng.choice(users), rng.choice(LABS)
            line, umask = self.draw(rng, user, lab, step), rng.choice(UMASKS)
            output = self.run_as(user, line, umask)
            story += f"account {user}, umask {umask:03o}: {line}\n"
            self.assertNotRegex(output, "unreadable|denied|out of date \\(")
            for lab in LABS:
                self.check_access(lab, bool(staff), story)

    def test_only_the_key_shares_the_results_after_each_command(self):
        for name, layout in LAYOUTS.items():
            for seed in range(SEEDS):
                for staff in "", f"@{STAFF}":
                    with self.subTest(layout=name, seed=seed, staff=staff):
                        rng = random.Random(f"{name} {seed} {staff}")
                        self.run_sequence(rng, layout, staff)


class Permissions(Server):
    def test_a_colleague_is_told_the_key_which_shares_existing_results(self):
        self.declare("")
        self.grade(INSTRUCTOR)
        self.assertIn("key `staff`", self.run_as(
            ASSISTANT, "--report rpc/results", statuses=[2]))
        self.declare(f"@{STAFF}")
        for score, user in enumerate((INSTRUCTOR, ASSISTANT, 0), 2):
            self.upload("rpc", score)
            self.assertNotIn("was open", self.grade(user, umask=0o077))
            self.check_access("rpc", True, f"account {user} graded")

    def test_a_later_key_shares_every_file_of_the_results(self):
        for results, own in ("rpc/results", "notes"), ("rpc/other", "given"):
            self.declare("")
            options = f"--lab rpc --out {results}"
            self.run_as(INSTRUCTOR, f"rpc.zip {options}")
            self.code("mail/a.c", 7)
            self.run_as(INSTRUCTOR, f"--one mail --student 101 {options}")
            as_user(INSTRUCTOR, lambda: os.makedirs(f"{results}/{own}/mine"),
                    0o077)
            self.declare(f"@{STAFF}")
            self.run_as(INSTRUCTOR, f"--report {results}")
            paths = tree(results)
            self.assertEqual(readable(ASSISTANT, paths), paths)
            self.assertEqual(readable(STUDENT, paths), [])

    def test_a_class_that_can_read_existing_results_is_shut_out(self):
        for staff in "", f"@{STAFF}":
            self.start(Directory(0o2770, CLASS), PRIVATE, staff=staff)
            self.grade(INSTRUCTOR)
            self.setfacl("-Rm", f"g:{CLASS}:rX", "rpc/results")
            for count in 1, 0:
                output = self.run_as(INSTRUCTOR, "--report rpc/results")
                self.assertEqual(output.count("is now closed"), count)
                self.check_access("rpc", bool(staff))

    def test_a_change_of_the_staff_regrades_nothing(self):
        self.grade(INSTRUCTOR)
        self.run_as(INSTRUCTOR, "--report rpc/results --accept")
        result = pathlib.Path("rpc/results/students/alderann-101/result.json")
        before = result.stat().st_ino, result.stat().st_mtime_ns
        self.declare(f"{INSTRUCTOR}, {ASSISTANT}")
        self.assertNotRegex(self.grade(INSTRUCTOR), "differ|changed")
        self.assertEqual((result.stat().st_ino, result.stat().st_mtime_ns),
                         before)

    def test_an_unknown_name_is_reported_and_can_be_corrected(self):
        self.grade(INSTRUCTOR)
        self.declare("no-such-group")
        self.upload("rpc", 2)
        self.assertIn("no account or group 'no-such-group'",
                      self.grade(INSTRUCTOR))
        self.check_access("rpc", False)
        self.declare(f"@{STAFF}")
        self.grade(INSTRUCTOR)
        self.check_access("rpc", True)

    def test_results_and_exports_go_to_the_declared_staff(self):
        self.start(*[Directory(0o2770, CLASS)] * 2)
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

    def test_a_students_file_in_tmp_passes_on_no_access(self):
        self.grade(INSTRUCTOR)
        make_directory("tmp", 0o1777, owner=0)
        table = pathlib.Path("tmp/term.csv")
        as_user(STUDENT, table.touch)
        self.run_as(0, f"--term --out {table}")
        self.assertIn("101", table.read_text())
        self.assertEqual(readable(STUDENT, [table]), [])

    def test_results_below_a_directory_that_the_class_reads_are_private(self):
        self.declare("")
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
        self.assertEqual(target.stat().st_mode & 0o777, 0o644)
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

    def test_without_the_key_the_terms_table_and_an_export_are_private(self):
        self.declare("")
        for lab in LABS:
            self.grade(INSTRUCTOR, lab)
        for user, place in (0, str(INSTRUCTOR)), (INSTRUCTOR, "rpc"):
            for line, name in (("--term", "term.csv"),
                               ("rpc/results --export jplag", "e")):
                self.run_as(user, f"{line} --out {place}/{name}", 0)
            paths = [pathlib.Path(place, "term.csv"), *tree(f"{place}/e")]
            self.assertEqual(readable(INSTRUCTOR, paths), paths)
            for other in ASSISTANT, STUDENT:
                self.assertEqual(readable(other, paths), [])
