"""Nothing that a student can receive has a partner's personal facts."""

import gzip
import io
import json
import os
import pathlib
import re
import zipfile

from class_results import Results, one_lab, one_test
from classroom.results import store
from full_run import IS_FULL

SLOW = 2
# Markers: days late after each member's extension, and interview points.
DAYS = {"ann": "23", "bob": "17"}
INTERVIEW = {"ann": "7.31", "bob": "6.47"}
# The table also has the team's points, in the first member's row.
QUESTIONS = {"ann": "0", "bob": ""}
PERSONAL = ("Interview (10)", "Oral (10) [personal]", "Oral (10)")
DECISIONS = ({"test": "rpc/b", "score": 1}, {"lab": "rpc", "score": "-1"},
             {"total": "-50 %"}, {"total": "excused"})
WORKSHEET = ("Identifier,Full name,Status,Group,Grade,Maximum grade,"
             "Last modified (submission),Last modified (grade),"
             "Feedback comments\n"
             "Participant 11,ann,Submitted,Team,,20,2026-10-25 9:00,-,\n"
             "Participant 12,bob,Submitted,Team,,20,2026-10-25 9:00,-,\n")
UPLOADS = ("submission_5", "team_7_51_a.c", "team_7_51_a.zip",
           "team_7_51_a.tar.gz", "team_7_51_a.pdf",
           "ann_7_assignsubmission_file", "Team_13_assignsubmission_file")


def text_in(data):
    """With the contents of nested archives."""
    if data.startswith(b"\x1f\x8b"):
        return text_in(gzip.decompress(data))
    if b"PK\x03\x04" not in data:
        return data.decode(errors="replace")
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return data.decode(errors="replace").partition("PK\x03\x04")[0] + \
            "".join(text_in(archive.read(name)) for name in archive.namelist())


class Teams(Results):
    def submit(self, upload):
        """Returns the options that make ann and bob a team."""
        self.folder = pathlib.Path(self._folder.name, upload, "results")
        is_group = upload.startswith("Team")
        place = self.put("Team-13" if is_group else "ann", [one_lab("rpc", [
            one_test("rpc/a", 4, 4), one_test("rpc/b", 0, 6)])],
            submission=upload, when="2026-10-25T09:00:00+00:00",
            **({"name": "Team", "id": "13"} if is_group else {}))
        (place / store.PAGES).mkdir()
        (place / store.PAGES / "rpc-b-sim.html").write_text("a timeline")
        os.environ["CONCLAVE_COURSE"] = str(self.write(
            "../course.ini", "[course]\npartners = ann, bob" * (not is_group)))
        return ["--moodle", self.write("../w.csv", WORKSHEET)] * is_group

    def received(self):
        """The text that each student can read, and the platform's files."""
        found, shared = dict.fromkeys(DAYS, ""), {}
        for path in self.folder.glob("feedback-*.zip"):
            with zipfile.ZipFile(path) as archive:
                for name in archive.namelist():
                    text = text_in(archive.read(name))
                    if "others" in path.name:
                        found[name[:3]] += text
                    else:
                        shared[name] = text
        return {student: text + "".join(shared.values())
                for student, text in found.items()}, shared

    def test_no_marker_reaches_a_partner_and_each_reaches_its_owner(self):
        for number, upload in enumerate(UPLOADS):
            options = self.submit(upload)
            self.report_reviewed(*options, "--manual", self.write(
                "../i.csv", "name,Questions (20) [team]\n" + "".join(
                    f"{name},{QUESTIONS[name]}\n" for name in INTERVIEW)))
            _, plain = self.received()
            self.write("late.json", {
                "due": "2026-10-01", "zone": "UTC", "percent_a_day": 1,
                "free_days": 99, "extensions": {
                    "ann": "2026-10-02", "bob": "2026-10-08"}})
            options += "--manual", self.write(
                "../i.csv",
                f"name,Questions (20) [team],{PERSONAL[number % 3]},comment\n"
                + "".join(f"{name},{QUESTIONS[name]},{points},{name}-REMARK\n"
                          for name, points in INTERVIEW.items()))
            for decision in DECISIONS if IS_FULL else [DECISIONS[number % 4]]:
                self.write("overrides.json", [
                    {"student": name, "reason": f"{name}-REASON", **decision}
                    for name in DAYS])
                self.report_reviewed(*options)
                received, shared = self.received()
                self.assertEqual(shared, plain, (upload, decision))
                self.assertRegex("".join(shared.values()), "rpc: 4 of 10")
                for owner, partner in ("ann", "bob"), ("bob", "ann"):
                    markers = [f"{owner}-REASON", f"{owner}-REMARK",
                               f"{DAYS[owner]} days late", INTERVIEW[owner]]
                    for marker in markers:
                        self.assertNotIn(marker, received[partner])
                    if "excused" not in decision.values():
                        for marker in markers:
                            self.assertIn(marker, received[owner])

    def test_gradescope_shows_a_grade_only_if_the_members_share_it(self):
        self.submit("submission_5")
        for names, score, warned in ((["*"], 6, []), (["ann", "bob"], 6, []),
                                     (["ann"], 4, ["ann"])):
            self.write("overrides.json", [
                {"student": name, "total": "+2", "reason": "REASON"}
                for name in names])
            said = self.report_reviewed()
            result = self.received()[1]["results/5.json"]
            self.assertEqual(json.loads(result)["score"], score)
            self.assertEqual("REASON" in result, names == ["*"])
            self.assertEqual(re.findall(r"(\w+) has 6 points", said), warned)
