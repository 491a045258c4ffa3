"""The words that grader/grade-class understands."""

from __future__ import annotations

import argparse
import os
import pathlib
import re
from typing import Tuple

from .common import times
from .reports import similarity

EXIT_DONE, EXIT_LOOK, EXIT_USAGE, EXIT_INTERRUPTED = 0, 1, 2, 130
_EPILOG = """exit status:
  0 all is done   1 something has to be looked at (it is said what)
  2 usage         130 interrupted: the same command goes on

examples:
  grader/grade-class SUBMISSIONS --look                   what is there?
  grader/grade-class SUBMISSIONS --out RESULTS            a class
  grader/grade-class SUBMISSIONS --out RESULTS --lab rpc  one lab of it
  grader/grade-class --one alice.zip --out RESULTS        one submission
  grader/grade-class --report RESULTS                     all pages anew, from
                                                          the results alone
  grader/grade-class --report RESULTS --canvas EXPORT.csv --column "Lab 1"
  grader/grade-class --export jplag --out FOLDER RESULTS

docs/instructor.md leads from the clone to grades posted.
"""


def parser() -> argparse.ArgumentParser:
    found = argparse.ArgumentParser(
        prog="grader/grade-class", epilog=_EPILOG,
        description="Grades a class: a folder with what each student handed "
                    "in, or the download of Canvas, Moodle, Gradescope, "
                    "GitHub Classroom or Blackboard as it is.",
        formatter_class=argparse.RawDescriptionHelpFormatter)
    found.add_argument("submissions", nargs="?", type=pathlib.Path,
                       metavar="SUBMISSIONS",
                       help="a folder with a folder or an archive of each "
                            "student, or a platform's download")
    add = found.add_argument_group("what to do").add_argument
    add("--out", metavar="RESULTS", type=pathlib.Path,
        help="the folder for results; grades that are done are kept there")
    add("--look", action="store_true",
        help="grade nothing; say what each has handed in, and what would be "
             "refused")
    add("--part", metavar="K/N", type=_part,
        help="grade one part of N of the class, for another process or "
             "machine to grade the others; --report sums up "
             "(docs/spreading.md)")
    add("--one", metavar="SUBMISSION", type=pathlib.Path, nargs="+",
        help="grade just this one into RESULTS/students/")
    add("--report", metavar="RESULTS", type=pathlib.Path,
        help="grade nothing; write the class page, marks, and statistics anew")
    add("--export", choices=similarity.KINDS,
        help="the sources of RESULTS (instead of SUBMISSIONS) for a search "
             "for copies, with anonymous names, into --out")
    add("--loads", metavar="SUBMISSION", type=pathlib.Path,
        help="does load change grades here? grade this one alone, --copies at "
             "once, and on half a core; compare")
    _add_grading(found)
    _add_class(found)
    _add_people(found)
    return found


def _add_grading(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("how to grade").add_argument
    add("--lab", metavar="LAB", action="append", default=[],
        help="of this lab only; may be repeated (default: all)")
    add("--only", metavar="PATTERN", action="append", default=[],
        help="only tests that match; may be repeated")
    add("--world", choices=("sim", "real", "both"), default="both",
        help="as for grader/grade (default: both)")
    add("--kit", metavar="VERSION",
        help="the kit that the class was given, such as 1.0: its interface, "
             "and its tests")
    add("--secret", metavar="FILE", type=pathlib.Path,
        help="the course's secret, from which the tests' seeds follow")
    add("--published-seeds", metavar="FILE", type=pathlib.Path,
        help="instead of the secret: seeds as they were published")
    add("--seeds", metavar="N", type=int, help="of each exploration")
    add("--seed", metavar="N", type=int, help="the first, without a secret")
    add("--hidden", metavar="DIR", type=pathlib.Path,
        help="tests that students do not have (default: solution/hidden/)")
    add("--sandbox", metavar="LEVEL", default="auto",
        help="the barrier around submissions (default: the strongest here)")
    add("--allow-weak-sandbox", action="store_true",
        help="grade even if there is no barrier worth the name")
    add("--jobs", metavar="N", type=_count, default=os.cpu_count() or 1,
        help="submissions side by side (default here: %(default)s)")
    add("--grade-jobs", metavar="N", type=_count, default=4,
        help="tests of one submission side by side (default: %(default)s)")
    add("--limit-minutes", metavar="N", type=_count, default=60,
        help="stop a grade after so long, and say so (default: %(default)s)")
    add("--no-pages", action="store_true", help="no timelines of failed tests")
    add("--fresh", action="store_true", help="grade again what is done")
    # For ourselves, and for the tests of the kit.
    for name in ("--on-leash", "--again"):
        add(name, action="store_true", help=argparse.SUPPRESS)
    add("--level", default="", help=argparse.SUPPRESS)
    add("--student", help=argparse.SUPPRESS)
    add("--grader", type=pathlib.Path, help=argparse.SUPPRESS)


def _add_class(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("the class").add_argument
    add("--twice", metavar="N", type=_natural, default=2,
        help="how many submissions are graded twice, to see whether anything "
             "differs (default: %(default)s)")
    add("--late", metavar="FILE", type=pathlib.Path,
        help="a policy for late submissions; kept as RESULTS/late.json")
    add("--overrides", metavar="FILE", type=pathlib.Path,
        help="verdicts of your own, with reasons; kept as "
             "RESULTS/overrides.json")
    add("--rerun", nargs=2, metavar=("STUDENT", "TEST"), action="append",
        default=[], help="with --report: run one test of one student again, "
                         "and leave the rest of the result alone")
    add("--beside", metavar="RESULTS", type=pathlib.Path,
        help="with --report: compare with the results of another term")
    add("--copies", metavar="N", type=_count, default=8,
        help="with --loads (default: %(default)s)")


def _add_people(parser: argparse.ArgumentParser) -> None:
    add = parser.add_argument_group("people and platforms").add_argument
    add("--roster", metavar="FILE", type=pathlib.Path,
        help="who is in the course: a CSV file with a line for each, or one "
             "of the two below; names, times of hand-in and who is missing "
             "follow")
    add("--moodle", metavar="FILE", type=pathlib.Path,
        help="Moodle's grading worksheet: the times are read, and "
             "RESULTS/moodle.csv is that with marks and feedback filled in")
    add("--canvas", metavar="FILE", type=pathlib.Path,
        help="Canvas's export of its gradebook: RESULTS/canvas.csv is that "
             "with one column filled in")
    add("--column", metavar="NAME", help="with --canvas: the assignment")
    add("--missing", metavar="POINTS",
        help="what those get there who handed in nothing (default: nothing)")
    add("--scale", action="store_true",
        help="make the mark a share of the points that the platform has")
    add("--encoding", metavar="NAME", default="",
        help="of such a file, if it is read wrongly, such as cp1250")
    add("--dates", choices=(times.DAY_FIRST, times.MONTH_FIRST), default="",
        help="what comes first in its dates, where that is open: 1/2/2026")
    add("--term", metavar="RESULTS[=WEIGHT]", nargs="+", default=[],
        help="one table of several labs' results, into --out FILE.csv")
    add("--drop", metavar="N", type=_natural, default=0,
        help="with --term: each one's N worst labs do not count")


def _part(text: str) -> Tuple[int, int]:
    found = re.fullmatch(r"(\d+)/(\d+)", text)
    if found is None or not 0 < int(found[2]) <= 100_000 or \
            int(found[1]) > int(found[2]):
        raise argparse.ArgumentTypeError("take such as 3/40: the third of 40")
    return int(found[1]), int(found[2])


def _count(text: str) -> int:
    number = int(text)
    if not 1 <= number <= 1000:
        raise argparse.ArgumentTypeError("take a number from 1 to 1000")
    return number


def _natural(text: str) -> int:
    number = int(text)
    if number < 0:
        raise argparse.ArgumentTypeError("take a number from 0 up")
    return number


_count.__name__ = _natural.__name__ = "number"
