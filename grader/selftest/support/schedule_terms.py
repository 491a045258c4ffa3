"""Generates a lab whose staff download the submissions at different moments.

Teams form, split and swap, and students upload again, also too late. Students
and groups change their names, and a student id may be filled in later. The
expected grades follow from the manual and from every upload that was made:
10 % a day, closed after 3 days, and 5 personal points from a quiz.
"""

import math
import os
import pathlib
import random
import re
import shutil
from typing import NamedTuple

import schedule_exports as exports
from intake_class import COURSE

# Each platform's writer, and whether its uploads belong to named groups
PLATFORMS = (
    (exports.gradescope, False), (exports.canvas, False),
    (exports.prairielearn, False), (exports.moodle, False),
    (exports.gradescope, False), (exports.blackboard, False),
    (exports.autolab, False), (exports.moodle, True),
    (exports.directory, False), (exports.classroom50, True),
    (exports.gradescope, False), (exports.brightspace, False),
    (exports.canvas, False))
NAMES = ("ann", "bob", "cem", "dee", "eva")
GROUPS = ("group-1", "group-2")
ENDINGS = ("", " Walnut", " Oak", " 2")
QUIZ, CLOSED_AFTER_DAYS = 5, 3
# The warnings that say that a grade depends on what the downloads show
DOUBTS = re.compile("earlier work may exist|files are missing|earlier download"
                    "|keep their first time|time is unknown"
                    "|graded files are from")


class Upload(NamedTuple):
    id: int
    hours: int  # after the deadline
    authors: tuple
    score: int
    files: int  # equal for identical files

    @property
    def code(self):
        return f"int score = {self.score}; int files_{self.files};"


class Outcome(NamedTuple):
    grades: dict  # None for a pending student
    warnings: list

    @property
    def named(self):
        text = " ".join(filter(DOUBTS.search, self.warnings))
        return {name for name in NAMES if re.search(rf"\b{name}\b", text)}


class ScheduleTerm:
    def __init__(self, test, seed, counts):
        self.test, self.counts, self.log = test, counts, []
        self.rng = rng = random.Random(seed)
        self.export, self.has_named_groups = PLATFORMS[seed % len(PLATFORMS)]
        self.is_gradescope = self.export is exports.gradescope
        self.has_history, self.is_detailed, self.keeps_members, \
            self.has_table = (rng.random() < p for p in (0.7, 0.5, 0.3, 0.5))
        self.is_tidy = rng.random() < 0.2
        self.students = NAMES[:rng.randint(3, 5)]
        self.extended = () if self.is_tidy or self.is_gradescope else \
            rng.sample(self.students, rng.choice((0, 0, 1)))
        self.uploads, self.downloads, self.tables = [], 0, set()
        self.teams_after = []  # the teams after each upload
        self.teams = self.some_teams()
        latest = 24 * CLOSED_AFTER_DAYS if self.is_tidy else 170
        for hours in sorted(rng.sample(range(-120, latest),
                                       rng.randint(4, 9))):
            if not self.is_tidy and rng.random() < 0.3:
                self.teams = self.some_teams()
            self.upload(hours, rng.choice(self.teams))
        for team in self.teams if self.is_tidy else ():
            if not self.candidates(team[0]):
                self.upload(self.uploads[-1].hours, team)
        # Each name's history: from which upload on it has which ending
        self.renames = {
            name: sorted((rng.randrange(1, len(self.uploads) + 1), ending)
                         for ending in rng.sample(ENDINGS, rng.randrange(3)))
            for name in (*self.students, *GROUPS)}
        self.moment = 0  # the number of uploads at the current download
        self.facts = {name: value for name, value in vars(self).items()
                      if name not in ("test", "counts", "log", "rng")}

    def some_teams(self):
        names = self.rng.sample(self.students, len(self.students))
        if self.has_named_groups:
            at = self.rng.randrange(1, len(names))
            return [tuple(names[:at]), tuple(names[at:])]
        teams = []
        while names:
            size = self.rng.choice((1, 2, 2, 3))
            teams.append(tuple(names[:size]))
            del names[:size]
        return teams

    def upload(self, hours, team):
        rng, number = self.rng, 100 + len(self.uploads)
        if self.has_named_groups:
            authors = self.group_of(team[0]),
        elif self.is_gradescope:
            authors = tuple(rng.sample(team, len(team)))
        else:
            authors = team[0] if self.is_tidy else rng.choice(team),
        new = Upload(number, hours, authors, rng.randint(1, 10), number)
        earlier = self.candidates(team[0])
        if earlier and not self.is_tidy and rng.random() < 0.2:
            old = rng.choice(earlier)
            new = new._replace(score=old.score, files=old.files)
        self.uploads.append(new)
        self.teams_after.append(self.teams)

    def number(self, name):
        return 41 + (NAMES + GROUPS).index(name)

    def label(self, name):
        """What the platform calls a student or a group at this moment."""
        endings = [ending for start, ending in self.renames[name]
                   if start <= self.moment]
        return name + "".join(endings[-1:])

    def is_complete(self, name):
        """Whether Gradescope has the student's id yet."""
        return all(start <= self.moment for start, _ in self.renames[name][:1])

    def team_of(self, name):
        return next(team for team in self.teams if name in team)

    def group_of(self, name):
        return GROUPS[self.teams.index(self.team_of(name))] \
            if self.has_named_groups else ""

    # The manual's rules

    def days_late(self, name, upload):
        return max(0, math.ceil(upload.hours / 24)
                   - (2 if name in self.extended else 0))

    def is_too_late(self, name, upload):
        return self.days_late(name, upload) > CLOSED_AFTER_DAYS

    def candidates(self, name):
        authors = {self.group_of(name)} if self.has_named_groups else \
            {name} if self.is_gradescope else set(self.team_of(name))
        return [upload for upload in self.uploads
                if authors & set(upload.authors)]

    def counting(self, name):
        return max(self.candidates(name), default=None, key=lambda upload: (
            -sum(self.is_too_late(member, upload)
                 for member in self.team_of(name)), upload.hours))

    def right_grades(self, name):
        """No download need show that the same files were uploaded before."""
        counting = self.counting(name)
        if counting is None:
            return {QUIZ}
        return {self.grade_for(name, upload) for upload in self.uploads
                if upload.files == counting.files and upload.id <= counting.id}

    def grade_for(self, name, upload):
        share = 0 if self.is_too_late(name, upload) else \
            1 - self.days_late(name, upload) / 10
        return max(QUIZ, round((upload.score + QUIZ) * share, 2))

    # The staff's files and commands

    def write_course(self):
        write, teams = self.test.write, [
            team for team in self.teams if len(team) > 1]
        partners = "".join(f"\n  {', '.join(team)}" for team in teams)
        if self.is_gradescope or self.has_named_groups:
            partners = ""
        elif self.has_table and teams:
            partners = write("groups.csv", (
                "name,canvas_user_id,login_id,group_name\n" + "".join(
                    f"{name},{self.number(name)},{name}@x.edu,Team {at}\n"
                    for at, team in enumerate(teams) for name in team)))
        write("course.ini",
              COURSE.replace("[late]", "roster = roster.csv\n[late]")
              + f"partners = {partners}\nextensions =\n" + "".join(
                  f"  {name}: 2026-10-03\n" for name in self.extended))

    def download(self, uploads):
        self.downloads += 1
        top = pathlib.Path(f"download-{self.downloads}")
        top.mkdir()
        self.moment = max(map(self.uploads.index, uploads)) + 1
        return top, self.export(self, top, uploads)

    def grade(self, results, download, options=""):
        top, table = download
        self.write_course()
        if top.with_suffix(".csv").exists():  # the gradebook of that moment
            options += f" --roster {top}.csv"
        if table:
            path = self.test.write(f"{results}.csv", table)
            options += f" --roster {path}"
            self.tables.add(results)
        elif results in self.tables:
            options += f" --withdraw {results}.csv"
            self.tables.remove(results)
        return self.command(results, f"{top} --lab rpc --out {results} "
                            f"--manual quiz.csv {options}")

    def command(self, results, line):
        said = self.test.do(line, None)
        self.log.append(f"$ {line}\n{said}")
        rows = self.test.table(f"{results}/marks.csv", "name")
        self.test.assertNotIn("were joined", said)
        self.test.assertEqual(
            len(self.test.table(f"{results}/marks.csv", "student")),
            len(self.students), said)
        grades = {name: float(row["final"]) if row["final"] else None
                  for name, row in rows.items() if name in NAMES}
        self.test.assertEqual(sorted(grades), list(self.students))
        return Outcome(grades, re.findall("(?m)^warning: .*", said))

    def grade_early(self, results, counts):
        """Downloads after so many uploads, with the teams of that moment."""
        teams = self.teams
        for count in counts:
            self.teams = self.teams_after[count - 1]
            self.grade(results, self.download(self.uploads[:count]))
            self.counts["renames"] += any(
                start > count for name in self.uploads[0].authors
                for start, _ in self.renames[name])
        self.teams = teams

    # The properties

    def run(self):
        os.environ["CONCLAVE_COURSE"] = "course.ini"
        self.test.write("roster.csv", "name,id,email\n" + "".join(
            f"{name},{self.number(name)},{name}@x.edu\n"
            for name in self.students))
        self.test.write("quiz.csv", "name,Quiz (5) [personal]\n" + "".join(
            f"{name},{QUIZ}\n" for name in self.students))
        final, outcomes = self.download(self.uploads), {}
        for results, count in ("once", 0), ("twice", 1), ("often", 3):
            self.grade_early(results, sorted(self.rng.sample(
                range(1, len(self.uploads)), count)))
            outcomes[results] = self.grade(results, final)
            self.check_outcome(outcomes[results])
        for outcome in outcomes.values():
            self.check_schedules(outcomes["once"], outcome)
        self.check_schedules(outcomes["twice"], outcomes["often"])
        if self.is_tidy:
            self.counts["tidy terms"] += 1
            for outcome in outcomes.values():
                self.test.assertEqual(outcome.warnings, [])
        self.check_reviews("twice", outcomes["twice"])
        self.check_advice("once", outcomes["once"], final)
        self.check_late_upload("often", outcomes["often"])

    def may_be_author(self, name, outcome):
        """A group's history on Gradescope may not say who submitted each
        attempt. Then it may be any member's, and the member must be named."""
        return self.is_gradescope and self.has_history and \
            not self.is_detailed and name in outcome.named

    def check_outcome(self, outcome):
        """A grade is right, or a warning names the student."""
        for name in self.students:
            if name not in outcome.named:
                self.test.assertIn(outcome.grades[name],
                                   self.right_grades(name), name)
        for text in outcome.warnings:
            self.test.assertNotRegex(text, "(?i)delete|remove the")
            self.counts.update(DOUBTS.findall(text))

    def check_schedules(self, first, second):
        for name in self.students:
            if first.grades[name] != second.grades[name]:
                self.counts["grades that differ"] += 1
                self.test.assertIn(name, first.named | second.named)

    def check_reviews(self, results, before):
        """--reviewed settles each doubt, and changes no grade."""
        doubts = list(filter(DOUBTS.search, before.warnings))
        if not doubts:
            return
        after = self.command(results, f"--report {results} " + " ".join(
            re.findall(r"--reviewed \w+", " ".join(doubts))))
        self.test.assertEqual(after.named, set())
        for name, grade in before.grades.items():
            self.test.assertIsNotNone(after.grades[name])
            self.test.assertIn(grade, (None, after.grades[name]))

    def check_advice(self, results, before, download):
        """The staff fetch the work that a warning asks for."""
        text = " ".join(before.warnings)
        wanted = re.findall(r"in the export as submission_(\d+)/", text)
        if wanted:
            self.counts["fetched attempts"] += 1
            top = download[0].with_name("completed")
            shutil.copytree(download[0], top)
            for upload in self.uploads:
                if str(upload.id) in wanted:
                    exports.put(top / f"submission_{upload.id}/a.c", upload)
            after = self.grade(results, (top, None))
            self.test.assertNotIn(None, after.grades.values())
        elif "in place of the last upload" in text:
            self.counts["replaced uploads"] += 1
            useful = {self.counting(name) for name in self.students}
            after = self.grade(results, self.download([
                upload for upload in self.uploads if upload in useful
                or upload.hours <= 24 * CLOSED_AFTER_DAYS]))
        else:
            return
        self.check_outcome(after)
        for name in self.students:
            old, new = before.grades[name], after.grades[name]
            if old in self.right_grades(name) and not (
                    self.may_be_author(name, after) and new > old):
                self.test.assertIn(new, self.right_grades(name))

    def check_late_upload(self, results, before):
        if self.is_gradescope:  # It may even come from a new group.
            self.teams = self.some_teams()
        self.upload(400, self.rng.choice(self.teams))
        download = self.download(self.uploads)
        after = self.grade(results, download)
        self.check_outcome(after)
        for name, grade in before.grades.items():
            if grade is not None and after.grades[name] is None:
                self.test.assertTrue(self.may_be_author(name, after), name)
            elif grade is not None:
                self.test.assertGreaterEqual(after.grades[name], grade, name)
