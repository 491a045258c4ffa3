"""make and the grader use the same compiler, and check it again when it
changes. grader/toolchain and the platforms' scripts install one.

Scripts stand in for an old compiler, the package manager and micromamba.
"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from paths import ROOT

QUICK = 3
TEMPLATES = ROOT / "grader/packing/templates"
COMPILER = os.environ.get("CC") or "cc"
NEW = f'PATH="{os.environ["PATH"]}" exec {COMPILER} "$@"'
OLD = """case "$*" in
--version) echo gcc 12 ;;
*-std=c23*) exit 1 ;;
*' - '* | *' -') ! grep -q __GNUC__ ;;
esac"""
# Runs a grade's first make, and prints the compiler of its later builds.
FIRST_GRADE = """
import pathlib
from conclave.processes import sandbox_toolchain
from conclave.submissions.build import Builder
root = pathlib.Path.cwd()
builder = Builder(root, root)
builder.is_lean = True
builder.tools([], ["build/needs"])
print(sandbox_toolchain.environment(root).get("CC"))
"""


class Machine(unittest.TestCase):
    """A small copy of the kit, where cc and gcc-16 are too old."""

    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.top = pathlib.Path(directory.name).resolve()
        self.kit = self.top / "source"
        for name in "grader/make", "grader/basics":
            shutil.copytree(ROOT / name, self.kit / name)
        for name in ("Makefile", "grader/needs", "grader/toolchain",
                     "grader/launch.py"):
            shutil.copy(ROOT / name, self.kit / name)
        self.tool("cc", OLD)
        self.tool("gcc-16", OLD)
        self.tool("apt-cache", '[ "$2" = gcc ]')
        self.tool("apt-get", "exit 1")
        self.tool("python3", f'exec {sys.executable} "$@"')
        self.env = {"PATH": f"{self.top}/bin:{os.environ['PATH']}"}

    def tool(self, name, body, directory="bin"):
        path = self.top / directory / name
        path.parent.mkdir(exist_ok=True)
        path.write_text(f"#!/bin/sh\n{body}\n")
        path.chmod(0o755)

    def call(self, *command, status=0, **env):
        done = subprocess.run(
            command, cwd=self.kit, env={**self.env, **env}, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout


class Choice(Machine):
    def chosen_by_make(self):
        rule = ("chosen: build/needs ; "
                "@echo $(firstword $(COMPILE)) $(firstword $(LINK)) $$CC")
        output = self.call("make", "-s", f"--eval={rule}", "chosen")
        return output.splitlines()[-1].split()

    def chosen_by_a_command(self):
        (self.kit / "grader/shown.py").write_text(
            "import os, launch\n"
            "def main(): print(os.environ.get('CC', 'cc'))\n"
            "if __name__ == '__main__': launch.run('shown')\n")
        return self.call(sys.executable, "grader/shown.py").strip()

    def test_make_and_the_commands_choose_alike(self):
        self.tool("gcc-16", NEW)
        for cc, expected in (OLD, "gcc-16"), (NEW, "cc"):
            self.tool("cc", cc)
            self.assertEqual(self.chosen_by_make(), [expected] * 3)
            self.assertEqual(self.chosen_by_a_command(), expected)

    def offer_gcc_16(self):
        self.tool("gcc-16", NEW, "package")
        self.tool("id", "echo 0")
        self.tool("apt-cache", "exit 0")
        self.tool("apt-get", f"cp {self.top}/package/gcc-16 {self.top}/bin")

    def test_make_uses_the_compiler_that_it_has_just_installed(self):
        self.offer_gcc_16()
        self.assertEqual(self.chosen_by_make(), ["gcc-16"] * 3)

    def test_the_rest_of_that_grade_uses_it_too(self):
        self.offer_gcc_16()
        output = self.call(sys.executable, "-c", FIRST_GRADE,
                           PYTHONPATH=str(ROOT / "grader"))
        self.assertEqual(output.splitlines()[-1], "gcc-16")

    def test_make_notices_that_the_compiler_has_become_old(self):
        self.tool("cc", NEW)
        self.call("make", "build/needs")
        self.tool("cc", OLD)
        self.assertIn("needs GCC 16 or newer, but 'cc' is gcc 12",
                      self.call("make", "build/needs", status=2))

    def test_the_grader_notices_too(self):
        """Its make skips the check for as long as the mark exists."""
        expire = (sys.executable, ROOT / "grader/conclave/common/contents.py",
                  "build/release")
        self.tool("cc", NEW)
        self.call("make", "build/needs")
        for _ in range(2):
            self.call(*expire)
            self.assertTrue((self.kit / "build/needs").exists())
        self.tool("cc", OLD)
        self.call(*expire)
        self.assertIn("needs GCC 16", self.call(
            "make", "build/needs", status=2, CONCLAVE_PYTHON=sys.executable))


class Installing(Machine):
    def setUp(self):
        super().setUp()
        self.tool("cc", NEW, "package")
        self.tool("make", 'echo "make with $(command -v cc)"', "package")
        self.tool("python3", '[ $1 != -B ] || echo "$0 with $(command -v cc)"',
                  "package")
        self.tool("micromamba", f"""echo "$*" >{self.top}/asked
            until [ "$1" = -p ]; do shift; done
            mkdir -p "$2/conda-meta" && cp -rT {self.top}/package "$2/bin" """)

    def test_a_directory_is_created_and_later_updated(self):
        for action in "create", "install":
            output = self.call("sh", "grader/toolchain", "tools")
            self.assertIn(f"export PATH={self.kit}/tools/bin:$PATH", output)
            self.assertRegex((self.top / "asked").read_text(),
                             f"^{action} .* gcc=16 ")

    def test_a_directory_with_other_files_is_refused(self):
        self.assertIn("already holds other files",
                      self.call("sh", "grader/toolchain", "grader", status=1))
        self.assertFalse((self.top / "asked").exists())

    def test_tools_that_do_not_work_are_reported(self):
        self.tool("cc", OLD, "package")
        self.assertIn("do not work",
                      self.call("sh", "grader/toolchain", "tools", status=1))

    def test_gradescope_builds_and_grades_with_the_installed_tools(self):
        tools = self.top / "toolchain/bin"
        for script, program in (("setup.sh", "make"),
                                ("run_autograder", tools / "python3")):
            self.assertIn(f"{program} with {tools}/cc", self.call(
                "sh", TEMPLATES / f"gradescope-{script}",
                AUTOGRADER=str(self.top)))

    def classroom_50(self, status=0):
        script = shutil.copy(TEMPLATES / "classroom50-autograder.py", self.top)
        self.call("tar", "czf", "../kit.tar.gz", "grader")
        return self.call(sys.executable, script, status=status)

    def test_classroom_50_grades_with_the_installed_tools(self):
        self.assertRegex(self.classroom_50(),
                         r"(?m)^(/.*)/python3 with \1/cc$")

    def test_classroom_50_passes_on_the_time_that_it_has_spent(self):
        self.tool("python3", '[ $1 != -B ] || echo "spent $7"', "package")
        self.assertGreater(float(self.classroom_50().split("spent ")[1]), 0)

    def test_classroom_50_reports_a_failed_installation(self):
        self.tool("micromamba", "exit 1")
        self.assertIn("::error::GCC 16 could not be installed",
                      self.classroom_50(status=1))
