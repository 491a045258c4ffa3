"""Writes the course and the class of the instructor guide's walk-through."""

import pathlib
import secrets

from basics import privacy
from packing.archive import Entry, tar_gz_bytes, zip_bytes
from paths import ROOT, SOLVED

COURSE = """\
[course]
name = Sample course
zone = America/New_York
secret = secret
roster = roster.csv
require_accept = on
scale = on
missing = 0

[late]
percent_a_day = 10
closed_after_days = 7

[lab rpc]
due = 2026-10-01
parts = warmup
points = warmup: 20
column = Lab 1
"""
STUDENTS = {101: "Alder, Ada", 102: "Birch, Boris", 103: "Cedar, Carla",
            104: "Dogwood, Dmitri"}


def _work(name: str) -> Entry:
    """A correct warm-up. One more line makes it only a near copy."""
    warmup = (SOLVED / "sample_warmup.c").read_bytes()
    files = {f"1-rpc/{path.name}": Entry(path.read_bytes())
             for path in ROOT.glob("labs/1-rpc/*.c")}
    files["1-rpc/warmup.c"] = Entry(
        warmup + f"typedef int by_{name};\n".encode())
    return Entry(tar_gz_bytes(files))


def write(top: pathlib.Path) -> None:
    with privacy.private():  # This may be the first command to create build/.
        privacy.mkdir(top)
    (top / "submissions.zip").write_bytes(zip_bytes({
        "alderada_101_9001_submission.tar.gz": _work("ada"),
        "birchboris_LATE_102_9002_submission.tar.gz": _work("boris"),
        "cedarcarla_103_9003_report.pdf": Entry(b"%PDF-1.4\n")}))
    rows = [f'"{name}",{number}' for number, name in STUDENTS.items()]
    for name, lines in {
            "course.ini": COURSE.splitlines(),
            "secret": [secrets.token_urlsafe(32)],
            "roster.csv": ["name,id", *rows],
            "times.csv": ["id,submitted", "102,2026-10-02 09:30"],
            "gradebook.csv": ["Student,ID,Section,Lab 1 (51)",
                              "Points Possible,,,100",
                              *(f"{row},A," for row in rows)]}.items():
        (top / name).write_text("\n".join(lines) + "\n")
