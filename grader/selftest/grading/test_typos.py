"""After a typo of one token, each command shows the compiler's message.

TYPOS=N tries N typos in every lab, and TYPO_SEED chooses others. Without it,
lab 2 and one other lab get one. The readers of C get typos in every lab.
"""

import json
import os
import random
import re
import shutil
import signal
import subprocess
import unittest
import urllib.request

from conclave.common import c_source
from conclave.common.optional import SKIPPED
from conclave.course import discover, tasks
from conclave.diagnosis import misplaced
from conclave.puzzles import mutants
from conclave.submissions import c_definitions, findings
from full_run import IS_FULL
from learner import Workspace
from paths import ROOT
from shared_objects import share_objects

SLOW = 21
COUNT = int(os.environ.get("TYPOS") or IS_FULL)
SEED = os.environ.get("TYPO_SEED") or "1"
LABS = [course.lab for course in discover.load_all(ROOT / "labs")
        if any((ROOT / "solution" / course.lab.folder).glob("*.c"))]
STRAY = "{", "}", "(", ")", ";", '"', "'", "/*", "[[", "@"


def typos(lab):
    """Yields (file's name, text) without end."""
    chance = random.Random(f"{SEED} {lab.name}")
    paths = sorted((ROOT / "solution" / lab.folder).glob("*.c"))
    while True:
        path = chance.choice(paths)
        source = path.read_text()
        token = chance.choice(c_source.tokens_in(source))
        word = token[0]
        wrong = chance.choice(["", f"{word} {word}", f"{word}x", word[:-1],
                               chance.choice(STRAY)])
        yield path.name, source[:token.start()] + wrong + source[token.end():]


def words(text):
    """A message may be wrapped."""
    return " ".join(re.findall(r"\w+", text))


def first_step(address, lab):
    """Asks as the page does."""
    request = urllib.request.Request(
        f"{address}step", headers={"Origin": address.rsplit("/", 2)[0]},
        data=json.dumps({"text": f"lab {lab.name}\nnodes 3\n"}).encode())
    with urllib.request.urlopen(request) as reply:
        return json.load(reply).get("details", "")


class Readers(unittest.TestCase):
    def test_no_reader_raises(self):
        for lab in LABS:
            for _, (name, text) in zip(range(2 + 20 * COUNT), typos(lab)):
                with self.subTest(lab.name, file=name):
                    lines = text.count("\n")
                    c_source.exported_names(text)
                    list(findings._of_text(name, text))
                    mutants.of_file(name, mutants.without_comments(text))
                    misplaced.at_error(text, lines // 2)
                    found = c_definitions.in_source(text.encode())
                    notes = (misplaced.unbalanced(text),
                             misplaced.unclosed(text, lines))
                    for place in filter(None, [*found.values(), *notes]):
                        self.assertIn(place.line, range(1, lines + 1))


class Commands(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.work = Workspace(cls.addClassCleanup)
        share_objects(cls.work.home)
        for lab in LABS:
            for path in (ROOT / "solution" / lab.folder).glob("*.[ch]"):
                shutil.copy(path, cls.work.home / "labs" / lab.folder)

    def output(self, *command):
        done = subprocess.run(
            command, cwd=self.work.home, env=self.work.env, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        return done.returncode, done.stdout

    def first_error(self, lab):
        """As a plain make prints it, or None if the typo compiles."""
        _, text = self.output("make", "-s", f"objects-{lab.folder}")
        error = re.search(r"\d: (?:fatal )?error: (.*?)( \[-|\n)", text)
        return error and words(error[1])

    def playground(self, lab):
        """What `make play` prints, and the error that its page gets."""
        with subprocess.Popen(
                ["make", "-s", "play", f"LAB={lab.name}"], cwd=self.work.home,
                env=self.work.env, text=True, stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                start_new_session=True) as play:
            text = ""
            for line in play.stdout:
                text += line
                address = re.search(r"playground is at (\S+)", line)
                if address:
                    try:
                        text += first_step(address[1], lab)
                    finally:
                        os.killpg(play.pid, signal.SIGINT)
            return text

    def check(self, lab, error):
        steps = tasks.of_lab(ROOT / "labs" / lab.folder)
        step = next(task.id for task in steps if task.code)
        status, report = self.output("grader/grade", step, "--world", "sim")
        self.assertIn(status, (1, 3), report)
        screen = self.output("make", "-s", "learn", f"TASK={step}")[1]
        for command, text in (("grade", report), ("learn", screen),
                              ("play", self.playground(lab))):
            shown = f"{command}: {error}\n{text[:3000]}"
            self.assertTrue(error in words(text), shown)
            self.assertFalse("Traceback" in text or SKIPPED in text, shown)

    def test_each_command_shows_the_first_error(self):
        sample = "election", random.Random(SEED).choice(LABS).name
        for lab in LABS:
            left = COUNT or int(lab.name in sample)
            for name, text in typos(lab):
                if not left:
                    break
                path = f"labs/{lab.folder}/{name}"
                self.work.save(path, text)
                error = self.first_error(lab)
                if error:
                    left -= 1
                    with self.subTest(path):
                        self.check(lab, error)
                self.work.save(
                    path, (ROOT / "solution" / lab.folder / name).read_text())
