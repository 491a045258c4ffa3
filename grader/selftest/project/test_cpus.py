"""Checks that default job counts follow the CPU affinity and the cgroup."""

import os
import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from conclave.common.cpus import usable_cpus
from conclave.processes import affinity
from paths import ROOT

V2 = "30 20 0:26 {root} {point} rw shared:4 - cgroup2 cgroup2 rw\n"
V1 = "31 20 0:27 {root} {point} rw - cgroup cgroup rw,cpu,cpuacct\n"


def count(cgroup, mount, files, root="/"):
    """usable_cpus() on a machine with 64 CPUs and these cgroup files."""
    with tempfile.TemporaryDirectory() as name:
        proc, point = pathlib.Path(name), pathlib.Path(name, "sys fs")
        (proc / "cgroup").write_text(cgroup)
        (proc / "mountinfo").write_text("garbage\n" + mount.format(
            root=root, point=str(point).replace(" ", "\\040")))
        for file, text in files.items():
            (point / file).parent.mkdir(parents=True, exist_ok=True)
            (point / file).write_text(text + "\n")
        with mock.patch("os.sched_getaffinity", return_value=set(range(64))):
            return usable_cpus(proc)


class UsableCpus(unittest.TestCase):
    def test_a_quota_is_rounded_up_and_never_exceeds_the_affinity(self):
        for quota, cpus in (("200000 100000", 2), ("250000 100000", 3),
                            ("1000 100000", 1), ("9900000 100000", 64),
                            ("max 100000", 64), ("", 64), ("5 0", 64)):
            self.assertEqual(count("0::/\n", V2, {"cpu.max": quota}), cpus)

    def test_the_quota_of_an_ancestor_applies(self):
        self.assertEqual(count("0::/job/step\n", V2, {
            "job/cpu.max": "300000 100000", "job/step/cpu.max": "max 100000",
            "other/cpu.max": "100000 100000"}), 3)

    def test_cgroups_version_1_in_a_container(self):
        for quota, cpus in (("400000", 4), ("-1", 64)):
            self.assertEqual(count(
                "5:cpuset:/\n4:cpu,cpuacct:/docker/ab\n0::/\n", V1,
                {"cpu.cfs_quota_us": quota, "cpu.cfs_period_us": "100000"},
                root="/docker/ab"), cpus)

    def test_make_follows_the_affinity(self):
        one = {min(os.sched_getaffinity(0))}
        rules = subprocess.check_output(
            ["make", "-pn", "help"], cwd=ROOT, text=True,
            env={"PATH": os.environ["PATH"]},
            preexec_fn=lambda: os.sched_setaffinity(0, one))
        self.assertRegex(rules, r"(?m)^MAKEFLAGS = .*-j1\b")

    def test_a_kept_process_follows_a_pinned_test(self):
        allowed = os.sched_getaffinity(0)
        with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as kept:
            with affinity.current_cpu_only():
                pinned = os.sched_getaffinity(0)
                affinity.inherit(kept.pid)
            self.assertEqual(os.sched_getaffinity(kept.pid), pinned)
        self.assertEqual(len(pinned & allowed), 1)
        self.assertEqual(len(pinned), 1)
        self.assertEqual(os.sched_getaffinity(0), allowed)

    def test_no_other_module_counts_the_machines_cpus(self):
        self.assertEqual([
            path.name for path in ROOT.glob("grader/**/*.py")
            if "selftest" not in path.parts and "bench" not in path.parts
            and "cpu_count()" in path.read_text()], ["cpus.py"])
