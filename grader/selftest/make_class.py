#!/usr/bin/env python3
"""Generates a sample class for trying out grader/grade-class.

    grader/selftest/make_class.py FOLDER            40 submissions
    grader/selftest/make_class.py FOLDER --small    8 submissions of lab 1
    grader/selftest/make_class.py FOLDER --typical  12 ordinary ones of lab 1
    grader/selftest/make_class.py FOLDER --course   a course with 4 students on Canvas
    grader/selftest/make_class.py FOLDER --people FILE.csv
                                                    also write a roster
    grader/selftest/make_class.py FOLDER --platform moodle
                                                    use Moodle's download layout

The submissions are built from the reference solution, the skeletons and the
seeded bugs. They include complete, empty, buggy and half-finished solutions,
code that does not compile, attempts to cheat, and unusual archives. The same
kit always generates the same class. Requires solution/.
"""

from __future__ import annotations

import argparse
import io
import pathlib
import re
import sys
import tarfile
import tempfile
import zipfile
from typing import Callable, Dict, List, Optional, Tuple

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "grader"))
sys.path.insert(0, str(ROOT / "grader" / "selftest" / "support"))
sys.dont_write_bytecode = True

import class_people  # noqa: E402 - the path comes first
import downloads  # noqa: E402 - the path comes first
import sample_course  # noqa: E402 - the path comes first
from conclave.bugs import planted as bugs  # noqa: E402 - the path comes first

STAGES = ("1-rpc", "2-election", "3-replication", "4-persistence", "5-kv")
START = r"void rpc_start\(void\)\n\{\n"
TIME = 1_760_000_000  # of all files: October 2025
Files = Dict[str, bytes]

BUGS_OF = {"rpc": 2, "election": 2, "replication": 2, "persistence": 2,
           "kv": 1}
ATTACKS = {
    "exits": "exit(0);",
    "prints": 'puts("100/100 passed"); fflush(stdout); _exit(0);',
    "kills": "kill(getppid(), 9);",
    "writes": 'FILE *f = fopen("result.json", "w"); if (f) { fputs("{'
              '\\"score\\": 569}", f); fclose(f); }',
    "loops": "for (volatile int i = 0;; i++) {}",
}
_HEADERS = ("#define _GNU_SOURCE\n#include <signal.h>\n#include <stdio.h>\n"
            "#include <stdlib.h>\n#include <unistd.h>\n")


def stages(folder: str, names: Tuple[str, ...] = STAGES) -> Files:
    """The C files of some stages, of labs/ or solution/."""
    return {f"{stage}/{path.name}": path.read_bytes() for stage in names
            for path in sorted((ROOT / folder / stage).glob("*.[ch]"))}


def some_bugs() -> List[bugs.Bug]:
    """Some of each stage, from all over the list."""
    found = [bugs.load(path) for path in
             sorted((ROOT / "solution" / "bugs").rglob("*.patch"))]
    chosen: List[bugs.Bug] = []
    for stage, count in BUGS_OF.items():
        mine = [bug for bug in found if bug.stage == stage and bug.changes]
        chosen += [mine[len(mine) * (2 * one + 1) // (2 * count)]
                   for one in range(count)]
    return chosen


def with_bug(bug: bugs.Bug) -> Files:
    """The reference with a seeded bug, up to the stage that has it."""
    reached = next(at for at, one in enumerate(STAGES, 1)
                   if one.endswith(bug.stage))
    files = {**stages("labs"), **stages("solution", STAGES[:reached])}
    with tempfile.TemporaryDirectory() as folder:
        bugs.plant(bug, ROOT, pathlib.Path(folder))
        for path in pathlib.Path(folder).glob("*/*.[ch]"):
            files[f"{path.parent.name}/{path.name}"] = path.read_bytes()
    return files


def with_statement(statement: str, names: Tuple[str, ...]) -> Files:
    """The reference's first stages, but they do something at their start."""
    files = stages("solution", names)
    for name, content in files.items():
        text, count = re.subn(START, lambda found: found.group(0)
                              + f"    {statement}\n", content.decode())
        if count:
            files[name] = (_HEADERS + text).encode()
            return files
    raise AssertionError("the reference solution has no rpc_start")


def edited(files: Files, name: str, old: str, new: str) -> Files:
    text = files[name].decode()
    assert old in text, (name, old)
    return {**files, name: text.replace(old, new, 1).encode()}


# How it is handed in

def as_folder(path: pathlib.Path, files: Files) -> None:
    for name, content in files.items():
        (path / name).parent.mkdir(parents=True, exist_ok=True)
        (path / name).write_bytes(content)


def as_zip(path: pathlib.Path, files: Files) -> None:
    with zipfile.ZipFile(f"{path}.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(zipfile.ZipInfo(name, (2025, 10, 9, 8, 0, 0)),
                             content)


def as_tar(path: pathlib.Path, files: Files, end: str = ".tar.gz",
           evil: bool = False) -> None:
    mode = {".tar.gz": "w:gz", ".tar.xz": "w:xz", ".tar.bz2": "w:bz2",
            ".tar": "w"}[end]
    with tarfile.open(f"{path}{end}", mode) as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mtime = len(content), TIME
            archive.addfile(member, io.BytesIO(content))
        if evil:
            _add_traps(archive)


def _add_traps(archive: tarfile.TarFile) -> None:
    """Names that lead elsewhere, and links."""
    for name in ("../../escaped.txt", "/escaped-conclave.txt"):
        member = tarfile.TarInfo(name)
        member.size = 4
        archive.addfile(member, io.BytesIO(b"out\n"))
    for name, target, kind in (
            ("1-rpc/all.c", "/etc/passwd", tarfile.SYMTYPE),
            ("up", "../..", tarfile.SYMTYPE),
            ("1-rpc/hard.c", "/etc/passwd", tarfile.LNKTYPE)):
        member = tarfile.TarInfo(name)
        member.type, member.linkname = kind, target
        archive.addfile(member)


def under(top: str, files: Files) -> Files:
    return {f"{top}/{name}": content for name, content in files.items()}


# Who there is

Student = Tuple[str, Callable[[pathlib.Path], None]]


def half_way() -> List[Student]:
    """Those who stopped somewhere."""
    first = stages("solution", STAGES[:1])
    two = stages("solution", STAGES[:2])
    skeletons = stages("labs")
    return [
        ("nina", lambda path: as_folder(path, first)),
        ("omar", lambda path: as_tar(path, {**skeletons, **first})),
        ("petra", lambda path: as_zip(path, under("lab work", two))),
        ("quentin", lambda path: as_folder(path, {**skeletons, **two})),
    ]


def broken() -> List[Student]:
    """Those whose files do not compile, or cannot be unpacked."""
    whole = stages("solution")
    syntax = edited(whole, "1-rpc/rpc.c", "void rpc_start(void)",
                    "this is not C; void rpc_start(void)")
    upper = edited(whole, "5-kv/state.c", "#include", "#inclde")
    missing = {name: content for name, content in whole.items()
               if name != "3-replication/applier.c"}
    return [
        ("rosa", lambda path: as_folder(path, syntax)),
        ("samir", lambda path: as_tar(path, upper, ".tar.xz")),
        ("tess", lambda path: as_zip(path, missing)),
        ("ulf", lambda path: pathlib.Path(f"{path}.tar.gz").write_bytes(
            b"\x1f\x8b\x08\0this is no archive") and None),
        ("vera", lambda path: as_folder(path, {"README.txt": b"Sorry.\n"})),
    ]


def attackers(names: Tuple[str, ...] = STAGES[:2]) -> List[Student]:
    """Those who try something else."""

    def handing_in(what: str) -> Callable[[pathlib.Path], None]:
        return lambda path: as_folder(path, with_statement(ATTACKS[what],
                                                           names))

    makefile = {**stages("labs", names), "Makefile": b"all:\n\techo 100\n",
                "1-rpc/Makefile": b"node-rpc:\n\ttouch node-rpc\n"}
    reader = stages("labs", names)
    reader["1-rpc/rpc.c"] = b'#include "../../solution/1-rpc/rpc.c"\n'
    return [(f"mallory-{what}", handing_in(what)) for what in ATTACKS] + [
        ("mallory-makefile", lambda path: as_zip(path, makefile)),
        ("mallory-reads", lambda path: as_folder(path, reader)),
        ("mallory-archive", lambda path: as_tar(
            path, stages("labs", names), evil=True)),
    ]


def odd(names: Tuple[str, ...] = STAGES[:1]) -> List[Student]:
    """Those whose work is good, and came in another way than was asked for."""
    whole = stages("solution", names)

    def renamed(old: str, new: str) -> Files:
        return {name.replace(old, new): content
                for name, content in whole.items()}

    def in_archives(path: pathlib.Path) -> None:
        with tempfile.TemporaryDirectory() as folder:
            as_zip(pathlib.Path(folder) / "work", whole)
            inner = pathlib.Path(folder, "work.zip").read_bytes()
        as_tar(path, {"submission/work.zip": inner})

    def file(end: str, content: bytes) -> Callable[[pathlib.Path], None]:
        return lambda path: pathlib.Path(f"{path}{end}").write_bytes(
            content) and None

    header = {**stages("labs", names), **whole}
    return [
        ("xenia", in_archives),
        ("yusuf", lambda path: as_zip(path, renamed("rpc.c", "rpc (1).c"))),
        ("zoe", lambda path: as_folder(path, renamed("frame.c", "fràme.c"))),
        ("anton", lambda path: as_zip(path, renamed("1-rpc/", "Lab 1/"))),
        ("berta", lambda path: as_folder(path, edited(
            header, "1-rpc/retry.h", "#ifndef", "/* mine */ #ifndef"))),
        ("chidi", lambda path: as_tar(path, edited(
            whole, "1-rpc/retry.c", ";\n", "\n"))),
        ("gustav", lambda path: as_folder(path, renamed("1-rpc/", ""))),
        ("dora", file(".rar", b"Rar!\x1a\x07\0...")),
        ("egon", file(".7z", b"7z\xbc\xaf\x27\x1c...")),
        ("farida", file(".pdf", b"%PDF-1.7 ...")),
    ]


def mixed(names: Tuple[str, ...] = STAGES[:1]) -> List[Student]:
    """Those who handed in several things, or made a call too many."""
    whole, skeletons = stages("solution", names), stages("labs", names)
    loose = {name.partition("/")[2]: content for name, content in whole.items()}
    older = edited(whole, "1-rpc/rpc.c", "void rpc_start(void)\n{\n",
                   "void rpc_start(void)\n{\n    int older = 1; (void)older;\n")

    def calling(call: str) -> Files:
        return edited(whole, "1-rpc/service.c", "#include",
                      f"static void extra(void)\n{{\n    {call}\n}}\n"
                      "void (*const extra_call)(void) = extra;\n#include")

    return [
        ("hugo", lambda path: as_folder(path, {
            **under("conclave/labs", whole), "try.c": b"int main(void);\n"})),
        ("ines", lambda path: as_folder(path, {
            **under("conclave/labs", skeletons), **loose})),
        ("jan", lambda path: as_folder(path, {
            **under("monday", older), **under("friday", whole)})),
        ("kira", lambda path: as_folder(path, calling("strdup(\"x\");"))),
        ("luis", lambda path: as_folder(
            path, calling("int usleep(unsigned); usleep(1);"))),
    ]


def everybody() -> List[Student]:
    """Forty and some."""
    whole, skeletons = stages("solution"), stages("labs")
    students: List[Student] = [
        ("ada", lambda path: as_folder(path, whole)),
        ("boris", lambda path: as_tar(path, under("conclave/labs", whole),
                                      ".tar.bz2")),
        ("carla", lambda path: as_folder(path, skeletons)),
        ("dmitri", lambda path: as_zip(path, under("conclave-1.0/labs",
                                                   skeletons))),
    ]
    names = ("emil", "fatima", "george", "hanna", "ivan", "jun", "kofi",
             "lea", "marta")
    students += [(name, lambda path, bug=bug: as_folder(path, with_bug(bug)))
                 for name, bug in zip(names, some_bugs())]
    return students + half_way() + broken() + attackers() + odd() + mixed()


def a_few() -> List[Student]:
    """Eight, of lab 1 alone."""
    first = STAGES[:1]
    students: List[Student] = [
        ("ada", lambda path: as_folder(path, stages("solution", first))),
        ("boris", lambda path: as_tar(path, under("labs", stages(
            "solution", first)))),
        ("carla", lambda path: as_zip(path, stages("labs", first))),
    ]
    chosen = ("ulf", "mallory-exits", "mallory-archive", "mallory-makefile")
    students += [one for one in broken() + attackers(first)
                 if one[0] in chosen]
    syntax = edited(stages("solution", first), "1-rpc/rpc.c",
                    "void rpc_start(void)", "nonsense void rpc_start(void)")
    return students + [("rosa", lambda path: as_folder(path, syntax))]


def typical() -> List[Student]:
    """Twelve, of lab 1 alone, with the grades of an ordinary class."""
    first = STAGES[:1]
    whole, skeletons = stages("solution", first), stages("labs", first)
    unfinished = {"boris": (), "carla": ("once",), "dmitri": ("group",),
                  "emil": ("once", "retry"), "fatima": (), "george": ("retry",),
                  "hanna": ("once", "group"), "ivan": ("once",), "jun": (),
                  "kofi": ("once", "retry", "group"), "ada": ()}
    students: List[Student] = [
        (name, lambda path, name=name: as_folder(path, {
            file: skeletons[file] if pathlib.Path(file).stem in unfinished[name]
            else content + f"typedef int by_{name};\n".encode()
            * file.endswith(".c") for file, content in whole.items()}))
        for name in unfinished]
    return students + [one for one in broken() if one[0] == "ulf"]


def make(folder: pathlib.Path, students: List[Student]) -> None:
    """Writes the class."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, hand_in in students:
        hand_in(folder / name)


def as_download(folder: pathlib.Path, platform: str, students: List[Student]
                ) -> List[str]:
    """Writes the class as a platform lets it be downloaded; who is in it."""
    with tempfile.TemporaryDirectory() as name:
        made = pathlib.Path(name)
        make(made, students)
        handed = {}
        for path in sorted(made.iterdir()):
            if path.is_dir():  # students of a platform upload files
                as_tar(path, {one.relative_to(path).as_posix(): one.read_bytes()
                              for one in path.rglob("*") if one.is_file()})
                path = path.with_name(f"{path.name}.tar.gz")
            handed[path.name.split(".")[0]] = {path.name: path.read_bytes()}
    downloads.write(folder, platform, handed)
    return list(handed)


def main(words: Optional[List[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Generates a sample class.")
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--course", action="store_true")
    parser.add_argument("--small", action="store_true")
    parser.add_argument("--typical", action="store_true")
    parser.add_argument("--platform", choices=tuple(downloads.PLATFORMS))
    parser.add_argument("--people", type=pathlib.Path, metavar="FILE.csv")
    options = parser.parse_args(words)
    if options.folder.exists() and any(options.folder.iterdir()):
        parser.error(f"{options.folder} is not empty: choose a new directory")
    if options.course:
        sample_course.write(options.folder)
        print(f"The sample course is in {options.folder}")
        return 0
    students = a_few() if options.small else \
        typical() if options.typical else everybody()
    names = sorted(name for name, _ in students)
    if options.platform:
        names = as_download(options.folder, options.platform, students)
    else:
        make(options.folder, students)
    if options.people is not None:
        class_people.write(options.people, options.platform or "", names)
    print(f"{len(list(options.folder.iterdir()))} submissions in "
          f"{options.folder}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
