"""`make adopt`: copies supplied labs from reference/ into labs/.

Some electives ask for a change in an earlier lab. The grader uses a student's
earlier labs only if all of them are in labs/, so this command copies every lab
that was supplied as source and has not been started.
"""

from __future__ import annotations

import argparse
import itertools
import pathlib
import sys
from typing import List, Optional

from update import TODAY

from ..course import course_file, kit
from . import begun
from .reference import HANDED_OUT, is_supplied

ROOT = pathlib.Path(__file__).resolve().parents[3]


class CannotAdopt(Exception):
    """The message says why. Nothing was changed."""


def adopt(root: pathlib.Path, wanted: str = "", replace: bool = False
          ) -> List[str]:
    """Returns what to print. With `replace`, the lab `wanted` is copied even
    if it has work in it. Raises CannotAdopt."""
    folders = sorted((path.name for path in root.glob("labs/[0-9]*-*")),
                     key=lambda name: int(name.partition("-")[0]))
    supplied = [one for one in folders if is_supplied(root, one)]
    sources = [one for one in supplied
               if any((root / HANDED_OUT / one).glob("*.c"))]
    named = _named(wanted, folders)
    if replace and not named:
        raise CannotAdopt("name the lab to replace, such as LAB=3")
    if named in supplied and named not in sources or supplied and not sources:
        raise CannotAdopt(_only_objects(
            [named] if named in supplied else supplied))
    if not sources or replace and named not in sources:
        raise CannotAdopt(
            f"{HANDED_OUT}/ has no source of {named or 'any lab'}; ask your "
            "instructor for it, or run `make reference LAB=N` in your clone "
            "of the kit and unpack the result here")
    if replace and (root / "labs" / named / TODAY).is_dir():
        raise CannotAdopt(
            f"labs/{named} has the headers of an older kit; move its C files "
            "elsewhere, run your last `make update` again, and try again")
    lines = []
    for folder in sources:
        if _has_work(root, folder) and not (replace and folder == named):
            lines.append(
                f"labs/{folder} is already yours to edit, and was not changed."
                + f" To replace it, run: make adopt LAB={wanted} "
                "ARGS=--replace" * (folder == named))
        else:
            lines += _copy(root, folder)
    compiled = [one for one in supplied
                if one not in sources and not _has_work(root, one)]
    if compiled:
        lines.append(f"Warning: {_only_objects(compiled)}. Until then, later "
                     "labs are graded without your changes to earlier ones.")
    return [*lines, "Edit the files in labs/. `make submission` packs them."]


def _named(wanted: str, folders: List[str]) -> str:
    for folder in folders:
        if wanted in (folder, *folder.split("-", 1)):
            return folder
    if wanted:
        raise CannotAdopt(f"unknown lab '{wanted}'; " + course_file.suggest(
            wanted, [one.partition("-")[2] for one in folders]))
    return ""


def _only_objects(folders: List[str]) -> str:
    return (f"{HANDED_OUT}/ has {', '.join(folders)} only as compiled objects,"
            " which cannot be edited; ask your instructor for the source")


def _has_work(root: pathlib.Path, folder: str) -> bool:
    return not all(
        begun.is_skeleton(root, f"{folder}/{path.name}", path.read_bytes())
        for path in (root / "labs" / folder).glob("*.c"))


def _copy(root: pathlib.Path, folder: str) -> List[str]:
    """Other C files must go, because they may define the same functions."""
    lab, lines = root / "labs" / folder, []
    new = {path.name: path.read_bytes()
           for path in (root / HANDED_OUT / folder).glob("*.[ch]")}
    for path in sorted(lab.glob("*.[ch]")):
        if path.suffix == ".h" and path.name not in new:
            continue
        if path.read_bytes() in (new.get(path.name), kit.originals(root).get(
                f"{folder}/{path.name}")):
            path.unlink()
        else:
            saved = path.rename(_unused(path))
            lines.append(f"Your {path.name} was saved as "
                         f"labs/{folder}/{saved.name}.")
    for name, content in new.items():
        (lab / name).write_bytes(content)
    return [f"Copied {HANDED_OUT}/{folder} to labs/{folder}.", *lines]


def _unused(path: pathlib.Path) -> pathlib.Path:
    """NAME.mine, NAME.mine.2 and so on, as `make update` names its copies."""
    names = (path.with_name(f"{path.name}.mine" + f".{count}" * (count > 1))
             for count in itertools.count(1))
    return next(one for one in names if not one.exists())


def main(args: Optional[List[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="make adopt")
    parser.add_argument("lab", nargs="?", default="")
    parser.add_argument("--replace", action="store_true",
                        help="also replace the work in that lab; it is saved")
    options = parser.parse_args(args)
    try:
        if (ROOT / "solution").is_dir():
            raise CannotAdopt("run this in a workspace, such as the one that "
                              "`make workspace FROM=6` creates")
        print(*adopt(ROOT, options.lab, options.replace), sep="\n")
    except (CannotAdopt, OSError) as error:
        print(f"make adopt: {error}", file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
