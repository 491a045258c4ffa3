"""A student types three steps each of labs 1 and 2 into VS Code, with autosave
and a mistake in each step, and opens every kind of page.

The screenshots are left in build/editor-walk/. docs/images/editor.png is a
copy of 1-1-error.png.
"""

import re
import unittest

import editor_steps
from full_run import only_in_full_run
from learner import IDLE, Workspace
from paths import ROOT
from real_editor import Editor, needs_editor
from shared_objects import share_objects
from sim_world import BUILD
from store_client import wait_until

PICTURES = ROOT / BUILD / "editor-walk"


def indented(lines, depth):
    rows = []
    for line in lines:
        depth -= line.startswith("}")
        rows.append("    " * depth + line)
        depth += line.endswith("{")
    return "\n".join(rows)


@only_in_full_run
@needs_editor
class Walk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        PICTURES.mkdir(parents=True, exist_ok=True)
        cls.first = Workspace(cls.addClassCleanup)
        cls.editor = Editor(cls.addClassCleanup, cls.first)

    def start(self, work, file):
        share_objects(work.home)
        self.file = work.home / "labs" / file
        self.editor.open(work.home)
        self.editor.run_task("Learn")

    def see(self, picture, *patterns):
        text = self.editor.wait_for(*patterns)
        self.editor.browser.picture(PICTURES / f"{self.step}-{picture}.png")
        return text

    def begin(self, lab, step):
        self.step = f"{lab}-{step}"
        text = self.see("task", rf"Step {step}\b", "Your turn")
        paragraph = re.search(r"(?s)\nEdit .*?\n\n(.*?)\n\n", text)[1]
        self.task = re.escape(paragraph)
        self.editor.press("e")
        self.editor.wait_for_cursor(re.search(r"Edit +\S+:(\d+)", text)[1])

    def replace(self, function, old, *lines):
        """Types over the line that has `old`, and waits for the autosave."""
        before = self.file.read_text()
        start = before.index(f" {function}(") if function else 0
        offset = before.index(old, start)
        self.editor.select_line(before.count("\n", 0, offset) + 1)
        depth = before.count("{", 0, offset) - before.count("}", 0, offset)
        self.editor.type(indented(lines, depth).lstrip(" "))
        typed = "".join("".join(lines).split())
        wait_until(lambda: typed in "".join(self.file.read_text().split()),
                   "the autosave")

    def see_error(self):
        self.see("error", self.task, rf"{self.file.name}:\d+:\d+: error", IDLE)

    def see_failure(self):
        self.see("failure", self.task, "Not yet", IDLE)
        self.editor.press("c")
        self.see("report", "expected ", "actual ", IDLE)

    def finish(self, key="n"):
        self.see("done", "Done: ")
        self.editor.press(key)

    def test_lab_1(self):
        self.start(self.first, "1-rpc/warmup.c")
        editor_steps.type_lab_1(self)

    def test_lab_2(self):
        work = Workspace(self.addClassCleanup, "FROM=2")
        self.start(work, "2-election/election.c")
        editor_steps.type_lab_2(self)
        self.editor.wait_for_prompt()
        self.open_the_other_pages()

    def open_the_other_pages(self):
        editor = self.editor
        editor.press("clear; grader/open docs/tours/first-election.html\n")
        editor.in_new_tab("!!document.querySelector('#picture svg')")
        editor.interrupt()
        editor.press("clear; make play LAB=election PORT=0\n")
        # The playground draws its picture from the reply to a POST.
        editor.in_new_tab("!!document.querySelector('#picture svg')")
        editor.interrupt()
        editor.press("clear; make demo LAB=election NODES=3 | cat\n")
        text = self.see("demo", "`help`")
        address = re.search(r"http\S+/proxy/\d+/[\w-]+/",
                            text.replace("\n", ""))
        editor.browser.do("Target.createTarget", url=address[0])
        # The page is ready when it has received events.
        editor.in_new_tab("document.documentElement?.dataset.ready && fetch("
                          "'line', {method: 'POST', body: 'kill 2'})"
                          ".then(reply => reply.ok)")
        editor.press("quit\n")
        editor.wait_for_prompt()
