"""Classroom 50 runs this in the checkout of a student's repository, and reads
result.json there. Everybody can read this folder: it holds what students have,
and nothing else."""

import os
import pathlib
import subprocess
import sys
import tempfile

here = pathlib.Path(__file__).resolve().parent
checkout = pathlib.Path.cwd()
labs = checkout / "labs"
with tempfile.TemporaryDirectory() as kit:
    subprocess.run(["tar", "xf", str(here / "kit.tar.gz"), "-C", kit],
                   check=True)
    if subprocess.run(["sh", "grader/needs"], cwd=kit).returncode:
        sys.exit("::error::this runner lacks a tool that Conclave needs")
    status = subprocess.run(
        [sys.executable, "-B", "-m", "classroom.drive", "classroom50",
         str(labs if labs.is_dir() else checkout), str(checkout)], cwd=kit,
        env={**os.environ, "PYTHONPATH": os.path.join(kit, "grader")}
    ).returncode
sys.exit(status)
