"""A failing grade gives its reason early, stops if the code never finishes,
and points at what failed."""

import json
import os
import subprocess
import unittest

import preloaded
from c_bugs import Planted
from conclave.observed.frames import Frame
from conclave.reports import timeline
from conclave.worlds import flood
from paths import ROOT
from recorded import DIRECT

SLOW = 12


class Floods(unittest.TestCase):
    def failures(self, scripted=(2,), gap_us=200, varies=False, answer="REPLY",
                 calls=flood.MAX_REPEATS + 1):
        limits, frames, found = flood.Flood(scripted), [], []
        for call in range(calls):
            for kind, frm, to in ("REQUEST", 1, 2), (answer, 2, 1):
                frames.append(
                    Frame(kind, 32, call, b"%d" % (call if varies else 0),
                          len(frames) + 1, call * gap_us, frm, to))
                found.append(limits.check(frames))
        return [one.node for one in found if one]

    def test_only_immediate_repeats_of_answered_requests_are_a_livelock(self):
        self.assertEqual(self.failures(), [1])
        for harmless in ({"gap_us": 1000}, {"varies": True},
                         {"answer": "PING"},
                         {"calls": flood.MAX_REPEATS}):
            self.assertEqual(self.failures(**harmless), [], harmless)

    def test_the_frame_limit_names_the_sender_once(self):
        self.assertEqual(
            self.failures((), calls=flood.MAX_FRAMES // 2 + 9), [1])


class QuickReasons(Planted):
    def local(self, *args, steps="0", name="election", status=1):
        done = preloaded.run(
            ["grader/grade", name, "--submission", self.folder,
             "--jobs", "1", *args],
            cwd=ROOT, text=True, stdout=subprocess.PIPE,
            env={**os.environ, "CONCLAVE_STEPS": steps,
                 **(DIRECT if steps == "1" else {})})
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def on_vote_request(self, code):
        line = "    election_saw_term(args.term);\n"
        self.assertIn(line, self.original)
        self.file.write_text(self.original.replace(line, f"{line}{code}\n", 1))

    def test_a_local_grade_stops_after_three_endless_loops(self):
        self.on_vote_request("for (;;) await_sleep(0);")
        tests = ["--world=sim", *(f"--only=election/{name}" for name in (
            "one_vote_a_term", "old_term_refused", "two_ask_at_once",
            "vote_for_node_zero"))]
        text = self.local(*tests)
        self.assertEqual(text.count("\nCRASHED  "), 3, text)
        self.assertEqual(text.count("\n  expected "), 1, text)
        self.assertRegex(text,
                         "\nIncomplete score.*--keep-going.*\n(.*\n)?Next: "
                         ".*\nRun: make learn .*$")
        self.assertEqual(
            self.local(*tests, "--keep-going").count("\nCRASHED  "), 4)
        results = self.folder.with_suffix(".json")
        self.assertEqual(
            self.local(*tests, "--json", results).count("\nCRASHED  "), 4)
        self.assertTrue(json.loads(results.read_text())["finished"])

    def test_the_check_of_a_step_stops_after_one_endless_loop(self):
        self.on_vote_request("for (;;) await_sleep(0);")
        text = self.local("--world=sim", name="election/7")
        self.assertEqual(text.count("\nCRASHED  "), 1, text)
        self.assertIn("Stopped after 1 test in", text)

    def test_a_failed_check_of_a_step_skips_its_randomized_tests(self):
        self.on_vote_request(
            'if (members_count(members_voters()) == 7) node_fatal("seven");')
        args = "--world=sim", "--seeds=2", "--no-memory-checks", "--no-reuse"
        text = self.local(*args, "--jobs=4", name="election/7")
        self.assertIn("had already failed, so 3 tests did not run", text)
        self.assertRegex(
            text, "\nIncomplete score.*\n(.*\n)?Next: .*\nRun: make learn .*$")
        self.assertRegex(text, r"passed .* election/all_restart")
        self.assertNotRegex(text, "election/(swarm|storm|every_crash)")
        for name, more in ("election/7", ["--keep-going"]), ("election/C", []):
            self.assertRegex(self.local(*args, *more, name=name),
                             r"passed .* election/storm")

    def test_a_step_still_passes_on_the_reference_labs_below_it(self):
        self.file.write_text(self.original)
        path = self.folder / "1-rpc" / "rpc.c"
        original, line = path.read_text(), "    link_start();\n"
        self.addCleanup(path.write_text, original)
        for bug in 'node_fatal("seven");', "for (;;) await_sleep(0);":
            path.write_text(original.replace(
                line, f"{line}if (node_config()->node_count == 7) {bug}\n"))
            text = self.local("--world=sim", "--seeds=2", "--no-memory-checks",
                              name="election/7", status=0)
            self.assertRegex(text, r" 0/1 +election/seven_nodes")
            self.assertNotIn("ncomplete", text)

    def test_a_test_with_many_cases_names_the_failing_message(self):
        self.on_vote_request(
            "if (raft.role == CANDIDATE && args.term == raft.current_term)"
            " set_role(FOLLOWER, NO_NODE);")
        text = self.local("--only", "every_term")
        self.assertRegex(text, r"expected .*a candidate .* receives .*Vote")
        self.assertRegex(text, r"rule .*Candidates\n")

    def test_the_page_shows_absent_peers_and_the_state_at_node_fatal(self):
        self.plant('static void stop(void *arg) { await_sleep(20);'
                   ' election_saw_term(77); node_fatal("stop"); }',
                   'co_spawn("stop", stop, NULL);')
        pages = self.folder.with_suffix(".pages")
        self.local("--replay", "election/stands:1", "--world=sim",
                   "--html", pages, steps="1")
        data = timeline.data_of(
            (pages / "election-stands-sim.html").read_text())
        self.assertEqual(
            [one["id"] for one in data["nodes"] if one["is_absent"]], [4, 5])
        step, = (one for one in data["debugger"]["steps"]
                 if one.get("stopped"))
        self.assertEqual(
            [row[3] for row in step["after"] if row[0] == "raft"], ["77"])
