"""Proves that a class is graded side by side without loss: what is done is
kept, what was killed is done again with the same results, nothing stays
running, and every trouble gets a sentence."""

import asyncio
import contextlib
import io
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import unittest
from unittest import mock

import preloaded
from paths import ROOT, SUPPORT

SLOW = 19

from classroom import cli
from classroom.grading import grading
from classroom.results import store

COMMAND = ROOT / "grader" / "grade-class"
FAKE = SUPPORT / "fake_grade.py"
LIMIT_S = 300  # far more than anything here takes
WAIT_S = 120
PASSING = ("seconds", "cpu_seconds", "graded_at", "kit")  # of meta: no results


class Class(unittest.TestCase):
    seeds = ()  # Without these options, each results directory has a secret.

    def setUp(self):
        self._folder = tempfile.TemporaryDirectory(prefix="cv-test-")
        self.folder = pathlib.Path(self._folder.name)
        self.handed = self.folder / "handed"
        self.out = self.folder / "results"
        self.log = self.folder / "log"  # of the fake: a line for each call

    def tearDown(self):
        self._folder.cleanup()

    def hand_in(self, **files):
        """student=text of 1-rpc/rpc.c, or a list of texts."""
        for student, texts in files.items():
            texts = [texts] if isinstance(texts, str) else texts
            folder = self.handed / student / "1-rpc"
            folder.mkdir(parents=True, exist_ok=True)
            for number, text in enumerate(texts):
                (folder / f"f{number}.c").write_text(
                    f"/* {text} */\nint of_{student};\n")

    def words(self, *more, out=None):
        return [sys.executable, "-B", str(COMMAND), *map(str, more), "--out",
                str(out or self.out), "--grader", str(FAKE),
                *self.seeds, "--allow-weak-sandbox"]

    def env(self):
        """Each grade copies BUILD, of which the fake needs nothing."""
        return {**os.environ, "HOME": str(self.folder), "NO_COLOR": "1",
                "BUILD": str(self.folder / "build")}

    def run_it(self, *more, out=None, status=0):
        done = preloaded.run(
            self.words(*more, out=out), stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=self.env(), timeout=LIMIT_S,
            check=False)
        text = done.stdout.decode()
        self.assertEqual(done.returncode, status, text)
        self.assertNotIn("Traceback", text)
        return text

    def grade(self, *more, status=0, jobs=3):
        return self.run_it(self.handed, "--jobs", jobs, *more, status=status)

    def calls(self):
        return len(self.log.read_text().split()) if self.log.exists() else 0

    def results(self, out=None):
        """Everything that a grade says, without what is never the same."""
        found = {}
        for one in store.each(out or self.out):
            meta = {name: value for name, value in store.read_json(one.folder / store.META).items()
                    if name not in PASSING}
            result = {**one.result, "submission": ""}  # the folder's own
            found[one.student] = (meta, result)
        return found


class Grading(Class):
    def setUp(self):
        super().setUp()
        self.hand_in(ada=["good", "good"], bob=["good", "bad"],
                     eve="good probe")
        (self.handed / "ulf.zip").write_bytes(b"no zip")

    def grade(self, *more, status=1, jobs=3):
        return super().grade(*more, status=status, jobs=jobs)  # Ulf is told

    def test_every_submission_that_counted_is_kept(self):
        for version in range(3):
            self.hand_in(ada=f"good {version}")
            self.run_it("--one", self.handed / "ada")
        self.assertEqual(
            len({path.read_text() for path in self.out.rglob("f0.c")}), 3)

    def test_everybody_gets_a_folder_and_the_class_a_page(self):
        text = self.grade("--twice", 2)
        self.assertIn("[6/6]", text)
        self.assertIn("ulf: refused", text)
        scores = {name: result["score"] for name, (_, result)
                  in self.results().items()}
        self.assertEqual(scores, {"ada": 2, "bob": 1, "eve": 1, "ulf": 0})
        self.assertEqual(self.results()["eve"][0]["findings"],
                         ["it tried something"])
        self.assertIn("2 of them with identical", text)
        for name in ("index.html", "marks.csv", "items.csv", "changes.txt"):
            self.assertTrue((self.out / name).is_file(), name)
        folder = self.out / "students" / "ada"
        self.assertEqual((folder / "result.txt").read_text(),
                         f"graded {folder / 'submission'}\n")
        self.assertEqual(json.loads((folder / "result.json").read_text())
                         ["submission"], str(folder / "submission"))
        self.assertEqual(list((self.out / ".work").iterdir()), [])

    def test_a_look_says_what_there_is_and_grades_nothing(self):
        text = preloaded.run(
            [sys.executable, "-B", str(COMMAND), str(self.handed), "--look"],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual(text.returncode, 1)
        self.assertRegex(text.stdout.decode(), (
            r"(?s)\Aada: 1-rpc\n.*ulf: refused\n    ulf\.zip cannot be "
            r"unpacked.*\n4 submissions, of which 1 cannot be graded: ulf\n\Z"))
        self.assertFalse(self.out.exists())
        self.assertEqual(self.calls(), 0)

    def test_what_is_done_is_kept(self):
        self.grade()
        before, calls = self.results(), self.calls()
        text = self.grade()
        self.assertEqual(self.calls(), calls)
        self.assertEqual(text.count("(up to date)"), 5)  # and Ulf's refusal
        self.assertEqual(self.results(), before)
        self.grade("--seeds", 7, "--twice", 0)
        self.assertEqual(self.calls(), 2 * calls - 2)  # other options
        self.assertIn("No result changed",
                      (self.out / "changes.txt").read_text())
        self.grade("--seeds", 7, "--fresh", "--twice", 0)
        self.assertEqual(self.calls(), 3 * calls - 4)

    def test_who_hands_in_anew_is_graded_anew_and_told(self):
        self.grade("--twice", 0)
        calls = self.calls()
        (self.out / "overrides.json").write_text(json.dumps([
            {"student": "bob", "test": "rpc/f1", "score": 1, "was": 0,
             "reason": "shown"}]))
        self.hand_in(bob=["bad", "bad"])
        text = self.grade("--twice", 0)
        self.assertEqual(self.calls(), calls + 1)
        self.assertIn("1 result changed", text)
        changes = (self.out / "changes.txt").read_text()
        self.assertIn("bob: 1 -> 0 points (a new submission)", changes)
        marks = (self.out / "marks.csv").read_text()
        self.assertIn("shown", marks)  # the override has outlived it

    def test_equal_work_is_graded_once(self):
        for name in ("twin", "tw\u00efn"):
            self.hand_in(**{name: "good"})
            (self.handed / name / "1-rpc" / "f0.c").write_text("/* good */\n")
        folder = self.handed / "tw\u00efn" / "1-rpc"  # under names of its own
        (folder / "f0.c").rename(folder / "f0 (1).c")
        (folder / "notes.txt").write_text("mine\n")
        text = self.grade("--twice", 0, jobs=1)
        self.assertEqual(self.calls(), 4)  # of five that can be graded
        self.assertIn("tw\u00efn: 1/1 (same files as twin)", text)
        folder = self.out / "students" / "tw\u00efn"
        for name in ("result.json", "result.txt", "lost.txt"):
            if (folder / name).is_file():
                self.assertNotIn("twin", (folder / name).read_text())
        self.assertEqual(json.loads((folder / "result.json").read_text())
                         ["submission"], str(folder / "submission"))

    def test_results_inside_the_kit_name_no_other_student(self):
        """There, the grader prints the paths of a submission as relative ones."""
        (ROOT / "build").mkdir(exist_ok=True)
        inside = self.enterContext(tempfile.TemporaryDirectory(dir=ROOT / "build"))
        out, twins = pathlib.Path(inside) / "results", self.folder / "twins"
        for name in "castor", "pollux":
            (twins / name / "1-rpc").mkdir(parents=True)
            (twins / name / "1-rpc" / "f0.c").write_text("/* located */\n")
        self.run_it(twins, "--twice", 0, "--jobs", 1, out=out)
        self.assertEqual(self.calls(), 1)
        for name in "castor", "pollux":
            told = store.read_json(out / "students" / name / store.FOR_STUDENT / store.RESULT)
            self.assertEqual(told["labs"][0]["tests"][0]["report"],
                             {"location": ["labs/1-rpc/f0.c:1"]})

    def test_equal_work_starts_one_process(self):
        for name in "twin-1", "twin-2", "twin-3":
            shutil.copytree(self.handed / "ada", self.folder / "twins" / name)
        start = mock.Mock(wraps=asyncio.create_subprocess_exec)
        words = self.words(self.folder / "twins", "--twice", 0, "--jobs", 3)
        with mock.patch("asyncio.create_subprocess_exec", start), \
                mock.patch.dict(os.environ, self.env()), \
                mock.patch("signal.signal"), \
                contextlib.redirect_stdout(io.StringIO()):
            cli.main(words[3:])
        self.assertEqual((start.call_count, self.calls()), (1, 1))
        self.assertEqual([result["score"] for _, result
                          in self.results().values()], [2, 2, 2])

    def test_one_by_one_is_the_same_as_all_at_once(self):
        self.seeds = "--seed", "1"
        self.grade("--twice", 0)
        other = self.folder / "other"
        several = [preloaded.Popen(
            self.words("--one", path, out=other), env=self.env(),
            stdout=subprocess.DEVNULL) for path in self.handed.iterdir()]
        self.assertEqual([one.wait(LIMIT_S) for one in several], [0] * 4)
        text = self.run_it("--report", other, out=other, status=1)
        self.assertIn("4 students", text)
        ours, theirs = self.results(), self.results(other)
        self.assertEqual(ours, theirs)
        self.assertEqual((self.out / "marks.csv").read_text(),
                         (other / "marks.csv").read_text())

    def test_a_weak_sandbox_has_to_be_accepted(self):
        done = preloaded.run(
            self.words(self.handed)[:-1], stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, env=self.env(), check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn(b"--allow-weak-sandbox", done.stdout)
        self.assertEqual(self.calls(), 0)

    def test_wrong_words_get_a_sentence(self):
        for words, said in ((["nowhere"], "nowhere does not exist"),
                            ([self.handed, "--lab", "x"], "unknown lab 'x'"),
                            (["--one", "nowhere"], "nowhere does not exist"),
                            (["--report", self.folder], "not a results dir"),
                            ([self.folder], "inside the submissions"),
                            ([self.handed, "--secret", "x"], "x does not exist"),
                            ([self.handed, "--late", "x"], "x does not exist")):
            text = self.run_it(*words, status=2)
            self.assertIn(said, text)
            self.assertEqual(text.count("\n"), 1, text)

    def test_a_moody_submission_is_found_by_the_second_grade(self):
        self.hand_in(ada="good moody", bob="good moody", eve="good moody")
        text = self.grade("--twice", 1)
        self.assertIn("graded twice with different results", text)


class Stopped(Class):
    def start(self):
        return subprocess.Popen(
            self.words(self.handed, "--jobs", 3, "--twice", 0),
            env=self.env(), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            start_new_session=True)

    def until(self, what):
        """Waits for something that is bound to come."""
        for _ in range(WAIT_S * 20):
            if what():
                return
            time.sleep(0.05)
        self.fail("timed out waiting for the condition")

    def left(self):
        """Processes that still speak of our folder."""
        found = []
        for path in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
            try:
                words = path.read_bytes()
            except OSError:
                continue
            if str(self.folder).encode() in words:
                found.append(words)
        return found

    def play(self, how, status):
        """Stops a class in the middle, and lets it go on."""
        self.hand_in(a="good", b="good", c="good held", d="good held",
                     e="good", f="good bad")
        process = self.start()
        self.until(lambda: len(list(store.each(self.out))) >= 2)
        self.until(lambda: len(list(self.out.glob(
            ".work/[cd].*/made/result.json"))) == 2)
        how(process)
        process.communicate(timeout=LIMIT_S)
        self.assertEqual(process.returncode, status)
        if pathlib.Path("/proc").is_dir():
            self.until(lambda: not self.left())
        done = list(store.each(self.out))
        self.assertIn(len(done), (2, 3, 4))  # all but those that are held
        (self.folder / "go").touch()
        calls = self.calls()
        text = self.grade("--twice", 0)
        self.assertEqual(text.count("(up to date)"), len(done))
        self.assertEqual(self.calls(), calls + 6 - len(done))
        self.assertEqual(list((self.out / ".work").iterdir()), [])
        self.assertEqual(len(self.results()), 6)

    def test_killed_it_goes_on_to_the_same_end(self):
        self.seeds = "--seed", "1"
        self.play(lambda process: process.kill(), -signal.SIGKILL)
        whole = self.folder / "whole"
        self.run_it(self.handed, "--twice", 0, out=whole)
        self.assertEqual(self.results(), self.results(whole))
        for name in ("marks.csv", "items.csv"):
            self.assertEqual((self.out / name).read_text(),
                             (whole / name).read_text())

    def test_interrupted_it_goes_on_to_the_same_end(self):
        self.play(lambda process: process.send_signal(signal.SIGINT), 130)

    def test_two_at_a_time_are_refused(self):
        self.hand_in(ada="good held", bob="good held")
        process = self.start()
        self.until(lambda: (self.out / ".lock").exists()
                   and (self.out / "class.json").exists())
        text = self.grade(status=2)
        self.assertIn(f"process {process.pid} is already grading", text)
        (self.folder / "go").touch()
        process.communicate(timeout=LIMIT_S)
        self.assertEqual(process.returncode, 0)


class Troubles(Class):
    def test_a_grader_that_fails_is_no_verdict(self):
        self.hand_in(ada="good", bob="silent", eve="good broken")
        text = self.grade("--twice", 0, status=1)
        self.assertIn("bob: the grader produced no results (status 4)", text)
        self.assertIn("2 submissions could not be graded", text)
        self.assertIn("bob: no results yet", text)
        self.assertIn("eve: the grader stopped early (status 4)", text)
        calls = self.calls()
        self.hand_in(bob="good")
        self.grade("--twice", 0, status=1)
        self.assertEqual(self.calls(), calls + 2)  # eve again, not ada
        self.assertEqual(sorted(self.results()), ["ada", "bob", "eve"])

    def test_whoever_makes_the_grader_fail_gains_nothing(self):
        self.hand_in(ada=["good", "good"], bob=["good", "good flaky"],
                     eve=["good", "good provokes"])
        text = self.grade("--twice", 0, status=1)
        self.assertIn("eve: 1/2", text)
        found = store.read(self.out / "students" / "bob")
        self.assertEqual((found.score, found.max_score), (2, 2))
        self.assertEqual(found.grading.tried_twice, ["rpc/f1"])
        self.assertEqual(found.grading.provisional, {})
        found = store.read(self.out / "students" / "eve")
        self.assertEqual((found.score, found.max_score), (1, 2))
        look, = found.grading.provisional.values()
        self.assertIn("rpc/f1 needs review", look)
        marks = {line.split(",")[0]: line for line in
                 (self.out / "marks.csv").read_text().splitlines()}
        self.assertIn(",1,2,50,", marks["eve"])
        page = (self.out / "index.html").read_text()
        for where in (marks["eve"], page):
            self.assertIn("rpc/f1 needs review", where)
        self.assertIn("bob: the grader itself failed in rpc/f1", page)
        self.assertIn("Provisional", (self.out / "students" / "eve" /
                                      "grade-draft.txt").read_text())
        calls = self.calls()
        self.grade("--twice", 0, status=1)
        self.assertEqual(self.calls(), calls)  # neither of them a third time
        (self.folder / "o.json").write_text(json.dumps([
            {"student": "eve", "test": "rpc/f1", "score": 1, "reason": "x"}]))
        self.run_it("--report", self.out, "--overrides",
                    self.folder / "o.json")
        self.assertIn('\neve,,2,1,2,0,0,0,2,2,100,',
                      (self.out / "marks.csv").read_text())

    def test_a_grade_is_given_what_compilers_read_and_no_more(self):
        given = {"CCACHE_DIR": "/of/ours", "PKG_CONFIG_PATH": "/home/uv"}
        output = self.folder / "output"
        with mock.patch.dict(os.environ, {**given, "COURSE_TOKEN": "x"}):
            grading.run(["env"], self.folder, output, LIMIT_S)
        seen = dict(line.split("=", 1)
                    for line in output.read_text().splitlines())
        self.assertLessEqual(given.items(), seen.items())
        self.assertNotIn("COURSE_TOKEN", seen)

    def test_a_grade_without_end_is_stopped(self):
        self.hand_in(ada="good for ever")
        work = self.folder / "work"
        work.mkdir()
        result, wait = work / "r.json", subprocess.Popen.wait

        def run_out(process, timeout=None):
            """The limit ends when the grade has begun, however late that is."""
            while timeout == 3600.0 and process.poll() is None:
                if result.exists() and result.read_text():
                    raise subprocess.TimeoutExpired("", timeout)
                time.sleep(0.02)
            return wait(process, timeout)

        with mock.patch.object(subprocess.Popen, "wait", run_out):
            ended = grading.run(
                [sys.executable, str(FAKE), "--submission",
                 str(self.handed / "ada"), "--json", str(result)],
                work, work / "out.txt", 3600.0)
        self.assertTrue(ended.out_of_time)
        self.assertNotEqual(ended.status, 0)
        self.assertFalse(json.loads(result.read_text())["finished"])


class Loads(Class):
    def test_the_same_under_every_load(self):
        self.hand_in(ada=["good", "bad"])
        text = self.run_it("--loads", self.handed / "ada", "--copies", 2)
        self.assertEqual(text.count("same as alone"), 3)
        self.assertIn("0 of 3 runs differ", text)

    def test_what_differs_is_named(self):
        self.hand_in(ada="good moody")
        text = self.run_it("--loads", self.handed / "ada", "--copies", 2,
                           status=1)
        self.assertIn("rpc/f0: passed both times, but the nodes behaved differ",
                      text)
        self.assertIn("3 of 3 runs differ", text)
