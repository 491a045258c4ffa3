"""A learner's slip fails in its own task, with a screen that names it."""

import pathlib
import shutil
import tempfile
import unittest

from conclave.learn import hint_page, main, screen
from conclave.learn.session import VERIFY, Job
from paths import ROOT

SLOW = 11
WARMUP, ELECTION = "1-rpc/warmup.c", "2-election/election.c"
LATE_TERM = ("put_vote_reply(", "answer.term = raft.current_term; "
                                "put_vote_reply(")


class Slips(unittest.TestCase):
    def screen(self, task: str, file: str, right: str, wrong: str) -> str:
        """The task's failure after one edit of the solution, on one line,
        with the test's hint."""
        work = pathlib.Path(tempfile.mkdtemp(prefix="cv-slip-"))
        self.addCleanup(shutil.rmtree, work)
        for folder in "1-rpc", "2-election":
            shutil.copytree(ROOT / "solution" / folder, work / folder)
        source = (work / file).read_text()
        self.assertIn(right, source)
        (work / file).write_text(source.replace(right, wrong))
        session = main.start(work, task)
        session.explain()
        job = Job(VERIFY, [session.step])
        session.finish(job, main.grade(session.progress, job.args))
        self.assertNotRegex(str(screen.result(session)), r"'  hint ")
        hint_page.request(session)
        text = "\n".join(one.text for one in screen.result(session))
        self.assertEqual(session.outcome.passed, {task: False}, text)
        return " ".join(text.split())

    def test_an_ignored_cancellation(self) -> None:
        self.assertIn(
            "expected await_future gives TIMED_OUT if its wait times out "
            "actual await_future gave OK ",
            self.screen("rpc/0b", WARMUP, "int waited =", "int waited = OK;"))

    def test_a_pause_after_the_last_attempt(self) -> None:
        self.assertIn("paused after the last attempt", self.screen(
            "rpc/0c", WARMUP, "k + 1 >= max_attempts",
            "(k + 1 >= max_attempts && await_sleep(cap_ms) == OK)"))

    def test_a_negative_sleep(self) -> None:
        self.assertIn("was given a negative delay", self.screen(
            "rpc/0d", WARMUP, "due_us > now_us ? due_us - now_us : 0",
            "due_us - now_us"))

    def test_an_endless_loop_is_quoted_once(self) -> None:
        loop = "while (await_yield() != OK) {}"
        text = self.screen("rpc/0d", WARMUP, "uint64_t due_us",
                           "cancel_fire(co_token(), CANCELLED);\n        "
                           f"{loop}\n    uint64_t due_us")
        self.assertEqual(text.count(loop), 1, text)
        self.assertIn("it began 2000000 waits", text)  # and not: after 5 s
        self.assertIn("its cancel token has fired, so each wait returns "
                      "CANCELLED at once", text)

    def test_zero_for_no_vote(self) -> None:
        self.assertIn("raft.voted_for is 0", self.screen(
            "election/1", ELECTION, "(term, NO_NODE)", "(term, 0)"))

    def test_a_term_that_is_read_after_the_sync(self) -> None:
        text = self.screen("election/2", ELECTION, *LATE_TERM)
        self.assertIn("Set the reply's term", text)

    def test_no_step_is_blamed_for_a_failure(self) -> None:
        text = self.screen("election/3", ELECTION, *LATE_TERM)
        self.assertNotRegex(text, "steps 1 to|it tests")

    def test_a_timeout_in_milliseconds(self) -> None:
        self.assertIn("microseconds", self.screen(
            "election/4a", ELECTION, "1000 * (uint64_t)config", "config"))
