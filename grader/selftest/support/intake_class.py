"""Runs grade-class commands with the real intake and a stand-in grader."""

import functools
import os
import pathlib
import re
from unittest import mock

from class_results import one_lab, one_test
from classroom.grading import grading, one
from classroom.intake import (brightspace_names, canvas_names, classroom50,
                              lab_of_file, platforms)
from classroom.results import store
from instant_class import InstantClass

COURSE = ("[course]\nname = C\nzone = UTC\nquestion_points = 0\n"
          "[late]\npercent_a_day = 10\n"
          "closed_after_days = 3\n[lab election]\ndue = 2026-10-15\n"
          "[lab rpc]\ndue = 2026-10-01\n")
SCORES = ("username,first_name,last_name,email,section,score,max_score,"
          "datetime,submission_tag,submitted_by,review_url,late,override\n")
# Each submission is compared with all of the kit's files.
DIGEST = functools.cache(lab_of_file.digest)


def run_grader(command, _scratch, output, *_):
    """A lab with "int score = 7;" gets 7 of 10 points."""
    lab, args = command[3], dict(zip(command, command[1:]))
    text = "".join(path.read_text() for path in
                   pathlib.Path(args["--submission"]).glob(f"*-{lab}/*.c"))
    score = int(re.search(r"score = (\d+)", text)[1])
    output.touch()
    store.write_json(pathlib.Path(args["--json"]), {
        "score": score, "max_score": 10, "finished": True, "seconds": 1,
        "labs": [one_lab(lab, [one_test(f"{lab}/a", score, 10)])]})
    return grading.Ended(0, False, "", 0.0)


class IntakeClass(InstantClass):
    def setUp(self):
        super().setUp()
        os.environ["CONCLAVE_COURSE"] = str(self.write("course.ini", COURSE))
        for patch in (mock.patch.multiple(grading, run=run_grader,
                                          copy_build=lambda _: None),
                      mock.patch.object(lab_of_file, "digest", DIGEST)):
            patch.start()
            self.addCleanup(patch.stop)

    def _grade_all(self, options, chosen, found, bench):
        return [one.grade_one(bench, entry) for entry in found]

    def code(self, name, score):
        pathlib.Path(name).parent.mkdir(parents=True, exist_ok=True)
        self.write(name, f"int score = {score};\n")

    def do(self, line, status=0):
        """Runs a command as in a new process."""
        for function in (*vars(platforms).values(), classroom50.students,
                         brightspace_names._hints,
                         canvas_names._usual_upload):
            getattr(function, "cache_clear", int)()
        return self.command(*line.split(), status=status)

    def finals(self, lab="rpc"):
        return [row["final"] for row in
                self.table(f"{lab}-results/marks.csv", "student").values()]
