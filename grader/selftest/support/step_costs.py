"""`steps cost`: the CPU time of a lab's grade at each step, as a ratio to
the finished lab's."""

from __future__ import annotations

import os
import pathlib
import resource
import shutil
import subprocess
import sys
import tempfile
from typing import Iterator, Mapping, Sequence

from authoring.c_edits import BadEdit
from conclave.course import discover
from paths import ROOT
from task_cuts import Tasks

MAX_RATIO = 2
_STEPS_PER_BASELINE = 8  # A machine's speed drifts.


def write_labs(cuts: Tasks, files: Mapping[str, str], into: pathlib.Path
               ) -> None:
    """Writes the earlier labs' solutions, and `files` as the lab itself."""
    for name in discover.stages_of(cuts.lab.parent, cuts.lab.name):
        for path in ROOT.glob(f"solution/[0-9]*-{name}"):
            (into / path.name).mkdir(parents=True, exist_ok=True)
            for file in path.glob("*.c"):
                shutil.copy(file, into / path.name)
    for name, text in files.items():
        (into / cuts.lab.name / name).write_text(text, encoding="utf-8")


def _cpu_seconds() -> float:
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    return used.ru_utime + used.ru_stime


class _Grader:
    def __init__(self, cuts: Tasks, work: pathlib.Path, is_official: bool):
        self._cuts, self._labs, self._count = cuts, work / "labs", 0
        self._command = [sys.executable, "grader/grade", cuts.tasks[0].lab,
                         f"--submission={self._labs}", "--no-reuse"]
        if is_official:
            (work / "secret").write_text("the secret of this measurement")
            self._command += ["--official", "--allow-weak-sandbox",
                              f"--secret={work}/secret"]

    def seconds(self, label: str) -> float:
        """Compiles and grades the model answer after a step."""
        self._count += 1
        files = {name: f"{text}/* Grade {self._count}. */\n"
                 for name, text in self._cuts.after(label).items()}
        write_labs(self._cuts, files, self._labs)
        began = _cpu_seconds()
        done = subprocess.run(
            self._command, cwd=ROOT, capture_output=True, text=True,
            env={**os.environ, "CCACHE_DISABLE": "1"})
        if done.returncode > 1:
            raise BadEdit(f"step {label} gets no grade:\n"
                          f"{done.stdout[-2000:]}{done.stderr}")
        return _cpu_seconds() - began


def check(cuts: Tasks, labels: Sequence[str], is_official: bool
          ) -> Iterator[str]:
    """Prints each step's cost, and yields the steps that cost too much."""
    finished = cuts.labels[-1]
    with tempfile.TemporaryDirectory() as work:
        grader = _Grader(cuts, pathlib.Path(work), is_official)
        grader.seconds(finished)  # It builds the kit.
        for count, label in enumerate(labels):
            if count % _STEPS_PER_BASELINE == 0:
                baseline = grader.seconds(finished)
            seconds = grader.seconds(label)
            text = (f"{label} takes {seconds:.1f} CPU seconds, or "
                    f"{seconds / baseline:.2f} times the finished lab's "
                    f"{baseline:.1f}")
            if seconds > MAX_RATIO * baseline:
                yield text
            else:
                print(text, flush=True)
