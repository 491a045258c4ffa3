"""Imitates how Canvas and Moodle export and import one assignment's grades.

The rules are those of Canvas's lib/gradebook_importer.rb, and of locallib.php
and importgradeslib.php in Moodle's mod/assign/feedback/offline/.
"""

import csv
import datetime
import io


def _table(rows):
    text = io.StringIO()
    csv.writer(text, lineterminator="\n").writerows(rows)
    return text.getvalue()


def _rows(path):
    with open(path, encoding="utf-8-sig", newline="") as file:
        return list(csv.DictReader(file))


def _shown(grade):
    return f"{grade:.2f}" if isinstance(grade, float) else grade or ""


def canvas_cells(export, upload, column):
    """The column's text after an import, by student, in the export's order.
    Both files are paths."""
    cells = {}
    for row in *_rows(export), *_rows(upload):
        if row["ID"]:
            cells[row["Student"]] = row[column]
    return cells


class Canvas:
    """Every row of a file is a change, and an empty cell deletes the grade.
    A student without a row keeps it."""

    COLUMN = "rpc (1)"

    def __init__(self, names):
        self.grades = dict.fromkeys(names)

    def export(self):
        return _table([
            ["Student", "ID", "SIS Login ID", "Section", self.COLUMN],
            ["    Points Possible", "", "", "", "10.00"],
            *([name, number, name, "A", _shown(grade)] for number,
              (name, grade) in enumerate(self.grades.items(), 1))])

    def upload(self, path):
        """Returns the students whose grades have changed."""
        before = dict(self.grades)
        for row in _rows(path):
            if "Points Possible" not in row["Student"]:
                name = list(self.grades)[int(row["ID"]) - 1]
                text = row[self.COLUMN].strip().upper()
                self.grades[name] = text or None if text in ("", "EX") \
                    else float(text)
        return {name for name in before if before[name] != self.grades[name]}


class Moodle:
    """An empty grade is skipped, and so is a row that is older than the
    student's grade, unless a box is ticked. An empty comment is a change."""

    ENGLISH = ("Identifier,Full name,Status,Grade,Maximum grade,Last modified "
               "(submission),Last modified (grade),Feedback comments")
    GERMAN = ("ID,Vollständiger Name,Status,Bewertung,Bestwertung,Zuletzt "
              "geändert (Abgabe),Zuletzt geändert (Bewertung),Feedback als "
              "Kommentar")

    def __init__(self, names, ignores_zero=False, headings=ENGLISH):
        """Moodle 5.3 ignores a zero."""
        self.grades = dict.fromkeys(names)
        self.comments = dict.fromkeys(names, "")
        self._ignores_zero, self._headings = ignores_zero, headings
        self._modified = {}
        self._now = datetime.datetime(2026, 10, 5, 8)
        self._format = "%A, %d %B %Y, %I:%M %p" if headings == self.ENGLISH \
            else "Montag, %d. Oktober %Y, %H:%M"

    def enter(self, name, grade, comment):
        self._now += datetime.timedelta(minutes=5)
        self.grades[name], self.comments[name] = grade, comment
        self._modified[name] = self._now

    def export(self):
        rows = [self._headings.split(",")]
        for number, (name, grade) in enumerate(self.grades.items(), 1):
            time = self._modified.get(name)
            rows.append([f"Participant {number}", name, "Submitted -  -",
                         _shown(grade), "10.00", "-",
                         time.strftime(self._format) if time else "-",
                         self.comments[name]])
        return _table(rows)

    def upload(self, path, is_ticked=False):
        for row in _rows(path):
            participant, _, _, text, _, _, time, comment = row.values()
            name = list(self.grades)[int(participant.split()[1]) - 1]
            if name in self._modified and not is_ticked and \
                    self._modified[name] > self._time(time):
                continue
            grade = self.grades[name]
            if text and float(text) <= 10 and (
                    float(text) or not self._ignores_zero):
                grade = float(text)
            if (grade, comment) != (self.grades[name], self.comments[name]):
                self.enter(name, grade, comment)

    @staticmethod
    def _time(text):
        """PHP's strtotime() reads only English. Seconds do not count."""
        try:
            time = datetime.datetime.strptime(text, "%A, %d %B %Y, %I:%M %p")
        except ValueError:
            time = datetime.datetime(1970, 1, 1)
        return time + datetime.timedelta(seconds=60)
