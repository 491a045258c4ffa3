"""The command line behind `make handout` and its like."""

from __future__ import annotations

import argparse
import pathlib

from . import autograders, reference

_SECRET = "the course's secret (default: from course.ini)"


def parser() -> argparse.ArgumentParser:
    top = argparse.ArgumentParser(prog="make", description=(
        "Builds the packages that an instructor hands out."))
    kinds = top.add_subparsers(dest="what", required=True, metavar="WHAT")

    def add(name: str, text: str, secret: str = "", labs: str = ""
            ) -> argparse.ArgumentParser:
        """`secret` and `labs` are the help texts of those options, if any."""
        sub = kinds.add_parser(name, help=text, description=text)
        sub.add_argument("--out", metavar="DIR", type=pathlib.Path,
                         help="the output directory (default: build/handout)")
        if secret:
            sub.add_argument("--secret", metavar="FILE", type=pathlib.Path,
                             help=secret)
            sub.add_argument("--labs", metavar="LAB", nargs="+", default=[],
                             help=labs)
        return sub

    for sub in (add("handout", "the students' package"),
                add("site", "the course's website")):
        sub.add_argument("--labs", metavar="LAB", help=(
            "only the labs up to this one, in the course's order"))
        sub.add_argument("--hunt", action="store_true", help=(
            "include lab 12, whose parts come before other labs"))
        sub.add_argument("--untracked", action="store_true", help=(
            "include files that git neither tracks nor ignores"))
    add("course", "check the course file and print its labs")
    add("check-course",
        "grade the reference solution as the course grades students",
        _SECRET, "which labs are graded (default: the course's)")
    sub = add("reference", "the reference solution of a past lab")
    sub.add_argument("lab", metavar="LAB", help="its name or number")
    sub.add_argument("--form", default=reference.SOURCE,
                     choices=(reference.SOURCE, reference.OBJECTS))
    seeds = add("seeds", "write the official seeds, for publishing",
                _SECRET, "whose seeds to write (default: the closed labs)")
    for revealing in sub, seeds:
        revealing.add_argument("--before-closing", action="store_true", help=(
            "write it even if the lab still accepts work"))
    add("secret", "create the course's secret").add_argument(
        "--secret", metavar="FILE", type=pathlib.Path, help=_SECRET)
    add("shared-lines",
        "list the lines that the solution and the package share")
    add("edited-skeletons",
        "record that the starter code was edited on purpose")
    for name, kind in autograders.KINDS.items():
        sub = add(name, f"a package for {kind.title}",
                  "the course's secret, for the seeds",
                  "which labs are graded (default: all)")
        sub.add_argument("--minutes", type=int, default=0, help=(
            "the time limit per submission (default: the platform's)"))
        sub.add_argument("--no-check", action="store_true",
                         help="do not grade the reference solution first")
        sub.add_argument("--no-secret", action="store_true", help=(
            "use only the public tests and seeds, for practice"))
    return top
