"""`make play` in a student's workspace, with a browser."""

import contextlib
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.parse

import access
from browser import LIMIT_S
from conclave.bugs import planted
from conclave.demo.page import live_page
from conclave.picture import picture
from interrupting import press_ctrl_c_until_exit
from packing import workspace
from paths import ROOT
from playing import Page, served
from random_views import random_view
from shared_objects import share_objects

SLOW = 54
CORRECT = (ROOT / "solution/2-election/election.c").read_text()
VOTES_TWICE = planted.load(planted.path_of(
    ROOT / "solution", "votes-twice")).changes[0].apply(CORRECT)
TWO_CANDIDATES = "lab election\ntimeout 1\ntimeout 3\ncall 1,3>2 RequestVote\n"


def menu(start):
    """The clicks that open the scenario whose text starts like this."""
    button = f'[value^="{start}"]'
    return "#open", f"#menu details:has({button}) summary", f"details {button}"


class Playground(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.page = stack.enter_context(Page())
        cls.kit = pathlib.Path(
            stack.enter_context(tempfile.TemporaryDirectory()))
        workspace.create(ROOT, cls.kit, first_lab="2")
        share_objects(cls.kit)
        cls.source = cls.kit / "labs/2-election/election.c"
        cls.skeleton = cls.source.read_text()
        cls.source.write_text(CORRECT)
        cls.memories = cls.kit / "build/memories"
        cls.address = stack.enter_context(
            served(cls.kit, memories=cls.memories))
        cls.solution = stack.enter_context(served(ROOT, "LAB=rpc"))

    def setUp(self):
        self.page.do("Page.bringToFront")
        self.page.visit(self.address)
        self.page.tap(*menu("lab election"))
        if self.source.read_text() != CORRECT:
            self.edit(CORRECT)

    def edit(self, text):
        """Saves the C file, and returns the alerts that appear."""
        self.page.run("document.getElementById('alerts').replaceChildren()")
        self.source.with_suffix(".tmp").write_text(text)
        self.source.with_suffix(".tmp").replace(self.source)
        return self.page.until("document.getElementById('alerts').textContent")

    def type_moves(self, text):
        self.page.tap("#edit")
        self.page.fill("text", text)
        self.page.tap("#apply", "#edit")

    def roles(self):
        return [label.split(", ")[1] for label in self.page.labels(".node")]

    def grade(self, name):
        return subprocess.run([sys.executable, "grader/grade", name],
                              cwd=self.kit, capture_output=True, text=True)

    def test_moves_undo_and_reload(self):
        page = self.page
        for key, verb in (("1", "timeout"), ("1>3", "drop"),
                          ("1>2", "duplicate"), ("2", "stall"),
                          ("1>2", "deliver")):
            page.move(key, verb)
        self.assertEqual(page.labels(".message"),
                         ["from node 1 to node 2: vote?"])
        page.move("2", "unstall")
        page.move("2>1", "deliver")
        page.tap("#partition", '#menu [value="3"]', "#menu button")
        page.move("1", "crash")
        self.assertEqual(self.roles(), ["down", "follower", "follower"])
        page.tap("#undo")
        page.visit(self.address)
        self.assertEqual(page.labels(".node"), [
            "Node 1, leader, term 1, 2 votes, side B",
            "Node 2, follower, term 1, voted for 1, side B",
            "Node 3, follower, term 0, no vote, side A"])
        self.assertEqual(page.run("[document.body.scrollWidth, "
                                  "document.body.scrollHeight]"), [1280, 720])

    def test_keyboard_and_running_slowly(self):
        page = self.page
        page.press("2", "Enter")
        for _ in range(8):
            if not page.labels(".message:focus"):
                page.press("Tab")
        page.press("Enter", "Enter")
        self.assertEqual(page.text("caption"), "Node 1 received RequestVote "
                         "from node 2 and voted for node 2 in term 1.")
        page.press("u", "r")
        page.until("Boolean(document.querySelector('.leader'))")
        page.press("r")
        self.assertEqual((self.roles()[1], page.text("slowly")),
                         ("leader", "Run slowly"))

    def test_the_focus_survives_and_shortcuts_can_be_turned_off(self):
        page = self.page
        self.addCleanup(page.run, "localStorage.clear()")
        page.run("localStorage.clear(); sessionStorage.clear()")  # Undo
        shutil.rmtree(self.memories)
        page.visit(self.address)
        page.press("1", "Enter")
        self.assertTrue(access.has_focus(page, '[data-key="1"]'))
        access.tab_to(page, "#settings")
        page.press("Enter", " ", "Tab", " ", "Escape")
        page.visit(self.address)
        page.press("s", "2", "ArrowLeft")
        self.assertEqual(self.roles(), ["candidate", "follower", "follower"])
        self.assertFalse(page.run("document.all.menu.open"))
        self.assertGreater(page.run(
            "document.querySelector('.text-form').offsetHeight"), 100)
        access.tab_to(page, '[data-key="2"]')
        page.press(" ", "Enter")
        self.assertIn("Node 2: candidate, term 1", access.spoken(page))
        self.assertTrue(access.has_focus(page, '[data-key="2"]'))
        access.tab_to(page, "#undo")
        page.press(*["Enter"] * 3)
        self.assertTrue(access.has_focus(page, "#undo[aria-disabled=true]"))

    def test_an_alert_is_announced_once(self):
        page = self.page
        self.edit(VOTES_TWICE)
        access.count_changes(page, "#alerts")
        self.type_moves(TWO_CANDIDATES)
        page.press("3", "Enter")
        self.assertIn("Rule vote-once violated", page.text("alerts"))
        self.assertEqual(page.run("changes"), 1)
        self.assertEqual(access.axe_violations(page), [])

    def test_zoom_and_axe_on_a_tour(self):
        page = self.page
        page.visit(self.address + "figure8")
        page.press(*["ArrowRight"] * 5)
        self.assertIn("Not known to be committed: entries 1–3.",
                      access.spoken(page))
        for window in (1366, 768), (1920, 1080):
            self.assertEqual(access.zoom_faults(page, *window), [])
        self.assertEqual(access.out_of_sight(
            page, "#caption", "#answers", "#back", "#next"), [])
        self.assertEqual(access.axe_violations(page), [])

    def test_the_pictures_colors_have_enough_contrast(self):
        """In the playground's styles, and then in the demo's."""
        rng = random.Random(1)
        views = [random_view(rng) for _ in range(25)]
        for view in views:  # A crowded label may cover another one.
            view["messages"] = view["messages"][:2]
        self.check_contrast([view for view in views if "unit" not in view])
        style = live_page("").partition("<style>")[2].partition("</style>")[0]
        self.page.run("document.querySelector('style').textContent = "
                      f"{json.dumps(style)}; 0")
        self.check_contrast(views)

    def check_contrast(self, views):
        markup = json.dumps("".join(map(picture.draw, views)))
        self.page.run(f"document.all.picture.innerHTML = {markup}; "
                      "document.all.picture.style.display = 'block'")
        self.assertEqual(access.low_contrast(self.page), [])

    def test_a_puzzle_is_solved_by_clicking(self):
        page = self.page
        page.tap(*menu("puzzle double-vote"))
        self.assertIn("yours is changed: labs/2-election/election.c:",
                      page.text("place"))
        self.assertIn("+ is_free = true;", page.text("diff"))
        page.move("3", "timeout")
        page.tap('[data-key="1"]', '#menu [value="3"]',
                 '#menu [value="elect 1 2"]')
        page.move("3>2", "deliver")
        self.assertEqual(page.text("alerts"), "")  # It voted twice.
        page.move("2>3", "deliver")
        self.assertRegex(
            page.text("alerts"),
            "^Goal reached.*Saved.*unchanged code, node 2 .* for node 1")
        page.tap("#compare")
        self.assertEqual(page.labels(".node")[1],
                         "Node 2, follower, term 1, voted for 1")
        self.assertEqual(self.source.read_text(), CORRECT)
        self.assertFalse(self.grade("election/puzzle_double_vote").returncode)
        self.assertIn("Harm prevented", page.text("alerts"))
        saved = self.kit / "my-tests/2-election/puzzle_double_vote.scenario"
        self.assertIn("# Goal: Elect two leaders", saved.read_text())
        saved.unlink()
        page.tap("#open")
        self.assertRegex(page.text("menu"),
                         r"generous voter \(solved\)Half of the votesThe")
        page.press("Escape")
        page.tap("#restart", "#hint", "#hint", "#hint")
        self.assertIn("One solution: time out node 1;", page.text("hint-text"))
        page.tap("#solution")
        self.assertRegex(page.text("alerts"), "^Goal reached")
        self.assertNotIn("Saved", page.text("alerts"))
        self.assertFalse(saved.exists())

        self.assertIn("Not rebuilt", self.edit(VOTES_TWICE))
        page.tap("#back")
        self.assertIn("your code already has this bug", page.text("alerts"))
        self.assertIn("Rebuilt", self.edit(CORRECT))
        self.assertFalse(saved.exists())

    def test_a_test_saved_from_broken_code_passes_on_correct_code(self):
        page = self.page
        page.tap(*menu("puzzle double-vote"))
        text = page.run("document.all.text.value") + (
            "timeout 1\ntimeout 3\ncall 1,3>2 RequestVote\nexpect 3 leader\n")
        self.type_moves(text)
        page.tap("#save")
        page.fill("name", "broken")
        page.tap("#confirm")
        saved = self.kit / "my-tests/2-election/broken.scenario"
        self.addCleanup(shutil.rmtree, saved.parent)
        self.addCleanup(page.tap, "#restart")  # A reload would win again.
        graded = self.grade("election/broken")
        self.assertEqual(graded.returncode, 0, graded.stdout)

    def test_a_missing_function_is_named(self):
        self.assertRegex(
            self.edit(CORRECT.replace("void election_heard_leader(",
                                      "void election_herd_leader(")),
            "election_heard_leader.*skeleton")

    def test_a_reload_keeps_undo_and_unapplied_text(self):
        page = self.page
        self.type_moves(TWO_CANDIDATES)
        page.press("ArrowLeft", "ArrowLeft", "s")
        self.assertIn("replaced the later ones", page.text("alerts"))
        page.tap("#edit", "#text")
        page.do("Input.insertText", text="# a draft")
        page.visit(self.address)
        self.assertIn("# a draft", page.run("document.all.text.value"))
        page.tap("#step", "#undo")
        self.assertIn("# a draft", page.run("document.all.text.value"))
        page.tap("#undo")
        self.assertEqual(page.run("document.all.text.value"), TWO_CANDIDATES)

    def test_a_file_is_followed_and_a_restart_keeps_the_moves(self):
        page, path = self.page, self.kit / "moves.scenario"
        path.write_text("lab election\ntimeout 1\n")
        memories = self.kit / "build/restarted"
        with served(self.kit, f"SCENARIO={path}",
                    memories=memories) as address:
            page.visit(address)
            self.assertEqual(self.roles()[0], "candidate")
            path.with_suffix(".tmp").write_text("lab election\ntimeout 2\n")
            path.with_suffix(".tmp").replace(path)
            page.until("document.all.alerts.textContent.includes('Reloaded')")
            page.move("3", "timeout")
        page.tap("#step")
        self.assertIn("open the new address", page.text("alerts"))
        port = urllib.parse.urlsplit(address).port
        with served(self.kit, f"SCENARIO={path}", f"PORT={port}",
                    memories=memories) as again:
            page.open(address)
            self.assertIn("has your latest moves",
                          page.run("document.body.innerText"))
            page.visit(again)
            self.assertEqual(self.roles(),
                             ["follower", "candidate", "candidate"])
            page.tap("#undo")
            self.assertEqual(self.roles(),
                             ["follower", "candidate", "follower"])

    def test_repeated_ctrl_c_leaves_no_files(self):
        scratch = self.enterContext(tempfile.TemporaryDirectory())
        with subprocess.Popen(
                [sys.executable, "-m", "conclave.playground", "--port", "0"],
                cwd=self.kit, stdout=subprocess.PIPE, text=True,
                env={**os.environ, "PYTHONPATH": "grader", "TMPDIR": scratch}
                ) as server:
            next(line for line in server.stdout if "Ctrl-C" in line)
            press_ctrl_c_until_exit(server)
        self.assertEqual((server.returncode, os.listdir(scratch)), (0, []))

    def test_another_tab_erases_no_moves(self):
        page, memories = self.page, self.kit / "build/two-tabs"
        with Page() as other:
            with served(self.kit, memories=memories) as address:
                page.visit(address)
                other.visit(address)
                other.move("3", "timeout")
                page.move("1", "timeout")
                page.move("2", "timeout")
                self.edit(CORRECT + "\n")
                other.until("alerts.textContent.includes('Rebuilt')")
                other.visit(address)
            with served(self.kit, memories=memories) as again:  # another port
                page.visit(again)
                self.assertIn("your other tabs", page.text("alerts"))
                seen = []
                for _ in range(4):
                    seen.append("".join(role[0] for role in self.roles()))
                    page.press("u")
        self.assertEqual(seen, ["ccf", "cff", "fff", "ffc"])

    def test_a_puzzle_with_broken_code_behaves_like_free_play(self):
        page = self.page
        page.tap(*menu("puzzle double-vote"))
        self.assertFalse(page.run("code.scrollWidth > code.clientWidth"))
        self.assertRegex(
            self.edit(CORRECT.replace("void election_heard_leader(",
                                      "void election_herd_leader(")),
            "election_heard_leader.*skeleton")
        self.assertIn("does not build", self.edit(CORRECT + "oops"))
        self.assertIn("not available", self.edit(VOTES_TWICE))
        page.move("3", "timeout")
        self.assertEqual(self.roles()[2], "candidate")
        self.edit(CORRECT)
        self.assertIn("yours is changed", page.text("place"))
        self.assertEqual(self.roles()[2], "candidate")

    def test_a_lab_that_is_started_gets_its_puzzles(self):
        def has_puzzles():
            self.page.tap("#open")
            text = self.page.text("menu")
            self.page.press("Escape")
            return "generous voter" in text

        self.edit(self.skeleton)
        self.page.visit(self.address)
        self.assertFalse(has_puzzles())
        self.edit(CORRECT)
        self.assertTrue(has_puzzles())

    def test_a_mistake_keeps_the_text_and_the_cluster(self):
        self.page.move("1", "timeout")
        self.type_moves("lab election\ncrsh 1")
        self.assertIn("line 2: unknown move 'crsh'; did you mean 'crash'?",
                      self.page.text("alerts"))
        self.assertEqual(self.page.run("document.all.text.value"),
                         "lab election\ncrsh 1")
        self.assertEqual(self.roles()[0], "candidate")

    def test_edits_rerun_the_moves_and_a_saved_test_finds_the_bug(self):
        page = self.page
        self.type_moves(TWO_CANDIDATES)
        page.tap("#save")
        mine = self.kit / "my-tests/2-election"
        mine.mkdir(parents=True, exist_ok=True)
        (mine / "crash.py").write_text(
            'from conclave import test\n@test("A leader", points=0)\n'
            "async def my_crash(c):\n    await c.wait_for_leader()\n")
        endings = "ending a\nstep\nending b\nheal\n"
        (mine / "two.scenario").write_text(endings)
        for name in "../out", "one_vote_a_term", "my crash", "two", "two_1":
            page.fill("name", name)
            page.tap("#confirm")
            self.assertTrue(page.text("save-error"))
            self.assertEqual([path.read_text() for path
                              in mine.parent.rglob("*.scenario")], [endings])
        page.fill("name", "Rival pair")
        page.tap("#confirm")
        self.assertEqual(
            (self.kit / "my-tests/2-election/rival_pair.scenario").read_text(),
            TWO_CANDIDATES + "# The states when this was saved. Remove the # "
            "from each line that must hold.\n" + "".join(
                f"# expect {node} {role} term=1 log=none\n" for node, role
                in enumerate(["leader", "follower", "candidate"], 1)))
        name = page.text("alerts").partition("grader/grade ")[2]
        graded = self.grade(name)
        self.assertEqual(graded.returncode, 0, graded.stdout + graded.stderr)
        self.assertIn(name, page.text("alerts"), "saving counted as an edit")
        self.assertRegex(self.edit(CORRECT + "oops"),
                         r"(?s)does not build.*election\.c:\d+")
        self.assertIn("Rule vote-once violated", self.edit(VOTES_TWICE))
        self.assertEqual(self.roles(), ["leader", "follower", "leader"])
        graded = self.grade(name)
        self.assertEqual(graded.returncode, 1, graded.stdout)
        self.assertIn("at most one candidate in term 1", graded.stdout)

    def test_a_tour_with_a_takeover_a_crash_and_the_skeleton(self):
        page = self.page
        page.tap(*menu("title A first election"), "#next")
        narrated = page.text("caption")
        page.move("2", "timeout")
        self.assertEqual(self.roles(), ["candidate", "candidate", "follower"])
        self.assertRegex(page.text("alerts"), "Left the tour.*Undo leads back")
        self.assertIn("off the tour", page.text("count"))
        page.tap("#undo")
        self.assertEqual((page.text("caption"), page.text("count")),
                         (narrated, "2 of 8"))
        self.assertRegex(self.edit(CORRECT.replace(
            "raft.role = role;", "*(volatile int *)0 = 1;")),
            r"Failure.*node 1.*election\.c:\d+")
        self.assertEqual(page.text("caption"),
                         "The run stopped at line 7: timeout 1")
        self.assertIn("You have not started labs/2-election,",
                      self.edit(self.skeleton))
        self.assertEqual(page.text("caption"),
                         "Node 1 did not start an election within 700 ms.")
        page.visit(page.run("document.querySelector('#alerts a').href"))
        page.press("ArrowRight")
        self.assertEqual(page.text("caption"), narrated)

    def test_a_tour_asks_for_a_prediction(self):
        page = self.page
        page.tap("#open", "#menu .primary")
        for address in self.address, self.address + "first-election":
            page.visit(address)
            page.press(*["ArrowRight"] * 4)
            self.assertEqual(page.text("verdict"), "")
            for key, verdict in (("a", r"You predicted A \(.* is C \("),
                                 ("c", "Right"), ("PageDown", "The answer")):
                self.assertIn("term 0", page.labels(".node")[2])
                page.press(key)
                self.assertRegex(page.text("verdict"), f"^{verdict}")
                self.assertIn("term 1", page.labels(".node")[2])
                page.press("ArrowLeft")
            page.tap("#answers > :last-child")
            self.assertRegex(page.text("verdict"), "^Right")
            page.press("Enter")
            self.assertEqual(page.text("verdict") + page.text("answers"), "")

    def test_a_command_and_a_cut_in_another_lab(self):
        page = self.page
        page.visit(self.solution)
        page.tap(*menu("lab rpc"), "#partition",
                 '#menu [value="1"]', '#menu [value="2"]',
                 '#menu [value="cut 2>1"]', '[data-key="1"]', "#command")
        page.do("Input.insertText", text="rpc.call 2 add 7")
        page.press("Enter")
        page.move("1>2", "deliver")
        self.assertEqual(page.labels(".node")[1], "Node 2, up, counter 7")
        self.assertEqual(page.labels(".message"), [])

    def test_each_exchange_can_be_watched(self):
        page = self.page
        self.type_moves("lab election\nelect 1 2")
        page.tap("#film button")
        for label in "1 to node 2: vote?", "2 to node 1: granted":
            page.press("ArrowRight")
            self.assertEqual(page.labels(".message.named"),
                             [f"from node {label}"])

    def test_a_stray_key_shows_no_source_of_a_solution(self):
        page = self.page
        page.visit(self.solution)
        page.run("window.tabs = 0; window.open = () => void tabs++; 0")
        page.press("d")
        page.tap("#debug")
        page.press("Enter")
        self.assertEqual(page.run("[tabs, document.all.menu.open]"),
                         [0, False])

    def test_an_export_needs_no_server(self):
        page, path = self.page, self.kit / "Playground.html"
        page.do("Page.setDownloadBehavior", behavior="allow",
                downloadPath=str(self.kit))
        self.type_moves(TWO_CANDIDATES)
        page.tap("#edit", "#export")
        deadline = time.monotonic() + LIMIT_S
        while not (path.exists() and path.stat().st_size):
            self.assertLess(time.monotonic(), deadline)
            time.sleep(.05)
        page.visit(path.as_uri())
        page.press(*["ArrowRight"] * 4)
        self.assertEqual(self.roles(), ["leader", "follower", "candidate"])

    def test_the_debugger_shows_the_students_code(self):
        self.page.move("1", "timeout")
        self.page.tap("#debug")
        self.page.do("Page.bringToFront")
        self.page.open(self.address + "debugger")
        self.assertIn("labs/2-election/election.c",
                      self.page.run("document.body.innerText"))
