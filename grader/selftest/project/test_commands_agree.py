"""All commands agree on a lab's names, on whether it is started, and on ~."""

import codecs
import os
import pathlib
import subprocess
import tempfile
import unittest

import tiny_workspace
from classroom import options as class_options
from classroom.bake_off import cli as bake_off
from conclave import debug
from conclave.command import names
from conclave.course import course_file, discover
from conclave.demo import __main__ as demo
from conclave.learn import main as learn
from conclave.learn.code import LabCode
from conclave.scenarios import labs
from conclave.submissions import begun
from conclave.submissions.submission import Submission
from paths import ROOT
from update import Update


class Agreement(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name)
        self.courses = discover.load_all(ROOT / "labs", ["kv"])

    def test_each_name_of_a_lab(self):
        for name in "5", "lab5", "kv", "5-kv", "Lab5", "labs/5-kv/":
            (self.top / "course.ini").write_text(f"[lab {name}]\n")
            option, test = ["--lab", name], f"{name.rstrip('/')}/reads:1"
            self.assertEqual([
                *names.choose(self.courses, [name])[1],
                *course_file.read(self.top / "course.ini", ROOT).labs,
                *class_options.parser().parse_args(["class", *option]).lab,
                bake_off.parser().parse_args(["class", *option]).lab,
                demo._parser().parse_args(option).lab,
                os.path.dirname(debug._parser().parse_args([test]).what),
                labs.named(name)], ["kv"] * 7, name)

    def test_learn_leads_to_the_assignment_of_the_hunt(self):
        for name in "12", "lab12", "hunt", "12-hunt":
            self.assertIn("labs/12-hunt/README.md",
                          str(learn._without_steps(name)))

    def test_whether_a_lab_is_started(self):
        given = tiny_workspace.starting_files("1-rpc", 1, "goals")["a.c"]
        lab, kit = self.courses[0].lab, self.top / "kit"
        tiny_workspace.write_package(kit, 2, "goals")
        for name, content, expected in (
                ("a.c", given.replace(b"\n", b"\r\n"), False),
                ("a.c", given.replace(b"\n", b"\r"), False),
                ("a.c", given.decode().encode("utf-16"), False),
                ("a.c", codecs.BOM_UTF8 + given, False),
                ("._a.c", b"\0\5", False), ("#a.c#", b"work", False),
                ("a (1).c", given, False), ("own.h", b"work", False),
                ("a.c", b"work", True), ("My helper.C", b"work", True)):
            space = tiny_workspace.Workspace(self.top / "work")
            directory = space.labs / lab.folder
            (directory / name).write_bytes(content)
            (directory / ".#a.c").symlink_to("ada@laptop.1:1")
            submission = Submission(space.labs, ROOT, [lab], [])
            self.assertEqual([
                begun.is_begun(space.root, submission, lab),
                LabCode(space.root, directory).is_started,
                lab.folder in Update(kit, space.root).begun,
                "already yours" in space.adopt()[1]], [expected] * 4, name)

    def test_each_path_variable_accepts_a_tilde(self):
        variables = ("BUILD COURSE DATA DIR KIT OUT SCENARIO SECRET STAGES "
                     "STAGE_kv SUBMISSION").split()
        shown = " ".join(f"'$({name})'" for name in [*variables, "GUESTS"])
        output = subprocess.check_output(
            ["make", "-s", f"--eval=show: ; @echo $$CONCLAVE_COURSE {shown}",
             "show", "GUESTS=a~:~/b", *(f"{name}=~/x" for name in variables)],
            cwd=ROOT, text=True,
            env={"PATH": os.environ["PATH"], "HOME": str(self.top)})
        self.assertEqual(output.split(), [
            *[f"{self.top}/x"] * (len(variables) + 1), f"a~:{self.top}/b"])
