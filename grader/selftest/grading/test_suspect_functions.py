"""A local grade guesses the function with a protocol bug, or stays silent."""

import hashlib
import re
import shutil
import unittest

import task_cuts
from c_bugs import ONE_TEST, PART_A, TWO_TESTS, Planted
from conclave.learn import progress
from conclave.reports import timeline
from paths import ROOT

SLOW = 27
LAB = ("--world", "sim", "--seeds", "2")


class Suspects(Planted):
    def change(self, old, new):
        self.assertEqual(self.original.count(old), 1, old)
        self.file.write_text(self.original.replace(old, new))

    def suspects(self, *args, **environment):
        """The functions on the last screen. Each line must be in its own."""
        screen = self.grade(*args, **{
            "CONCLAVE_SUSPECTS": "1", "CONCLAVE_MEMORY_CHECKS": "0",
            **environment})
        field = re.split(" (?:your log|state|disk|history|steps) ",
                         screen.partition(" suspects ")[2])[0]
        rows = re.findall(r"\.c:(\d+) (\w+)", field)
        self.assertEqual(" suspects " in screen, bool(rows), screen)
        lines = self.file.read_text().split("\n")
        for number, name in rows:
            self.assertIn(f" {name}(", next(
                line for line in reversed(lines[:int(number)])
                if re.match(r"\w.*\(", line)).replace("*", " "))
        return [name for _, name in rows]

    def test_a_wrong_condition_is_among_the_suspects(self):
        self.change("is_free = raft.voted_for == NO_NODE",
                    "is_free = raft.voted_for >= NO_NODE")
        self.assertIn("may_vote_for", self.suspects(*LAB))
        score = self.results["score"]
        self.assertEqual(self.suspects(*LAB, CONCLAVE_SUSPECTS="0"), [])
        self.assertEqual(self.results["score"], score)
        self.assertEqual(self.suspects(*ONE_TEST), [], "nothing to compare")
        self.assertEqual(self.status, 1)

    def test_a_very_long_run_is_diagnosed_only_on_request(self):
        self.plant("""
static void planted(void)
{
    for (int i = 0; i < 250000; i++) {
        char *volatile block = malloc(4096);

        free(block);
    }
}""")
        self.file.write_text(self.file.read_text().replace(
            "is_free = raft.voted_for ==", "is_free = raft.voted_for >="))
        on = {"CONCLAVE_STEPS": "1", "CONCLAVE_MEMORY_CHECKS": "0"}
        for args, is_recorded in ((ONE_TEST, False), (
                ("--replay", "one_vote_a_term:1", "--world", "sim"), True)):
            pages = self.folder / "pages"
            self.grade(*args, "--html", pages, **on)
            page, = pages.glob("election-*.html")
            data = timeline.data_of(page.read_text(encoding="utf-8"))
            self.assertEqual("very long" not in data.get("unrecorded", ""),
                             is_recorded)

    def test_a_passing_lab_is_not_built_with_probes(self):
        self.file.write_text(self.original)
        self.suspects(*ONE_TEST)
        name = hashlib.sha256(bytes(self.folder.resolve())).hexdigest()[:12]
        builds, *_ = self.folder.parents[1].glob(f"*/submissions/{name}")
        for path in builds.glob("*.coverage"):
            shutil.rmtree(path)
        self.assertEqual((self.suspects(*PART_A), self.status), ([], 0))
        self.assertEqual(list(builds.glob("*.coverage")), [])

    def test_there_is_no_guess_while_the_next_task_is_not_written(self):
        tasks = task_cuts.Tasks(ROOT / "solution" / "2-election")
        # The next task fills a stub.
        self.file.write_text(tasks.after("5b")["election.c"])
        self.assertEqual(self.suspects(*LAB), [], self.output[-3000:])
        self.assertEqual(self.status, 1)

    def test_a_task_that_may_be_written_gets_suspects_in_a_short_report(self):
        """The next task only extends a function, and there is no history."""
        build = self.folder.parents[1]  # It remembers the steps that passed.
        verdicts = f"learn/{progress.digest(self.folder.resolve())}.json"
        (build / verdicts).unlink(missing_ok=True)
        tasks = task_cuts.Tasks(ROOT / "solution" / "2-election")
        self.file.write_text(tasks.after("4d")["election.c"])
        self.grade(*LAB, CONCLAVE_SUSPECTS="1")
        self.assertRegex(self.output, r"suspects .*await_answer \(election")
        self.assertNotIn("FAILED", self.output)
        self.assertEqual(self.status, 1)


class InlineFunctions(Planted):
    def test_a_line_of_a_header_is_not_taken_for_the_students(self):
        self.plant("static void planted(void)\n{\n"
                   "    struct list head, *gone = malloc(sizeof(*gone));\n"
                   "    list_init(&head);\n    list_add(&head, gone);\n"
                   "    free(gone);\n    struct list other;\n"
                   "    list_add(&head, &other); /* here */\n}")
        screen = self.grade(*TWO_TESTS)
        if "has no AddressSanitizer" in screen:
            raise unittest.SkipTest("the compiler has no AddressSanitizer")
        self.assert_shows(screen, "use after free", f"at {self.line('here')}")
        self.assertNotRegex(screen, r"election\.c:\d+ in list_")
