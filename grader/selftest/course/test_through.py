"""The course key `through`: its tests, its assignment, and its errors."""

import random
import re
import unittest
from dataclasses import replace

import generated_courses as generated
from conclave.common.failure import GraderError
from conclave.course import (course_file, deadline_steps, discover,
                             frozen_tests, official, syllabus)
from conclave.course.course_file import BadCourse
from conclave.course.discover import Course
from full_run import IS_FULL
from generated_courses import FIRST_ROUND, FOLDERS, labels, plan_of
from packing import _assigned_steps
from paths import ROOT

SLOW = 5
LABS = official.with_hidden(ROOT / "solution/hidden",
                            discover.load_all(ROOT / "labs", ["kv"]))
SIX_WEEKS = course_file.read(ROOT / "docs/courses/6-weeks.ini", ROOT)


def graded(plan, lab, courses=LABS):
    course, = syllabus.apply(
        plan, [course for course in courses if course.lab.name == lab], True)
    return course


def by_deadline(plan, lab):
    return {section.title: graded(plan.selecting(section), lab)
            for section in plan.sections_of(lab)}


def names(tests):
    return [test.name for test in tests]


class GeneratedCourses(unittest.TestCase):
    def courses(self):
        for seed in range(40 if IS_FULL else 3):
            chosen = generated.deadlines(random.Random(seed))
            yield chosen, plan_of(generated.text_of(chosen))

    def test_a_deadline_grades_the_tests_of_its_steps(self):
        for chosen, plan in self.courses():
            for lab, title, label, _ in chosen:
                whole = LABS[list(FOLDERS).index(lab)]
                due, later = [], []
                for test in whole.tests:
                    is_due = generated.position_of(lab, test) <= \
                        labels(lab).index(label)
                    (due if is_due else later).append(test)
                course = graded(plan.selecting(plan.sections[title]), lab)
                self.assertEqual(
                    [(test.name, test.points, test.safety) for test in due],
                    [(test.name, test.points, test.safety)
                     for test in course.tests], (lab, label))
                self.assertCountEqual(
                    names(course.lab.with_checks(())),
                    names(whole.lab.checks) + [
                        test.name for test in later
                        if not test.hidden and "sim" in test.worlds])
                self.assertFalse(any(check.points or check.safety
                                     for check in course.lab.checks))
                if title == plan.labs[lab].title:
                    self.assertEqual(graded(plan, lab).tests, course.tests)

    def test_the_assignment_numbers_the_steps_of_each_deadline(self):
        for chosen, plan in self.courses():
            for lab, folder in FOLDERS.items():
                works = _assigned_steps.by_deadline(plan, lab,
                                                    by_deadline(plan, lab))
                text = _assigned_steps.mark_assignment(
                    (ROOT / "labs" / folder / "README.md").read_text(), works)
                ends = [labels(lab).index(deadline.label) + 1
                        for deadline in chosen if deadline.lab == lab]
                expected = []
                for position in range(1, len(labels(lab)) + 1):
                    end = min((end for end in ends if end >= position),
                              default=0)
                    expected.append(f"Step {position} of {end}" if end
                                    else "Step without points")
                    if position == ends[-1] < len(labels(lab)):
                        expected.append("The end of this lab in your course")
                    elif position in ends[:-1]:
                        expected.append("Due on")
                self.assertEqual(re.findall(
                    r"(?m)^###? (Step [^:]*|The end .*|Due on)", text),
                    expected)


class SixWeeks(unittest.TestCase):
    def test_it_is_the_first_round_weighted_by_its_hours(self):
        works = [_assigned_steps.by_deadline(
            SIX_WEEKS, lab, by_deadline(SIX_WEEKS, lab))[0] for lab in FOLDERS]
        self.assertEqual([work.steps[-1].label for work in works],
                         list(FIRST_ROUND.values()))
        total = sum(sum(work.hours) for work in works)
        for work in works:
            self.assertAlmostEqual(work.section.weight,
                                   100 * sum(work.hours) / total, delta=2)
            self.assertTrue(work.questions)

    def test_the_store_meets_faults_and_raft_its_randomized_tests(self):
        self.assertLessEqual(
            {"swarm", "figure8_swarm", "untried_logs"},
            set(names(graded(SIX_WEEKS, "replication").tests)))
        self.assertLessEqual(
            {"store_agrees", "minority", "paused_leader"},
            {test.name for test in graded(SIX_WEEKS, "kv").tests
             if test.safety})

    def test_only_the_assigned_questions_are_asked(self):
        works = _assigned_steps.by_deadline(SIX_WEEKS, "kv",
                                            by_deadline(SIX_WEEKS, "kv"))
        directory = ROOT / "labs/5-kv"
        text = _assigned_steps.mark_assignment(
            (directory / "README.md").read_text(), works)
        questions = text.partition("\n## Questions\n")[2]
        self.assertEqual(re.findall(r"(?m)^(\d+)\. (?!\(Not)", questions),
                         ["1", "3"])
        self.assertNotIn("MGET", questions)
        answers = _assigned_steps.mark_answers(
            (directory / "answers.md").read_text(), works)
        self.assertEqual(re.findall(r"## Question (\d+)", answers), ["1", "3"])

    def test_every_question_of_the_core_labs_has_one_step(self):
        for folder in FOLDERS.values():
            directory = ROOT / "labs" / folder
            listed = []
            for step in deadline_steps.required(directory):
                listed += step.questions
            self.assertEqual(sorted(listed),
                             deadline_steps.all_questions(directory))

    def test_a_pinned_kit_keeps_its_own_form_of_a_test(self):
        self.addCleanup(discover.load_all, ROOT / "labs", ["kv"])
        frozen = frozen_tests.load_all(ROOT, "1.11", ["kv"])
        course = graded(replace(SIX_WEEKS, kit="1.11"), "kv", frozen)
        self.assertIn("paused_leader", names(course.tests))
        self.assertNotIn("store_agrees", names(course.tests))


class OtherKeys(unittest.TestCase):
    def section(self, keys, lab="replication", courses=LABS):
        return graded(plan_of(f"[lab {lab}]\n{keys}\n"), lab, courses)

    def test_parts_drop_and_points_apply_to_the_assigned_tests(self):
        course = self.section("through = 8e\nparts = A B\ndrop = commits\n"
                              "points = B: 100")
        self.assertEqual(course.points(), {"A": 22, "B": 100, "hidden": 5})
        self.assertFalse({"commits", "swarm"} & set(
            names(course.lab.with_checks(course.tests))))
        self.assertIn("pipelines", names(course.lab.checks))

    def test_an_added_test_follows_its_step_or_its_part(self):
        lab = LABS[2]
        added = [replace(lab.tests[0], name=name, part=part, step=step,
                         from_course=True, needs=needs)
                 for name, part, step, needs in (
                     ("always", "course", "", ()), ("in_a", "A", "", ()),
                     ("in_b", "B", "", ()), ("early", "B", "3/5a", ()),
                     ("late", "course", "10c", ()),
                     ("dependent", "course", "", ("pipelines",)))]
        course = self.section("through = 3/8E", courses=[
            Course(lab.lab, (*lab.tests, *added))])
        self.assertEqual([test.name for test in course.tests
                          if test.from_course], ["always", "in_a", "early"])
        for step in "99", "kv/5a":
            with self.assertRaisesRegex(GraderError, f"has no step '{step}'"):
                self.section("", courses=[
                    Course(lab.lab, (replace(added[0], step=step),))])

    def test_another_last_step_means_a_regrade(self):
        self.assertEqual(len({syllabus.digest(plan_of(f"[lab kv]\n{key}"))
                              for key in ("", "through = 1b", "through = 2a")
                              }), 3)

    def test_an_error_names_its_cause(self):
        for lab, keys, text in (
                ("replication", "through = 25", "25 of 33 is replication/8e"),
                ("replication", "through = replication/8", "order: 1a, 1b"),
                ("replication", "through = kv/1b", "not a step of lab repl"),
                ("replication", "through = 10e", "10e is optional"),
                ("kv", "through = 1a", "no test up to step kv/1a gives"),
                ("kv", "through = 1b\npoints = D: 9", "'D' matches no test")):
            with self.assertRaisesRegex(BadCourse, rf"\[lab {lab}\].*{text}"):
                self.section(keys, lab)
