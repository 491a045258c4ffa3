"""Proves that people, times and marks arrive, whichever program of whichever
country has saved the table; that nobody is late by mistake; that whoever
handed in nothing has a row; and that what may be two things is asked."""

import csv
import subprocess
import sys

from class_results import Results, one_lab, one_test
from classroom.common.trouble import Trouble
from classroom.roster import people
from paths import ROOT

SLOW = 3
COMMAND = ROOT / "grader" / "grade-class"
WORKSHEET = (
    'Identifier,"Full name","Email address",Status,Grade,"Maximum Grade",'
    '"Grade can be changed","Last modified (submission)",'
    '"Last modified (grade)","Feedback comments"\n'
    '"Participant 4711","Jane Doe",jane@x.edu,"Submitted for '
    'grading",,100.00,Yes,'
    '"Thursday, 1 October 2026, 11:59 PM",-,\n'
    '"Participant 4712","Li, Wu",li@x.edu,"Submitted for grading - 1 day '
    '8 hours late - '
    'Extension granted until: Friday, 9 October 2026, 11:59 PM",,100.00,Yes,'
    '"Saturday, 3 October 2026, 8:05 AM",-,\n'
    '"Participant 4713","Max Muster",max@x.edu,"Submitted for grading - '
    '1 day 8 hours late",55.00,'
    '100.00,Yes,"Saturday, 3 October 2026, 8:05 AM",-,"by hand"\n'
    '"Participant 4714","Nora Null",nora@x.edu,"No '
    'submission",,100.00,Yes,-,-,\n')
GERMAN = (
    'ID,"Vollständiger Name",E-Mail-Adresse,Status,Bewertung,Bestwertung,'
    '"Bewertung kann geändert werden","Zuletzt geändert (Abgabe)",'
    '"Zuletzt geändert (Bewertung)","Feedback als Kommentar"\n'
    'Teilnehmer/in4711,"Jörg Öz",j@x.de,"Zur Bewertung '
    'abgegeben",,"100,00",Ja,'
    '"Donnerstag, 1. Oktober 2026, 23:59",-,\n')
NAMES = {  # as Excel saves a table in a country
    "cp1252": "Jürgen Groß;José Ñandú", "cp1250": "Łukasz Żółć;Jiří Dvořák",
    "cp1251": "Иванов Пётр;Щукина Анна", "cp1254": "Şükrü Yılmaz;Çağla Işık",
    "cp1253": "Γιώργος Παππάς;Άννα Νίκα", "cp1257": "Jānis Bērziņš;Žydrė "
                                                    "Ąžuolė",
    "cp932": "山田太郎;鈴木花子", "gb18030": "王小明;李娜",
    "utf-8-sig": "José Ñandú;王小明", "utf-16": "Şükrü Yılmaz;Щукина Анна",
}


class People(Results):
    def read(self, text, encoding="utf-8", **more):
        path = self.folder / "people.csv"
        path.write_bytes(text.encode(encoding))
        return people.read(path, encoding, **more)

    def test_names_of_every_country_arrive(self):
        for encoding, names in NAMES.items():
            for comma in ";", "\t", ",":
                with self.subTest(encoding, comma=comma):
                    text = f"Course 1\r\n\r\nName{comma}Email\r\n" + "".join(
                        f"{name}{comma}{at}@x.edu\r\n" for at, name
                        in enumerate(names.split(";")))
                    roster = self.read(text, encoding)
                    self.assertEqual([one.name for one in roster.people],
                                     names.split(";"))
                    self.assertEqual(roster.people[1].ids, ["1@x.edu"])

    def test_columns_are_known_by_what_people_call_them(self):
        for header, line in (
                ("Nachname;Vorname;Matrikelnummer;Abgegeben am",
                 "Doe;Jane;7;1.10.2026 23:59"),
                ("Last Name,First Name,Username,Submitted",
                 "Doe,Jane,7,2026-10-01T23:59"),
                ("Apellidos;Nombre;DNI;Entregado", "Doe;Jane;7;1/10/2026 "
                                                   "23:59"),
                ("sep=;\nName;ID;Time", '"Doe, Jane";7;46296,999305')):
            more = {"order": "day"} if "/" in line else {}
            (jane,) = self.read(f"{header}\n{line}\n", **more).people
            self.assertEqual((jane.name, jane.ids, jane.when),
                             ("Doe, Jane", ["7"], "2026-10-01T23:59:00"),
                             header)

    def test_what_is_open_is_asked(self):
        head = "name,submitted\nada,"
        with self.assertRaisesRegex(Trouble, "line 2: .*'1/2/2026 9:00': it "
                                             "may be .*--dates day"):
            self.read(f"{head}1/2/2026 9:00\n")
        one, _ = self.read(f"{head}1/2/2026 9:00\nbob,13/2/2026 9:00\n").people
        self.assertEqual(one.when, "2026-02-01T09:00:00")
        for text, words in ((f"{head}soon\n", "cannot read the time 'soon'"),
                            ("ada\nbob\n", "no header"),
                            ("name,id\n", "no students"),
                            ("name,id\nDoe, Jane,7\n", "2: .* needs quotes"),
                            ("PK\3\4", "workbook")):
            with self.assertRaisesRegex(Trouble, words):
                self.read(text)

    def test_moodles_worksheet_is_read_in_any_language(self):
        jane, wu, _, nora = self.read(WORKSHEET).people
        self.assertEqual((jane.number, jane.when),
                         ("4711", "2026-10-01T23:59:00"))
        self.assertEqual((wu.until, nora.when), ("2026-10-09T23:59:00", ""))
        (jorg,) = self.read(GERMAN).people
        self.assertEqual((jorg.name, jorg.number, jorg.when),
                         ("Jörg Öz", "4711", "2026-10-01T23:59:00"))

    def test_worksheets_that_people_have_touched(self):
        names = [one.name for one in self.read(WORKSHEET).people]
        for text in (f"{WORKSHEET}Total,,,,55,,,,,\n", f"\n,,\n{WORKSHEET}",
                     WORKSHEET.replace("55.00,\n100.00", "55.00,"),
                     WORKSHEET.replace("Jane Doe", "Jane\xa0Doe"),
                     WORKSHEET.replace(",", ";")):
            roster = self.read(text)
            self.assertEqual((roster.kind, [one.name.replace(";", ",")
                                            for one in roster.people]),
                             (people.MOODLE, names))
        with self.assertRaisesRegex(Trouble, "in another order"):
            self.read("\n".join(
                ";".join(reversed(row)) for row in csv.reader(
                    GERMAN.splitlines())))

    def test_a_stray_byte_is_refused(self):
        path = self.folder / "people.csv"
        path.write_bytes("name\nJosé Ñandú\nZoë\n".encode() + b"A\xe9\n")
        with self.assertRaisesRegex(Trouble, "people.csv is not UTF-8"):
            people.read(path)


class InClass(Results):
    def setUp(self):
        super().setUp()
        lab = [one_lab("rpc", [one_test("rpc/a", 8, 10, "passed")])]
        for name, number in (("Jane_Doe", 4711), ("Li_Wu", 4712),
                             ("Max_Muster", 4713)):
            self.put(f"{name}-{number}", lab, id=str(number), submission=(
                f"{name.replace('_', ' ')}_{number}_assignsubmission_file_"))
        self.sheet = self.write("w.csv", WORKSHEET)
        self.write("late.json", {
            "due": "2026-10-01T23:59", "percent_a_day": 10,
            "zone": "Europe/Berlin"})

    def enrol(self, path=None):
        return self.report("--roster", path or self.sheet)

    def test_nobody_is_late_by_mistake_and_who_is_missing_has_a_row(self):
        self.assertIn("no submission time is known for Jane Doe (4711); Li Wu "
                      "(4712); Max Muster (4713),",
                      self.warnings())
        self.enrol()
        marks = self.marks()
        self.assertEqual({name: mark.final for name, mark in marks.items()}, {
            "Jane_Doe-4711": 8, "Li_Wu-4712": 8, "Max_Muster-4713": 6.4,
            "Nora_Null-4714": 0})
        self.assertEqual(marks["Nora_Null-4714"].why, "nothing was submitted")
        said = self.close()
        self.assertIn("1 more submitted nothing", said)
        self.assertTrue((self.folder / "marks.csv").read_bytes().startswith(
            b"\xef\xbb\xbfstudent,id,rpc,"))
        self.close()  # its folder is no result

    def test_the_worksheet_is_filled_where_it_is_empty(self):
        said = self.report_reviewed("--moodle", self.sheet)
        text = (self.folder / "moodle.csv").read_text()
        self.assertIn('grading,8,100.00,Yes', text)
        self.assertIn("-,8 of 10 points.", text)
        rest = list(csv.reader(WORKSHEET.splitlines()))
        rows = csv.reader(text.splitlines())
        self.assertEqual([row for row in rows if row in rest],
                         [rest[0]])  # Max has a mark, and Nora nothing
        self.assertIn("empty its cell): Max Muster (55.00, here 6.4)", said)
        self.report_reviewed("--moodle", self.sheet, "--missing", 0, "--scale")
        text = (self.folder / "moodle.csv").read_text()
        self.assertIn('grading,80,100.00', text)
        self.assertIn('No submission,0,100.00', text)

    def test_beside_a_mark_by_hand_nothing_is_written(self):
        text = WORKSHEET.replace('"by hand"', "")
        self.report_reviewed("--moodle", self.write("a.csv", text))
        self.assertNotIn("Muster", (self.folder / "moodle.csv").read_text())

    def test_what_many_have_is_told_once(self):
        text = WORKSHEET.replace("100.00", "5.00").replace("55.00", "")
        said = self.report("--moodle", self.write("a.csv", text))
        self.assertEqual(said.count("warning: "), 2, said)
        self.assertIn("reject grades above 5: Jane Doe (8); Li, Wu (8); Max",
                      said)

    def test_namesakes_are_left_to_people(self):
        path = self.write("r.csv", "name\nDoe, Jane\nJane Doe\nWu, Li\n")
        self.enrol(path)
        self.assertIn("Jane Doe (4711) may be Doe, Jane (line 2) or",
                      self.warnings())
        self.assertIn("not listed in r.csv: Max Muster", self.warnings())
        self.assertEqual(len(self.marks()), 3)

    def test_who_has_no_result_yet_is_not_absent(self):
        """As after a grade that was stopped."""
        self.write("class.json", {"submissions": {
            "Nora_Null-4714": "Nora Null_4714_assignsubmission_file_"}})
        self.enrol()
        self.assertNotIn("Nora_Null-4714", self.marks())
        self.assertIn("Nora Null (4714): no results yet",
                      self.warnings())
        self.report_reviewed("--moodle", self.sheet, "--missing", 0)
        self.assertNotIn("Nora", (self.folder / "moodle.csv").read_text())
        gradebook = self.folder / "gradebook.csv"
        gradebook.write_text("Student,ID,SIS Login ID,Section,Lab 1 (9)\n"
                             '"Null, Nora",6,nn,A,\n"Gone, Al",7,al,A,\n')
        self.report_reviewed("--canvas", gradebook, "--column", "Lab 1",
                             "--missing", 0)
        text = (self.folder / "canvas.csv").read_text()
        self.assertNotIn("Nora", text)
        self.assertIn('7,al,A,0\n', text)

    def test_a_look_knows_the_people_of_each_file(self):
        (self.folder / "class").mkdir()
        self.write("class/doejane_5_77_frame.c", "int frame_next;\n")
        gradebook = self.folder / "gradebook.csv"
        gradebook.write_text("Student,ID,SIS Login ID,Section,Lab 1 (9)\n"
                             '"Doe, Jane",5,jd,A,\n"Null, Nora",6,nn,A,\n'
                             '"Student, Test",7,0a1b,A,\n')
        for option in "--canvas", "--roster":
            done = subprocess.run(
                [sys.executable, "-B", str(COMMAND),
                 str(self.folder / "class"), "--look", "--lab", "rpc", option,
                 str(gradebook)],
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
            notes = [line for line in done.stdout.decode().splitlines()
                     if line.startswith("note: ")]
            self.assertEqual(notes, ["note: no submission from Null, Nora"])

    def test_days_go_by_the_calendar(self):
        """Berlin's clocks went back on the 25th of October 2026."""
        for zone, days in (("Europe/Berlin", 1), (None, 2)):
            late = {"due": "2026-10-24T23:59:00+02:00", "percent_a_day": 10,
                    "submitted": {
                        "Jane_Doe-4711": "2026-10-25T23:30:00+01:00"}}
            self.write("late.json", {**late, "zone": zone})
            mark = self.marks()["Jane_Doe-4711"]
            self.assertEqual(mark.days_late, days)
            self.assertEqual("clocks were "
                             "changed" in str(mark.notices), not zone)

    def test_a_term_is_one_table(self):
        self.enrol()
        first, self.folder = self.folder, self.folder / "lab2"
        self.put("Doe_Jane-99", [one_lab("rpc", [one_test("rpc/a", 10, 10)])],
                 id="99", submission="Doe Jane_99_assignsubmission_file_")
        self.put("new", [one_lab("rpc", [one_test("rpc/a", 5, 10)])])
        table = self.folder / "term.csv"
        self.reviewed("--term", f"{first}=1", f"{self.folder}=3",
                      "--out", table)
        rows = {line.split(",")[0]: line for line in
                table.read_text().splitlines()}
        self.assertRegex(rows["Jane Doe"], r",80,100,,95\Z")
        self.assertRegex(rows["new"], r",0,50,,37.5\Z")
        self.assertRegex(rows["Nora Null"], r",0,0,,0\Z")
        self.command("--term", first, self.folder, "--drop", 1, "--out", table)
        self.assertRegex(table.read_text(), r"Jane "
                                            r"Doe,[^\n]*,80,100,\S*,100\n")
        self.assertIn("leaves none of 1", self.command(
            "--term", first, "--drop", 1, "--out", table, status=2))
