"""Classroom 50 runs this in the checkout of a student's repository, and reads
result.json there. Everybody can read this folder: it holds what students have,
and nothing else."""

import os
import pathlib
import subprocess
import sys
import tempfile
import time

began = time.monotonic()
here = pathlib.Path(__file__).resolve().parent
checkout = pathlib.Path.cwd()
labs = checkout / "labs"
with tempfile.TemporaryDirectory() as kit, \
        tempfile.TemporaryDirectory() as tools:
    subprocess.run(["tar", "xf", str(here / "kit.tar.gz"), "-C", kit],
                   check=True)
    # The runner's own compiler is older than GCC 16.
    if subprocess.run(["sh", "grader/needs", "--check"], cwd=kit,
                      capture_output=True).returncode:
        if subprocess.run(["sh", "grader/toolchain", tools],
                          cwd=kit).returncode:
            sys.exit("::error::GCC 16 could not be installed on this runner")
        os.environ["PATH"] = f"{tools}/bin:{os.environ['PATH']}"
    python = subprocess.check_output(["sh", "grader/needs", "--python"],
                                     cwd=kit, text=True).strip()
    spent_s = time.monotonic() - began  # It counts toward the time limit.
    status = subprocess.run(
        [python, "-B", "-m", "classroom.drive", "classroom50",
         str(labs if labs.is_dir() else checkout), str(checkout),
         str(spent_s)], cwd=kit,
        env={**os.environ, "PYTHONPATH": os.path.join(kit, "grader")}
    ).returncode
sys.exit(status)
