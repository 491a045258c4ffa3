"""Official grading skips the run on the reference solution's earlier labs only
if that cannot change the grade."""

import copy
import dataclasses
import json
import os
import pathlib
import random
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from adapters import shown
from class_results import Results, one_lab, one_test
from classroom.grading import cache, retries
from classroom.results import compare, store
from conclave.course import scoring
from conclave.course.results import LabResult, Run
from conclave.engine import second_run, workers
from conclave.engine.runner import Runner, Timings
from conclave.engine.trial import blank
from made_results import changed
from paths import ROOT
from test_stopping import trial

SLOW = 6
LABS = "first", "second"
STACKS = scoring.OWN, scoring.ON_REFERENCE


def grade(failing, skippable):
    """Runs two labs of three tests on both stacks."""
    def act(what):
        result = blank(what)
        fails = (what.name, what.stack) in failing
        result = changed(result, status="failed" if fails else "passed")
        return result

    trials = [dataclasses.replace(trial(name), name=f"{lab}/{name}",
                                  stack=stack)
              for lab in LABS for stack in STACKS for name in "abc"]
    ended = []
    with tempfile.TemporaryDirectory() as directory, \
            mock.patch.object(workers, "_run", act):
        Runner(trials, 1, Timings(pathlib.Path(directory, "timings")),
               lambda _, result: ended.append(result), lambda *_: None,
               standby=second_run.on_standby(trials, skippable)).run()
    labs = [LabResult(lab, lab, {}, [
        Run(stack, [result for result in ended if result.stack == stack
                    and result.name.startswith(lab)]) for stack in STACKS])
            for lab in LABS]
    labs = [second_run.without_skipped(lab) if lab.name in skippable else lab
            for lab in labs]
    return [lab.as_json() for lab in labs], ended


class Generated(unittest.TestCase):
    def test_the_score_is_that_of_both_runs(self):
        rng = random.Random(1)
        for _ in range(20):
            failing = {(f"{lab}/{name}", stack) for lab in LABS
                       for name in "abc" for stack in STACKS
                       if rng.random() < 0.2}
            labs, ended = grade(failing, LABS)
            whole, _ = grade(failing, ())
            for lab, expected in zip(labs, whole):
                is_perfect = expected["stacks"][scoring.OWN] == 3
                for key in "score", "max_score", "counted":
                    self.assertEqual(lab[key], expected[key], failing)
                self.assertLessEqual(expected.keys(), lab.keys())
                self.assertEqual(lab.get("skipped"),
                                 ["reference"] if is_perfect else None)
                self.assertEqual(
                    sum(result.name.startswith(lab["name"])
                        for result in ended), 3 if is_perfect else 6)
            self.assertEqual(
                compare.differences({"labs": labs}, {"labs": whole}), [])

    def test_a_failure_starts_the_second_run_before_the_next_lab(self):
        _, ended = grade({("first/a", scoring.OWN)}, LABS)
        self.assertEqual([result.name.partition("/")[0] for result in ended],
                         ["first"] * 6 + ["second"] * 3)

    def test_a_first_run_that_did_not_build_holds_nothing_back(self):
        only = [dataclasses.replace(trial("a"), stack=scoring.ON_REFERENCE)]
        self.assertEqual(second_run.on_standby(only, ["fake"]), [])

    def test_the_public_view_does_not_say_that_hidden_tests_passed(self):
        labs, _ = grade(set(), LABS)
        labs[0]["tests"][0]["hidden"] = True
        view = shown.look({"labs": labs[:1], "score": 3, "max_score": 3},
                          shown.Shown(visibility="after_published"))
        self.assertNotIn("skipped", json.dumps(view.result))
        self.assertIn("skipped", view.published.result["labs"][0])


class Rerun(Results):
    def test_a_rerun_that_fails_brings_back_the_second_run(self):
        def tests(stack, failing=""):
            return [one_test(name, 0 if name == failing else 5, 5, stack=stack,
                             own=False) for name in ("kv/a", "kv/b")]

        def graded(_, options, grader):
            found = [test for test in (*tests("own", "kv/a"),
                                       *tests("reference"))
                     if options.only == ("*",) or test["name"] in options.only]
            return {"labs": [copy.deepcopy(one_lab("kv", found))]}

        self.put("ada", [{**one_lab("kv", tests("own")),
                          "skipped": ["reference"]}])
        with mock.patch.object(retries, "_grade", graded), \
                mock.patch.object(retries.step_checks, "record"):
            retries.rerun(self.folder, cache.Options(), "ada", "kv/a", ROOT)
        lab, = store.read(self.folder / store.STUDENTS / "ada").labs
        self.assertEqual(lab["stacks"], {"own": 5, "reference": 10})
        self.assertNotIn("skipped", lab)


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Official(unittest.TestCase):
    def test_only_a_grade_of_the_whole_lab_skips_the_run(self):
        top = pathlib.Path(tempfile.mkdtemp(prefix="cv-test-"))
        self.addCleanup(shutil.rmtree, top)
        for lab in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / lab, top / "labs" / lab)
        with open(top / "labs/1-rpc/frame.c", "a") as file:
            file.write("/* This is no longer the reference solution. */\n")
        (top / "secret").write_text("a secret for this test only")
        (top / "course.ini").write_text("[lab election]\nthrough = election/1")
        for args, stacks in (([], ["own"]),
                             (["--only", "*"], ["own", "reference"])):
            subprocess.run(
                ["grader/grade", "election", "--official", "--world", "sim",
                 "--sandbox", "none", "--allow-weak-sandbox", "--secret",
                 top / "secret", "--submission", top / "labs", "--json",
                 top / "json", *args],
                cwd=ROOT, check=True, stdout=subprocess.DEVNULL,
                env={**os.environ, "CONCLAVE_COURSE": str(top / "course.ini")})
            lab, = json.loads((top / "json").read_text())["labs"]
            self.assertEqual(list(lab["stacks"]), stacks)
            self.assertEqual("skipped" in lab["note"], not args)
