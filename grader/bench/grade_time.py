"""Measures the CPU time of a student's grades, compared with an older kit.

    make bench-grade BASE=../conclave-1.2

BASE is a checkout of the older kit, with its solution/. Both kits grade their
own reference solution in a fresh students' package, in alternating runs:

    first   the first grade of lab 1, including the build of the kit
    edit    one test of lab 2 in the simulator, after an edit
    lab     all of lab 2 after an edit, with the default memory checks

The figures are medians of user plus system time, including child processes.
"""

from __future__ import annotations

import argparse
import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
from typing import Dict, List, Sequence

ROOT = pathlib.Path(__file__).resolve().parents[2]
STAGES = ("1-rpc", "2-election")
COMMANDS = {
    "first": ["rpc"],
    "edit": ["election", "--only", "one_vote_a_term", "--world", "sim"],
    "lab": ["election"],
}
# A compiler cache would hide the build. A student sets none of these.
_UNSET = ("MAKEFLAGS", "MAKELEVEL", "ARGS", "BUILD", "FLAVOUR",
          "CONCLAVE_MEMORY_CHECKS", "PYTHONDONTWRITEBYTECODE")
ENVIRONMENT = {**{name: value for name, value in os.environ.items()
                  if name not in _UNSET}, "CCACHE_DISABLE": "1"}


def cpu_seconds(command: Sequence[str], directory: pathlib.Path) -> float:
    """Runs a command that must succeed."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, cwd=directory, env=ENVIRONMENT, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if done.returncode:
        sys.exit(f"{' '.join(command)} failed in {directory}:\n"
                 f"{done.stdout[-2000:]}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


class Package:
    """A students' package that holds the solutions of labs 1 and 2."""

    def __init__(self, kit: pathlib.Path, work: pathlib.Path):
        work.mkdir()
        cpu_seconds(["make", "-s", "handout", f"BUILD={work}/made"], kit)
        archive = next(work.glob("made/handout/*.tar.gz"))
        shutil.unpack_archive(archive, work / "student")
        self.root = next((work / "student").iterdir())
        self._edits = 0
        for stage in STAGES:
            for path in (kit / "solution" / stage).glob("*.[ch]"):
                shutil.copyfile(path, self.root / "labs" / stage / path.name)

    def measure(self, name: str) -> float:
        if name == "first":
            for path in [self.root / "build", *self.root.rglob("__pycache__")]:
                shutil.rmtree(path, ignore_errors=True)
        else:
            self._edits += 1
            with (self.root / "labs/2-election/election.c").open("a") as file:
                file.write(f"static const int edit_{self._edits} = 0;\n")
        return cpu_seconds(["grader/grade", *COMMANDS[name]], self.root)


def main() -> int:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("base", type=pathlib.Path, help="the older kit")
    parser.add_argument("--runs", type=int, default=5,
                        help="runs of edit and lab (default: 5)")
    parser.add_argument("--first-runs", type=int, default=1,
                        help="runs of first (default: 1)")
    options = parser.parse_args()
    if not (options.base / "solution").is_dir():
        parser.error(f"{options.base} is not a checkout with solution/")
    if min(options.runs, options.first_runs) < 1:
        parser.error("the numbers of runs must be at least 1")
    with tempfile.TemporaryDirectory(prefix="cv-bench-") as work:
        packages = {"base": Package(options.base, pathlib.Path(work, "base")),
                    "this": Package(ROOT, pathlib.Path(work, "this"))}
        print(f"{'CPU seconds':<12} {'base':>7} {'this':>7} {'ratio':>7}")
        for name in COMMANDS:
            seconds: Dict[str, List[float]] = {"base": [], "this": []}
            # The first run of edit and lab builds what is still missing.
            warm_up = int(name != "first")
            runs = options.runs + 1 if warm_up else options.first_runs
            for _ in range(runs):
                for kit, package in packages.items():
                    seconds[kit].append(package.measure(name))
            base, this = (statistics.median(one[warm_up:])
                          for one in seconds.values())
            print(f"{name:<12} {base:7.2f} {this:7.2f} {this / base:7.2f}",
                  flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
