"""A lab means the same on x86-64 and on ARM64.

The other architecture's code is cross-compiled and runs under qemu. By
default, every tenth test of the core labs runs with one seed.

    make test-all ARGS=other_architecture     all tests of all labs
"""

import dataclasses
import io
import pathlib
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from conclave.common.failure import GraderError
from conclave.course import discover
from conclave.engine import workers
from conclave.engine.build import build_trials, order_for
from conclave.hunting import pack
from conclave.submissions import architecture, reference
from conclave.submissions.build import CHECKER, build_word
from conclave.worlds import sim_process
from full_run import IS_FULL, only_in_full_run
from packing import reference as packed
from paths import ROOT

SLOW = 54
OTHER = architecture.cross(next(name for name in architecture.ARCHITECTURES
                                if name != architecture.native().name))
QEMU = [f"qemu-{OTHER.name}", "-L", f"/usr/{OTHER.name}-linux-gnu"]
BUILT = ROOT / OTHER.below(build_word()) / "release"
COURSES = discover.load_all(ROOT / "labs")


def make(*arguments):
    subprocess.run(["make", "-s", "WERROR=1", *arguments,
                    *OTHER.make_variables(build_word())], cwd=ROOT, check=True)


@unittest.skipUnless(OTHER.is_installed() and shutil.which(QEMU[0]),
                     f"{OTHER.compiler} or {QEMU[0]} is not installed")
class OtherArchitecture(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.addCleanup(sim_process.end_idle)
        self.work = pathlib.Path(directory.name)
        make("sim")
        self.sim = self.work / "sim"
        self.sim.write_text(f'#!/bin/sh\nexec {shutil.which(QEMU[0])} '
                            f'{" ".join(QEMU[1:])} "{BUILT}/sim" "$@"\n')
        self.sim.chmod(0o755)
        (self.work / CHECKER).symlink_to(
            ROOT / build_word() / "release" / CHECKER)

    def trials(self, course):
        """The reference solution's trials, built for this machine."""
        run = self.work / course.lab.name
        run.mkdir()
        build = build_trials(order_for(
            ROOT, [one.lab for one in COURSES], course, ROOT / "solution",
            reference=True, memory_checks=False), run)
        return [dataclasses.replace(one, seeds=1, brief=True)
                for one in build.trials[::1 if IS_FULL else 10]]

    def explore(self, node):
        return subprocess.run([self.sim, "explore", node, "seeds=3"],
                              capture_output=True, text=True)

    def test_trace_hashes_are_equal(self):
        for course in COURSES:
            if course.lab.elective and not IS_FULL:
                continue
            node = f"{course.lab.binary}.so"
            make(node, "STAGES=solution")
            for trial in self.trials(course):
                with self.subTest(trial.name):
                    here = workers.run(trial)
                    there = workers.run(dataclasses.replace(
                        trial, binary=BUILT / "labs" / node, proxy=self.sim))
                    self.assertTrue(here.trace_hash)
                    self.assertEqual((there.status, there.trace_hash),
                                     (here.status, here.trace_hash),
                                     there.observed)

    def test_char_is_signed(self):
        source = self.work / "1-rpc" / "sign.c"
        source.parent.mkdir()
        source.write_text('_Static_assert((char)-1 < 0, "char is signed");\n')
        make("objects-1-rpc", f"STAGE_rpc={source.parent}",
             f"OUT={self.work}/out")
        self.assertTrue((self.work / "out/obj/1-rpc/sign.c.o").is_file())

    def test_a_student_links_the_compiled_reference_solution(self):
        for name, entry in packed.package(ROOT, COURSES[0],
                                          packed.OBJECTS).items():
            (self.work / name).parent.mkdir(parents=True, exist_ok=True)
            (self.work / name).write_bytes(entry.content)
        with mock.patch.object(architecture, "native", lambda: OTHER):
            objects = reference.folder(self.work, COURSES[0].lab)
        make("node-election.so", "STAGES=solution", f"STAGE_rpc={objects}",
             f"OUT={self.work}/out")
        done = self.explore(self.work / "out" / "node-election.so")
        self.assertIn("explored seeds=3 failed=0", done.stdout, done.stderr)

    @only_in_full_run
    def test_a_student_runs_the_nodes_of_lab_12(self):
        given = self.work / "election.nodes"
        given.write_bytes(pack.to_hand_out(ROOT, "election", "election"))
        pack.unpack(given, OTHER.name, self.work)
        done = self.explore(pack.read(self.work).node(pack.PLAIN))
        self.assertIn("explored seeds=3 failed=0", done.stdout, done.stderr)
        with self.assertRaisesRegex(GraderError, "this machine is riscv64"):
            pack.unpack(given, "riscv64", self.work)


class WithoutCrossCompiler(unittest.TestCase):
    def test_clang_stands_in_only_for_an_older_gcc(self):
        for version, compiler in ((b"12\n", "clang-22"),
                                  (b"16.1.0\n", "aarch64-linux-gnu-gcc")):
            with mock.patch("subprocess.check_output", return_value=version):
                self.assertEqual(architecture.cross("aarch64").compiler,
                                 compiler)

    def test_the_instructor_is_warned(self):
        with mock.patch.object(shutil, "which", lambda name: None), \
                mock.patch("sys.stderr", io.StringIO()) as errors:
            self.assertEqual(architecture.targets("a sample"),
                             [architecture.native()])
        self.assertRegex(errors.getvalue(),
                         f"cannot use a sample, because .* for {OTHER.name} ")
