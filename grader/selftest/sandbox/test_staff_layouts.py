"""The rule for the staff's files, on random layouts. The kernel is the oracle.

STAFF_LAYOUTS=N draws N layouts for each property.
"""

import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest

from basics import access_notes, privacy, staff_accounts, atomic
from staff_server import (ASSISTANT, CLASS, EVERYONE, INSTRUCTOR, STAFF,
                          STUDENT, as_user, list_groups, make_directory, tree)

SLOW = 4
LAYOUTS = int(os.environ.get("STAFF_LAYOUTS", 30))
MODES = (0o755, 0o755, 0o750, 0o770, 0o775, 0o711, 0o2770, 0o2770, 0o2750,
         0o2755, 0o2775, 0o3777)
DECLARATIONS = ([f"@{STAFF}"], [str(INSTRUCTOR), str(ASSISTANT)],
                [str(ASSISTANT)], ["@54399", f"@{STAFF}"])
STUDENTS_NAMES = (f"other accounts|account {STUDENT}|"
                  f"group ({CLASS}|{EVERYONE})")


def allowed(user, paths, access):
    return as_user(user, lambda: [path for path in paths
                                  if os.access(path, access)])


@unittest.skipUnless(os.geteuid() == 0, "needs root, to act as other users")
@unittest.skipUnless(shutil.which("setfacl"), "needs setfacl")
class Layouts(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory(dir="/tmp")
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.top.chmod(0o755)
        self.course = self.top / "course.ini"
        self.course.touch()
        os.chown(self.course, INSTRUCTOR, EVERYONE)
        list_groups(self)

    def layouts(self):
        """Yields a generator, a directory, and whether the student is given
        write access anywhere on the way to it."""
        for seed in range(LAYOUTS):
            rng = random.Random(f"{self.id().rpartition('.')[2]} {seed}")
            directory, may_write, self.story = self.top, False, f"seed {seed}"
            for name in "abc"[:rng.randint(1, 3)]:
                directory /= name
                mode = rng.choice(MODES)
                group = rng.choice([STAFF, STAFF, CLASS, EVERYONE])
                make_directory(directory, mode, group)
                may_write |= group != STAFF and bool(mode & 0o020)
                entries = []
                for who in f"u:{ASSISTANT}", f"u:{STUDENT}", f"g:{CLASS}":
                    if rng.random() < 0.2:
                        access = rng.choice(["rx", "rwx"])
                        entries += [f"{who}:{access}", f"d:{who}:{access}"]
                        may_write |= "w" in access and who != f"u:{ASSISTANT}"
                if entries:
                    subprocess.check_call(
                        ["setfacl", "-m", ",".join(entries), directory])
                self.story += f"\n{name}: {mode:o} {group} {entries}"
            yield rng, directory, may_write

    def write(self, rng, directory, names=()):
        """Returns the notes that came first, and all that was written."""
        results, secret = directory / "new/results", directory / "secret"
        staff = staff_accounts.resolve(names, self.course)

        def command():
            with privacy.private(results, secret, staff=staff):
                notes = access_notes.notes(results, secret=secret)
                with privacy.open_file(secret, "x") as file:
                    file.write("secret")
                privacy.mkdir(results / "students")
                for name in "class.json", "students/ann/result.json":
                    atomic.replace_files({results / name: b"grades"})
            return notes

        notes = as_user(rng.choice([INSTRUCTOR, 0]), command,
                        rng.choice([0, 0o022, 0o077]))
        return notes, [secret, *tree(results)]

    def test_without_the_key_only_writers_read_and_a_note_names_them(self):
        exposed = 0
        for rng, directory, may_write in self.layouts():
            notes, paths = self.write(rng, directory)
            readers = [note for note in notes if " can read " in note]
            self.assertLessEqual(len(readers), 1, self.story)
            if allowed(STUDENT, paths, os.R_OK):
                exposed += 1
                self.assertTrue(may_write, self.story)
                self.assertRegex("".join(readers), STUDENTS_NAMES, self.story)
            self.assertEqual(allowed(INSTRUCTOR, paths, os.W_OK), paths)
        self.assertGreater(exposed, 0)

    def test_with_the_key_exactly_the_staff_get_access_without_a_note(self):
        for rng, directory, _ in self.layouts():
            notes, paths = self.write(rng, directory, rng.choice(DECLARATIONS))
            self.assertEqual(notes, [], self.story)
            self.assertEqual(allowed(STUDENT, paths, os.R_OK), [], self.story)
            for user in INSTRUCTOR, ASSISTANT:
                if allowed(user, [directory], os.X_OK):
                    self.assertEqual(allowed(user, paths, os.R_OK | os.W_OK),
                                     paths, self.story)

    def test_an_alarms_remedy_shuts_out_the_student_and_no_colleague(self):
        exposed = 0
        for rng, directory, _ in self.layouts():
            results, secret = directory / "results", directory / "secret"
            make_directory(results, rng.choice(MODES[:-1]),
                           rng.choice([STAFF, CLASS]))
            files = [results / "marks.csv", secret]
            for path in files:
                path.touch()
                os.chown(path, INSTRUCTOR, rng.choice([STAFF, CLASS]))
                path.chmod(rng.choice([0o600, 0o640, 0o660, 0o644]))
            staff = staff_accounts.resolve(rng.choice(DECLARATIONS),
                                           self.course)

            def notes():
                with privacy.private(results, staff=staff):
                    return access_notes.notes(results, secret=secret)

            alarms = as_user(INSTRUCTOR, notes)
            for path in allowed(STUDENT, files, os.R_OK):
                exposed += 1
                name = secret if path == secret else results
                alarm, = [note for note in alarms if str(name) in note]
                self.assertRegex(alarm, STUDENTS_NAMES, self.story)
                self.assertEqual("eplace the secret" in alarm,
                                 str(secret) in alarm)
            before = {access: allowed(ASSISTANT, [results, *files], access)
                      for access in (os.R_OK, os.W_OK)}
            script = "; ".join(note.rpartition(": ")[2] for note in alarms)
            as_user(INSTRUCTOR,
                    lambda: subprocess.check_call(["sh", "-ec", script]))
            story = f"{self.story}\n{script}"
            self.assertEqual(allowed(STUDENT, files, os.R_OK), [], story)
            self.assertEqual(as_user(INSTRUCTOR, notes), [], story)
            for access, paths in before.items():
                self.assertEqual(allowed(ASSISTANT, paths, access), paths,
                                 story)
        self.assertGreater(exposed, 0)
