"""Without a secret, new results get their own, and others keep their seeds."""

import os
import pathlib
from unittest import mock

from classroom.grading import grading
from intake_class import IntakeClass, run_grader

OWN = pathlib.Path("results/own-secret")


class OwnSecret(IntakeClass):
    def setUp(self):
        super().setUp()
        os.environ["CONCLAVE_COURSE"] = ""
        self.code("in/ann/a.c", 7)

    def secrets(self, line="in"):
        """The secret of each grade that the command starts."""
        with mock.patch.object(grading, "run", side_effect=run_grader) as run:
            self.do(f"{line} --lab rpc --out results", None)
        commands = [call.args[0] for call in run.call_args_list]
        return [
            dict(zip(command, command[1:])).get("--secret")
            for command in commands
        ]

    def test_new_results_get_one_and_keep_it(self):
        self.assertEqual(self.secrets(), [str(OWN.absolute())])
        self.assertEqual(OWN.stat().st_mode & 0o777, 0o600)
        self.code("in/bob/a.c", 8)
        # Ann's grade is still valid.
        self.assertEqual(self.secrets(), [str(OWN.absolute())])
        OWN.unlink()
        self.assertIn(
            "which is missing", self.do("in --lab rpc --out results", 2)
        )

    def test_the_courses_secret_can_replace_it(self):
        self.assertEqual(self.secrets("--one in/ann"), [str(OWN.absolute())])
        secret = self.write("secret", "0123456789" * 4)
        self.assertEqual(
            self.secrets("in --secret secret"), [str(secret.absolute())]
        )

    def test_results_with_the_public_seeds_keep_them(self):
        self.assertEqual(self.secrets("in --seed 1"), [None])
        self.assertEqual(self.secrets(), [None])
        self.assertFalse(OWN.exists())
