"""Starter code earns nothing, at any deadline of the manual's plans and at the
end of any chapter.

Each public or hidden test that such a deadline pays for runs once on its lab's
starter code. That is the skeleton or the starting file of `guidance = open`,
and the earlier labs are the reference solution or starter code too. CI takes
only some labs, and only the tests of their first SAMPLED_STEPS steps.
"""

import functools
import pathlib
import shutil
import tempfile
import unittest
from dataclasses import replace

from authoring import deadline_solution
from conclave.course import (chapters, course_file, deadline_steps, discover,
                             official, starters, tasks)
from conclave.course.itinerary import Itinerary
from conclave.course.spec import SIM
from conclave.engine import workers
from conclave.engine.build import build_trials, order_for
from conclave.submissions.build import build_word
from conclave.worlds import sim_process
from full_run import IS_FULL
from generated_courses import FOLDERS, plan_of
from paths import ROOT

SLOW = 4
LABS = official.with_hidden(ROOT / "solution/hidden",
                            discover.load_all(ROOT / "labs"))
PLANS = [ROOT / f"docs/courses/{weeks}-weeks.ini" for weeks in (6, 10, 14)]
SAMPLED = "rpc", "election", "replication"
SAMPLED_STEPS = 12


def chapter_plans(lab):
    """A course for each step at which the first round or a chapter leaves the
    lab, and a course with a deadline at each of these steps."""
    steps = deadline_steps.required(ROOT / "labs" / FOLDERS[lab])
    ends = {rank: label for label, rank in chapters.ranks(steps).items()}
    sections = []
    for day, label in enumerate(ends.values(), 1):
        keys = f"due = 2027-02-{day:02}\nthrough = {lab}/{label}\n"
        yield plan_of(f"[lab {lab}]\n{keys}")
        sections.append(f"[lab {lab}.day{day}]\n{keys}")
    yield plan_of("".join(sections))


@functools.lru_cache(maxsize=None)
def deadlines():
    """By lab, the tests of each deadline."""
    plans = [course_file.read(path, ROOT) for path in PLANS]
    for lab in FOLDERS if IS_FULL else SAMPLED:
        plans += chapter_plans(lab)
    found = {}
    for plan in plans:
        for course in Itinerary(ROOT, plan, LABS, True).courses.values():
            found.setdefault(course.lab.name, []).append(course.tests)
    return found


def is_chosen(lab, test):
    """Whether the test gives points, and belongs to this run."""
    if not test.points or SIM not in test.worlds:
        return False
    directory = ROOT / "labs" / lab.folder
    sample = deadline_steps.required(directory)[:SAMPLED_STEPS]
    return IS_FULL or tasks.step_of(directory, test) in sample


def write_starter(folder, into, is_open):
    """Adds a declaration, because the grader runs no untouched lab."""
    files = {f"{folder}/{path.name}": path.read_bytes()
             for path in (ROOT / "labs" / folder).glob("*.c")}
    if is_open:
        files = starters.instead_of_skeleton(ROOT, folder, files)
    shutil.rmtree(into / folder)
    (into / folder).mkdir()
    for name, content in files.items():
        (into / name).write_bytes(content + b"\nstruct begun;\n")


def starter_trials(course, scratch, is_open, is_all_starter):
    """By name, the tests of all of a lab's deadlines, ready to run."""
    code = ROOT / build_word() / "starter-points"
    shutil.rmtree(code, ignore_errors=True)
    deadline_solution.write(ROOT, course, {}, code)
    for directory in list(code.iterdir()):
        if is_all_starter or directory.name == course.lab.folder:
            write_starter(directory.name, code, is_open)
    tests = {}
    for deadline in deadlines()[course.lab.name]:
        tests.update((test.name, replace(test, needs=()))
                     for test in deadline if is_chosen(course.lab, test))
    order = order_for(ROOT, [other.lab for other in LABS],
                      replace(course, tests=tuple(tests.values())), code,
                      reference=True, memory_checks=False)
    trials = build_trials(order, scratch).trials
    assert 0 < len(trials) == len(tests), "the starter code does not build"
    return {trial.spec.name: replace(trial, brief=True) for trial in trials}


def passed_tests(course, trials):
    """The tests that pass, and whose prerequisites pass, at some deadline."""
    @functools.lru_cache(maxsize=None)
    def passes(name):
        result = workers.run(trials[name])
        assert result.counts, f"{name}: {result.observed}"
        return result.passed or result.held

    passed = set()
    for deadline in deadlines()[course.lab.name]:
        failed = set()
        for test in deadline:
            if not test.points or test.name not in trials:
                continue
            if failed.isdisjoint(test.needs) and passes(test.name):
                passed.add(test.name)
            else:
                failed.add(test.name)
    return sorted(passed)


class StarterCode(unittest.TestCase):
    def assert_earns_nothing(self, labs, is_open=False, is_all_starter=False):
        self.addCleanup(sim_process.end_idle)
        courses = {course.lab.name: course for course in LABS}
        passed = []
        for lab in labs:
            with tempfile.TemporaryDirectory(prefix="cv-starter-") as scratch:
                trials = starter_trials(courses[lab], pathlib.Path(scratch),
                                        is_open, is_all_starter)
                passed += [f"{lab}/{name}"
                           for name in passed_tests(courses[lab], trials)]
        self.assertFalse(passed, "these tests require nothing to work")

    def test_a_skeleton_earns_nothing(self):
        self.assert_earns_nothing(deadlines() if IS_FULL else SAMPLED)

    def test_a_starting_file_of_the_level_open_earns_nothing(self):
        labs = ["election", "replication"] if IS_FULL else ["replication"]
        self.assert_earns_nothing(labs, is_open=True)

    def test_a_skeleton_on_skeletons_earns_nothing(self):
        labs = deadlines() if IS_FULL else ["election"]
        self.assert_earns_nothing(labs, is_all_starter=True)


if __name__ == "__main__":
    unittest.main()
