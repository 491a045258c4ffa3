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

from basics import atomic, existing_access, privacy, staff_accounts
from staff_server import (ASSISTANT, CLASS, EVERYONE, INSTRUCTOR, STAFF,
                          STUDENT, as_user, list_groups, make_directory, tree)

SLOW = 6
LAYOUTS = int(os.environ.get("STAFF_LAYOUTS", 30))
MODES = (0o755, 0o755, 0o750, 0o770, 0o775, 0o711, 0o2770, 0o2770, 0o2750,
         0o2755, 0o2775, 0o3777)
DECLARATIONS = ([f"@{STAFF}"], [str(INSTRUCTOR), str(ASSISTANT)],
                [str(ASSISTANT)], ["@54399", f"@{STAFF}"])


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
        """Yields a generator and a directory."""
        for seed in range(LAYOUTS):
            rng = random.Random(f"{self.id().rpartition('.')[2]} {seed}")
            directory, self.story = self.top, f"seed {seed}"
            for name in "abc"[:rng.randint(1, 3)]:
                directory /= name
                mode = rng.choice(MODES)
                group = rng.choice([STAFF, STAFF, CLASS, EVERYONE])
                make_directory(directory, mode, group)
                entries = []
                for who in f"u:{ASSISTANT}", f"u:{STUDENT}", f"g:{CLASS}":
                    if rng.random() < 0.2:
                        access = rng.choice(["rx", "rwx"])
                        entries += [f"{who}:{access}", f"d:{who}:{access}"]
                if entries:
                    subprocess.check_call(
                        ["setfacl", "-m", ",".join(entries), directory])
                self.story += f"\n{name}: {mode:o} {group} {entries}"
            yield rng, directory

    def write(self, rng, directory, names=()):
        """Returns all that was written."""
        results, secret = directory / "new/results", directory / "secret"
        staff = staff_accounts.resolve(names, self.course)

        def command():
            with privacy.private(results, secret, staff=staff):
                with privacy.open_file(secret, "x") as file:
                    file.write("secret")
                privacy.mkdir(results / "students")
                for name in "class.json", "students/ann/result.json":
                    atomic.replace_files({results / name: b"grades"})

        as_user(rng.choice([INSTRUCTOR, 0]), command,
                rng.choice([0, 0o022, 0o077]))
        return [secret, *tree(results)]

    def test_without_the_key_only_the_owner_has_access(self):
        for rng, directory in self.layouts():
            paths = self.write(rng, directory)
            for user in STUDENT, ASSISTANT:
                self.assertEqual(allowed(user, paths, os.R_OK), [], self.story)
            self.assertEqual(allowed(INSTRUCTOR, paths, os.W_OK), paths)

    def test_with_the_key_exactly_the_staff_get_access(self):
        for rng, directory in self.layouts():
            paths = self.write(rng, directory, rng.choice(DECLARATIONS))
            self.assertEqual(allowed(STUDENT, paths, os.R_OK), [], self.story)
            for user in INSTRUCTOR, ASSISTANT:
                if allowed(user, [directory], os.X_OK):
                    self.assertEqual(allowed(user, paths, os.R_OK | os.W_OK),
                                     paths, self.story)

    def test_existing_files_are_closed_to_all_but_the_staff(self):
        exposed = 0
        for rng, directory in self.layouts():
            results, secret = directory / "results", directory / "secret"
            solution = directory / "solution"
            for path in results, results / "students", solution:
                make_directory(path, rng.choice(MODES[:-1]),
                               rng.choice([STAFF, CLASS]))
            files = [results / "class.json", results / "students/ann", secret,
                     solution / "rpc.c"]
            for path in files:
                path.touch()
                os.chown(path, INSTRUCTOR, rng.choice([STAFF, CLASS]))
                path.chmod(rng.choice([0o600, 0o640, 0o660, 0o644]))
            staff = staff_accounts.resolve(rng.choice([*DECLARATIONS, []]),
                                           self.course)

            def protect():
                return [*existing_access.protect_results(results, staff),
                        *existing_access.protect_secret(secret, staff),
                        *existing_access.close_solutions(directory, staff)]

            was_exposed = bool(allowed(STUDENT, files, os.R_OK))
            exposed += was_exposed
            notes = as_user(INSTRUCTOR, protect)
            self.assertGreaterEqual(len(notes), was_exposed, self.story)
            self.assertEqual(allowed(STUDENT, files, os.R_OK), [], self.story)
            self.assertEqual(as_user(INSTRUCTOR, protect), [], self.story)
            if staff.names and allowed(ASSISTANT, [directory], os.X_OK):
                self.assertEqual(allowed(ASSISTANT, files[:3], os.R_OK),
                                 files[:3], self.story)
        self.assertGreater(exposed, 0)
