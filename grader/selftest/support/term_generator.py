"""Generates whole terms, and compares their grades with term_model.py.

Each action changes the facts and writes the files that an instructor would.
The model has no order, so agreement with it shows that the order of actions
does not matter. Fairness is checked on the model after every action.
"""

import collections
import copy
import datetime
import math
import os
import random
import re
import shutil

import term_model as model
import term_tables
import term_tests
from term_checks import Checks, codes_in
from term_model import CLASS, EXCUSED, HELD, NAMES, PENDING, Work

LABS = ("rpc", "election", "later")  # The last is lab 2's second deadline.
TITLES = {"rpc": "rpc", "election": "election.a", "later": "election.b"}
POINTS = tuple(model.TABLES)
OVERRIDES = ("a/decided.json", "b/decided.json", "week3.json")
OWN_LATE = {"grace_minutes": (150,), "percent_a_day": (0, 50),
            "most_percent": (30, 100), "closed_after_days": (0, 1, 6),
            "free_days": (0, 4), "most_free_days": (0, 1, 2)}


def time(lab, hours):
    return (datetime.datetime(2027, 1 + LABS.index(lab), 4, 12)
            + datetime.timedelta(hours=hours)).isoformat(" ", "minutes")


def keys(values):
    return "".join(f"{key} = {value}\n" for key, value in values.items())


def entry_of(name, kind, value):
    """A decision of the model, as the instructor writes it."""
    lab = TITLES[name].partition(".")[0]
    if kind in term_tests.ENTRIES:
        key, what, score = value
        return {key: what, "score": score}
    if kind == "worth":
        return value
    if kind == "waiver":
        return {"lab": lab, "safety": "waived"}
    change = f"{value:+}" if kind in ("bonus", "curve") else value
    if kind in ("lab", "bonus"):
        return {"lab": lab, "score": change}
    return {"total": change}


class Term(Checks):
    """One generated term in the current directory of a Results test."""

    def __init__(self, test, seed):
        self.test, self.top = test, test.folder
        self.rng = rng = random.Random(seed)
        self.facts = model.Facts(
            list(NAMES[:rng.randint(2, 4)]),
            {name: model.Lab(is_later=name == "later")
             for name in LABS[:rng.choice((2, 3))]},
            {"percent_a_day": rng.choice((10, 25)),
             "most_percent": rng.choice((50, 100)),
             "free_days": rng.randint(0, 3),
             "closed_after_days": rng.randint(3, 5)})
        for lab in self.facts.labs.values():
            for key in rng.sample(list(OWN_LATE), rng.choice((0, 1, 2, 3))):
                lab.late[key] = rng.choice(OWN_LATE[key])
        if rng.random() < 0.3:
            self.facts.late["most_free_days"] = 1
        if seed % 6 == 3:  # Only the later labs set a penalty.
            for lab in list(self.facts.labs.values())[1:]:
                lab.late.setdefault("percent_a_day",
                                    self.facts.late["percent_a_day"])
            del self.facts.late["percent_a_day"]
        test.result_of = lambda lab, text, results: term_tests.results(
            lab, *map(int, text.split()), results.name == "later-results")
        self.is_strict = seed % 3 == 1
        if self.is_strict:  # Late work soon earns nothing without slip days.
            self.facts.late.update(percent_a_day=rng.choice((50, 100, 100)),
                                   most_percent=100)
        self.in_force = {name: set() for name in self.facts.labs}
        self.texts, self.log, self.posted_ex = {}, [], set()
        self.downloads, self.order = {}, list(self.facts.students)
        self.unreviewed = {}  # the class pages before --term's review
        self.uploads, self.counts = 0, collections.Counter()
        self.is_from_canvas = seed % 2 == 1  # File names have attempts' ids.
        last = list(
            self.facts.labs)[-1]  # Its extensions may still be running.
        self.facts.labs[last].now = hours = rng.choice((12, 12, 60, 2000))
        test.now = datetime.datetime.fromisoformat(
            f"{time(last, hours)}+00:00")
        self.missing = rng.choice(("", "0"))
        self.write("secret", "the secret of this term")
        for name in self.facts.labs:
            for student in rng.sample(self.facts.students, 2):
                self.submit(name, student)
        self.pair("", rng.choice(self.facts.students))
        if seed % 3 == 2:  # One lab has every kind of manual points.
            for file in POINTS:
                self.enter_points(LABS[0], "", file)

    def run(self):
        rng, facts = self.rng, self.facts
        if self.is_strict:  # Are slip days left for a second attempt?
            student = rng.choice(facts.students)
            self.submit(LABS[0], student, rng.choice((1, 25, 49)))
            self.submit(LABS[1], student, -5)
            self.submit_after_closing(LABS[1], student)
        for _ in range(rng.randint(6, 16)):
            name = rng.choice(list(facts.labs))
            student = rng.choice(facts.students)
            action = rng.choice((
                *[self.submit] * 5, self.regrade, self.extend, self.extend,
                self.pair, self.enter_points, self.enter_points,
                self.override, self.override, self.excuse, self.withdraw,
                self.drop, self.relocate, self.submit_after_closing,
                self.submit_again, self.submit_again, self.submit_copy,
                self.correct_time, self.pair_for_lab, self.enter_points,
                self.shuffle_rows, self.decide_tests, self.decide_tests,
                self.decide_for_all))
            self.log.append(f"{action.__name__} {name} {student}")
            before = copy.deepcopy(facts)
            action(name, student)
            self.check_fairness(action.__name__, before, name, student)
            if rng.random() < 0.08:
                self.report(name)
        name = list(facts.labs)[-1]
        for student in facts.students:  # Those without work ask for time.
            if student not in facts.labs[name].work and rng.random() < 0.5:
                self.log.append(f"extend {name} {student}")
                self.extend(name, student)
        for name, lab in facts.labs.items():
            rng.choice((self.select_attempt, self.regrade_new_work
                        if lab.is_later else self.name_partner))(name)
        for name in rng.sample(list(facts.labs), len(facts.labs)):
            self.report(name)
        rng.choice((self.repeat, self.conflict, self.term, self.term))(
            rng.choice(list(facts.labs)))
        for name in facts.labs:
            self.check_files(name)

    # Actions

    def submit(self, name, student, hours=None, like=None):
        rng = self.rng
        hours = hours or rng.choice((-9, -5, 1, 25, 49, 71, 90, 130, 200))
        self.uploads += 1
        if self.is_from_canvas:  # No two uploads have the same time.
            hours = math.floor(hours) + self.uploads / 60
        work = like or Work(rng.choice((0, 3, 8, 10, 10)), files=self.uploads)
        self.facts.labs[name].work[student] = work._replace(hours=hours)

    def submit_again(self, name, student, source=None):
        """Files that were graded are uploaded again, after all others."""
        lab = self.facts.labs[name]
        if (source or student) in lab.work:
            self.report(name)
            graded = lab.graded[source or student]
            last = max(work.hours for work in (
                *graded, *lab.graded.get(student, ()), *lab.work.values()))
            self.submit(name, student, last + self.rng.choice((2, 24, 120)),
                        self.rng.choice(graded))

    def submit_copy(self, name, student):
        self.submit_again(name, student, self.rng.choice(
            model.team_of(self.facts, self.facts.labs[name], student)))

    def correct_time(self, name, student):
        """The staff had mistyped the time of a student's only upload."""
        lab = self.facts.labs[name]
        if self.is_from_canvas or student not in lab.work:
            return
        self.report(name)
        if set(lab.graded[student]) == {lab.work[student]}:
            self.submit(name, student, like=lab.work[student])
            lab.graded[student] = [lab.work[student]]
            _, times = self.files(name)[0]["times.csv"]
            self.write(f"{name}/times.csv", times)
            self.checked("--report", f"{name}-results")
            self.counts["corrected times"] += 1

    def submit_after_closing(self, name, student):
        if student in self.facts.labs[name].work:
            self.report(name)
        self.submit(name, student,
                    self.rng.choice((1, 25) if self.is_strict else (130, 200)))

    def regrade(self, name, student):
        work = self.facts.labs[name].work
        if student in work:
            self.submit(name, student, work[student][1])

    def extend(self, name, student):
        extensions = self.facts.labs[name].extensions
        days, _ = extensions.get(student, (0, ""))
        extensions[student] = days + self.rng.randint(1, 4), self.rng.choice(
            ("course", "times.csv", "more.json"))

    def some_team(self, student):
        others = self.rng.choices(self.facts.students, k=2)
        team = tuple(dict.fromkeys([student, *others]))
        return team if len(team) > 1 else ()

    def pair(self, _, student):
        self.facts.team = self.some_team(student)

    def pair_for_lab(self, name, student):
        self.facts.labs[name].team = self.some_team(student)

    def enter_points(self, name, _, file=None):
        term_tables.fill(self.rng, self.facts.labs[name].points,
                         file or self.rng.choice(POINTS), self.facts.students)

    def shuffle_rows(self, *_):
        self.rng.shuffle(self.order)

    def override(self, name, student):
        lab, rng = self.facts.labs[name], self.rng
        kind, value = rng.choice((("total", 7), ("total", EXCUSED), ("lab", 6),
                                  ("bonus", 2), ("bonus", -4), (HELD, HELD)))
        if lab.overrides.pop((student, kind), None) is None and \
                student not in lab.canvas_ex:
            lab.overrides[student, kind] = value, rng.choice(OVERRIDES)

    def decide_tests(self, name, student):
        """Several entries, in any order and in any files."""
        rng, kinds = self.rng, {**term_tests.ENTRIES, "waiver": ["waived"]}
        for kind in rng.sample(list(kinds), rng.randint(1, 3)):
            self.facts.labs[name].overrides[student, kind] = \
                rng.choice(kinds[kind]), rng.choice(OVERRIDES)

    def decide_for_all(self, name, _):
        kind, values = self.rng.choice(
            (("worth", term_tests.WORTHS), ("curve", (1, -1))))
        self.facts.labs[name].overrides[CLASS, kind] = \
            self.rng.choice(values), self.rng.choice(OVERRIDES)

    def regrade_new_work(self, name):
        lab = self.facts.labs[name]
        for student in lab.work:
            lab.overrides[
                student,
                "part B"] = term_tests.ENTRIES["part B"][0], OVERRIDES[0]

    def select_attempt(self, name):
        """A student submits again, and the staff selects the first attempt."""
        lab = self.facts.labs[name]
        for student, first in lab.work.items():
            if student not in self.facts.dropped \
                    and set(lab.graded.get(student, ())) <= {first} \
                    and len(model.team_of(self.facts, lab, student)) == 1:
                self.report(name)
                self.submit(name, student, first.hours + 3)
                self.report(name)
                lab.selected[student] = first
                self.counts["selected attempts"] += 1
                return

    def name_partner(self, name):
        """An override gives an absent student a partner's results."""
        lab = self.facts.labs[name]
        enrolled = [
            who for who in self.facts.students
            if who not in self.facts.dropped]
        absent = [who for who in enrolled if who not in lab.work]
        if 0 < len(absent) < len(enrolled):
            partner = next(who for who in enrolled if who in lab.work)
            if OVERRIDES[0] in self.in_force[name] and \
                    partner not in self.downloads[name][0]:
                self.report(name)  # Another lab's report reads this file too.
            lab.team = absent[0], partner
            lab.is_team_by_override = True
            self.counts["partners by override"] += 1

    def excuse(self, name, student):
        """Nobody can enter EX by hand in a cell to which we posted EX."""
        lab = self.facts.labs[name]
        if (student, "total") not in lab.overrides and \
                (name, student) not in self.posted_ex:
            lab.canvas_ex ^= {student}

    def withdraw(self, name, _):
        lab = self.facts.labs[name]
        file = self.rng.choice((*POINTS, *OVERRIDES))
        lab.points.pop(file, None)
        lab.overrides = {key: value for key, value in lab.overrides.items()
                         if value[1] != file}

    def drop(self, _, student):
        """The student leaves the roster or returns, and stays in all files."""
        if self.downloads:
            self.facts.dropped = {student} - self.facts.dropped

    def relocate(self, *_):
        """The whole term is moved, or work continues in a copy of it."""
        old = os.getcwd()
        move = self.rng.choice((os.rename, os.rename, shutil.copytree))
        move(old, f"{old}+")
        os.chdir(f"{old}+")

    # Files and commands

    def write(self, name, value):
        if self.texts.get(name) != value:
            self.texts[name] = value
            (self.top / name).parent.mkdir(parents=True, exist_ok=True)
            self.test.write(name, value)
        return self.top / name

    def files(self, name):
        """The lab's input files: name -> option and content."""
        lab = self.facts.labs[name]

        def until(file):
            return {who: time(name, 24 * days)
                    for who, (days, where) in lab.extensions.items()
                    if where == file}

        heading = "name" if self.is_from_canvas else "id"
        times = f"{heading},submitted,extension\n" + "".join(
            f"{who},{time(name, lab.work[who][1]) if who in lab.work else ''},"
            f"{until('times.csv').get(who, '')}\n"
            for who in self.order)
        found = {"times.csv": ("--roster", times)}
        if until("more.json"):
            found["more.json"] = "--late", {"extensions": until("more.json")}
        for file, rows in lab.points.items():
            found[file] = "--manual", term_tables.text(file, rows, self.order)
        entries = [(file, who, entry_of(name, kind, value))
                   for (who, kind), (value, file) in lab.overrides.items()]
        for who, work in lab.selected.items():
            entries.append(
                (OVERRIDES[0], who, {"attempt": time(name, work.hours)}))
        if lab.is_team_by_override:
            entries.append((OVERRIDES[0], lab.team[0], {"with": lab.team[1]}))
        for file, who, entry in entries:
            is_personal = who != CLASS and not entry.keys() & {
                "attempt", "with"}
            found.setdefault(file, ("--overrides", []))[1].append({
                "student":
                who, "reason":
                "Agreed" if is_personal else "Decided", **entry})
        return found, until("course")

    def write_course(self, extensions):
        facts = self.facts
        heading = "Student ID" if self.is_from_canvas else "id"
        self.write("roster.csv", f"name,{heading}\n" + "".join(
            f"{name},{NAMES.index(name) + 41}\n"
            for name in facts.students if name not in self.facts.dropped))
        self.write("course.ini", "\n".join([
            "[course]\nname = C\nzone = UTC\nroster = roster.csv",
            "secret = secret\nquestion_points = 0",
            f"partners = {', '.join(facts.team)}\n[late]",
            keys(facts.late),
            *(f"[lab {TITLES[name]}]\ndue = {time(name, 0)}\n{keys(lab.late)}"
              + f"results = {name}-results\n"
              + ("" if lab.team is None
                 else "partners =\n" if lab.is_team_by_override
                 else f"partners = {', '.join(lab.team)}\n")
              + "extensions =" + "".join(f"\n  {who}: {when}" for who, when
                                         in extensions[name].items())
              for name, lab in facts.labs.items())]))

    def command(self, *words):
        """The exit status, which must show any warning, and the output."""
        os.environ["CONCLAVE_COURSE"] = \
            "course.ini" if os.path.exists("course.ini") else ""
        status, said = self.test.run_command(*words)
        self.log.append(f"$ {' '.join(map(str, words))}\n{said}")
        if status != 2:
            self.test.assertEqual(
                status, bool(re.search(
                    "(?m)^(warning|note|Uploads are withheld): ", said)))
        return status, said

    def checked(self, *words, statuses=(0, 1)):
        status, said = self.command(*words)
        self.test.assertIn(status, statuses)
        return said

    def grade_or_report(self, name):
        """The start of a command. New work comes in a new download."""
        facts, results = self.facts, f"{name}-results"
        lab = facts.labs[name]
        counting = {who: model.own_attempt(facts, lab, who)
                    for who in lab.work}
        if self.downloads.get(name) == (lab.work, counting):
            return "--report", results
        self.downloads[name] = dict(lab.work), counting
        download = f"{name}/download-{len(self.log)}"
        for student, work in lab.work.items():
            self.upload(download, name, student, *work)
            # Only Canvas's names show that the same files are a new upload.
            if counting[student] == work or not self.is_from_canvas \
                    and counting[student].files == work.files:
                lab.graded.setdefault(student, []).insert(0, work)
            else:
                self.counts["earlier attempts"] += 1
        return download, "--lab", TITLES[name], "--out", results

    def upload(self, download, name, student, score, hours, files):
        number = re.sub(r"\D", "", time(name, hours))
        ids = (f"_{'LATE_' if hours > 0 else ''}{NAMES.index(student) + 1}_"
               f"{number}_a")
        self.write(f"{download}/{student}"
                   f"{ids if self.is_from_canvas else ''}.c",
                   f"{score} {files}")

    def report(self, name):
        """Edits the files of all labs, and names only what is new to one."""
        if self.slip_days_decide(name):
            self.counts["slip days decide"] += 1
            for earlier in LABS[:LABS.index(name)]:
                self.report(earlier)
        files = {lab: self.files(lab) for lab in self.facts.labs}
        self.write_course({lab: files[lab][1] for lab in files})
        for lab, (contents, _) in files.items():
            for file, (_, content) in contents.items():
                self.write(f"{lab}/{file}", content)
            if "more.json" in self.in_force[lab] - set(contents):
                self.write(f"{lab}/more.json", {})
        # A file that was given up could contradict the others.
        for lab in files:
            gone = self.in_force[lab] - set(files[lab][0]) - {"more.json"}
            for file in gone if lab != name else ():
                self.write(f"{lab}/{file}", [] if file in OVERRIDES else
                           term_tables.text(file, {}, ()))
        contents, known = files[name][0], self.in_force[name]
        options = [(option, self.top / name / file)
                   for file, (option, _) in contents.items()
                   if file not in known or self.rng.random() < 0.2]
        options += [("--withdraw", self.top / name / file)
                    for file in sorted(known - set(contents))]
        self.rng.shuffle(options)
        self.in_force[name] = set(contents)
        options.append(("--column", name, "--canvas", self.export(name)))
        if self.missing:
            options.append(("--missing", self.missing))
        self.last = (*self.grade_or_report(name),
                     *(word for option in options for word in option))
        self.checked(*self.last)
        self.posted_ex |= {
            (name, who) for (who, _), (value, _)
            in self.facts.labs[name].overrides.items() if value == EXCUSED}

    def slip_days_decide(self, name):
        """Whether the choice of an attempt may need the earlier labs."""
        lab = self.facts.labs[name]
        for student in self.facts.students:
            works = {work for member in model.team_of(self.facts, lab, student)
                     for work in (lab.work.get(member),
                                  *lab.graded.get(member, ())) if work}
            for _, hours, _ in works if len(works) > 1 else ():
                least, most = (model.penalty(self.facts, lab, student, hours,
                                             spent=days)[0] for days in (0, 9))
                if least < most == 100:
                    return name != LABS[0]
        return False

    def export(self, name):
        """Each export has a new name, as Canvas's do."""
        excused = self.facts.labs[name].canvas_ex
        return self.write(
            f"{name}/export-{99 - len(self.log)}.csv",
            f"Student,ID,SIS Login ID,Section,Quiz (2),{name} (1)\n"
            + "".join(f"{who},{NAMES.index(who) + 1},{who},A,1,"
                      f"{'EX' if who in excused else ''}\n"
                      for who in self.facts.students))

    def repeat(self, _):
        words = list(self.last)
        while "--withdraw" in words:
            del words[words.index("--withdraw"):words.index("--withdraw") + 2]
        self.checked(*words)

    def conflict(self, name):
        """A second file that contradicts the first changes nothing."""
        student = next(iter(self.facts.labs[name].work))
        said = self.checked(
            "--report", self.top / f"{name}-results", "--roster",
            self.write("other.csv", f"id,submitted\n{student},2027-06-01\n"),
            statuses=[2])
        self.test.assertRegex(said, "other.csv.*times.csv")

    def term(self, _):
        wanted = self.wanted()
        words = "--term", "--out", self.top / "term.csv"
        held = {(lab, student) for lab, student in wanted
                if (student, HELD) in self.facts.labs[lab].overrides}
        if any(wanted[key] == PENDING for key in wanted.keys() - held):
            self.checked(*words, statuses=[2])
            return
        said = self.checked(*words)
        if "warnings concern" in said:
            for name in self.facts.labs:
                self.unreviewed[name] = (
                    self.top / f"{name}-results/index.html").read_text()
            self.checked(*words, *codes_in(said))
        rows = self.test.table("term.csv", "name")
        self.test.assertFalse(self.facts.dropped & set(rows))
        for student in set(self.facts.students) - self.facts.dropped:
            if any((lab, student) in held for lab in self.facts.labs):
                self.test.assertEqual(rows[student]["total, %"], HELD)
                continue
            total = model.term_percent(self.facts, wanted, student)
            if total == EXCUSED:
                self.test.assertEqual(rows[student]["total, %"], "EX")
            else:
                self.test.assertAlmostEqual(
                    float(rows[student]["total, %"]), total, delta=0.011)
