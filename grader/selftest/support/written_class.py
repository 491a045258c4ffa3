"""A graded class with written answers, and the page that grades them."""

import csv
import json
import os
import pathlib
import re
import signal
import subprocess
import sys

from classroom.answer_page import server
from classroom.common.decoded import Formats
from conclave.course import course_file
from intake_class import IntakeClass
from paths import ROOT

RESULTS = pathlib.Path("rpc-results")
TABLE = RESULTS / "answers/points.csv"
# Two of the lab's questions are due, and their rubrics give 2 points each.
COURSE = ("[course]\nname = C\nzone = UTC\nquestion_points = 10\n{}\n"
          "[lab rpc]\nthrough = rpc/8a\n")
QUESTIONS = 4, 7
NAMES = {"101": "Ada Alder", "102": "Bob Birch", "103": "Cy Cedar"}


class Tab:
    """Sends the page's requests to a session. An answer is named by a part
    of its text, because the page knows no names."""

    def __init__(self, formats=Formats()):
        self.session = server.open_session(RESULTS, course_file.find(ROOT),
                                           formats)
        self.known = {}
        self.ask("state")
        self.labels = [question["label"]
                       for question in self.known["texts"]["questions"]]

    def ask(self, action, **details):
        request = {"version": self.known.get("version"), **details,
                   "textVersion": self.known.get("texts", {}).get("version")}
        reply = json.loads(server.reply(getattr(self.session, action),
                                        json.dumps(request)))
        self.known.update(reply)
        return reply

    def answers(self, question=0):
        return self.known["texts"]["questions"][question]["answers"]

    def answer(self, words, question=0):
        found, = [answer for answer in self.answers(question)
                  if words in answer["text"]]
        return found

    def mark(self, words, question=0):
        marks = self.known["marks"][self.labels[question]]
        return marks[self.answer(words, question)["id"]]

    def save(self, words, question, points, comment=""):
        answer, mark = self.answer(words, question), self.mark(words, question)
        return self.ask(
            "save", id=answer["id"], question=self.labels[question],
            digest=answer["digest"],
            entry={"points": points, "comment": comment},
            before={"points": mark["points"], "comment": mark["comment"]})

    def settle(self, restore):
        return self.ask("settle", restore=restore, answers=[
            {"id": alias, "question": label}
            for label, marks in self.known["marks"].items()
            for alias, mark in marks.items() if "saved" in mark])


def answers_file(*texts):
    return "# Answers\n" + "".join(
        f"\n## Question {number}\n\n{text}\n"
        for number, text in zip(QUESTIONS, texts))


def cells(delimiter=","):
    with open(TABLE, encoding="utf-8-sig", newline="") as file:
        return list(csv.reader(file, delimiter=delimiter))


class WrittenClass(IntakeClass):
    """Student 101 answers "first of 101" and "second of 101", and so on."""

    def setUp(self):
        super().setUp()
        self.uploads = 0
        self.course()

    def course(self, keys=""):
        self.write("course.ini", COURSE.format(keys))

    def upload(self, number, text=None, name="answers.md", names=NAMES):
        """Replaces the student's upload in a download from Canvas."""
        login = "".join(reversed(names[number].lower().split()))
        for path in pathlib.Path("d").glob(f"{login}_{number}_*"):
            path.unlink()
        self.uploads += 2
        start = f"d/{login}_{number}_"
        self.code(f"{start}{7000 + self.uploads}_a.c", 10)
        text = text or answers_file(f"first of {number}.",
                                    f"second of {number}.")
        self.write(f"{start}{7001 + self.uploads}_{name}", text)

    def grade(self, names=NAMES):
        self.write("roster.csv", "name,id\n" + "".join(
            f"{name},{number}\n" for number, name in names.items()))
        return self.do("d --lab rpc --roster roster.csv", None)

    def graded_class(self, names=NAMES):
        for number in names:
            self.upload(number, names=names)
        return self.grade(names)

    def imported(self, status=None):
        return self.do(f"--report {RESULTS} --manual {TABLE}", status)

    def serve(self):
        """Starts the real command. Returns it, and the page's address."""
        process = subprocess.Popen(
            [sys.executable, ROOT / "grader/grade-class", "--answers",
             RESULTS], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, env={**os.environ, "VSCODE_PROXY_URI": ""})
        self.addCleanup(process.communicate)
        self.addCleanup(process.send_signal, signal.SIGTERM)
        output = ""
        for line in process.stdout:
            output += line
            if line.startswith("Press Ctrl-C"):
                return process, re.search(r"http://\S+", output)[0]
        self.fail(output)
