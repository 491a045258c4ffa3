#!/usr/bin/env python3
"""Writes the archives with the tests of a released kit: see README.md.

    python3 solution/released/freeze.py KIT COMMIT

The tests are those of COMMIT, with solution/released/KIT/corrections.diff
applied. A lab gets an archive only if its tests differ from the previous
kit's.
"""

from __future__ import annotations

import pathlib
import subprocess
import sys
import tempfile
from typing import Dict

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
sys.path.insert(0, str(ROOT / "grader"))

from conclave.course import frozen_archives  # noqa: E402
from conclave.course.spec import kit_order  # noqa: E402
from packing.archive import Entry, tar_gz_bytes  # noqa: E402

Files = Dict[str, bytes]


def released_tests(number: str, commit: str) -> Dict[pathlib.Path, Files]:
    """The files of each lab's archives, by the archive's path."""
    tar = subprocess.check_output(
        ["git", "archive", commit, "labs", "solution/hidden"], cwd=ROOT)
    with tempfile.TemporaryDirectory() as scratch:
        subprocess.run(["tar", "x"], input=tar, cwd=scratch, check=True)
        corrections = HERE / number / "corrections.diff"
        if corrections.exists():
            subprocess.run(["git", "apply", str(corrections)], cwd=scratch,
                           check=True)
        found = {}
        for top, pattern in ("handout", "labs/*/tests"), ("solution/hidden",
                                                          "*/hidden/*-*"):
            for directory in pathlib.Path(scratch).glob(pattern):
                folder = directory.relative_to(
                    scratch).as_posix().removesuffix("/tests")
                name = folder.rpartition("/")[2] + frozen_archives.SUFFIX
                found[ROOT / top / "older" / number / name] = {
                    path.name: path.read_bytes()
                    for path in directory.iterdir()
                }
        return found


def freeze(archive: pathlib.Path, files: Files) -> None:
    """Writes an archive, unless the previous kit's has the same files."""
    folder = archive.name.removesuffix(frozen_archives.SUFFIX)
    earlier = [
        path for path in frozen_archives.of_lab(archive.parents[1], folder)
        if kit_order(path.parent.name) < kit_order(archive.parent.name)
    ]
    if earlier and frozen_archives.read(earlier[-1]) == files:
        archive.unlink(missing_ok=True)
        return
    archive.parent.mkdir(parents=True, exist_ok=True)
    archive.write_bytes(
        tar_gz_bytes({name: Entry(content)
                      for name, content in files.items()}))


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    for path, tests in released_tests(sys.argv[1], sys.argv[2]).items():
        freeze(path, tests)
