"""Generated grades add up in grade.txt and on Gradescope, reveal nothing of
hidden tests before they are published, and mark what may not repeat."""

import json
import random
import re

from adapters import convert, shown
from class_results import Results, one_lab, one_test
from conclave.course import scoring


def generated_tests(rng, hidden=False):
    tests = []
    for stack in scoring.OWN, scoring.ON_REFERENCE:
        for points in (4, 9) if hidden else (1, 3, 7, 20):
            status = rng.choice(["passed"] * 4 + ["failed", "held", "not_run"])
            tests.append(one_test(
                f"rpc/t{points}", 0, points, status.replace("held", "failed"),
                stack=stack, hidden=hidden, held=status == "held", own=False,
                safety=points == 7, provisional=status == "not_run",
                seconds=rng.random()))
    return tests


def scored(tests):
    return scoring.scored({**one_lab("rpc", []), "safety": {"percent": 15}},
                          tests)


class Unpublished(Results):
    def test_nothing_visible_depends_on_hidden_tests(self):
        rng = random.Random(1)
        for _ in range(60):
            public, seen = generated_tests(rng), set()
            for _ in range(4):
                lab = scored(public + generated_tests(rng, hidden=True))
                view = shown.look({"labs": [lab], "seconds": rng.random()},
                                  shown.Shown(visibility="after_published"))
                page = json.loads(convert.FORMS["gradescope"](view))
                rows = page.pop("tests")
                self.assertEqual(page.pop("score"), lab["score"])
                self.assertEqual(sum(row["score"] for row in rows),
                                 lab["score"])
                alone = scored(public)
                for text in (page["output"], convert.FORMS["autolab"](view),
                             convert.FORMS["prairielearn"](view)):
                    self.assertEqual("published grade" in text,
                                     text is page["output"])
                    self.assertIn(f"give {alone['score']} of "
                                  f"{alone['max_score']} points", text)
                seen.add(repr([
                    page, len(rows), convert.FORMS["autolab"](view),
                    convert.FORMS["prairielearn"](view),
                    [row for row in rows if row["visibility"] == "visible"]]))
            self.assertEqual(len(seen), 1)


class RunningSum(Results):
    def make_class(self, rng, names):
        overrides, times = [], {}
        book = "Student,ID,Section,Lab (1)\nPoints Possible,,,100\n"
        manual = "name,Questions (5)\n"
        for number, name in enumerate(names, 1):
            self.put(name, [scored(generated_tests(rng))])
            times[name] = f"2026-10-0{rng.randint(1, 4)} 10:00"
            book += f"{name},{number},A,{rng.choice([''] * 9 + ['55'])}\n"
            manual += f"{name},{rng.randint(0, 20) / 4}\n"
            for entry in ({"test": "rpc/t7", "score": "full"},
                          {"test": "rpc/t20", "score": 2.5},
                          {"lab": "rpc", "score": "-7 %"}, {"total": "+1"},
                          {"lab": "rpc", "safety": "waived"}):
                if rng.random() < 0.3:
                    overrides.append({"student": name, "reason": "R", **entry})
        self.write("late.json", {"due": "2026-10-02", "zone": "UTC",
                                 "percent_a_day": 7, "submitted": times})
        self.post = ["--manual", self.write("manual.csv", manual), "--canvas",
                     self.write("book.csv", book), "--column", "Lab",
                     "--scale"]
        return overrides

    def test_each_row_follows_from_the_last_and_ends_in_the_gradebook(self):
        names = [f"s{number}" for number in range(40)]
        overrides = self.make_class(random.Random(1), names)
        repriced = {"student": "*", "test": "rpc/t3", "worth": 0,
                    "total_stays": True, "reason": "Wrong"}
        for more in [], [repriced]:
            self.write("overrides.json", overrides + more)
            self.report_reviewed(*self.post)
            self.report()  # A later report remembers the scale.
            for name, row in self.table("canvas.csv", "Student").items():
                if name in names:
                    self.check(name, float(row["Lab (1)"]))

    def check(self, name, posted):
        text = (self.folder / "students" / name
                / "for-student/grade.txt").read_text()
        final, most = map(float, re.search(r"(\S+) of (\S+)", text).groups())
        total = 0
        for row in text.split("\n\n")[1].splitlines()[1:]:
            points, stated = row[:8].strip(), float(row[8:16])
            if points:
                total += float(points)
                self.assertAlmostEqual(stated, total, msg=text)
            if "Rounding" in row:
                self.assertLess(abs(float(points)), 0.02, text)
        self.assertAlmostEqual(total, final, msg=text)
        self.assertIn(f"{round(final * (100 / most), 2):g}  Scaled", text)
        self.assertEqual(stated, posted, text)


class RealProcesses(Results):
    def test_only_their_losses_are_marked_and_they_still_count(self):
        real = {"world": "real", "worlds": {"sim": {"status": "passed"}}}
        for name, how in ("ann", real), ("bob", {}):
            self.put(name, [one_lab("rpc", [
                one_test("rpc/a", 4, 4), one_test("rpc/b", 0, 6, **how),
                one_test("rpc/c", 0, 1)])])
        self.assertIn("1 lost some points only", self.report(status=0))
        self.assertEqual(self.finals(), {"ann": 4, "bob": 4})
        self.assertEqual(re.findall(
            r"(\w+) lost (\d+) points only .*?: ([^<]*)",
            (self.folder / "index.html").read_text()), [("ann", "6", "rpc/b")])
        self.assertEqual(re.findall(
            r"(rpc/\w), .*real processes",
            (self.folder / "students/ann/lost.txt").read_text()), ["rpc/b"])
