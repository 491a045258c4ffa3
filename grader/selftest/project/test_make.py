"""Proves that make builds what is needed, all of it, and nothing else."""

import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from conclave.common.failure import GraderError
from conclave.course import discover
from conclave.course.spec import REAL, SIM
from conclave.submissions.build import Builder
from conclave.submissions.submission import Submission
from paths import ROOT

SLOW = 25

STAGES = {"STAGE_rpc": "1-rpc", "STAGE_election": "2-election"}


@unittest.skipUnless((ROOT / "solution").is_dir(), "solution/ is missing")
class Make(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = pathlib.Path(folder.name)
        self.mine = self.folder / "mine"
        for stage in STAGES.values():
            shutil.copytree(ROOT / "solution" / stage, self.mine / stage)

    def make(self, *words, stages=None):
        """What make prints: its own lines, each tool's, and errors."""
        stages = stages or self.mine
        env = {name: value for name, value in os.environ.items()
               if name not in ("MAKEFLAGS", "MAKELEVEL", "V", "WERROR")}
        done = subprocess.run(
            ["make", "--no-print-directory", *words,
             f"OUT={self.folder / 'out'}",
             *(f"{name}={stages / stage}" for name, stage in STAGES.items())],
            cwd=ROOT, env=env, text=True, timeout=600, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT)
        self.status = done.returncode
        return done.stdout

    def built(self, text):
        """The files that were compiled or linked, without their folders."""
        return sorted(line.split()[1].rsplit("/", 1)[-1]
                      for line in text.splitlines()
                      if line.startswith(("  CC ", "  LD ")))

    def touch(self, path):
        path.write_text(path.read_text() + "\n")

    def test_help_lists_the_targets_of_every_user(self):
        text = self.make("help")
        self.assertEqual(self.status, 0)
        self.assertRegex(text, r"\nmake help V=1 .*\n\Z")
        everything = self.make("help", "V=1")
        for target in ("grade", "clean", "nodes", "handout"):
            self.assertIn(f"  {target} ", text)
            self.assertIn(f"  {target} ", everything)
        for target in ("test", "skeletons", "bench"):
            self.assertNotIn(f"  {target} ", text)
            self.assertIn(f"  {target} ", everything)

    def test_bare_make_fits_a_screen_and_suits_the_tree(self):
        for marks, wanted, unwanted in (
                (["solution"], {"demo", "workspace", "course"}, {"learn"}),
                ([".self-study"], {"learn", "grade"}, {"submission", "hunt"}),
                (["grader/hunt"], {"learn", "submission", "update", "hunt"},
                 {"workspace", "course", "test"})):
            tree = pathlib.Path(tempfile.mkdtemp(dir=self.folder))
            (tree / "grader").mkdir()
            for name in (*marks, "Makefile", "handout", "labs", "grader/basics",
                         "grader/conclave", "grader/packing", "grader/make"):
                source = ROOT / name if (ROOT / name).exists() else ROOT
                (tree / name).symlink_to(source)
            lines = self.make("-C", str(tree)).splitlines()
            self.assertEqual(self.status, 0, lines)
            self.assertLess(len(lines), 24)
            self.assertLessEqual(max(map(len, lines)), 80)
            shown = {line.split()[1] for line in lines if line[:7] == "  make "}
            self.assertEqual(shown & (wanted | unwanted), wanted)
            self.assertIn("make help", lines[-1])
            for target in shown - {"test"}:  # This tree has no self-tests.
                self.assertIn(f"\n  {target} ", self.make("-C", str(tree), "help"))

    def test_a_compilers_other_outputs_are_named_after_the_object(self):
        self.make("objects-2-election", f"BUILD={self.folder / 'build'}",
                  "CFLAGS=-O0 --coverage -gsplit-dwarf")
        self.assertEqual(
            sorted(os.listdir(self.folder / "out/obj/2-election")),
            [f"election.c.{end}" for end in ("d", "dwo", "gcno", "o")])

    def test_a_dry_run_runs_nothing(self):
        for target in ("grade", "test-all", "demo", "handout", "bench-rpc"):
            self.assertIn("python3 ", self.make("-n", target))
            self.assertEqual(self.make("-q", target), "")

    def test_a_node_waits_for_the_simulator_that_checks_it(self):
        """An interrupted build may have removed the simulator."""
        build = self.folder / "build"
        for node in "node-rpc.so", "memcheck-rpc.so":
            text = self.make("-n", f"BUILD={build}", "FLAVOUR=release",
                             "MEMCHECK=coverage", f"{self.folder}/out/{node}")
            before, _, _ = text.partition(f"{build}/release/sim check")
            self.assertTrue(f" LD {build}/release/sim\n" in before, node)

    def test_what_is_built_is_not_built_again(self):
        nodes = "node-election", "node-replication", "node-rpc"
        text = self.make(*nodes)
        self.assertEqual(self.status, 0, text)
        for node in nodes:
            self.assertTrue((self.folder / "out" / node).exists())
        self.assertEqual(self.built(self.make(*nodes)), [])

        self.touch(self.mine / "2-election" / "election.c")
        self.assertEqual(self.built(self.make(*nodes)),
                         ["election.c", "node-election", "node-replication"])

    def test_a_file_that_came_or_went_counts(self):
        self.make("node-rpc")
        extra = self.mine / "1-rpc" / "extra.c"
        extra.write_text("int extra_number(void);\n"
                         "int extra_number(void)\n{\n    return 7;\n}\n")
        self.assertIn("extra.c", self.built(self.make("node-rpc")))
        extra.unlink()
        self.assertIn("node-rpc", self.built(self.make("node-rpc")))

    def test_other_stages_in_the_same_place(self):
        self.make("node-rpc")
        text = self.make("node-rpc", stages=ROOT / "solution")
        self.assertIn("rpc.c", self.built(text))
        self.assertIn("node-rpc", self.built(text))

    def test_a_broken_stage_spoils_no_other(self):
        broken = self.mine / "2-election" / "election.c"
        broken.write_text("int broken;\nint broken(void)\n")
        self.make("node-rpc")
        self.assertEqual(self.status, 0)
        text = self.make("node-election")
        self.assertNotEqual(self.status, 0)
        self.assertIn("election.c:2:", text)

    def test_an_empty_stage_is_said(self):
        shutil.rmtree(self.mine / "1-rpc")
        text = self.make("node-rpc")
        self.assertNotEqual(self.status, 0)
        self.assertIn("1-rpc contains no .c file", text)

    def test_an_unknown_flavour_is_said(self):
        text = self.make("tools", "FLAVOUR=vanilla")
        self.assertNotEqual(self.status, 0)
        self.assertIn("FLAVOUR=vanilla is unknown: use release, debug or asan",
                      text)

    def test_a_build_folder_with_a_blank_is_refused(self):
        text = self.make("tools", "BUILD=my build")
        self.assertNotEqual(self.status, 0)
        self.assertIn("BUILD='my build' must be one directory name without spaces",
                      text)

    def test_what_is_empty_is_not_given(self):
        empty = dict.fromkeys(("BUILD", "CC", "FLAVOUR", "STAGES"), "")
        usual = self.make("-n", "node-rpc")
        with mock.patch.dict(os.environ, empty):
            self.assertEqual(self.make("-n", "node-rpc"), usual)
        words = [f"{name}=" for name in empty]
        self.assertEqual(self.make("-n", "node-rpc", *words), usual)

    def test_a_variable_that_nobody_reads_is_refused(self):
        for word, nearest in (("SUBMISION=labs", "SUBMISSION"),
                              ("STAGE_LEESE=labs", "STAGE_lease"),
                              ("spare=1", "SPARES")):
            with self.subTest(word):
                text = self.make("help", word)
                self.assertNotEqual(self.status, 0)
                self.assertIn(f"unknown variable {word.split('=')[0]}; "
                              f"did you mean {nearest}?", text)

    def test_debugging_with_another_kit_is_refused(self):
        text = self.make("-n", "debug", "TEST=rpc/echo", "KIT=1.21")
        self.assertNotEqual(self.status, 0)
        self.assertIn("make debug takes no KIT", text)

    def test_no_goal_takes_other_code_than_the_submission(self):
        for goal, used, remedy in (
                ("submission", "./labs/", "once your work is in labs/"),
                ("hunt", "labs", "--file FILE"),
                ("node-rpc", "labs", "use STAGES=DIR"),
                (f"{self.folder}/out/node-rpc", "labs", "use STAGES=DIR"),
                ("bench-rpc", "solution", "use STAGES=DIR")):
            words = "-n", goal, "PART=election"
            with self.subTest(goal):
                for other in self.mine, "~/Ada's work":
                    text = self.make(*words, f"SUBMISSION={other}")
                    self.assertNotEqual(self.status, 0)
                    self.assertIn(remedy, text)
                text = self.make(*words, f"SUBMISSION={used}")
                self.assertEqual(self.status, 0, text)

    def test_a_submission_that_another_goal_uses_stops_only_packing(self):
        with mock.patch.dict(os.environ, SUBMISSION="solution"):
            self.assertIn("packs only labs/", self.make("-n", "submission"))
            text = self.make("-n", "node-rpc")
            self.assertEqual(self.status, 0, text)
        text = self.make("-n", "node-rpc", "grade", "SUBMISSION=solution")
        self.assertEqual(self.status, 0, text)

    def test_variables_of_tools_and_of_the_environment_pass(self):
        with mock.patch.dict(os.environ, SUBMISION="labs", LABS="rpc"):
            text = self.make("help", "CC=cc", "AR=ar", "CPPFLAGS=-DA=1",
                             "TMPDIR=/tmp", "ASAN_OPTIONS=", "SHELL=/bin/sh")
        self.assertEqual(self.status, 0, text)

    def test_a_stage_in_capitals_gets_the_right_spelling(self):
        text = self.make("-n", "node-lease", "STAGES=solution",
                         f"STAGE_LEASE={self.folder}")
        self.assertIn("did you mean STAGE_lease?", text)

    def test_the_labs_that_an_instructor_names_arrive(self):
        tool = self.folder / "python3"
        tool.write_text('#!/bin/sh\necho "python3 $*"\n')
        tool.chmod(0o755)
        path = f"{self.folder}{os.pathsep}{os.environ['PATH']}"
        with mock.patch.dict(os.environ, PATH=path):
            for target in "gradescope", "autolab", "prairielearn", "classroom":
                with self.subTest(target):
                    text = self.make(target, "LABS=rpc kv")
                    self.assertRegex(text, f"packing {target} .*--labs rpc kv")

    def test_a_tree_without_execute_bits_grades(self):
        copy = self.folder / "copy"
        shutil.copytree(ROOT, copy, copy_function=shutil.copyfile,
                        ignore=shutil.ignore_patterns("build", ".git"))
        text = self.make("-C", str(copy), "grade", "ARGS=--list")
        self.assertEqual(self.status, 0, text)
        self.assertIn("rpc/echo", text)

    def test_a_clock_that_goes_back_hides_no_change(self):
        with mock.patch.dict(os.environ, BUILD=str(self.folder / "build")):
            builder = Builder(ROOT, self.folder)
            labs = {one.lab.name: one.lab
                    for one in discover.load_all(ROOT / "labs")}
            submission = Submission(self.mine, ROOT, list(labs.values()), [])
            copy = self.folder / "own/labs/1-rpc"
            builder.copy_stage(submission, labs["rpc"], copy)
            out = self.folder / "own/own"
            (out / "obj/1-rpc").mkdir(parents=True)
            made = [out / name for name in (
                "obj/1-rpc/rpc.c.o", "obj/1-rpc/link.c.o", "node-rpc.so")]
            for name, headers in ("rpc.c", f"{copy}/mine.h"), ("link.c", ""):
                (out / f"obj/1-rpc/{name}.d").write_text(
                    f"{out}/obj/1-rpc/{name}.o: {copy}/{name} {headers}\n")

            def kept_after(change):
                for path in made:
                    path.touch()
                    os.utime(path, (2**32, 2**32))  # when the clock was ahead
                change()
                builder.copy_stage(submission, labs["rpc"], copy)
                return [path.name for path in made
                        if path.stat().st_mtime == 2**32]

            source, header = (self.mine / "1-rpc" / name
                              for name in ("rpc.c", "mine.h"))
            self.assertEqual(len(kept_after(source.touch)), 3)
            self.assertEqual(kept_after(lambda: self.touch(source)),
                             ["link.c.o"])
            self.assertEqual(kept_after(header.touch), [])
            self.assertEqual(kept_after(header.unlink), ["link.c.o"])

    def test_the_grader_asks_for_what_there_is(self):
        # However the build folder is spelt: in the tree, or elsewhere.
        (ROOT / "build").mkdir(exist_ok=True)
        inside = pathlib.Path(tempfile.mkdtemp(dir=ROOT / "build"))
        self.addCleanup(shutil.rmtree, inside)
        for build in (str(inside), str(inside.relative_to(ROOT)),
                      str(self.folder / "build")):
            with self.subTest(build=build), \
                    mock.patch.dict(os.environ, BUILD=build):
                builder = Builder(ROOT, self.folder)
                with mock.patch.object(Builder, "run_make",
                                       return_value=("no", "")) as asked, \
                        self.assertRaises(GraderError):
                    builder.tools((REAL, SIM), ("confine",))
                text = self.make("-n", f"BUILD={build}", *asked.call_args[0][0])
                self.assertEqual(self.status, 0, text)
