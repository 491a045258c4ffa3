"""The reference of a past lab, for those who could not finish it.

As source it is what solution/ holds, without the marks that cut the skeleton
out of it. As objects it is compiled for x86-64 and ARM64, without what
debuggers read; a student can go on with it and learns little from it. Both lie
in reference/2-election, to be unpacked at the top of a student's copy; the
grader then grades later labs on it as well (conclave/submissions/reference.py).
"""

from __future__ import annotations

import os
import pathlib
import subprocess
from typing import Dict

from authoring.partial import without_markers
from conclave.course import starters
from conclave.course.discover import Course
from conclave.submissions import architecture, reference
from conclave.submissions.build import build_word

from .archive import Entry, Files
from .tracked import Trouble, local_files, tracked

SOURCE, OBJECTS = "source", "objects"


def package(root: pathlib.Path, course: Course, form: str,
            is_local: bool = False) -> Files:
    """The files to hand out, under reference/. Trouble."""
    lab = course.lab
    folder = root / "solution" / lab.folder
    known = local_files(root) if is_local else tracked(root)
    names = sorted(path.name for path in folder.glob("*.[ch]")
                   if path.relative_to(root).as_posix() in known)
    if not any(name.endswith(".c") for name in names):
        raise Trouble(f"{folder} contains no C file")
    top = f"{reference.HANDED_OUT}/{lab.folder}"
    if form == SOURCE:
        # A student with another design lacks these headers, or has others.
        private = [root / "labs" / lab.folder / name
                   for name in starters.private_headers(lab.folder)]
        return {f"{top}/{path.name}": Entry(without_markers(path.read_text()).encode())
                for path in [*private, *(folder / name for name in names)]}
    files: Dict[str, Entry] = {}
    for target in architecture.targets("the compiled reference solution", is_local):
        files.update(_objects(root, course, target.below(top), target))
    return files


def _objects(root: pathlib.Path, course: Course, top: str,
             target: architecture.Target) -> Files:
    """Compiled as every node is, but without debug information."""
    lab = course.lab
    build = pathlib.Path(target.below(build_word()))
    out = build / "reference"
    folder = f"solution/{lab.folder}"
    objects = [out / "obj" / lab.folder / f"{path.name}.o"
               for path in sorted((root / folder).glob("*.c"))]
    flags = "" if target.is_cross else os.environ.get("CFLAGS", "")
    made = subprocess.run(
        ["make", "--no-print-directory", "-s", *map(str, objects),
         f"OUT={out}", f"STAGE_{lab.name}={folder}",
         "FLAVOUR=release", *target.make_variables(build_word()),
         f"CFLAGS={flags} -g0"],
        cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if made.returncode:
        raise Trouble(f"the solution of {lab.folder} does not compile:\n"
                      + made.stdout.decode(errors="replace"))
    files: Dict[str, Entry] = {
        f"{top}/{path.name}": Entry((root / path).read_bytes())
        for path in objects}
    files[f"{top}/{reference.MACHINE}"] = Entry(f"{target.name}\n".encode())
    return files
